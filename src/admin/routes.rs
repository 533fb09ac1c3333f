//! All calls of the admin API, in one table. The router and the OpenAPI document are both made from it.

use axum::handler::Handler;
use axum::routing::{MethodFilter, MethodRouter, on};
use http::{Method, StatusCode};

use super::openapi::Type::{self, *};
use super::schemas::*;
use super::{
    AdminContext, about, clock, deliver, drills, events, expect, faults, holds, hooks, mail, metrics, model_sessions,
    objects, openapi, proxy_ports, relays, reset, search_lag, stats, stripe,
};

/// One call of the admin API: its handler, and what the OpenAPI document says of it.
pub(super) struct Route {
    pub(super) method: Method,
    pub(super) path: &'static str,
    pub(super) summary: &'static str,
    /// The query parameters. Others are refused.
    pub(super) query: &'static [Parameter],
    pub(super) body: Option<Type>,
    pub(super) answers: Vec<Answer>,
    /// The errors that only this call has.
    pub(super) errors: &'static [StatusCode],
    pub(super) handler: MethodRouter<AdminContext>,
}

/// A query parameter: its name, its type and its meaning.
#[derive(Clone, Copy, Debug)]
pub(super) struct Parameter(pub(super) &'static str, pub(super) Type, pub(super) &'static str);

/// An answer: its status, its media type and the type of its content.
#[derive(Debug)]
pub(super) struct Answer(pub(super) StatusCode, pub(super) &'static str, pub(super) Type);

const IN_SCOPE: &[Parameter] = &[Parameter("scope", SCOPE, "The scope")];
const EVENTS_PARAMETERS: &[Parameter] = &[
    IN_SCOPE[0],
    Parameter("provider", Text, "The provider's name"),
    Parameter("operation", Text, "The operation's name"),
    Parameter("outcome", OUTCOME, "What the provider did"),
    Parameter("fate", FATE, "What happened to the response"),
    Parameter("key", Text, "The key that the client sent"),
    Parameter("search", Text, "A part of the line, the key or an effect's id"),
    Parameter(
        "text",
        Text,
        "With `order=newest`: words and quoted phrases, such as a subject, a recipient or an amount",
    ),
    Parameter("repeats", Flag, "Whether the attempt repeats an earlier one"),
    Parameter("correlation", Pattern("^[0-9a-f]{32}$"), "A value that attempts share"),
    Parameter("since", Count, "Only changes since the response with this `next`"),
    Parameter("limit", UpTo(1000), "The most attempts"),
    Parameter(
        "order",
        Word(|| vec!["changed", "newest"]),
        "The last change last, or the newest first",
    ),
    Parameter("before", Count, "With `order=newest`: older than this attempt"),
    Parameter("skip", Count, "With `order=newest`: how many to pass over"),
    Parameter("body_bytes", Count, "How much of each body is shown"),
    Parameter(
        "summary",
        Flag,
        "Adds what each attempt changed; complete only for those that arrive while such a stream is open",
    ),
];
const MAIL_PARAMETERS: &[Parameter] = &[
    IN_SCOPE[0],
    Parameter("to", List(&Text), "A recipient or a part; `*` is a wildcard"),
    Parameter("recipient", List(&Text), "The same as `to`"),
    Parameter("from", List(&Text), "The sender"),
    Parameter("sender", List(&Text), "The same as `from`"),
    Parameter("subject", List(&Text), "The subject"),
    Parameter("message-id", Text, "The Message-ID"),
    Parameter("header", List(&Text), "A header, as `Name:value`"),
    Parameter("search", List(&Text), "Words in subject, addresses or text"),
    Parameter("query", Text, "A search in Mailpit's syntax, such as `to:ann`"),
    Parameter("preview", Flag, "Adds a snippet and the number of attachments"),
    Parameter("limit", UpTo(1000), "The most mails"),
    Parameter("before", Text, "Older than the mail with this id"),
    Parameter("skip", Count, "How many to pass over"),
];
const HOOK_PARAMETERS: &[Parameter] = &[
    IN_SCOPE[0],
    Parameter("webhook-id", List(&Text), "The header `webhook-id`"),
    Parameter("header", List(&Text), "A header, as `name:value`"),
    Parameter("since", Text, "After this delivery, or since this time"),
    Parameter("limit", UpTo(1000), "The most deliveries"),
];
pub(super) const HOOKS_PARAMETERS: &[Parameter] = &[
    IN_SCOPE[0],
    Parameter("after", Text, "After the target with this name"),
    Parameter("limit", UpTo(1000), "The most targets"),
];
const RESET_PARAMETERS: &[Parameter] = &[IN_SCOPE[0], Parameter("keep", Word(|| vec!["endpoints"]), "What stays")];

/// Lists all calls. The page's own files are none.
pub(super) fn routes() -> Vec<Route> {
    use StatusCode as S;
    let hook = "/_hooks/{*target}";
    vec![
        get("/_stats", stats::get)
            .about("Returns the counts of attempts, effects and duplicates")
            .query(IN_SCOPE)
            .json(S::OK, STATS),
        get("/metrics", metrics::get)
            .about("Returns the counts for Prometheus")
            .query(IN_SCOPE)
            .text("text/plain"),
        get("/_events", events::list)
            .about("Lists attempts")
            .query(EVENTS_PARAMETERS)
            .json(S::OK, ATTEMPTS),
        get("/_events/stream", events::stream)
            .about("Streams attempts and holds as they change")
            .query(EVENTS_PARAMETERS)
            .text("text/event-stream"),
        get("/_events/{id}", events::show)
            .about("Returns one attempt")
            .query(IN_SCOPE)
            .json(S::OK, ATTEMPT)
            .errors(&[S::NOT_FOUND]),
        post("/_expect", expect::expect)
            .about("Waits until counts are as expected, and returns 417 if they are not")
            .query(IN_SCOPE)
            .body(EXPECTATIONS)
            .json(S::OK, EXPECT_REPORT)
            .json(S::EXPECTATION_FAILED, EXPECT_REPORT)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        get("/_faults", faults::list)
            .about("Lists the fault rules")
            .query(IN_SCOPE)
            .json(S::OK, RULES),
        post("/_faults", faults::add)
            .about("Adds one fault rule or a list")
            .query(IN_SCOPE)
            .body(NEW_RULES)
            .json(S::CREATED, ADDED_RULES),
        delete("/_faults", faults::clear)
            .about("Removes the fault rules of the API, and releases what they hold")
            .query(IN_SCOPE)
            .json(S::OK, CLEARED_RULES),
        delete("/_faults/{id}", faults::remove)
            .about("Removes one fault rule, and releases what it holds")
            .query(IN_SCOPE)
            .json(S::OK, REMOVED_RULE)
            .errors(&[S::NOT_FOUND]),
        get("/_holds", holds::list)
            .about("Lists what is held")
            .query(IN_SCOPE)
            .json(S::OK, HOLDS),
        post("/_holds/release", holds::release_all)
            .about("Releases all that is held, at the same moment")
            .query(IN_SCOPE)
            .body(RELEASE)
            .json(S::OK, RELEASED),
        post("/_holds/{id}/release", holds::release)
            .about("Releases one held attempt")
            .query(IN_SCOPE)
            .body(RELEASE)
            .json(S::OK, HOLD)
            .errors(&[S::NOT_FOUND]),
        post("/_deliver", deliver::deliver)
            .about("Sends events to a receiver, also several copies at the same moment")
            .query(IN_SCOPE)
            .body(DELIVERY)
            .json(S::OK, DELIVERY_REPORT)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        get("/_drills", drills::list)
            .about("Lists the drills")
            .query(IN_SCOPE)
            .json(S::OK, DRILLS),
        post("/_drills", drills::start)
            .about("Runs a workflow again and again, with other failures each time")
            .query(IN_SCOPE)
            .body(NEW_DRILL)
            .json(S::ACCEPTED, DRILL)
            .errors(&[S::CONFLICT]),
        post("/_drills/runs", drills::next_run)
            .about("Returns the number for the next run of a drill, which no other run gets")
            .query(IN_SCOPE)
            .json(S::CREATED, NEXT_RUN),
        get("/_model_sessions", model_sessions::list)
            .about("Lists the open sessions of drills with the scripted model")
            .query(IN_SCOPE)
            .json(S::OK, MODEL_SESSIONS),
        put("/_model_sessions/{id}", model_sessions::open)
            .about("Sets how the scripted model acts in the runs of a drill, for as long as the response stays open")
            .query(IN_SCOPE)
            .body(MODEL_SETTINGS)
            .text("text/event-stream")
            .errors(&[S::CONFLICT]),
        post("/_model_sessions/{id}/runs", model_sessions::update_run)
            .about("Adds a run to a session, or names an attempt of the run that gets a fault")
            .query(IN_SCOPE)
            .body(MODEL_RUN_UPDATE)
            .json(S::OK, MODEL_RUN)
            .errors(&[S::NOT_FOUND]),
        get("/_drills/{id}", drills::show)
            .about("Returns one drill")
            .json(S::OK, DRILL)
            .errors(&[S::NOT_FOUND]),
        delete("/_drills/{id}", drills::stop)
            .about("Stops a drill")
            .json(S::OK, DRILL)
            .errors(&[S::NOT_FOUND]),
        get("/_drills/{id}/report", drills::report)
            .about("Returns the report of a drill as a page")
            .text("text/html")
            .errors(&[S::NOT_FOUND]),
        get("/_mail", mail::list)
            .about("Lists mails, the newest first")
            .query(MAIL_PARAMETERS)
            .json(S::OK, MAILS),
        get("/_mail/{id}", mail::show)
            .about("Returns one mail with its text and attachments")
            .query(IN_SCOPE)
            .json(S::OK, MAIL)
            .errors(&[S::NOT_FOUND]),
        get("/_mail/{id}/raw", mail::raw)
            .about("Returns one mail byte for byte")
            .query(IN_SCOPE)
            .text("message/rfc822")
            .errors(&[S::NOT_FOUND, S::GONE]),
        get("/_mail/{id}/attachments/{number}", mail::attachment)
            .about("Returns one attachment")
            .query(IN_SCOPE)
            .text("application/octet-stream")
            .errors(&[S::NOT_FOUND, S::GONE]),
        get("/_hooks", hooks::get_list)
            .about("Lists the webhook targets")
            .query(HOOKS_PARAMETERS)
            .json(S::OK, HOOKS),
        get(hook, hooks::get_deliveries)
            .about("Lists what arrived at a webhook target")
            .query(HOOK_PARAMETERS)
            .json(S::OK, HOOK_DELIVERIES),
        put(hook, hooks::put_target)
            .about("Sets the response of a webhook target")
            .query(IN_SCOPE)
            .body(NEW_HOOK_ANSWER)
            .json(S::OK, HOOK)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        delete(hook, hooks::delete_target)
            .about("Restores the default response of a webhook target")
            .query(IN_SCOPE)
            .json(S::OK, HOOK)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        get("/_objects", objects::list)
            .about("Lists the kinds of objects that can be put")
            .query(IN_SCOPE)
            .json(S::OK, OBJECT_KINDS),
        put("/_objects/{provider}/{resource}/{id}", objects::put)
            .about("Puts an object under a chosen id")
            .query(IN_SCOPE)
            .body(Optional(&FIELDS))
            .json(S::OK, FIELDS)
            .json(S::CREATED, FIELDS)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        post("/_stripe/trigger", stripe::trigger)
            .about("Creates the objects behind one of Stripe's events, and delivers their events")
            .query(IN_SCOPE)
            .body(STRIPE_TRIGGER)
            .json(S::CREATED, TRIGGERED_EVENT)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        post("/_stripe/checkout", stripe::checkout)
            .about("Pays a Checkout Session, or changes, renews or cancels its subscription, and returns the events without delivering them")
            .query(IN_SCOPE)
            .body(CHECKOUT_STAGE)
            .json(S::CREATED, CHECKOUT_EVENTS)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        post("/_stripe/events/{id}/copy", stripe::copy)
            .about("Stores a second Event with the same content and a new id, without delivering it")
            .query(IN_SCOPE)
            .json(S::CREATED, COPIED_EVENT)
            .errors(&[S::NOT_FOUND, S::SERVICE_UNAVAILABLE]),
        post("/_stripe/events/{id}/retry", stripe::retry)
            .about("Sends one of Stripe's events again, to all endpoints that want it")
            .query(IN_SCOPE)
            .json(S::OK, RESENT_EVENT)
            .errors(&[S::NOT_FOUND, S::SERVICE_UNAVAILABLE]),
        get("/_relays", relays::list)
            .about("Lists the relays")
            .json(S::OK, RELAYS),
        post("/_relays", relays::start)
            .about("Starts a relay in front of a real service")
            .body(NEW_RELAY)
            .json(S::CREATED, RELAY)
            .errors(&[S::CONFLICT]),
        get("/_relays/{name}", relays::show)
            .about("Returns one relay")
            .json(S::OK, RELAY)
            .errors(&[S::NOT_FOUND]),
        delete("/_relays/{name}", relays::stop)
            .about("Stops a relay")
            .json(S::OK, STOPPED_RELAY)
            .errors(&[S::NOT_FOUND]),
        post("/_reset", reset::reset)
            .about("Begins anew, and says what is gone")
            .query(RESET_PARAMETERS)
            .json(S::OK, RESET),
        get("/_scopes", about::scopes)
            .about("Lists the scopes")
            .json(S::OK, SCOPES),
        get("/_clock", clock::get)
            .about("Returns the time of the clock")
            .query(IN_SCOPE)
            .json(S::OK, CLOCK),
        post("/_clock", clock::advance)
            .about("Moves the clock forward")
            .query(IN_SCOPE)
            .body(CLOCK_CHANGE)
            .json(S::OK, CLOCK)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        post("/_search_lag", search_lag::hide)
            .about("Hides objects for a time from the searches that lag at the real service")
            .query(IN_SCOPE)
            .body(SEARCH_LAG)
            .json(S::OK, HIDDEN_IDS)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        get("/_providers", about::providers)
            .about("Lists the providers with their operations and effects")
            .json(S::OK, PROVIDERS),
        get("/_addresses", about::addresses)
            .about("Returns the addresses of the listeners")
            .json(S::OK, ADDRESSES),
        post("/_proxy_ports", proxy_ports::open)
            .about("Returns a further HTTP port whose requests are in the scope unless they name another, and opens it if needed")
            .query(IN_SCOPE)
            .json(S::OK, PROXY_PORT)
            .errors(&[S::SERVICE_UNAVAILABLE]),
        get("/_health", about::health)
            .about("Responds as long as the server runs")
            .json(S::OK, HEALTH),
        get("/_ready", about::ready)
            .about("Says whether every listener is bound")
            .json(S::OK, READY)
            .json(S::SERVICE_UNAVAILABLE, READY),
        get("/_ca.pem", about::ca)
            .about("Returns the certificate of the server's CA")
            .text("application/x-pem-file"),
        get("/_openapi.json", openapi::get)
            .about("Returns this description")
            .json(S::OK, FIELDS),
    ]
}

fn get<T: 'static>(path: &'static str, handler: impl Handler<T, AdminContext>) -> Route {
    route(Method::GET, path, on(MethodFilter::GET, handler))
}

fn post<T: 'static>(path: &'static str, handler: impl Handler<T, AdminContext>) -> Route {
    route(Method::POST, path, on(MethodFilter::POST, handler))
}

fn put<T: 'static>(path: &'static str, handler: impl Handler<T, AdminContext>) -> Route {
    route(Method::PUT, path, on(MethodFilter::PUT, handler))
}

fn delete<T: 'static>(path: &'static str, handler: impl Handler<T, AdminContext>) -> Route {
    route(Method::DELETE, path, on(MethodFilter::DELETE, handler))
}

fn route(method: Method, path: &'static str, handler: MethodRouter<AdminContext>) -> Route {
    Route {
        method,
        path,
        summary: "",
        query: &[],
        body: None,
        answers: Vec::new(),
        errors: &[],
        handler,
    }
}

impl Route {
    fn about(self, summary: &'static str) -> Self {
        Self { summary, ..self }
    }

    fn query(self, query: &'static [Parameter]) -> Self {
        Self { query, ..self }
    }

    fn body(self, body: Type) -> Self {
        Self {
            body: Some(body),
            ..self
        }
    }

    fn json(mut self, status: StatusCode, value: Type) -> Self {
        self.answers.push(Answer(status, "application/json", value));
        self
    }

    /// Adds an answer that is no JSON.
    fn text(mut self, media_type: &'static str) -> Self {
        self.answers.push(Answer(StatusCode::OK, media_type, Text));
        self
    }

    fn errors(self, errors: &'static [StatusCode]) -> Self {
        Self { errors, ..self }
    }
}
