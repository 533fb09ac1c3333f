//! Meter events of API v1 and v2, and their cancellation.

use std::sync::Arc;

use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    Adjustment, Meter, MeterEvent, MeterEventIdentifier, MeterEventV2, MeterName, ObjectVersion, Payload, ResourceKind,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{StripeRoute, Verb::Post, row};

use super::meters::{MAX_EVENT_NAME, short};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/billing/meter_events", "billing.meter_events.create", ResourceKind::MeterEvent, &["meter_event"], &[], create),
    row(Post, "/v1/billing/meter_event_adjustments", "billing.meter_event_adjustments.create", ResourceKind::MeterEventAdjustment,
        &["meter_event_cancel"], &[], adjust),
    row(Post, "/v2/billing/meter_events", "v2.billing.meter_events.create", ResourceKind::MeterEventV2, &["meter_event"], CREATE_V2,
        create_v2),
];

const CREATE_V2: &[&str] = &["event_name$", "identifier$", "payload{}", "timestamp$"];

/// How long an identifier must be unique.
const UNIQUE: Duration = Duration::hours(24);
const PAST: Duration = Duration::days(35);
const FUTURE: Duration = Duration::minutes(5);
const MAX_KEYS: usize = 50;
const MAX_VALUE: usize = 500;

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let given = context.params.integer("timestamp")?;
    let given = given.map(|seconds| {
        OffsetDateTime::from_unix_timestamp(seconds)
            .map_err(|_| StripeError::invalid(format!("Invalid timestamp: {seconds}")).param("timestamp"))
    });
    let event = report(context, given.transpose()?)?;
    Ok(OperationResult::One(ObjectVersion::MeterEvent(event)))
}

/// Creates a meter event by API v2, which requires a meter for it.
fn create_v2(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let given = match context.params.text("timestamp")? {
        Some(text) => Some(OffsetDateTime::parse(text, &Rfc3339).map_err(|_| {
            let shown: String = text.chars().take(100).collect();
            StripeError::invalid(format!("Invalid timestamp: {shown}; it must be as in RFC 3339.")).param("timestamp")
        })?),
        None => None,
    };
    let name = context.params.required("event_name")?;
    if context.tx.get::<MeterName>(name).is_none() {
        let archived = context.tx.list::<Meter>().any(|meter| *meter.event_name == *name);
        let (code, what) = if archived {
            ("archived_meter", "is archived")
        } else {
            ("no_meter", "does not exist")
        };
        let name: String = name.chars().take(200).collect();
        return Err(StripeError::invalid(format!("The meter for the event name {name} {what}.")).code(code));
    }
    let event = report(context, given)?;
    Ok(OperationResult::One(ObjectVersion::MeterEventV2(
        MeterEventV2(event).into(),
    )))
}

/// Creates a meter event. The identifier is checked last.
fn report(context: &mut Context<'_, '_>, timestamp: Option<OffsetDateTime>) -> StripeResult<Arc<MeterEvent>> {
    let params = context.params.clone();
    let event_name = short(&params, "event_name", MAX_EVENT_NAME)?;
    let payload = payload(&params)?;
    if let Some(named) = context.tx.get::<MeterName>(event_name)
        && let Some(meter) = context.tx.get::<Meter>(&named.meter)
    {
        check_payload(&meter, &payload)?;
    }
    let now = context.tx.now();
    let timestamp = timestamp.unwrap_or(now);
    check_time(timestamp, now)?;
    let identifier: Arc<str> = if params.has("identifier") {
        short(&params, "identifier", MAX_EVENT_NAME)?.into()
    } else {
        context.new_id("idmp_")
    };
    if let Some(previous) = context.tx.get::<MeterEventIdentifier>(&identifier)
        && !context.tx.passed(previous.made, UNIQUE)
    {
        return Err(StripeError::duplicate_event(&identifier));
    }
    let id = context.tx.new_id("mtrev_");
    let event = context.tx.put(MeterEvent {
        id,
        created: now,
        event_name: event_name.into(),
        identifier,
        timestamp,
        payload,
        cancelled: false,
    });
    context.tx.put(MeterEventIdentifier {
        value: Arc::clone(&event.identifier),
        event: Arc::clone(&event.id),
        made: now,
    });
    context.tx.effect("meter_event", &event.identifier);
    Ok(event)
}

/// Cancels a meter event by its identifier, as long as the identifier is reserved.
fn adjust(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    params.required("type")?;
    params.one_of("type", &["cancel"])?;
    let event_name = params.required("event_name")?;
    let cancel = params.nested("cancel")?.ok_or_else(|| StripeError::missing("cancel"))?;
    cancel.only("identifier")?;
    let identifier = cancel.required("identifier")?;
    let reserved = context.tx.get::<MeterEventIdentifier>(identifier);
    let reserved = reserved.filter(|reserved| !context.tx.passed(reserved.made, UNIQUE));
    let event = reserved.and_then(|reserved| context.tx.get::<MeterEvent>(&reserved.event));
    let event = event.filter(|event| *event.event_name == *event_name && !event.cancelled);
    let event = event.ok_or_else(|| {
        let mut failure = StripeError::no_such(ResourceKind::MeterEvent.word(), identifier, "cancel[identifier]");
        failure.status = 400;
        failure
    })?;
    context.tx.put(MeterEvent {
        cancelled: true,
        ..MeterEvent::clone(&event)
    });
    context.tx.effect("meter_event_cancel", identifier);
    let adjustment = Adjustment {
        event_name: event_name.into(),
        identifier: identifier.into(),
    };
    Ok(OperationResult::One(ObjectVersion::MeterEventAdjustment(
        adjustment.into(),
    )))
}

fn payload(params: &Params<'_>) -> StripeResult<Payload> {
    let given = params
        .nested("payload")?
        .ok_or_else(|| StripeError::missing("payload"))?;
    let pairs = given.texts()?;
    if pairs.len() > MAX_KEYS {
        return Err(StripeError::invalid(format!("A payload can have up to {MAX_KEYS} keys.")).param("payload"));
    }
    for (key, value) in &pairs {
        if key.chars().count() > MAX_EVENT_NAME || value.chars().count() > MAX_VALUE {
            let message = format!(
                "A payload's keys can have up to {MAX_EVENT_NAME} characters, and its values up to {MAX_VALUE}."
            );
            let key: String = key.chars().take(MAX_EVENT_NAME).collect();
            return Err(StripeError::invalid(message).param(&given.name(&key)));
        }
    }
    let pairs = pairs.into_iter().map(|(key, value)| (key.into(), value.into()));
    Ok(Payload(pairs.collect()))
}

/// Checks that a payload has the customer and the value that the meter needs.
fn check_payload(meter: &Meter, payload: &Payload) -> StripeResult<()> {
    let refuse = |message: String, code: &'static str, key: &str| {
        Err(StripeError::invalid(message)
            .code(code)
            .param(&format!("payload[{key}]")))
    };
    let key = &*meter.customer_key;
    if payload.get(key).is_none_or(str::is_empty) {
        let message = format!("The payload names no customer: the meter looks for it under {key}.");
        return refuse(message, "payload_no_customer_defined", key);
    }
    let key = &*meter.value_key;
    match payload.get(key) {
        _ if meter.formula == "count" => Ok(()),
        None | Some("") => {
            let message = format!("The payload has no value: the meter looks for it under {key}.");
            refuse(message, "payload_no_value_defined", key)
        }
        Some(value) if !is_number(value) => {
            let value: String = value.chars().take(100).collect();
            refuse(
                format!("Invalid value in the payload: {value} is no number."),
                "payload_invalid_value",
                key,
            )
        }
        Some(_) => Ok(()),
    }
}

/// Returns whether a text is a decimal number: digits, optionally with a sign and a decimal point.
fn is_number(text: &str) -> bool {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    let text = text.strip_prefix(['-', '+']).unwrap_or(text);
    match text.split_once('.') {
        Some((whole, part)) => digits(whole) && digits(part),
        None => digits(text),
    }
}

fn check_time(timestamp: OffsetDateTime, now: OffsetDateTime) -> StripeResult<()> {
    let refuse =
        |message: &'static str, code: &'static str| Err(StripeError::invalid(message).code(code).param("timestamp"));
    if timestamp - now > FUTURE {
        let message = "The timestamp must be at most 5 minutes in the future.";
        return refuse(message, "timestamp_in_future");
    }
    if now - timestamp > PAST {
        let message = "The timestamp must be within the past 35 calendar days.";
        return refuse(message, "timestamp_too_far_in_past");
    }
    Ok(())
}
