//! The idempotency keys of a provider file.

use std::sync::Arc;

use minijinja::Value;
use serde::Deserialize;

use super::answer::Answer;
use super::expression::Expression;
use super::value::{field, member, text};
use super::word::{Header, Life, Pointer};
use crate::attempt::HttpRequest;
use crate::fingerprint::FieldPath;
use crate::idempotency::Key;
use crate::ledger::{Hash, escape_non_utf8};

/// The settings of an idempotency key.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct KeySettings {
    /// The header that has the key.
    header: Option<Header>,
    /// The field of the body that has the key.
    body: Option<Pointer>,
    /// The expression that gives the key.
    value: Option<Expression>,
    /// Where a client puts the key, in the words of a drill's advice.
    place: Option<String>,
    /// The range in which a key means one request.
    #[serde(default)]
    unique_in: KeyRange,
    /// How long a key is kept.
    #[serde(default)]
    life: Life,
    /// What must be the same in a repeated request.
    #[serde(default)]
    compare: Compared,
    /// Which answers are kept.
    #[serde(default)]
    pub(super) keep: KeptAnswers,
    /// The answer while the first request is in progress.
    #[serde(default = "Answer::in_progress")]
    pub(super) in_progress: Answer,
    /// The answer to another request with the same key.
    #[serde(default = "Answer::mismatch")]
    pub(super) mismatch: Answer,
    /// The answer to a repeated request. Without it, that is the first answer again.
    pub(super) replay: Option<Answer>,
}

/// The range in which a key means one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum KeyRange {
    /// The whole provider.
    #[default]
    Provider,
    /// One method and path.
    Endpoint,
}

/// What must be the same in a repeated request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Compared {
    /// Method, path, query and body.
    #[default]
    Request,
    /// Nothing but the key.
    Nothing,
}

/// Which answers are kept under a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum KeptAnswers {
    /// Those with a status below 300.
    #[default]
    Successes,
    /// Those too that have the status of the route's decline.
    Declines,
    /// All.
    All,
}

/// Which key a route takes.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) enum KeyChoice {
    /// That of `[key]`, if there is one.
    #[default]
    Usual,
    None,
    Named(String),
}

impl TryFrom<toml::Value> for KeyChoice {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, &'static str> {
        match value {
            toml::Value::Boolean(false) => Ok(Self::None),
            toml::Value::String(name) => Ok(Self::Named(name)),
            _ => Err("a route's `key` is the name of a table in `keys`, or false"),
        }
    }
}

impl KeySettings {
    /// Returns whether exactly one place for the key is named.
    pub(super) fn has_one_place(&self) -> bool {
        let places = [self.header.is_some(), self.body.is_some(), self.value.is_some()];
        places.into_iter().filter(|is_named| *is_named).count() == 1
    }

    /// Returns the key that the client sent.
    pub(super) fn find(&self, request: &HttpRequest, body: &serde_json::Value, values: &Value) -> Option<Arc<str>> {
        match (&self.body, &self.value, &self.header) {
            (Some(place), ..) => Some(body.pointer(&place.0)?.as_str()?.into()),
            (_, Some(value), _) => value.text(values).map(Arc::from),
            (.., header) => header_key(request, &header.as_ref()?.0),
        }
    }

    /// Returns the key under which the response is saved. `range` names the provider and these settings.
    pub(super) fn key(&self, request: &HttpRequest, range: &str, value: Arc<str>, content: Hash) -> Key {
        Key {
            partition: match self.unique_in {
                KeyRange::Endpoint => format!("{range} {} {}", request.method, request.path).into(),
                KeyRange::Provider => range.into(),
            },
            value,
            fingerprint: match self.compare {
                Compared::Request => content,
                Compared::Nothing => Hash::default(),
            },
            endpoint: request.path.as_str().into(),
            kept: self.life.0,
        }
    }

    /// Lists the fields of the body that hold the key.
    pub(super) fn fields(&self, values: &Value) -> Vec<FieldPath> {
        let Some(value) = &self.value else {
            return self.body.iter().map(Pointer::path).collect();
        };
        let (key, body) = (value.text(values), member(values, "body"));
        let mut names = value.body_fields();
        names.retain(|name| Some(text(&field(&body, name))) == key);
        names
            .iter()
            .map(|name| name.split('.').map(str::to_owned).collect())
            .collect()
    }

    /// Returns the header that takes the key, if any. A file's own `place` names one as "the X-Key header".
    pub(super) fn header_name(&self) -> Option<String> {
        match (&self.place, &self.body, &self.header) {
            (Some(place), ..) => Some(place.strip_prefix("the ")?.strip_suffix(" header")?.to_owned()),
            (None, None, Some(header)) => Some(capitalized(&header.0)),
            _ => None,
        }
    }

    pub(super) fn life(&self) -> time::Duration {
        self.life.0
    }

    /// Says where a client puts the key.
    pub(super) fn place(&self) -> String {
        match (&self.place, &self.body, &self.header) {
            (Some(place), ..) => place.clone(),
            (_, Some(field), _) => format!("the field {}", field.path().join(".")),
            (.., Some(header)) => format!("the {} header", capitalized(&header.0)),
            _ => "the request".to_owned(),
        }
    }
}

/// Returns the key in a header.
pub(super) fn header_key(request: &HttpRequest, header: &str) -> Option<Arc<str>> {
    let value = request.headers.get(header)?.as_bytes();
    (!value.is_empty()).then(|| escape_non_utf8(value).into())
}

/// Writes the name of a header as documentation does: `Idempotency-Key`.
fn capitalized(header: &str) -> String {
    let starts = std::iter::once('-').chain(header.chars());
    let letters = header.chars().zip(starts);
    letters
        .map(|(letter, before)| {
            if before == '-' {
                letter.to_ascii_uppercase()
            } else {
                letter
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::KeySettings;

    #[test]
    fn the_header_of_a_key_is_the_one_that_its_place_names() {
        for (settings, header) in [
            ("header = 'x-key'", Some("X-Key")),
            (
                "value = 'body.id'\nplace = 'the X-Request-Id header'",
                Some("X-Request-Id"),
            ),
            ("header = 'x-key'\nplace = 'the field nonce'", None),
            ("body = '/id'", None),
        ] {
            let key: KeySettings = toml::from_str(settings).unwrap();
            assert_eq!(key.header_name().as_deref(), header, "{settings}");
        }
    }
}
