//! What a described provider adds to the summary of a request.

use http::Method;

use super::key::KeySettings;
use super::{DescribedCall, DescribedProvider};
use crate::attempt::HttpRequest;
use crate::ledger::RequestDetails;
use crate::ledger::summary::EmailDetails;

impl DescribedProvider {
    pub(super) fn details(&self, request: &HttpRequest, call: &DescribedCall) -> RequestDetails {
        let description = &self.description;
        let route = self.route_of(call);
        // The effects of a collection say exactly what happened.
        let sets_values =
            matches!(request.method, Method::PUT | Method::DELETE) && route.is_none_or(|route| route.action.is_none());
        RequestDetails {
            key_place: self.key_settings(call).map(KeySettings::place),
            key_header: self.key_settings(call).and_then(KeySettings::header_name),
            key_life: self.key_settings(call).map(KeySettings::life),
            can_decline: route.is_some_and(|route| route.decline.is_some()),
            decline_field: route.and_then(|route| Some(route.decline_field.as_ref()?.0.clone())),
            service: description.title.clone(),
            advice: route.and_then(|route| route.advice.clone()),
            is_removal: route
                .and_then(|route| route.deletes.as_ref())
                .is_some_and(|when| when.holds(&call.values)),
            search_lags: description.has_lagging_search(),
            is_catch_all: description.is_catch_all,
            is_update: sets_values
                || (request.method == Method::PATCH && route.is_some_and(|route| route.find.is_some())),
            target: route.and_then(|route| route.target.as_ref()?.text(&call.values)),
            emails: self.email_details(request, call),
            ..RequestDetails::default()
        }
    }

    fn email_details(&self, request: &HttpRequest, call: &DescribedCall) -> Vec<EmailDetails> {
        let Some(places) = self.description.mail.as_ref().filter(|_| !call.mails.is_empty()) else {
            return Vec::new();
        };
        let items = call.each(&call.values).take(call.mails.len());
        let emails: Vec<_> = items.map(|values| places.read(&values)).collect();
        let contents = self.hash_emails(request, call, &emails);
        let details = emails.iter().zip(contents);
        details
            .map(|(email, content)| EmailDetails {
                content,
                ..email.details()
            })
            .collect()
    }
}
