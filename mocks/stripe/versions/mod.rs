//! Older API versions. Operations and objects know only today's version. `table` lists what older ones have besides, and this module applies
//! it: `parameters` translates a request, and `fields` adds to the objects of a response or an event.

mod fields;
mod parameters;
mod table;

pub(crate) use fields::{event_in_version, links, with_older_fields};
pub(crate) use parameters::translate_parameters;
pub(crate) use table::BASIL;

/// The API version of a request or of a webhook endpoint.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ApiVersion<'v>(Option<&'v str>);

impl<'v> ApiVersion<'v> {
    /// The version of those who name none.
    pub(crate) const CURRENT: Self = Self(None);

    /// Returns the version with this name, such as `2024-06-20` or `2025-02-24.acacia`. A name without a date is the current one.
    pub(crate) fn named(name: Option<&'v str>) -> Self {
        let fits = |(at, byte): (usize, u8)| match at {
            4 | 7 => byte == b'-',
            _ => byte.is_ascii_digit(),
        };
        Self(name.filter(|name| name.len() >= 10 && name.bytes().take(10).enumerate().all(fits)))
    }

    pub(crate) fn name(self) -> Option<&'v str> {
        self.0
    }

    /// Returns whether the version is older than the one of this date.
    pub(crate) fn is_before(self, date: &str) -> bool {
        self.0.is_some_and(|name| name[..10] < *date)
    }
}
