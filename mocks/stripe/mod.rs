//! The provider that behaves like Stripe's API. See `docs/stripe.md`.
//!
//! Reading order: `call` parses a request and `routes` is the table of operations. `operations` execute them on `objects`, with `payment`
//! where money moves, and create `events`. `response` adds headers, `error` is the error envelope. `due` is scheduled work, and `seed`
//! the table of objects that can be created under a chosen id. `versions` has what older API versions call differently, and `pages` what
//! a buyer sees in a browser.
//!
//! - Stripe saves some responses with 400 under their key, and the mock saves none. A retry is rejected either way.
//! - Captures and refunds cannot exceed their charge, and the balance is always the sum of its transactions.
//! - An instant payout is `paid` at once. A payout is reversed once, by a negative payout; a pending one is paid first.
//! - A transfer with a `source_transaction` shares the charge's `transfer_group`, and is pending as long as the charge.
//!   Such transfers together cannot exceed what is left of the charge.
//! - Updating a customer with `source=` replaces the default source. Even a declined charge consumes a source, as does
//!   detaching it.
//! - Objects that come with a seeded one get ids derived from its id, which are equal after a reset and in every scope.
//! - Pending webhook deliveries are dropped with their event, or when their endpoint is deleted or disabled.

mod accounting;
mod billing;
mod call;
mod cards;
mod context;
mod credentials;
mod currency;
mod decimal;
mod declines;
mod dispute;
mod due;
mod error;
mod events;
mod expand;
pub(crate) mod form;
mod ids;
mod indented;
mod known;
mod list;
mod metadata;
mod objects;
mod operations;
mod pages;
mod parameter;
mod params;
mod payment;
mod refusal;
mod response;
mod routes;
mod search;
mod seed;
mod test_cards;
#[cfg(test)]
mod tests;
pub(crate) mod trigger;
mod unmodelled;
mod v2;
mod versions;
pub(crate) mod webhooks;

use std::sync::Arc;

use time::Duration;

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, KeyConflict, Operation, Provider, ProviderInfo,
    ProviderSetting, ProviderSettingKind, ProviderSettings, ScheduledProvider, SeedProvider,
};
use crate::deliver::AllowedHosts;
use crate::idempotency::Record;
use crate::ledger::{RenderBody, Reply, RequestDetails, UNKNOWN_ROUTE};
use crate::store::Tx;

pub use call::StripeCall;
use context::{CallOrigin, Context, OperationResult};
use error::StripeResult;
pub(crate) use objects::WebhookEndpoint;
use objects::{ListPage, ObjectVersion, Request, SearchPage};
use params::Params;
use routes::MatchedRoute;
use unmodelled::Unmodelled;
use versions::ApiVersion;
pub use webhooks::StripeWebhooks;

/// The operations that respond with a 402 if the card is declined. A new subscription becomes incomplete instead.
const DECLINED_OPERATIONS: [&str; 4] = [
    "charges.create",
    "invoices.pay",
    "payment_intents.confirm",
    "payment_intents.create",
];

const SEARCH_LAG: &str = "stripe_search_lag";

const SETTINGS: &[ProviderSetting] = &[ProviderSetting {
    name: SEARCH_LAG,
    kind: ProviderSettingKind::Time,
    help: "Let Stripe's search find what was written only so long after, on the scope's clock; lists and reads by id find it at once",
}];

/// The Stripe provider. All its state is in the store.
#[derive(Clone, Debug, Default)]
pub struct Stripe {
    /// How far searches lag behind writes, on the world's clock.
    pub search_lag: Duration,
    /// The hosts to which webhooks may be sent.
    pub allowed: AllowedHosts,
}

impl Stripe {
    /// Creates the provider, which sends webhooks to the allowed hosts.
    #[must_use]
    pub fn new(settings: &ProviderSettings, allowed: AllowedHosts) -> Self {
        Self {
            search_lag: settings.time(SEARCH_LAG),
            allowed,
        }
    }
}

impl Provider for Stripe {
    type Request = HttpRequest;
    type Call = StripeCall;

    fn info(&self) -> &'static ProviderInfo {
        &routes::ABOUT
    }

    fn identify(&self, request: &HttpRequest) -> Identification<StripeCall> {
        call::identify(request)
    }

    fn describe(&self, request: &HttpRequest, call: &StripeCall) -> RequestDetails {
        RequestDetails {
            key_life: Some(call::key_life(call)),
            can_decline: self.can_decline(request),
            has_later_work: true,
            key_place: Some("the Idempotency-Key header".to_owned()),
            key_header: Some("Idempotency-Key".to_owned()),
            search_lags: true,
            ..RequestDetails::default()
        }
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &StripeCall) -> Reply {
        let Some(matched) = routes::find(&request.method, &request.path) else {
            tx.unmodelled(UNKNOWN_ROUTE);
            return response::unsaved(response::failure(&refusal::unrecognized(request), call), request, call);
        };
        let others = Unmodelled::new(matched.known(), matched.route.list);
        let result = self.carry_out(tx, request, call, &matched, &others);
        for mark in others.into_marks() {
            tx.unmodelled(mark);
        }
        let reply = match result {
            Ok(reply) => reply,
            Err(failure) => {
                if let Some(what) = &failure.unmodelled {
                    tx.unmodelled(what);
                }
                match matched.route.keyless && pages::is_wanted(request) {
                    true => html(failure.status, pages::error(&failure)),
                    false => response::failure(&failure, call),
                }
            }
        };
        response::executed(reply, request, call)
    }

    fn conflict(&self, request: &HttpRequest, call: &StripeCall, conflict: &KeyConflict<'_>) -> Reply {
        response::unsaved(
            response::failure(&refusal::conflict(request, call, conflict), call),
            request,
            call,
        )
    }

    fn replay(&self, request: &HttpRequest, call: &StripeCall, record: &Record) -> Reply {
        response::replayed(record, request, call)
    }

    fn refuse(&self, request: &HttpRequest, call: &StripeCall, refusal: &InjectedRefusal) -> Reply {
        let failure = refusal::injected(refusal);
        let reply = response::executed(response::failure(&failure, call), request, call);
        match reply.status {
            429 => reply.header("retry-after", "1"),
            _ => reply,
        }
    }

    fn decline(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &StripeCall) -> Reply {
        if !self.can_decline(request) {
            return self.refuse(
                request,
                call,
                &InjectedRefusal {
                    status: None,
                    code: None,
                },
            );
        }
        tx.declines_cards = true;
        self.handle(tx, request, call)
    }

    fn saves_answer(&self, call: &StripeCall, status: u16) -> bool {
        response::is_kept(call, status)
    }

    fn reference(&self, call: &StripeCall) -> Arc<str> {
        Arc::clone(&call.request_id)
    }
}

impl HttpProvider for Stripe {
    fn route(&self, method: &http::Method, path: &str) -> &'static Operation {
        routes::find(method, path).map_or_else(routes::unrecognized, |matched| matched.operation)
    }

    fn has_browser_links(&self) -> bool {
        true
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(self)
    }

    fn schedule(&self) -> Option<&dyn ScheduledProvider> {
        Some(self)
    }
}

impl Stripe {
    fn can_decline(&self, request: &HttpRequest) -> bool {
        DECLINED_OPERATIONS.contains(&self.route(&request.method, &request.path).name)
    }

    /// Executes a call. All checks that need no state come first.
    fn carry_out(
        &self,
        tx: &mut Tx<'_>,
        request: &HttpRequest,
        call: &StripeCall,
        matched: &MatchedRoute<'_>,
        others: &Unmodelled,
    ) -> StripeResult<Reply> {
        let route = matched.route;
        let version = ApiVersion::named(request.header_str("stripe-version"));
        let translated = versions::translate_parameters(tx, version, route.name, &call.fields)?;
        let as_sent = |failure| translated.with_name_as_sent(failure);
        let params = Params::new(&translated.fields).or_else(others);
        params.check(matched.parameters(), !call.v2).map_err(as_sent)?;
        let paths = expand::read(&params, route, version)?;
        let paths: Vec<_> = paths.iter().map(Vec::as_slice).collect();
        let decode = |id| percent_encoding::percent_decode_str(id).decode_utf8_lossy();
        let (id, parent) = (decode(matched.id), decode(matched.parent));
        let origin = CallOrigin::Request(Request {
            id: Arc::clone(&call.request_id),
            idempotency_key: call.key.clone(),
        });
        let mut context = Context {
            id: &id,
            parent: &parent,
            base_url: &request.base_url,
            version,
            client: Some(request.client),
            ..self.context(tx, params, origin)
        };
        let answer = (route.run)(&mut context).map_err(as_sent);
        // An operation may fail after it stored objects. Those are rolled back.
        if let Err(failure) = &answer
            && matches!(failure.status, 400 | 404)
        {
            context.tx.discard();
        }
        context.tx.set_input_size(call::input_size(request));
        events::trim(context.tx);
        search::note(context.tx, self.search_lag, search::SearchVisibility::Later);
        let tx = &*context.tx;
        let in_version = |intent| versions::with_older_fields(tx, intent, &[], version);
        let answer = answer.map_err(|failure| failure.map_intent(in_version))?;
        let page = |data: Vec<ObjectVersion>, has_more, total_count, search| ListPage {
            url: request.path.as_str().into(),
            has_more,
            data: data
                .into_iter()
                .map(|t| expand::expand(tx, t, &paths, version))
                .collect(),
            total_count,
            search,
        };
        let view = |view: Arc<dyn RenderBody>| Reply::view(200, view);
        let is_preview = matches!(answer, OperationResult::Preview(_));
        let reply = match answer {
            OperationResult::One(thing) | OperationResult::Preview(thing) => {
                view(Arc::new(expand::expand(tx, thing, &paths, version)))
            }
            OperationResult::Page { data, has_more } => view(Arc::new(page(data, has_more, None, None))),
            OperationResult::Found { data, next_page, total } => {
                let has_more = next_page.is_some();
                let found = SearchPage {
                    next_page: next_page.map(Into::into),
                };
                view(Arc::new(page(data, has_more, total, Some(found))))
            }
            OperationResult::Html(page) => html(200, page),
            OperationResult::Redirect(to) => Reply::new(303, "").header("location", to),
        };
        if is_preview {
            context.tx.discard();
        }
        Ok(reply)
    }
}

fn html(status: u16, page: String) -> Reply {
    Reply::new(status, page).header("content-type", "text/html; charset=utf-8")
}
