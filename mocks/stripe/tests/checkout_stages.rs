//! A session's stages, as a drill plays them.

use http::Method;
use serde_json::{Value, json};

use super::subscriptions::price;
use super::{TestProvider, request};
use crate::mocks::stripe::Stripe;
use crate::mocks::stripe::trigger::CheckoutStep;
use crate::store::Scope;

fn play(shop: &TestProvider, session: &str, stage: &str) -> Result<Value, String> {
    let step: CheckoutStep = serde_json::from_value(json!({"session": session, "stage": stage, "run": 7})).unwrap();
    shop.store
        .modify(&Scope::default(), |tx| Stripe::default().play_checkout(tx, &step, ""))
        .unwrap()
}

fn event<'r>(result: &'r Value, kind: &str) -> &'r Value {
    let mut events = result["events"].as_array().unwrap().iter();
    events
        .find(|event| event["type"] == kind)
        .unwrap_or_else(|| panic!("no {kind} in {result}"))
}

#[test]
fn a_subscription_goes_through_four_stages_in_the_version_of_its_session() {
    let shop = TestProvider::open();
    shop.made(
        "/v1/webhook_endpoints",
        "url=http://localhost:9/hook&enabled_events[]=*",
    );
    let line = format!(
        "line_items[0][price]={}&line_items[0][quantity]=1",
        price(&shop, 900, "month")
    );
    let form = format!("mode=subscription&success_url=http://localhost/thanks/{{CHECKOUT_SESSION_ID}}&{line}");
    let created = request(
        Method::POST,
        "/v1/checkout/sessions",
        &form,
        &[("stripe-version", "2024-06-20")],
    );
    let session = shop.send(&created).text("/id");
    assert!(play(&shop, &session, "renew").unwrap_err().contains("no subscription"));
    let stages = ["pay", "change", "renew", "cancel"].map(|stage| play(&shop, &session, stage).unwrap());
    assert_eq!(
        stages.each_ref().map(|one| one["next"].as_str()),
        [Some("change"), Some("renew"), Some("cancel"), None]
    );
    assert_eq!(stages[0]["return_url"], format!("http://localhost/thanks/{session}"));
    let renewal = event(&stages[2], "invoice.paid");
    assert_eq!(renewal["api_version"], "2024-06-20");
    assert_eq!(renewal["data"]["object"]["billing_reason"], "subscription_cycle");
    assert_eq!(
        renewal["data"]["object"]["subscription"],
        event(&stages[3], "customer.subscription.deleted")["data"]["object"]["id"]
    );
    let dates = stages
        .each_ref()
        .map(|one| one["events"][0]["created"].as_i64().unwrap());
    assert!(dates.is_sorted_by(|earlier, later| earlier < later), "{dates:?}");
    let mut events = stages.iter().flat_map(|one| one["events"].as_array().unwrap());
    assert!(
        events.all(|event| event["pending_webhooks"] == 0),
        "only the drill delivers them"
    );
    assert!(play(&shop, "cs_test_none", "pay").unwrap_err().contains("no such"));
}
