//! The parameters of the supported API versions: modelled, marked or rejected as not modelled, but never unknown.

use serde_json::json;

use super::{CHARGE, TestProvider, TestResponse};
use crate::attempt::SeedProvider as _;
use crate::mocks::stripe::Stripe;
use crate::store::{Scope, Tx};

const INTENT: &str = "amount=900&currency=usd";
const SESSION: &str = "mode=payment&line_items[0][quantity]=1&line_items[0][price_data][currency]=usd&\
    line_items[0][price_data][unit_amount]=900&line_items[0][price_data][product_data][name]=Mug";

fn session(shop: &TestProvider, more: &str) -> TestResponse {
    let form = format!("{SESSION}&success_url=http://localhost/&{more}");
    shop.post("/v1/checkout/sessions", &form)
}

/// Returns a subscription of 900 a month that was paid for.
fn subscription(shop: &TestProvider) -> String {
    let price = "currency=usd&unit_amount=900&recurring[interval]=month&product_data[name]=Plan";
    let price = shop.made("/v1/prices", price);
    let customer = "payment_method=pm_card_visa&invoice_settings[default_payment_method]=pm_card_visa";
    let customer = shop.made("/v1/customers", customer);
    shop.made(
        "/v1/subscriptions",
        &format!("customer={customer}&items[0][price]={price}"),
    )
}

fn assert_modelled(said: &TestResponse) {
    assert_eq!((said.status, &*said.unmodelled), (200, &[][..]), "{}", said.body);
}

fn assert_marked(said: &TestResponse, status: u16, name: &str) {
    assert_eq!(said.status, status, "{}", said.body);
    assert_eq!(said.unmodelled, [format!("the parameter `{name}`")]);
}

#[test]
fn a_parameter_that_is_not_modelled_is_accepted_and_marked() {
    let shop = TestProvider::open();
    let customer = shop.post("/v1/customers", "validate=false");
    assert_marked(&customer, 200, "validate");
    assert_eq!(customer.kinds(), ["customer"]);
    let nested = "line_items[0][price_data][product_data][tax_details]";
    assert_marked(&session(&shop, &format!("{nested}[tax_code]=txcd_1")), 200, nested);
    assert_marked(
        &session(&shop, "after_expiration[recovery][enabled]=true"),
        200,
        "after_expiration",
    );
}

#[test]
fn a_mark_outlasts_a_rollback_once() {
    let shop = TestProvider::open();
    let form = format!(
        "subscription={}&subscription_details[metadata][a]=1",
        subscription(&shop)
    );
    let preview = shop.post("/v1/invoices/create_preview", &form);
    assert_marked(&preview, 200, "subscription_details[metadata]");
    assert_marked(
        &shop.post("/v1/customers", "validate=true&source=tok_x"),
        400,
        "validate",
    );
}

#[test]
fn a_marked_parameter_is_part_of_the_request_under_a_key() {
    let shop = TestProvider::open();
    let first = shop.keyed("k", "/v1/customers", "validate=true");
    assert!(shop.keyed("k", "/v1/customers", "validate=true").replayed);
    assert_eq!(
        shop.keyed("k", "/v1/customers", "").text("/error/type"),
        "idempotency_error"
    );
    assert_ne!(first.correlations, shop.post("/v1/customers", "").correlations);
}

#[test]
fn what_would_change_an_amount_or_a_count_is_rejected_as_not_modelled() {
    let shop = TestProvider::open();
    let confirm = format!(
        "/v1/payment_intents/{}/confirm",
        shop.made("/v1/payment_intents", INTENT)
    );
    let debit = "payment_method_data[type]=sepa_debit&payment_method_data[sepa_debit][iban]=DE1";
    let preview = |more: &str| {
        let form = format!("subscription={}&subscription_details{more}", subscription(&shop));
        shop.post("/v1/invoices/create_preview", &form)
    };
    for (said, name) in [
        (
            shop.post(&confirm, "payment_method=pm_card_visa&amount_to_confirm=500"),
            "amount_to_confirm",
        ),
        (shop.post(&confirm, debit), "payment_method_data[type]"),
        (
            shop.post("/v1/charges", &format!("{CHARGE}&application_fee=5")),
            "application_fee",
        ),
        (
            session(&shop, "line_items[0][dynamic_tax_rates][0]=txr_1"),
            "line_items[0][dynamic_tax_rates]",
        ),
        (preview("[cancel_now]=true"), "subscription_details[cancel_now]"),
        (
            preview("[billing_cycle_anchor]=1900000000"),
            "subscription_details[billing_cycle_anchor]",
        ),
        (
            preview("[billing_cycle_anchor][type]=timestamp"),
            "subscription_details[billing_cycle_anchor][type]",
        ),
    ] {
        assert_eq!((said.status, &*said.text("/error/param")), (400, name), "{}", said.body);
        assert!(said.text("/error/message").contains("not modelled"), "{}", said.body);
        assert!(said.effects.is_empty() && !said.unmodelled.is_empty(), "{name}");
    }
}

#[test]
fn what_was_ignored_before_the_table_stays_unmarked() {
    let shop = TestProvider::open();
    let form = format!("{INTENT}&application_fee_amount=5&payment_method_options[klarna][anything]=1");
    assert_modelled(&shop.post("/v1/payment_intents", &form));
    assert_modelled(&session(
        &shop,
        "phone_number_collection[enabled]=true&payment_method_types[0]=card",
    ));
}

#[test]
fn a_typo_is_rejected_by_name_at_any_depth() {
    let shop = TestProvider::open();
    for name in [
        "custom_field",
        "line_items[0][price_data][product_data][tax_detail]",
        "line_items[0][price_data][product_data][tax_details][code]",
        "custom_fields[0][label][costum]",
        "tiers",
    ] {
        let said = session(&shop, &format!("{name}=x"));
        assert_eq!(said.text("/error/code"), "parameter_unknown", "{}", said.body);
        assert_eq!((&*said.text("/error/param"), said.unmodelled.len()), (name, 0));
    }
    for name in ["ui_mode", "custom_fields[0][type]", "custom_fields[0][optional]"] {
        let said = session(&shop, &format!("{name}=x"));
        assert!(said.text("/error/message").starts_with("Invalid "), "{}", said.body);
        assert_eq!((&*said.text("/error/param"), said.unmodelled.len()), (name, 0));
    }
}

#[test]
fn a_seed_is_rejected_for_what_a_call_would_be_marked_for() {
    let shop = TestProvider::open();
    for (resource, fields, name) in [
        ("customers", json!({"validate": false}), "validate"),
        ("prices", json!({"tiers_mode": "volume"}), "tiers_mode"),
        (
            "prices",
            json!({"recurring": {"interval": "day", "meter": "m"}}),
            "recurring[meter]",
        ),
    ] {
        let fields = fields.as_object().expect("an object");
        let put = |tx: &mut Tx<'_>| Stripe::default().put(tx, resource, "id_1", fields).map(drop);
        let put = shop.store.modify(&Scope::default(), put).expect("one scope");
        let wrong = format!("{:?}", put.expect_err("it is not modelled"));
        assert!(
            wrong.contains(&format!("`{name}` asks for something that is not modelled")),
            "{wrong}"
        );
    }
}

#[test]
fn the_modes_of_checkout_have_old_and_new_words() {
    let shop = TestProvider::open();
    for (sent, shown, url) in [
        ("hosted", "hosted_page", "success_url"),
        ("embedded", "embedded_page", "return_url"),
        ("custom", "elements", "return_url"),
        ("form", "form", "return_url"),
    ] {
        let said = shop.post(
            "/v1/checkout/sessions",
            &format!("{SESSION}&ui_mode={sent}&{url}=http://localhost/"),
        );
        assert_modelled(&said);
        assert_eq!(said.text("/ui_mode"), shown);
        assert_eq!(said.json["url"].is_string(), sent == "hosted");
    }
}

#[test]
fn the_allowed_types_of_payment_methods_are_kept() {
    const CARDS: &str = "allowed_payment_method_types[0]=card";
    let shop = TestProvider::open();
    let setup = shop.post("/v1/setup_intents", CARDS);
    let cleared = shop.post(
        &format!("/v1/setup_intents/{}", setup.text("/id")),
        "allowed_payment_method_types=",
    );
    assert_modelled(&cleared);
    assert!(cleared.json["allowed_payment_method_types"].is_null());
    for said in [
        setup,
        session(&shop, CARDS),
        shop.post("/v1/payment_intents", &format!("{INTENT}&{CARDS}")),
    ] {
        assert_modelled(&said);
        assert_eq!(said.json["allowed_payment_method_types"], json!(["card"]));
        assert_eq!(said.json["payment_method_types"], json!(["card"]));
    }
}

#[test]
fn both_spellings_of_the_anchor_bill_what_their_preview_shows() {
    for spelling in ["", "[type]"] {
        let shop = TestProvider::open();
        let id = subscription(&shop);
        let path = format!("/v1/subscriptions/{id}");
        shop.advance(time::Duration::days(10));
        let unchanged = shop.post(&path, &format!("billing_cycle_anchor{spelling}=unchanged"));
        assert_eq!(unchanged.kinds(), ["subscription_update"]);
        let time = format!("{}", unchanged.json["created"].as_i64().expect("a time") + 10 * 86_400);
        let form = format!(
            "subscription={id}&subscription_details[billing_cycle_anchor]{spelling}=now&subscription_details[proration_date]={time}"
        );
        let preview = shop.post("/v1/invoices/create_preview", &form);
        assert_modelled(&preview);
        let form = format!("billing_cycle_anchor{spelling}=now&proration_date={time}&expand[]=latest_invoice");
        let reset = shop.post(&path, &form);
        assert_modelled(&reset);
        assert_eq!(reset.kinds(), ["charge", "subscription_update"]);
        let total = preview.json["total"].as_i64().expect("a total");
        assert!((250..350).contains(&total), "a month, less two unused thirds: {total}");
        assert_eq!(reset.json["latest_invoice"]["total"], total);
    }
}

#[test]
fn stripe_js_confirms_a_card() {
    let shop = TestProvider::open();
    for (path, form) in [("/v1/payment_intents", INTENT), ("/v1/setup_intents", "")] {
        let intent = shop.post(path, form);
        let confirm = |expected: &str| {
            let form = format!(
                "client_secret={}&expected_payment_method_type={expected}&use_stripe_sdk=true&payment_method_data[type]=card&\
                 payment_method_data[card][number]=4242424242424242&payment_method_data[card][exp_month]=12&\
                 payment_method_data[card][exp_year]=2040&payment_method_data[guid]=NA&payment_method_data[time_on_page]=900",
                intent.text("/client_secret")
            );
            shop.post(&format!("{path}/{}/confirm", intent.text("/id")), &form)
        };
        assert_marked(&confirm("ideal"), 400, "expected_payment_method_type");
        let said = confirm("card");
        assert_modelled(&said);
        assert_eq!(said.text("/status"), "succeeded");
    }
}

#[test]
fn a_repeated_meter_event_is_not_to_be_retried() {
    let shop = TestProvider::open();
    let form = "event_name=api&payload[stripe_customer_id]=cus_1&payload[value]=5&identifier=i";
    assert_eq!(shop.post("/v1/billing/meter_events", form).status, 200);
    let again = shop.post("/v1/billing/meter_events", form);
    assert_eq!(
        (again.status, again.header("stripe-should-retry")),
        (400, Some("false"))
    );
}
