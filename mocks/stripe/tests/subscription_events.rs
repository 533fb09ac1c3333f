//! The events of a subscription's life, and the triggers for them.

use serde_json::{Value, json};
use time::Duration;

use super::TestProvider;
use super::checkout::{complete, open};
use super::subscriptions::{charged, customer, price, subscribe};
use super::trigger::trigger;

/// Returns the type and the status of each event about a subscription, oldest first.
fn history(shop: &TestProvider) -> Vec<String> {
    let events = shop.get("/v1/events?type=customer.subscription.*&limit=100");
    let line = |event: &Value| {
        let kind = event["type"]
            .as_str()
            .unwrap()
            .trim_start_matches("customer.subscription.");
        format!("{kind} {}", event["data"]["object"]["status"].as_str().unwrap())
    };
    events.at("/data").as_array().unwrap().iter().rev().map(line).collect()
}

fn object(shop: &TestProvider, fields: Value) -> Value {
    trigger(shop, fields).unwrap()["event"]["data"]["object"].take()
}

#[test]
fn a_subscription_is_created_as_its_first_payment_leaves_it() {
    for (card, expected) in [
        ("pm_card_visa", "created active"),
        ("pm_card_chargeCustomerFail", "created incomplete"),
    ] {
        let shop = TestProvider::open();
        subscribe(&shop, &customer(&shop, card, ""), &price(&shop, 1000, "month"), "");
        assert_eq!(history(&shop), [expected]);
    }
    let shop = TestProvider::open();
    let form = format!(
        "mode=subscription&line_items[0][price]={}&line_items[0][quantity]=1",
        price(&shop, 1000, "month")
    );
    complete(&shop, &open(&shop, &form), "");
    assert_eq!(history(&shop), ["created active"]);
}

#[test]
fn a_subscription_that_is_paid_later_is_updated_then() {
    let shop = TestProvider::open();
    let customer = customer(&shop, "pm_card_visa", "");
    let made = subscribe(
        &shop,
        &customer,
        &price(&shop, 1000, "month"),
        "payment_behavior=default_incomplete",
    );
    shop.made(&format!("/v1/invoices/{}/pay", made.text("/latest_invoice")), "");
    assert_eq!(history(&shop), ["created incomplete", "updated active"]);
}

#[test]
fn an_invoices_trigger_reaches_each_moment_of_a_subscription() {
    for (event, reason, expected) in [
        ("invoice.paid", None, json!(["subscription_create", "paid", 1000])),
        (
            "invoice.paid",
            Some("subscription_cycle"),
            json!(["subscription_cycle", "paid", 1000]),
        ),
        (
            "invoice.payment_succeeded",
            Some("subscription_update"),
            json!(["subscription_update", "paid", 1000]),
        ),
        ("invoice.payment_failed", None, json!(["subscription_cycle", "open", 0])),
        (
            "invoice.payment_failed",
            Some("subscription_create"),
            json!(["subscription_create", "open", 0]),
        ),
    ] {
        let shop = TestProvider::open();
        let price = price(&shop, 1000, "month");
        let invoice = object(
            &shop,
            json!({"event": event, "price": price, "billing_reason": reason, "metadata": {"user": "7"}}),
        );
        assert_eq!(
            json!([invoice["billing_reason"], invoice["status"], invoice["amount_paid"]]),
            expected
        );
        assert_eq!(invoice["parent"]["subscription_details"]["metadata"]["user"], "7");
    }
}

#[test]
fn a_triggered_renewal_ages_only_its_own_subscription() {
    let shop = TestProvider::open();
    let (customer, price) = (customer(&shop, "pm_card_visa", ""), price(&shop, 1000, "month"));
    let [renewed, other] = [0, 1].map(|_| subscribe(&shop, &customer, &price, ""));
    let (id, path) = (
        renewed.text("/id"),
        format!("/v1/subscriptions/{}", renewed.text("/id")),
    );
    object(&shop, json!({"event": "invoice.paid", "subscription": id}));
    assert_eq!(
        shop.get(&path).at("/items/data/0/current_period_start"),
        renewed.at("/items/data/0/current_period_end")
    );
    assert_eq!(
        shop.get(&format!("/v1/subscriptions/{}", other.text("/id"))).json,
        other.json
    );
    object(&shop, json!({"event": "invoice.payment_failed", "subscription": id}));
    assert_eq!(
        (shop.get(&path).text("/status"), charged(&shop).len()),
        ("past_due".into(), 3)
    );
    shop.pass(Duration::days(32));
    assert_eq!(
        charged(&shop).len(),
        4,
        "only the other one renews with the scope's clock"
    );
}

#[test]
fn a_change_of_plan_has_both_prices_and_released_triggers_keep_their_defaults() {
    let shop = TestProvider::open();
    let (basic, pro) = (price(&shop, 1000, "month"), price(&shop, 3000, "month"));
    let changed = trigger(
        &shop,
        json!({"event": "customer.subscription.updated", "price": basic, "new_price": pro}),
    )
    .unwrap();
    let data = &changed["event"]["data"];
    assert_eq!(
        (
            &data["previous_attributes"]["plan"]["id"],
            &data["object"]["plan"]["id"]
        ),
        (&json!(basic), &json!(pro))
    );
    assert_eq!(
        object(&shop, json!({"event": "customer.subscription.updated"}))["cancel_at_period_end"],
        true
    );
    assert!(object(&shop, json!({"event": "invoice.paid"}))["parent"].is_null());
    for (fields, why) in [
        (
            json!({"event": "invoice.paid", "subscription": "sub_none"}),
            "names no subscription",
        ),
        (
            json!({"event": "invoice.paid", "billing_reason": "manual"}),
            "must be one of",
        ),
        (
            json!({"event": "invoice.paid", "billing_reason": "subscription_cycle", "new_price": pro}),
            "has no effect",
        ),
    ] {
        assert!(trigger(&shop, fields).unwrap_err().contains(why), "{why}");
    }
}

#[test]
fn a_refund_is_followed_by_its_updates() {
    let shop = TestProvider::open();
    trigger(&shop, json!({"event": "charge.refunded"})).unwrap();
    assert!(shop.told().ends_with(&[
        "refund.created",
        "charge.refunded",
        "refund.updated",
        "charge.refund.updated"
    ]));
    let previous = &shop.last_event("refund.updated")["data"]["previous_attributes"];
    assert_eq!(previous["destination_details"]["card"]["reference_status"], "pending");
}

#[test]
fn a_trigger_does_not_renew_a_subscription_that_shares_its_clock() {
    let shop = TestProvider::open();
    let clock = shop.made("/v1/test_helpers/test_clocks", "frozen_time=1800000000");
    let (customer, price) = (
        customer(&shop, "pm_card_visa", &format!("test_clock={clock}")),
        price(&shop, 1000, "month"),
    );
    let [first, _] = [0, 1].map(|_| subscribe(&shop, &customer, &price, "").text("/id"));
    let error = trigger(&shop, json!({"event": "invoice.paid", "subscription": first})).unwrap_err();
    assert!(error.contains("shares its test clock"), "{error}");
    assert_eq!(charged(&shop).len(), 2);
}
