//! The types of what the admin API takes and answers, as its OpenAPI document describes them. A test compares them with real answers.

use super::openapi::Type::{self, *};
use crate::client::ToolArguments;
use crate::faults::mode_names;
use crate::ledger::{Fate, Outcome};

/// Makes the type of an object from its fields, and from those of another type, if there is one. A type with a name stands once in the document.
macro_rules! object {
    ($name:literal { $($fields:tt)* }) => { Named($name, &object! { $($fields)* }) };
    ($name:literal $base:ident + { $($fields:tt)* }) => { Named($name, &All(&[$base, object! { $($fields)* }])) };
    ($($name:tt: $field:expr),* $(,)?) => { Object(&[$((stringify!($name), $field)),*]) };
}

pub(super) const OUTCOME: Type = Word(|| Outcome::ALL.map(Outcome::as_str).to_vec());
pub(super) const FATE: Type = Word(|| Fate::ALL.map(Fate::as_str).to_vec());
const CLASS: Type = Word(|| vec!["key-enforced", "key-advisory"]);
const LOSS: Type = Word(|| vec!["close", "reset", "hang", "truncate"]);
const POINT: Type = Word(|| vec!["before", "after"]);
/// The name of a scope.
pub(super) const SCOPE: Type = Pattern("^[A-Za-z0-9._-]{1,64}$");
const DURATION: Type = Pattern("^[0-9]{1,15}(ms|s|m|h|d)$");
const TEXTS: Type = List(&Text);
const ONE_OR_MORE_TEXTS: Type = Either(&[Text, TEXTS]);

pub(super) const ERROR: Type = object!("Error" {
    error: object! { message: Text, problems: Optional(&List(&Any)) },
});

const COUNTS: Type = object!("Counts" {
    received: Count, accepted: Count, replayed: Count, refused: Count, read: Count, failed: Count, incomplete: Count, unknown: Count,
    in_flight: Count, answered: Count, withheld: Count, lost: Count, open: Count, duplicates: Count,
});
const PROVIDER_COUNTS: Type = object!("ProviderCounts" COUNTS + {
    class: CLASS, duplicates_by: Optional(&Map(&Count)), effects: Map(&Count), operations: Map(&COUNTS),
});
pub(super) const STATS: Type = object!("Stats" {
    generation: Count, since: Time, providers: Map(&PROVIDER_COUNTS), total: COUNTS, effects: Map(&Count),
    faults: object! { armed: Count, fired: Count },
    unmatched: Count, unmatched_last: TEXTS,
    refused_hosts: Map(&Count), refused_connections: Map(&Count), refused_scopes: Map(&Count), failed_handshakes: Map(&Count),
    journal_trimmed: object! { entries: Count, bodies: Count, headers: Count },
    memory: object! { limit: OrNull(&Count), used: Count, evicted: Count, refused: Count },
});

const EFFECT: Type = object!("Effect" { kind: Text, id: Text, count: Count });
const FIRED_RULE: Type = object!("FiredRule" { rule: Text, mode: Text, how: Optional(&Text) });
const SUMMARY: Type = object!("Summary" {
    service: Text, transport: Word(|| vec!["http", "smtp", "sql", "tcp"]), endpoint: Text, fields: Map(&Text), key: OrNull(&Text),
    key_place: OrNull(&Text), key_header: OrNull(&Text), key_mismatch: Flag, advice: OrNull(&Text), modelled: Flag, search_lags: Flag,
    key_life: OrNull(&Count), can_decline: Flag, decline_field: Optional(&TEXTS), has_later_work: Flag, cancels: TEXTS,
    model: Optional(&object! {
        tools: TEXTS, follows: OrNull(&Text), calls: OrNull(&Text), is_retry: Flag, may_retry: Flag, shows_run: Flag,
        arguments: Optional(&TOOL_ARGUMENTS),
    }),
    changes: List(&object! {
        action: Word(|| vec!["created", "changed", "unchanged", "deleted", "unknown"]),
        category: Word(|| vec!["money", "message", "record", "cost"]), kind: Text, id: Text, count: Count, target: Text,
        title: OrNull(&Text), content: OrNull(&Text), fields: OrNull(&Map(&Text)),
        numbers: Optional(&object! { rows: Text, columns: Map(&Text) }),
    }),
});
pub(super) const ATTEMPT: Type = object!("Attempt" {
    id: Count, revision: Count, generation: Count, scope: Text, provider: Text, operation: Text, line: Text, key: OrNull(&Text),
    correlation: Map(&Text), duplicate: OrNull(&Text), outcome: OrNull(&OUTCOME), fate: OrNull(&FATE), effects: List(&EFFECT),
    fault: OrNull(&FIRED_RULE), faults: List(&FIRED_RULE), notes: TEXTS, unmodelled: TEXTS,
    arrived: Time, committed: OrNull(&Time), answering: OrNull(&Time), ended: OrNull(&Time),
    bytes: object! { received: Count, sent: Count },
    client: OrNull(&Text), connection: OrNull(&Count),
    request: OrNull(&object! {
        headers: Text, headers_cut: Flag, size: Count, sha256: Text, body: OrNull(&Text), body_cut: Flag,
    }),
    answer: OrNull(&object! { status: Count, headers: Text, headers_cut: Flag, body: OrNull(&Text) }),
    summary: Optional(&SUMMARY),
    delivery: Optional(&object! {
        event_type: OrNull(&Text), url: Text, result: Word(|| vec!["accepted", "rejected", "failed", "dropped", "waiting"]), text: Text,
    }),
    relay: Optional(&object! {
        bytes: object! { up: Count, down: Count },
        request_end: OrNull(&Time), first_byte: OrNull(&Time), last_byte: OrNull(&Time), fault: OrNull(&Time), client_left: OrNull(&Time),
    }),
});
pub(super) const ATTEMPTS: Type = object! {
    events: List(&ATTEMPT), total: Optional(&Count), next: Count, has_more: Flag, journal_trimmed: Count,
};

const RULE_FIELDS: Type = object! {
    provider: Optional(&Text), operation: Optional(&Text), scope: Optional(&Text), method: Optional(&Text), path: Optional(&Text),
    key: Optional(&Text), header: Optional(&Map(&Text)), sender: Optional(&Text), recipient: Optional(&Text), subject: Optional(&Text),
    json: Optional(&Map(&Any)), sql: Optional(&Text), or: Optional(&Map(&Text)), outcome: Optional(&OUTCOME),
    mode: Word(mode_names), how: Optional(&LOSS), bytes: Optional(&Count), after: Optional(&Count), status: Optional(&Count),
    code: Optional(&Text), headers: Optional(&Map(&Text)), body: Optional(&Any), delay: Optional(&DURATION), at: Optional(&POINT),
    barrier: Optional(&Count), copies: Optional(&Count), behind: Optional(&Count), step: Optional(&Text), on: Optional(&Any),
    expires_in: Optional(&DURATION),
};
const NEW_RULE: Type = Named("FaultRule", &RULE_FIELDS);
pub(super) const NEW_RULES: Type = Either(&[NEW_RULE, List(&NEW_RULE)]);
const RULE: Type = object!("InstalledFaultRule" NEW_RULE + {
    id: Text, source: Word(|| vec!["api", "file", "flag", "env"]), matched: Count, fired: Count, skipped: Count, armed: Flag, expired: Flag,
    near_miss: OrNull(&object! { field: Text, wanted: Text, got: OrNull(&Text) }),
    blind: Optional(&Text),
});
pub(super) const ADDED_RULES: Type = Either(&[RULE, object! { faults: List(&RULE) }]);
pub(super) const RULES: Type = object! { faults: List(&RULE), unmatched: Count, unmatched_last: TEXTS };
pub(super) const CLEARED_RULES: Type = object! { faults: List(&RULE), cleared: TEXTS, released: List(&HOLD) };
pub(super) const REMOVED_RULE: Type = object! { id: Text, removed: Flag, released: List(&HOLD) };

pub(super) const HOLD: Type = object!("Hold" {
    id: Text, scope: OrNull(&Text), provider: Text, operation: OrNull(&Text), attempt: OrNull(&Count), key: OrNull(&Text), point: POINT,
    rule: Text, since: Time, barrier: Optional(&object! { gathered: Count, of: Count }),
});
pub(super) const HOLDS: Type = object! { holds: List(&HOLD) };
pub(super) const RELEASED: Type = object! { released: List(&HOLD) };
pub(super) const RELEASE: Type = Optional(&object!("Release" {
    then: Optional(&Word(|| vec!["answer", "drop", "error", "refuse", "decline", "outlast"])), how: OptionalOrNull(&LOSS),
    bytes: OptionalOrNull(&Count), status: OptionalOrNull(&Count),
}));

pub(super) const EXPECTATIONS: Type = object!("Expectations" {
    expect: ONE_OR_MORE_TEXTS, timeout: OptionalOrNull(&DURATION), settle: OptionalOrNull(&DURATION), watch: OptionalOrNull(&DURATION),
});
const ATTEMPT_SUMMARY: Type = object!("AttemptSummary" {
    id: Count, scope: Text, provider: Text, operation: Text, line: Text, key: OrNull(&Text), outcome: OrNull(&OUTCOME), fate: OrNull(&FATE),
    duplicate: OrNull(&Text), effects: List(&EFFECT), fault: OrNull(&FIRED_RULE), committed: OrNull(&Time), counts: Flag,
});
pub(super) const EXPECT_REPORT: Type = object!("ExpectReport" {
    holds: Flag, message: Text, ended: Word(|| vec!["held", "timeout", "too-many", "late"]),
    expectations: List(&object! {
        text: Text, name: Text, operator: Text, expected: Count, counted: Count, holds: Flag,
        diff: Optional(&TEXTS), attempts: Optional(&List(&ATTEMPT_SUMMARY)), more: Optional(&Count), rules: Optional(&List(&RULE)),
    }),
    evidence: Optional(&List(&ATTEMPT_SUMMARY)), more: Optional(&Count),
    in_flight: Optional(&object! { attempts: List(&ATTEMPT_SUMMARY), more: Count }),
    notes: Optional(&TEXTS), waited: Text,
});

const EVENT_FIELDS: Type =
    object! { method: OptionalOrNull(&Text), headers: OptionalOrNull(&Map(&ONE_OR_MORE_TEXTS)), body: Optional(&Any) };
pub(super) const DELIVERY: Type = object!("Delivery" EVENT_FIELDS + {
    url: Text, bodies: Optional(&List(&Any)), events: Optional(&List(&EVENT_FIELDS)), copies: OptionalOrNull(&Count), spacing: OptionalOrNull(&DURATION),
    order: OptionalOrNull(&Either(&[Text, List(&Count)])), seed: OptionalOrNull(&Count), delay: OptionalOrNull(&DURATION), timeout: OptionalOrNull(&DURATION),
    sign: OptionalOrNull(&object! { scheme: SCHEME, secret: Text, timestamp: OptionalOrNull(&Count), id: OptionalOrNull(&Text) }),
});
const SCHEME: Type = Word(|| vec!["standard", "stripe"]);
pub(super) const DELIVERY_REPORT: Type = object!("DeliveryReport" {
    url: OrNull(&Text),
    copies: List(&object! {
        event: Count, key: OrNull(&Text), attempt: OrNull(&Count), status: OrNull(&Count), outcome: Optional(&OUTCOME), fate: Optional(&FATE),
        error: OrNull(&object! { what: Text, reason: Text }), body: OptionalOrNull(&Text),
        times: Optional(&object! {
            connected: OrNull(&Number), released: OrNull(&Number), sent: OrNull(&Number), first_byte: OrNull(&Number), done: OrNull(&Number),
        }),
    }),
    summary: object! {
        copies: Count, accepted: Count, refused: Count, unknown: Count, failed: Count, not_sent: Count, statuses: Map(&Count),
        released_within: OrNull(&Number),
    },
});

pub(super) const NEW_DRILL: Type = object!("NewDrill" {
    url: Text, body: Optional(&Any), method: OptionalOrNull(&Text), headers: Optional(&Map(&Any)), quiet: OptionalOrNull(&DURATION),
    timeout: OptionalOrNull(&DURATION), once: Optional(&Flag), only: Optional(&TEXTS), skip: Optional(&TEXTS),
    assume: Optional(&TEXTS), hold_limit: OptionalOrNull(&DURATION), jobs: OptionalOrNull(&Count),
    model_retry: OptionalOrNull(&Flag), model_tools: Optional(&TEXTS), redeliver_after: OptionalOrNull(&DURATION),
    sign: OptionalOrNull(&Text), accept: Optional(&TEXTS), fail_on: OptionalOrNull(&Word(|| vec!["lost"])),
    advance_clock: Optional(&Flag), model_arguments: OptionalOrNull(&TOOL_ARGUMENTS),
});
const TOOL_ARGUMENTS: Type = Word(|| ToolArguments::NAMES.to_vec());
const VERDICT: Type = Word(|| vec!["duplicate", "inconclusive", "lost", "safe"]);
pub(super) const DRILL: Type = object!("Drill" {
    id: Text, url: Text, scope: OrNull(&Text), state: Word(|| vec!["running", "stopped", "done", "failed"]), seconds: OrNull(&Count),
    error: OrNull(&Text), field: OrNull(&Text),
    result: OrNull(&object! {
        verdict: VERDICT, assumed: TEXTS, omitted: TEXTS, extras: List(&object! { name: Text, scenarios: TEXTS }),
        remarks: List(&object! { label: Text, text: Text }),
        findings: List(&object! {
            verdict: VERDICT, category: Text, calls: List(&Count), title: Text, why: Text, fix: Text, assume: OrNull(&Text),
            scenarios: TEXTS, repeat: Text, history: TEXTS, names: TEXTS, accept: TEXTS, accepted: Flag, differences: List(&Any),
        }),
        table: object! {
            columns: TEXTS,
            rows: List(&object! {
                number: Text, name: Text,
                cells: List(&OrNull(&object! { count: Count, verdict: VERDICT, mark: Text, words: Text, detail: Text, scenario: Text })),
            }),
        },
        direct_connections: object! {
            blocked_ports: List(&Count), blocked: List(&object! { host: Text, port: Count, count: Count }), note: Text,
        },
        verdict_without_accepted: VERDICT, accepted: TEXTS, accepted_not_found: TEXTS, decided_by: Text, caveat: OrNull(&Text),
        error: Optional(&Text), sentence: Text, too_often: TEXTS, not_tried: TEXTS, failed: Count, others: Count, date: Text,
        calls: List(&object! { call: Count, operation: Text, name: Text, normal: Count, endpoint: Text }),
        reads: List(&object! { read: Count, name: Text }), warnings: Optional(&List(&object! { text: Text, scenarios: TEXTS })),
        cells: List(&object! {
            call: OrNull(&Count), fault: Text, count: OrNull(&Count), counts: List(&Count), note: Text, failed: Flag, unsteady: Flag,
            tried: Flag, again: OrNull(&Text), repeat: Text, verdict: VERDICT, review: Flag, extras: TEXTS,
            read: OrNull(&Count), steps: Text, differences: List(&Any),
        }),
        reasons: List(&object! { call: Count, why: Text, change: Text }),
    }),
});
pub(super) const DRILLS: Type = object! { drills: List(&DRILL), needs_token: Flag };
pub(super) const NEXT_RUN: Type = object! { run: Count };
pub(super) const MODEL_SESSIONS: Type = object! { sessions: TEXTS };
pub(super) const MODEL_SETTINGS: Type =
    object! { retry: Optional(&Flag), tools: Optional(&TEXTS), exclusive: Optional(&Flag) };
pub(super) const MODEL_RUN_UPDATE: Type = object! { run: Text, baseline: Optional(&Flag), fault: OptionalOrNull(&Count), arguments: OptionalOrNull(&TOOL_ARGUMENTS) };
pub(super) const MODEL_RUN: Type = object! { run: Text };

const MAIL_SUMMARY: Type = object!("MailSummary" {
    id: Text, scope: Text, accepted: Time, message_id: OrNull(&Text), subject: OrNull(&Text), size: Count, sha256: Text,
    envelope: OrNull(&object! { helo: Text, user: OrNull(&Text), sender: Text, recipients: TEXTS, lines: TEXTS }),
    headers: List(&object! { name: Text, value: Text }), body_let_go: Flag, headers_let_go: Flag,
    preview: Optional(&object! { snippet: Text, attachments: Count }),
});
const ADDRESSES_IN_MAIL: Type = Optional(&List(&object! { name: Text, address: Text }));
pub(super) const MAIL: Type = object!("Mail" MAIL_SUMMARY + {
    from: ADDRESSES_IN_MAIL, to: ADDRESSES_IN_MAIL, cc: ADDRESSES_IN_MAIL, reply_to: ADDRESSES_IN_MAIL,
    date: OptionalOrNull(&Text), text: OptionalOrNull(&Text), html: OptionalOrNull(&Text), left_out: Optional(&Text),
    attachments: Optional(&List(&object! {
        name: OrNull(&Text), type: Text, content_id: OrNull(&Text), size: Count, sha256: Text,
    })),
});
pub(super) const MAILS: Type = object! { total: Count, has_more: Flag, mails: List(&MAIL_SUMMARY) };

pub(super) const NEW_HOOK_ANSWER: Type = object!("NewHookAnswer" {
    status: OptionalOrNull(&Count), headers: OptionalOrNull(&Map(&Text)), body: Optional(&Any), delay: OptionalOrNull(&DURATION),
    secret: OptionalOrNull(&Text), scheme: OptionalOrNull(&SCHEME),
});
const HOOK_SETTINGS: Type = object! {
    target: Text, last: OrNull(&Time), secret: OrNull(&Text), scheme: OrNull(&SCHEME),
    answer: OrNull(&object! { status: Count, headers: Map(&Text), body: OrNull(&Text), delay: Text }),
};
pub(super) const HOOK: Type = object!("Hook" HOOK_SETTINGS + { deliveries: Count });
pub(super) const HOOKS: Type = object! { total: Count, has_more: Flag, targets: List(&HOOK) };
pub(super) const HOOK_DELIVERIES: Type = object!("HookDeliveries" HOOK_SETTINGS + {
    count: Count, has_more: Flag,
    deliveries: List(&object! {
        id: Text, target: Text, method: Text, path: OrNull(&Text), query: OrNull(&Text), headers: Map(&Text), arrived: Time, signature: OrNull(&Text),
        size: Count, sha256: Text, body: OrNull(&Text), encoding: Optional(&Text), body_let_go: Flag, headers_let_go: Flag,
    }),
});

const OPERATION: Type = object!("Operation" { name: Text, kind: Word(|| vec!["read", "write"]), effects: TEXTS });
pub(super) const PROVIDERS: Type = object! {
    providers: List(&object! {
        name: Text, class: CLASS, operations: List(&OPERATION), hosts: Optional(&TEXTS), paths: Optional(&TEXTS),
    }),
};
pub(super) const NEW_RELAY: Type = Either(&[Text, Map(&Text)]);
pub(super) const RELAY: Type = object!("Relay" {
    name: Text, address: Text, upstream: Text, class: CLASS, scope: OrNull(&Text), operations: List(&OPERATION),
});
pub(super) const RELAYS: Type = object! { relays: List(&RELAY) };
pub(super) const STOPPED_RELAY: Type = object! { name: Text, stopped: Flag };

pub(super) const OBJECT_KINDS: Type = object! {
    objects: Map(&List(&object! { name: Text, id: Text, fields: OrNull(&TEXTS) })),
};
pub(super) const FIELDS: Type = Map(&Any);

const MAYBE_TEXT: Type = Optional(&OrNull(&Text));
pub(super) const STRIPE_TRIGGER: Type = object! {
    event: Word(crate::mocks::stripe::trigger::event_names), customer: MAYBE_TEXT, email: MAYBE_TEXT, currency: MAYBE_TEXT,
    amount: Optional(&OrNull(&Count)), price: MAYBE_TEXT, client_reference_id: MAYBE_TEXT, metadata: Optional(&OrNull(&Map(&Text))),
    copies: Optional(&OrNull(&Count)), shuffle: Optional(&OrNull(&Flag)), deliver: Optional(&OrNull(&Flag)), api_version: MAYBE_TEXT,
    run: Optional(&OrNull(&Count)), subscription: MAYBE_TEXT, billing_reason: MAYBE_TEXT, new_price: MAYBE_TEXT,
};
pub(super) const TRIGGERED_EVENT: Type = object! {
    event: FIELDS, events: List(&object! { id: Text, type: Text, endpoints: Count }), warnings: TEXTS,
};
pub(super) const CHECKOUT_STAGE: Type =
    object! { session: Text, stage: Word(|| vec!["pay", "change", "renew", "cancel"]), run: Optional(&OrNull(&Count)) };
pub(super) const CHECKOUT_EVENTS: Type =
    object! { events: List(&FIELDS), return_url: OrNull(&Text), clock: Count, next: OrNull(&Text) };
pub(super) const COPIED_EVENT: Type = object! { id: Text };
pub(super) const RESENT_EVENT: Type = object! { id: Text, endpoints: Count };
pub(super) const SEARCH_LAG: Type = object! { ids: TEXTS, lag: DURATION };
pub(super) const HIDDEN_IDS: Type = object! { ids: TEXTS };
pub(super) const CLOCK_CHANGE: Type = object! { advance: DURATION };
pub(super) const CLOCK: Type = object! { now: Time, unix: Number, scope: OrNull(&Text) };
pub(super) const RESET: Type = object! {
    generation: Count, scope: OrNull(&Text),
    took: object! { effects: Map(&Count), faults: Count, webhook_endpoints: List(&object! { scope: Text, id: Text, url: Text }) },
};
pub(super) const SCOPES: Type = object! { scopes: List(&object! { scope: Text, generation: Count, received: Count }) };
pub(super) const ADDRESSES: Type = Map(&Either(&[ONE_OR_MORE_TEXTS, Map(&Text)]));
pub(super) const PROXY_PORT: Type = object! { scope: Text, address: Text };
pub(super) const HEALTH: Type = object! { status: Text, version: Text };
pub(super) const READY: Type = object! { ready: Flag };
