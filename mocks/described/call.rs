//! What a description says about a request, before any state is looked at.

use std::collections::BTreeMap;

use minijinja::value::ValueKind;
use minijinja::{Value, context};

use super::collection::MAX_ITEMS;
use super::expression::is_present;
use super::functions::merge;
use super::look_up::LookUp;
use super::mail::MailPlaces;
use super::route::Route;
use super::value::member;
use super::{DescribedProvider, body};
use crate::attempt::mail::inbox::IncomingMail;
use crate::attempt::{HttpRequest, Mail, OperationKind};
use crate::ledger::escape_non_utf8;

/// The highest number of effects of one request that have an id of their own, unless they are items of a collection.
const MAX_IDS: usize = 1_000;

/// A parsed request.
#[derive(Debug)]
pub struct DescribedCall {
    /// The index of the route.
    pub(super) route: Option<usize>,
    /// Why the request changes nothing, if its operation does not show that.
    pub(super) look_up: Option<LookUp>,
    /// The first required field that is missing.
    pub(super) missing: Option<String>,
    /// The limit that an expression exceeded while the request was read. The other fields may then be wrong.
    pub(super) exceeded_limit: Option<String>,
    /// The number of things that the request makes.
    pub(super) makes: usize,
    /// What the request says about each thing, or about the first ones if they are too many.
    pub(super) items: Vec<Value>,
    /// Whether the items are the elements of a list, and not the body.
    pub(super) is_batch: bool,
    /// The mails that the request sends, one for each item.
    pub(super) mails: Vec<IncomingMail>,
    /// What templates can use of the request.
    pub(super) values: Value,
}

impl DescribedCall {
    /// Iterates over what templates can use for each item.
    pub(super) fn each<'c>(&'c self, values: &'c Value) -> impl Iterator<Item = Value> + 'c {
        self.items.iter().map(|item| context! { item, ..values.clone() })
    }
}

impl DescribedProvider {
    /// Finds the route and the items of a request.
    pub(super) fn parse(&self, request: &HttpRequest, body: &serde_json::Value) -> DescribedCall {
        let candidates = self.description.routes.candidates(&request.method, &request.path);
        let values = template_values(request, body, candidates.as_ref().map(|found| &found.parameters));
        let index = candidates.and_then(|candidates| candidates.choose(&values));
        let route = index.map(|index| self.description.routes.get(index));
        let look_up = match route {
            None if request.method.is_safe() => Some(LookUp::Described),
            None if !member(&member(&values, "query"), "grant_type").is_undefined() => Some(LookUp::Token),
            None => LookUp::of_body(body),
            Some(route) => {
                let is_met = route.only_if.as_ref().is_none_or(|condition| condition.holds(&values));
                (route.effect.is_none() || !is_met).then_some(LookUp::Described)
            }
        };
        let stores_all = route.is_some_and(|route| route.action.is_some() && self.mail_places(route).is_none());
        let most = if stores_all { MAX_ITEMS } else { MAX_IDS };
        let batch = route.and_then(|route| route.each.as_ref()?.elements(body, &values, most));
        let is_batch = batch.is_some();
        let (items, makes) = batch.unwrap_or_else(|| (vec![member(&values, "body")], 1));
        DescribedCall {
            route: index,
            look_up: look_up.filter(|_| request.operation.kind == OperationKind::Write),
            missing: None,
            exceeded_limit: None,
            makes,
            items,
            is_batch,
            mails: Vec::new(),
            values,
        }
    }

    /// Also checks the required fields, and reads the emails that the request sends.
    pub(super) fn read(&self, request: &HttpRequest, body: &serde_json::Value) -> (DescribedCall, Vec<Mail>) {
        let mut call = self.parse(request, body);
        let mut emails = Vec::new();
        let Some(route) = self
            .route_of(&call)
            .filter(|route| call.look_up.is_none() || route.effect.is_none())
        else {
            return (call, emails);
        };
        let (mail, mut missing) = (self.mail_in_request(route), None);
        for values in call.each(&call.values) {
            missing = route.required.iter().find(|field| !is_present(&field.value(&values)));
            if missing.is_some() {
                break;
            }
            emails.extend(mail.map(|mail| mail.read(&values)));
        }
        call.missing = missing.map(|field| field.field().to_owned());
        call.mails = emails
            .iter()
            .map(|email| IncomingMail::new(email, &self.ledger))
            .collect();
        (call, emails)
    }

    pub(super) fn route_of(&self, call: &DescribedCall) -> Option<&Route> {
        call.route.map(|index| self.description.routes.get(index))
    }

    /// Returns where the fields of a route's emails are, if it sends any.
    pub(super) fn mail_places(&self, route: &Route) -> Option<&MailPlaces> {
        let mail = self.description.mail.as_ref();
        mail.filter(|mail| route.effect.as_ref() == Some(mail.effect.get_ref()))
    }

    /// Returns the same unless the route sends a stored item.
    pub(super) fn mail_in_request(&self, route: &Route) -> Option<&MailPlaces> {
        self.mail_places(route).filter(|_| !route.sends_stored())
    }
}

/// Returns what templates can use of a request.
fn template_values(request: &HttpRequest, body: &serde_json::Value, path: Option<&BTreeMap<String, String>>) -> Value {
    let text = (body.is_null() && path.is_some())
        .then(|| str::from_utf8(&request.body).ok())
        .flatten();
    let body = Value::from_serialize(body);
    let params = match request.query.is_empty() && body.kind() == ValueKind::Map {
        true => body.clone(),
        false => merge(&Value::from_serialize(body::nested_query(request)), &body),
    };
    let headers = request.headers.keys().map(|name| {
        let values: Vec<_> = request
            .headers
            .get_all(name)
            .iter()
            .map(|value| escape_non_utf8(value.as_bytes()))
            .collect();
        (name.as_str(), values.join(", "))
    });
    let headers: BTreeMap<_, _> = headers.collect();
    let (method, base_url) = (request.method.as_str(), &request.base_url);
    context! { body, text, query => body::query(request), params, path, headers, method, base_url }
}
