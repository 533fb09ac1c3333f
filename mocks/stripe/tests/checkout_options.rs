//! Checkout's tax, tax ids, invoices after a payment, custom fields and expansions.

use serde_json::json;

use super::TestProvider;
use super::checkout::{complete, once, open};
use super::subscriptions::{charged, price};

fn buying(mode: &str, price: &str) -> String {
    format!("mode={mode}&line_items[0][price]={price}&line_items[0][quantity]=1")
}

#[test]
fn automatic_tax_is_zero_and_the_buyers_address_and_tax_id_reach_the_customer() {
    let shop = TestProvider::open();
    let customer = shop.made(
        "/v1/customers",
        "tax_id_data[0][type]=gb_vat&tax_id_data[0][value]=GB123456789",
    );
    let form = format!(
        "{}&customer={customer}&automatic_tax[enabled]=true&tax_id_collection[enabled]=true&customer_update[address]=auto",
        buying("subscription", &price(&shop, 1000, "month"))
    );
    let session = open(&shop, &form);
    assert!(session.unmodelled.is_empty());
    let entries = "address[country]=DE&tax_id[type]=eu_vat&tax_id[value]=DE123456789";
    let done = complete(
        &shop,
        &session,
        &format!("{entries}&expand[]=customer.tax_ids&expand[]=subscription&expand[]=invoice"),
    );
    assert_eq!(
        (
            done.text("/automatic_tax/status"),
            done.number("/total_details/amount_tax")
        ),
        ("complete".into(), 0)
    );
    assert_eq!(
        done.at("/customer_details/tax_ids"),
        &json!([{"type": "eu_vat", "value": "DE123456789"}])
    );
    assert_eq!(
        (
            done.text("/customer/address/country"),
            done.number("/customer/tax_ids/total_count")
        ),
        ("DE".into(), 2)
    );
    assert_eq!(done.text("/customer/tax_ids/data/0/country"), "DE");
    for owner in ["subscription", "invoice"] {
        assert_eq!(done.at(&format!("/{owner}/automatic_tax/enabled")), true);
    }
    assert_eq!(charged(&shop), [1000]);
    let wrong = shop.post(&format!("/v1/customers/{customer}/tax_ids"), "type=moon_vat&value=1");
    assert_eq!((wrong.status, wrong.text("/error/param")), (400, "type".into()));
}

#[test]
fn the_invoice_after_a_payment_is_paid_by_its_one_charge_and_leaves_the_balance() {
    let shop = TestProvider::open();
    let (customer, coupon) = (
        shop.made("/v1/customers", "balance=-300"),
        shop.made("/v1/coupons", "percent_off=25"),
    );
    let form = format!(
        "{}&customer={customer}&discounts[0][coupon]={coupon}&invoice_creation[enabled]=true\
         &invoice_creation[invoice_data][metadata][order]=7",
        buying("payment", &once(&shop, 1000))
    );
    let session = open(&shop, &form);
    assert_eq!(
        complete(&shop, &session, "payment_method=pm_card_chargeDeclined").status,
        402
    );
    let done = complete(
        &shop,
        &session,
        "expand[]=invoice.payments&expand[]=customer&expand[]=total_details.breakdown",
    );
    assert_eq!(done.kinds(), ["charge", "checkout_session_complete"]);
    assert_eq!(
        (done.text("/invoice/status"), done.text("/invoice/metadata/order")),
        ("paid".into(), "7".into())
    );
    assert_eq!(
        [
            done.number("/invoice/total"),
            done.number("/invoice/amount_paid"),
            done.number("/customer/balance")
        ],
        [750, 750, -300]
    );
    assert_eq!(
        done.at("/invoice/payments/data/0/payment/payment_intent"),
        done.at("/payment_intent")
    );
    assert_eq!(done.number("/total_details/breakdown/discounts/0/amount"), 250);
    assert_eq!(
        done.text("/total_details/breakdown/discounts/0/discount/source/coupon"),
        coupon
    );
    assert_eq!(shop.told().iter().filter(|kind| **kind == "invoice.paid").count(), 1);
    assert!(shop.pass(time::Duration::days(30)).is_empty());
    assert_eq!(charged(&shop), [750]);
}

#[test]
fn custom_fields_take_the_buyers_values_and_required_ones_get_a_sample() {
    let shop = TestProvider::open();
    let field = |place: u8, key: &str, kind: &str, more: &str| {
        let fields = [
            &format!("[key]={key}"),
            &format!("[type]={kind}"),
            "[label][type]=custom",
            "[label][custom]=L",
            more,
        ];
        fields.map(|field| format!("custom_fields[{place}]{field}")).join("&")
    };
    let fields = [
        field(0, "note", "text", "[optional]=true"),
        field(1, "seats", "numeric", "[numeric][maximum_length]=2"),
        field(
            2,
            "size",
            "dropdown",
            "[dropdown][options][0][label]=S&custom_fields[2][dropdown][options][0][value]=s",
        ),
    ];
    let session = open(
        &shop,
        &format!("{}&{}", buying("payment", &once(&shop, 1000)), fields.join("&")),
    );
    assert!(session.unmodelled.is_empty() && session.at("/custom_fields/1/numeric/value").is_null());
    for wrong in ["[seats]=x", "[seats]=123", "[size]=xl", "[colour]=red"] {
        assert_eq!(
            complete(&shop, &session, &format!("custom_fields{wrong}")).status,
            400,
            "{wrong}"
        );
    }
    let done = complete(&shop, &session, "custom_fields[seats]=12");
    let values =
        ["0/text", "1/numeric", "2/dropdown"].map(|field| done.at(&format!("/custom_fields/{field}/value")).clone());
    assert_eq!(values, [json!(null), json!("12"), json!("s")]);
}

#[test]
fn a_misspelt_option_is_rejected_by_its_name() {
    let shop = TestProvider::open();
    let form = format!("{}&success_url=https://a.test/", buying("payment", &once(&shop, 1000)));
    for name in [
        "automatic_tax[enbled]",
        "tax_id_collection[requird]",
        "invoice_creation[data]",
    ] {
        let refused = shop.post("/v1/checkout/sessions", &format!("{form}&{name}=true"));
        assert_eq!(
            (refused.refusal().2, refused.text("/error/param")),
            ("parameter_unknown", name.into())
        );
    }
}

#[test]
fn a_payment_is_followed_by_the_charges_update() {
    let shop = TestProvider::open();
    complete(&shop, &open(&shop, &buying("payment", &once(&shop, 1000))), "");
    assert!(shop.told().ends_with(&["checkout.session.completed", "charge.updated"]));
    assert_eq!(
        shop.last_event("charge.updated")["data"]["previous_attributes"],
        json!({"balance_transaction": null})
    );
}
