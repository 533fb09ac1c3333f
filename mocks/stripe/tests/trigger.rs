//! Events on demand.

use serde_json::{Value, json};

use super::TestProvider;
use crate::mocks::stripe::Stripe;
use crate::mocks::stripe::trigger::event_names;
use crate::store::Scope;

pub(super) fn trigger(shop: &TestProvider, fields: Value) -> Result<Value, String> {
    let trigger = serde_json::from_value(fields).unwrap();
    let result = shop
        .store
        .modify(&Scope::default(), |tx| Stripe::default().trigger(tx, &trigger, ""));
    result.unwrap()
}

#[test]
fn each_event_has_the_users_fields_and_objects_that_can_be_fetched_and_counts_nothing() {
    assert!(event_names().len() >= 15);
    for name in event_names().into_iter().filter(|name| *name != "customer.created") {
        let shop = TestProvider::open();
        let fields = json!({"event": name, "customer": "cus_ann", "amount": 4321, "currency": "eur", "metadata": {"order": "$amount"}});
        let result = trigger(&shop, fields).unwrap_or_else(|why| panic!("{name}: {why}"));
        assert!(shop.store.total().providers.is_empty(), "{name}");
        let (event, object) = (&result["event"], &result["event"]["data"]["object"]);
        assert_eq!(
            (&event["type"], &object["metadata"]),
            (&json!(name), &json!({"order": "$amount"})),
            "{name}"
        );
        let amounts = ["/amount", "/amount_total", "/total", "/items/data/0/price/unit_amount"];
        let amount = amounts.iter().find_map(|path| object.pointer(path));
        assert_eq!(
            (amount, &object["currency"]),
            (Some(&json!(4321)), &json!("eur")),
            "{name}"
        );
        let get = |kind: &str, id: &Value| {
            let fetched = shop.get(&format!("/v1/{}s/{}", kind.replace('.', "/"), id.as_str().unwrap()));
            assert_eq!(fetched.status, 200, "{name}: {}", fetched.body);
            fetched.json
        };
        assert_eq!(&get("event", &event["id"]), event);
        let fetched = get(object["object"].as_str().unwrap(), &object["id"]);
        let owner = if fetched["charge"].is_string() {
            get("charge", &fetched["charge"])
        } else {
            fetched
        };
        assert_eq!(get("customer", &owner["customer"])["id"], "cus_ann", "{name}");
    }
}

#[test]
fn an_existing_customer_and_price_are_used_as_they_are() {
    let shop = TestProvider::open();
    let customer = shop.made("/v1/customers", "email=ann@example.com");
    let price = shop.made(
        "/v1/prices",
        "currency=usd&unit_amount=700&recurring[interval]=year&product_data[name]=A",
    );
    shop.made(
        "/v1/invoiceitems",
        &format!("customer={customer}&amount=5&currency=usd"),
    );
    let paid = trigger(&shop, json!({"event": "invoice.paid", "customer": customer})).unwrap();
    assert_eq!(paid["event"]["data"]["object"]["total"], 1099);
    let fields = json!({"event": "checkout.session.completed", "customer": customer, "price": price, "client_reference_id": "17"});
    let result = trigger(&shop, fields).unwrap();
    let session = &result["event"]["data"]["object"];
    assert_eq!(
        (&session["mode"], &session["client_reference_id"]),
        (&json!("subscription"), &json!("17"))
    );
    assert_eq!(session["customer_details"]["email"], "ann@example.com");
}

#[test]
fn a_failed_invoice_leaves_no_declining_card_and_a_credit_may_pay_an_invoice() {
    let shop = TestProvider::open();
    let customer = shop.made("/v1/customers", "");
    trigger(&shop, json!({"event": "invoice.payment_failed", "customer": customer})).unwrap();
    assert_eq!(
        shop.get(&format!("/v1/customers/{customer}/payment_methods")).json["data"],
        json!([])
    );
    let customer = shop.made("/v1/customers", "balance=-5000");
    let paid = trigger(&shop, json!({"event": "invoice.paid", "customer": customer})).unwrap();
    assert_eq!(paid["event"]["data"]["object"]["amount_paid"], 0);
}

#[test]
fn a_wrong_trigger_says_why_and_leaves_nothing() {
    let shop = TestProvider::open();
    for (fields, why) in [
        (json!({"event": "charge.exploded"}), "must be one of charge.captured, "),
        (json!({"event": "invoice.paid", "copies": 0}), "1 to 100"),
        (json!({"event": "invoice.paid", "customer": "a/b"}), "such as cus_123"),
        (json!({"event": "charge.succeeded", "amount": 1}), "at least"),
        (json!({"event": "charge.succeeded", "currency": "xyz"}), "currency"),
        (
            json!({"event": "charge.succeeded", "client_reference_id": "1"}),
            "has no effect",
        ),
        (
            json!({"event": "checkout.session.completed", "price": "price_1"}),
            "seed it first",
        ),
    ] {
        let error = trigger(&shop, fields).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
    assert_eq!(shop.get("/v1/customers").json["data"], json!([]));
    assert!(shop.events().is_empty());
}

#[test]
fn all_ids_of_a_drills_run_have_its_number_which_is_used_once() {
    let shop = TestProvider::open();
    let fields = json!({"event": "checkout.session.completed", "run": 310_000_001});
    let event = &trigger(&shop, fields.clone()).unwrap()["event"];
    let session = &event["data"]["object"];
    for id in [
        &event["id"],
        &session["id"],
        &session["customer"],
        &session["payment_intent"],
    ] {
        let id = id.as_str().unwrap();
        assert!(id.contains("_310000001x") && id.ends_with("310000001"), "{id}");
    }
    assert!(trigger(&shop, fields).unwrap_err().contains("a new number"));
}

#[test]
fn a_customer_is_created_once() {
    let shop = TestProvider::open();
    let fields = json!({"event": "customer.created", "customer": "cus_ann", "email": "ann@example.com", "metadata": {"user": "7"}});
    let result = trigger(&shop, fields.clone()).unwrap();
    let customer = &result["event"]["data"]["object"];
    assert_eq!(customer, &shop.get("/v1/customers/cus_ann").json);
    assert_eq!(
        (&customer["email"], &customer["metadata"]),
        (&fields["email"], &fields["metadata"])
    );
    assert_eq!(result["events"].as_array().unwrap().len(), 1);
    assert!(trigger(&shop, fields).unwrap_err().contains("cus_ann exists already"));
    assert!(trigger(&shop, json!({"event": "customer.created", "run": 310_000_001})).is_ok());
}

#[test]
fn an_email_that_the_customer_does_not_get_is_a_warning() {
    let shop = TestProvider::open();
    let warnings = |email: &str| {
        let fields = json!({"event": "charge.succeeded", "customer": "cus_ann", "email": email});
        trigger(&shop, fields).unwrap()["warnings"].to_string()
    };
    assert_eq!([warnings("ann@example.com"), warnings("ann@example.com")], ["[]", "[]"]);
    assert!(warnings("bob@example.com").contains("`email` is not used"));
    assert_eq!(shop.get("/v1/customers/cus_ann").json["email"], "ann@example.com");
}
