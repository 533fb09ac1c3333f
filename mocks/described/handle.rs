//! What a described provider does for a request: it refuses, finds, makes and answers, and keeps what can be looked up.

use std::sync::Arc;

use minijinja::{Value, context};
use serde_json::json;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;

use super::answer::Answer;
use super::look_up::LookUp;
use super::made::Kind;
use super::route::Route;
use super::{DescribedCall, DescribedProvider, body, known_reads};
use crate::attempt::{HttpRequest, OperationKind, memory_estimate};
use crate::fingerprint::http::Body;
use crate::ledger::{Reply, UNKNOWN_ROUTE, rfc3339};
use crate::store::Tx;

impl DescribedProvider {
    /// Does what the description says, and renders the answer.
    ///
    /// # Errors
    ///
    /// Fails if a template cannot be used for this request.
    pub(super) fn answer(
        &self,
        tx: &mut Tx<'_>,
        request: &HttpRequest,
        call: &DescribedCall,
        values: &Value,
    ) -> Result<Reply, String> {
        if call.look_up == Some(LookUp::Token) {
            let token = json!({"access_token": "ackdrop", "token_type": "Bearer", "expires_in": 3600});
            return Ok(Reply::new(200, token.to_string()).header("content-type", "application/json"));
        }
        let values = context! { ..clock(tx.now()), ..values.clone() };
        let Some(route) = self.route_of(call) else {
            return self.answer_unknown(tx, request, call, &values);
        };
        if let Some(field) = &call.missing {
            let refusal = self.refusal(call);
            // What `curl -d` says about every body.
            let is_misread = request.body.starts_with(b"{") && body::is_form(request);
            let why = if is_misread {
                "; the body was read as a form, because its Content-Type says so"
            } else {
                ""
            };
            let (status, message) = (refusal.status(), format!("`{field}` is missing{why}."));
            return refusal.try_reply(&context! { status, message, field, ..values });
        }
        let values = context! { loaded => self.load(tx, route, &values), ..values };
        if let Some(rejection) = self.rejection(route, call, &values) {
            return Ok(rejection);
        }
        let writes = route.effect.is_some() && call.look_up.is_none();
        if route.action.is_some() && (writes || route.effect.is_none()) {
            return self.act(tx, route, (request, call), &values);
        }
        let Some(made) = self.look_up(tx, route, call) else {
            return self.not_found(route).try_reply(&values);
        };
        let values = context! { made, ..values };
        let effect = writes.then(|| route.effect_name());
        let mut ids = Vec::new();
        if let Some(effect) = effect {
            match self.make(tx, route, call, effect, &values)? {
                Ok(made) => ids = made,
                Err(taken) => return Ok(taken),
            }
        }
        let reply = respond(tx, route, &context! { id => ids.first(), ids, ..values.clone() })?;
        if let Some(effect) = effect.filter(|_| tx.has_effects()) {
            self.keep(tx, route, (request, call), (effect, &ids), &values, &reply);
        }
        Ok(reply)
    }

    /// Responds to a request that has no route. A write is counted.
    fn answer_unknown(
        &self,
        tx: &mut Tx<'_>,
        request: &HttpRequest,
        call: &DescribedCall,
        values: &Value,
    ) -> Result<Reply, String> {
        if !self.description.is_catch_all {
            tx.unmodelled(UNKNOWN_ROUTE);
        } else if let Some(reply) = known_reads::reply(request) {
            return Ok(reply);
        }
        let writes = request.operation.kind == OperationKind::Write && call.look_up.is_none();
        let makes = writes && self.description.default_answer.status() < 400;
        let id = makes.then(|| tx.new_id(""));
        if let Some(id) = &id {
            tx.effect("request", id);
        }
        self.description
            .default_answer
            .try_reply(&context! { id, ..values.clone() })
    }

    /// Returns the refusal for the first of a route's conditions that an item meets.
    fn rejection(&self, route: &Route, call: &DescribedCall, values: &Value) -> Option<Reply> {
        route.reject.iter().find_map(|rejection| {
            let mut all = call.each(values).chain(call.items.is_empty().then(|| values.clone()));
            let values = all.find(|values| rejection.when.holds(values))?;
            let message = rejection.message.as_deref().unwrap_or("The request is not valid.");
            let values = context! { code => rejection.code, message, ..values };
            Some(
                self.refusal(call)
                    .refuse(rejection.status.map(|status| status.0), &values),
            )
        })
    }

    /// Returns the refusal of a call's route.
    pub(super) fn refusal(&self, call: &DescribedCall) -> &Answer {
        let own = self.route_of(call).and_then(|route| route.refusal.as_ref());
        own.unwrap_or(&self.description.refusal)
    }

    /// Returns a route's response for what does not exist.
    pub(super) fn not_found<'a>(&'a self, route: &'a Route) -> &'a Answer {
        route.not_found.as_ref().unwrap_or(&self.description.not_found)
    }

    /// Returns what the route looks up; nothing if it does not exist, and an undefined value if the route looks up nothing.
    fn look_up(&self, tx: &mut Tx<'_>, route: &Route, call: &DescribedCall) -> Option<Value> {
        if let Some(effect) = &route.find {
            let id = call.values.get_attr("path").and_then(|path| path.get_attr("id"));
            return self
                .kind(&effect.get_ref().0)
                .find(tx, &id.unwrap_or_default().to_string());
        }
        let list = route.list.as_ref();
        let list = list.map(|effect| self.kind(&effect.get_ref().0).list(tx, route.lags).into());
        Some(list.unwrap_or_default())
    }

    /// Adds the effects with their mails, and returns the ids. If one exists that can exist only once, adds none and returns that answer.
    fn make(
        &self,
        tx: &mut Tx<'_>,
        route: &Route,
        call: &DescribedCall,
        effect: &str,
        values: &Value,
    ) -> Result<Result<Vec<Arc<str>>, Reply>, String> {
        let mut ids: Vec<Arc<str>> = Vec::with_capacity(call.items.len());
        for (index, item) in call.items.iter().enumerate() {
            let values = context! { item, ..values.clone() };
            let id = match &route.id {
                Some(template) => template.text(&values)?.into(),
                None => tx.new_id(""),
            };
            let unique = route.unique.as_ref().and_then(|unique| unique.text(&values));
            if let Some(value) = unique
                && let Err(holder) = self.kind(effect).claim(tx, &value, &id)
            {
                tx.discard();
                return route.taken.try_reply(&context! { id => holder, ..values }).map(Err);
            }
            tx.effect(effect.to_owned(), &id);
            if let Some(mail) = call.mails.get(index) {
                mail.store_as(tx, Arc::clone(&id));
            }
            ids.push(id);
        }
        if let (Some(last), true) = (ids.last(), call.makes > ids.len()) {
            tx.effects(effect.to_owned(), last, (call.makes - ids.len()) as u64);
        }
        Ok(Ok(ids))
    }

    /// Keeps what was made, if a route can look it up. What a route found before it wrote gets the fields of the new answer.
    fn keep(
        &self,
        tx: &mut Tx<'_>,
        route: &Route,
        (request, call): (&HttpRequest, &DescribedCall),
        (effect, ids): (&str, &[Arc<str>]),
        values: &Value,
        reply: &Reply,
    ) {
        let is_kept = self.description.keeps(effect);
        if !is_kept && route.find.is_none() {
            return;
        }
        let body = reply.content.bytes();
        let answer: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
        if let (Some(found), Ok(made)) = (&route.find, values.get_attr("made")) {
            let mut made = serde_json::to_value(&made).unwrap_or_default();
            if let (Some(old), serde_json::Value::Object(new)) = (made["answer"].as_object_mut(), &answer) {
                old.extend(new.clone());
            }
            let id: Arc<str> = made["id"].as_str().unwrap_or_default().into();
            let size = kept_size(made.to_string().as_bytes());
            let updated = [(id, Value::from_serialize(made))];
            self.kind(&found.get_ref().0).keep(tx, &self.ledger, size, updated);
        }
        if is_kept {
            let field = |name| values.get_attr(name).unwrap_or_default();
            let (now, time, path, answer) = (
                field("now"),
                field("time"),
                field("path"),
                Value::from_serialize(answer),
            );
            let made = ids.iter().zip(&call.items).map(|(id, item)| {
                let values = context! { id, now, time, path, item, answer };
                (Arc::clone(id), values)
            });
            let size = (memory_estimate::kept(request.content()) as usize + kept_size(&body)) / ids.len().max(1);
            self.kind(effect).keep(tx, &self.ledger, size, made);
        }
    }

    fn kind<'a>(&self, effect: &'a str) -> Kind<'a> {
        Kind {
            provider: self.description.name(),
            effect,
        }
    }
}

/// Renders a route's response. An error that a condition chose undoes the write.
pub(super) fn respond(tx: &mut Tx<'_>, route: &Route, values: &Value) -> Result<Reply, String> {
    mark_unmodelled(tx, route, values);
    let response = route.response(values);
    let is_conditional = route.responses.iter().any(|one| std::ptr::eq(response, &one.answer));
    if response.status() >= 400 && is_conditional {
        tx.discard();
    }
    response.try_reply(values)
}

/// Marks what a route says that it does not understand.
pub(super) fn mark_unmodelled(tx: &mut Tx<'_>, route: &Route, values: &Value) {
    match route
        .unmodelled
        .as_ref()
        .map(|what| what.value(values))
        .filter(Value::is_true)
    {
        Some(what) => tx.unmodelled(what.to_string()),
        None if route.effect_name() == "request" => tx.unmodelled(UNKNOWN_ROUTE),
        None => {}
    }
}

/// Returns the forms of the time that templates can use.
pub(super) fn clock(now: OffsetDateTime) -> Value {
    context! { now => now.unix_timestamp(), time => rfc3339(Some(now)), date => now.format(&Rfc2822).ok() }
}

/// Estimates the bytes that a JSON text takes while it is kept as values.
fn kept_size(bytes: &[u8]) -> usize {
    memory_estimate::kept(Body {
        content_type: "",
        bytes,
    }) as usize
}
