//! Random requests. To add an operation, write one function here and add it to [`ALL`].

use fastrand::Rng;
use serde_json::json;

use crate::objects::{Charge, Objects};
use crate::request::{ProviderResult, Request};
use crate::support::Call;

/// Makes a random request, which may refer to one of the `objects`.
type Operation = fn(&mut Rng, &Objects) -> Request;

/// The name of the HTTP relay.
pub(crate) const RELAY: &str = "shop";

/// All operations. Frequent ones occur several times.
const ALL: [Operation; 11] = [
    charge,
    charge,
    charge,
    capture,
    refund,
    refund,
    find_charge,
    order,
    order,
    find_order,
    append,
];

/// Makes a request for a random operation.
pub(crate) fn any(random: &mut Rng, objects: &Objects) -> Request {
    random.choice(ALL).unwrap_or(charge)(random, objects)
}

/// Picks a random key. Often there is none, and often it was used before.
fn key(random: &mut Rng) -> Option<String> {
    let number = random.u32(..60);
    (number < 40).then(|| format!("k{}", number / 2))
}

fn charge(random: &mut Rng, _: &Objects) -> Request {
    let amount = 1000 + 100 * random.u64(..4);
    let captured = random.u8(..4) > 0;
    let card = random.choice(["tok_visa", "tok_visa", "tok_visa", "tok_chargeDeclined"]);
    let card = card.unwrap_or_default();
    let currency = random.choice(["usd", "usd", "usd", "usd", "none"]).unwrap_or_default();
    let form = format!("amount={amount}&currency={currency}&source={card}&capture={captured}");
    let call = Call::stripe("/v1/charges", &form);
    let made = move |objects: &mut Objects, id: &str| match (currency, card) {
        ("none", _) => ProviderResult::Refused(400),
        (_, "tok_chargeDeclined") => ProviderResult::Refused(402),
        _ => {
            let left = if captured { amount } else { 0 };
            objects.charges.insert(id.to_owned(), Charge { captured, left });
            ProviderResult::Accepted(200, vec![("charge", 1)])
        }
    };
    Request::new("stripe", "charges.create", call, format!("/v1/charges {form}"), made).key(key(random))
}

fn capture(random: &mut Rng, objects: &Objects) -> Request {
    let id = objects.any_charge(random.usize(..1000));
    let path = format!("/v1/charges/{id}/capture");
    let captured = move |objects: &mut Objects, _: &str| match objects.charges.get_mut(&id) {
        None => ProviderResult::Refused(404),
        Some(charge) if charge.captured => ProviderResult::Refused(400),
        Some(charge) => {
            charge.captured = true;
            charge.left = 100;
            ProviderResult::Accepted(200, vec![("charge_capture", 1)])
        }
    };
    let call = Call::stripe(&path, "amount=100");
    Request::new(
        "stripe",
        "charges.capture",
        call,
        format!("{path} amount=100"),
        captured,
    )
    .key(key(random))
}

fn refund(random: &mut Rng, objects: &Objects) -> Request {
    let id = objects.any_charge(random.usize(..1000));
    let amount = 50 + 400 * random.u64(..3);
    let form = format!("charge={id}&amount={amount}");
    let refunded = move |objects: &mut Objects, _: &str| match objects.charges.get_mut(&id) {
        Some(charge) if charge.left >= amount => {
            charge.left -= amount;
            ProviderResult::Accepted(200, vec![("refund", 1)])
        }
        Some(_) => ProviderResult::Refused(400),
        None => ProviderResult::Refused(404),
    };
    let call = Call::stripe("/v1/refunds", &form);
    Request::new(
        "stripe",
        "refunds.create",
        call,
        format!("/v1/refunds {form}"),
        refunded,
    )
    .key(key(random))
}

fn find_charge(random: &mut Rng, objects: &Objects) -> Request {
    let id = objects.any_charge(random.usize(..1000));
    let path = format!("/v1/charges/{id}");
    let call = Call::get(&path).header("authorization", "Bearer sk_test_123");
    let found = move |objects: &mut Objects, _: &str| {
        ProviderResult::Read(if objects.charges.contains_key(&id) { 200 } else { 404 })
    };
    Request::new("stripe", "charges.retrieve", call, path, found)
}

fn order(random: &mut Rng, _: &Objects) -> Request {
    let reference = format!("o{}", random.u8(..60));
    let call = Call::order(&reference);
    let parameters = format!("/orders {reference}");
    let name = reference.clone();
    let made = move |objects: &mut Objects, _: &str| {
        if objects.orders.insert(reference.clone()) {
            ProviderResult::Accepted(201, vec![("order", 1)])
        } else {
            ProviderResult::Refused(409)
        }
    };
    let order = Request::new("orders", "orders.create", call, parameters, made).field("json", name.clone());
    // Without a key, rules see the reference as the key.
    match key(random) {
        None => order.field("key", name),
        key => order.key(key),
    }
}

fn find_order(random: &mut Rng, _: &Objects) -> Request {
    let reference = format!("o{}", random.u8(..60));
    let (path, name) = (format!("/orders/{reference}"), reference.clone());
    let found = move |objects: &mut Objects, _: &str| {
        ProviderResult::Read(if objects.orders.contains(&reference) { 200 } else { 404 })
    };
    Request::new("orders", "orders.retrieve", Call::get(&path), path, found).field("key", name)
}

fn append(random: &mut Rng, _: &Objects) -> Request {
    let path = format!("/hooks/t{}", random.u8(..3));
    let (id, body) = (random.u8(..20), format!("{}", json!({"paid": random.u8(..20)})));
    let mut call = Call::post(&path).body(body.clone());
    let mut same = format!("{path} {body}");
    let name = format!("w{id}");
    if id < 10 {
        call = call.header("webhook-id", &name);
        same = format!("{path} id w{id}");
    }
    let appended = |_: &mut Objects, _: &str| ProviderResult::Accepted(200, vec![("delivery", 1)]);
    let append = Request::new("webhook", "deliveries.append", call, same.clone(), appended).same(vec![same]);
    if id < 10 {
        append.field("key", name.clone()).field("header", name)
    } else {
        append
    }
}

/// Makes a request through the HTTP relay. A header tells the service behind it how to answer.
pub(crate) fn relayed(random: &mut Rng, scope: &str) -> Request {
    let answers = ["200", "200", "302", "402", "413", "503", "replay", "close"];
    let answer = random.choice(answers).unwrap_or_default();
    let (path, is_read, body) = (
        format!("/pay/{}", random.u8(..5)),
        random.u8(..4) == 0,
        format!("{}", random.u8(..20)),
    );
    let mark = format!("{scope}-{:016x}", random.u64(..));
    let call = if is_read {
        Call::get(&path)
    } else {
        Call::post(&path).body(body.clone())
    };
    let call = call.header("x-answer", answer);
    let done = match (answer, is_read) {
        ("close", _) => ProviderResult::Unknown(502),
        (status, true) => ProviderResult::Read(status.parse().unwrap_or(200)),
        ("replay", _) => ProviderResult::Replayed(200),
        ("402" | "413" | "503", _) => ProviderResult::Refused(answer.parse().unwrap_or(0)),
        (status, _) => ProviderResult::Accepted(status.parse().unwrap_or(0), vec![("request", 1)]),
    };
    let operation = if is_read { "get" } else { "post" };
    let mut request = Request::new(RELAY, operation, call, format!("{path} {body}"), move |_, _| {
        done.clone()
    });
    request.is_sent_whole = answer == "413";
    request.mark(mark)
}
