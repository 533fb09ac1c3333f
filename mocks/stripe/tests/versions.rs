//! Older API versions.

use http::Method;
use serde_json::json;

use super::checkout::complete;
use super::subscriptions::{charged, customer, price, subscribe};
use super::trigger::trigger;
use super::{TestProvider, TestResponse, request};

const ACACIA: &str = "2025-02-24.acacia";
const BASIL: &str = "2025-03-31.basil";

fn get(shop: &TestProvider, version: &str, path: &str) -> TestResponse {
    shop.send(&request(Method::GET, path, "", &[("stripe-version", version)]))
}

fn post(shop: &TestProvider, version: &str, path: &str, form: &str) -> TestResponse {
    shop.send(&request(Method::POST, path, form, &[("stripe-version", version)]))
}

fn subscribed(shop: &TestProvider) -> TestResponse {
    subscribe(
        shop,
        &customer(shop, "pm_card_visa", ""),
        &price(shop, 1000, "month"),
        "metadata[user]=7",
    )
}

#[test]
fn a_version_before_basil_has_its_own_fields_beside_todays() {
    let shop = TestProvider::open();
    let path = format!("/v1/subscriptions/{}", subscribed(&shop).text("/id"));
    let expand = "?expand[]=latest_invoice.payment_intent&expand[]=latest_invoice.charge.invoice";
    let old = get(&shop, ACACIA, &format!("{path}{expand}"));
    assert_eq!(
        old.at("/current_period_end"),
        old.at("/items/data/0/current_period_end")
    );
    let invoice = old.at("/latest_invoice");
    assert_eq!(
        (
            &invoice["subscription"],
            &invoice["parent"]["subscription_details"]["subscription"]
        ),
        (old.at("/id"), old.at("/id"))
    );
    assert_eq!(
        (
            &invoice["payment_intent"]["invoice"],
            &invoice["charge"]["invoice"]["id"]
        ),
        (&invoice["id"], &invoice["id"])
    );
    assert_eq!(
        (&invoice["paid"], &invoice["subscription_details"]["metadata"]["user"]),
        (&json!(true), &json!("7"))
    );
    let line = &invoice["lines"]["data"][0];
    assert_eq!(
        (&line["type"], &line["proration"], &line["plan"]["amount"]),
        (&json!("subscription"), &json!(false), &json!(1000))
    );
    assert_eq!(
        (&line["price"]["id"], &line["metadata"]["user"]),
        (old.at("/items/data/0/price/id"), &json!("7"))
    );
    assert!(
        get(&shop, ACACIA, "/v1/subscriptions")
            .at("/data/0/current_period_start")
            .is_i64()
    );
    for version in [BASIL, "no date"] {
        assert!(get(&shop, version, &path).json.get("current_period_end").is_none());
        assert_eq!(get(&shop, version, &format!("{path}{expand}")).status, 400);
    }
}

#[test]
fn each_field_ends_with_the_version_that_removed_it() {
    let shop = TestProvider::open();
    let intent = shop.made(
        "/v1/payment_intents",
        "amount=900&currency=usd&payment_method=pm_card_visa&confirm=true",
    );
    let charges = |version| get(&shop, version, &format!("/v1/payment_intents/{intent}")).json["charges"].clone();
    assert_eq!(
        (
            &charges("2022-08-01")["data"][0]["refunds"]["data"],
            charges("2022-11-15")
        ),
        (&json!([]), json!(null))
    );
    let form = format!("coupon={}", shop.made("/v1/coupons", "percent_off=10&duration=forever"));
    assert_eq!(
        post(&shop, BASIL, "/v1/promotion_codes", &form).at("/coupon/percent_off"),
        10.0
    );
    assert_eq!(
        post(&shop, "2025-09-30.clover", "/v1/promotion_codes", &form)
            .refusal()
            .2,
        "parameter_unknown"
    );
}

#[test]
fn an_event_has_the_fields_of_its_receivers_version_as_they_were() {
    let shop = TestProvider::open();
    let fields = json!({"event": "customer.subscription.updated", "billing_reason": "subscription_cycle", "api_version": ACACIA});
    let data = &trigger(&shop, fields).unwrap()["event"]["data"];
    assert_eq!(
        data["previous_attributes"]["current_period_end"],
        data["object"]["current_period_start"]
    );
    let charge_of = |kind: &str| {
        get(&shop, ACACIA, &format!("/v1/events?type={kind}"))
            .at("/data/0/data/object/charge")
            .clone()
    };
    assert!(charge_of("invoice.finalized").is_null() && charge_of("invoice.paid").is_string());
    assert!(
        shop.last_event("invoice.paid")["data"]["object"]
            .get("charge")
            .is_none()
    );
}

#[test]
fn older_parameters_work_and_errors_name_them_as_sent() {
    let shop = TestProvider::open();
    let made = subscribed(&shop);
    let (path, coupon) = (
        format!("/v1/subscriptions/{}", made.text("/id")),
        shop.made("/v1/coupons", "percent_off=10&duration=forever"),
    );
    let form = format!("coupon={coupon}");
    assert_eq!(post(&shop, BASIL, &path, &form).refusal().2, "parameter_unknown");
    assert_eq!(post(&shop, ACACIA, &path, "coupon=none").text("/error/param"), "coupon");
    assert_eq!(post(&shop, ACACIA, &path, &form).text("/discount/coupon/id"), coupon);
    let upcoming = format!("/v1/invoices/upcoming?subscription={}", made.text("/id"));
    assert_eq!(
        (
            get(&shop, ACACIA, &upcoming).number("/total"),
            get(&shop, BASIL, &upcoming).status
        ),
        (900, 404)
    );
    assert!(post(&shop, ACACIA, &path, "coupon=").at("/discount").is_null());
    let item = made.text("/items/data/0/id");
    let more = format!(
        "&subscription_items[0][id]={item}&subscription_items[0][quantity]=3&subscription_proration_behavior=none"
    );
    assert_eq!(get(&shop, ACACIA, &(upcoming + &more)).number("/total"), 3000);
    assert_eq!(post(&shop, ACACIA, "/v1/customers", &form).unmodelled.len(), 1);
    assert_eq!(charged(&shop), [1000]);
}

#[test]
fn a_session_of_2020_names_plans_and_inline_amounts() {
    let shop = TestProvider::open();
    let plan = shop.made(
        "/v1/plans",
        "currency=usd&amount=500&interval=month&product[name]=A&trial_period_days=7",
    );
    let session = |form: &str| {
        post(
            &shop,
            "2020-08-27",
            "/v1/checkout/sessions",
            &format!("success_url=https://a.test/&{form}"),
        )
    };
    let fee = "line_items[0][name]=Fee&line_items[0][amount]=700&line_items[0][currency]=usd&line_items[0][quantity]=1";
    let both = session(&format!(
        "{fee}&subscription_data[items][0][plan]={plan}&subscription_data[trial_from_plan]=true"
    ));
    let done = complete(&shop, &both, "expand[]=subscription");
    assert_eq!(
        (
            done.text("/subscription/status"),
            done.text("/subscription/billing_mode/type")
        ),
        ("trialing".into(), "classic".into())
    );
    assert_eq!(complete(&shop, &session(fee), "").text("/mode"), "payment");
    assert_eq!(charged(&shop), [700, 700]);
}

#[test]
fn an_empty_older_parameter_asks_for_nothing() {
    let shop = TestProvider::open();
    let (coupon, price) = (
        shop.made("/v1/coupons", "percent_off=10&duration=forever"),
        price(&shop, 1000, "month"),
    );
    for (form, discounts) in [
        (format!("coupon={coupon}&promotion_code="), 1),
        (format!("coupon=&discounts[0][coupon]={coupon}"), 1),
        ("coupon=&promotion_code=".to_owned(), 0),
    ] {
        let form = format!(
            "customer={}&items[0][price]={price}&{form}",
            customer(&shop, "pm_card_visa", "")
        );
        let made = post(&shop, "2024-06-20", "/v1/subscriptions", &form);
        assert_eq!(
            made.at("/discounts").as_array().map(Vec::len),
            Some(discounts),
            "{}",
            made.body
        );
    }
    assert_eq!(post(&shop, "2024-06-20", "/v1/customers", "coupon=").status, 200);
}

#[test]
fn an_errors_payment_intent_has_older_fields_and_a_deleted_customer_has_none() {
    let shop = TestProvider::open();
    let form = "amount=500&currency=usd&payment_method=pm_card_chargeDeclined&confirm=true&payment_method_types[]=card";
    let declined = post(&shop, "2020-03-02", "/v1/payment_intents", form);
    assert_eq!(declined.text("/error/payment_intent/charges/data/0/status"), "failed");
    let path = format!("/v1/customers/{}", shop.made("/v1/customers", ""));
    shop.send(&request(Method::DELETE, &path, "", &[]));
    assert_eq!(
        get(&shop, "2020-03-02", &path)
            .json
            .as_object()
            .map(serde_json::Map::len),
        Some(3)
    );
}
