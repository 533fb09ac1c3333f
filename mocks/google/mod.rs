//! Google's APIs: Sheets with memory, Gmail, Drive, Calendar, and the endpoint for access tokens.
//! See `docs/services.md`.
//!
//! - Requests without a route get `{}`, and count as `request` if they write.
//! - A write to an unknown message, thread, label or file succeeds, unless the id was deleted or came from
//!   `generateIds`. An unknown draft can only be deleted. Deleting an event again gets 410.
//! - In Sheets, the first write to a range like `Sheet1!1:1` is a `header`. `USER_ENTERED` recognises only numbers and
//!   booleans. Formatting, sorting and pasting change no cell and count as `sheet_update`; the last two are marked as
//!   not modelled. `includeValuesInResponse` is ignored.
//! - Spreadsheets are files in Drive too. Time zones follow their present rules, whatever the date.

mod calendar;
mod call;
mod drive;
mod error;
mod expression;
mod gmail;
mod paging;
mod resource;
mod routes;
mod seed;
mod sheets;
#[cfg(test)]
mod tests;
mod times;
mod token;
mod upload;

use std::sync::LazyLock;

use http::Method;

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, METHOD_OPERATIONS, Operation, Provider, ProviderInfo,
    SeedProvider, answer_unmodelled, method_operation,
};
use crate::ledger::{Ledger, Reply, RequestDetails};
use crate::store::Tx;
pub use call::GoogleCall;
use error::GoogleError;

/// The address of the user whom Gmail calls `me`, and whose calendar is `primary`.
const ME: &str = "me@example.com";

static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| {
    let mut operations: Vec<Operation> = Vec::new();
    for operation in routes::all().map(|route| &route.operation).chain(METHOD_OPERATIONS) {
        // Several paths lead to one operation.
        if operations.iter().all(|known| known.name != operation.name) {
            operations.push(operation.clone());
        }
    }
    operations
});

static ABOUT: LazyLock<ProviderInfo> = LazyLock::new(|| ProviderInfo {
    name: "google",
    operations: &OPERATIONS,
    hosts: &[
        "www.googleapis.com",
        "oauth2.googleapis.com",
        "sheets.googleapis.com",
        "gmail.googleapis.com",
        "drive.googleapis.com",
        "calendar.googleapis.com",
    ],
    ..ProviderInfo::DEFAULT
});

/// Google's APIs.
#[derive(Clone, Debug)]
pub struct Google {
    ledger: Ledger,
}

impl Google {
    /// Creates the provider. The mails that are sent through it are kept in the ledger.
    #[must_use]
    pub fn new(ledger: Ledger) -> Self {
        Self { ledger }
    }
}

impl Provider for Google {
    type Request = HttpRequest;
    type Call = GoogleCall;

    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn identify(&self, request: &HttpRequest) -> Identification<GoogleCall> {
        match GoogleCall::read(request, &self.ledger) {
            Ok(call) => call.identify(request),
            Err(error) => Identification::refused(GoogleCall::default(), error.reply()),
        }
    }

    fn describe(&self, _: &HttpRequest, call: &GoogleCall) -> RequestDetails {
        RequestDetails {
            emails: call.mail.iter().map(|outgoing| outgoing.mail.details()).collect(),
            ..RequestDetails::default()
        }
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &GoogleCall) -> Reply {
        let Some(route) = call.route else {
            return answer_unmodelled(tx, request.operation);
        };
        (route.handle)(tx, call).unwrap_or_else(|error| {
            tx.discard();
            error.reply()
        })
    }

    /// Refuses as Google does when a quota is used up, unless the fault says otherwise.
    fn refuse(&self, _: &HttpRequest, _: &GoogleCall, refusal: &InjectedRefusal) -> Reply {
        let error = GoogleError::new(refusal.status.unwrap_or(429), "The request was refused.");
        match &refusal.code {
            Some(code) => error.with_status(code),
            None => error,
        }
        .reply()
    }
}

impl HttpProvider for Google {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        routes::find(method, path).map_or_else(|| method_operation(method), |(route, _)| &route.operation)
    }

    fn memory_to_parse(&self, request: &HttpRequest) -> u64 {
        GoogleCall::memory_to_parse(request)
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(self)
    }
}
