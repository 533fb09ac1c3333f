//! Decodes objects with expanded fields. async-stripe is strict: it rejects an object with one missing field.

use std::cell::RefCell;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use serde_json::Value;

use crate::Report;

const FORM: &str = "application/x-www-form-urlencoded";
const CHARGE: &str = "amount=2000&currency=usd&source=tok_visa";

pub(crate) fn run(url: &str, report: &mut Report) {
    let groups = [
        ("payments", payments as fn(&Mock)),
        ("catalog", catalog),
        ("billing", billing),
        ("after-payments", after_payments),
    ];
    for (name, decode) in groups {
        let mock = Mock {
            address: url.trim_start_matches("http://").to_owned(),
            scope: format!("rust-expanded-{name}"),
            rejected: RefCell::default(),
        };
        decode(&mock);
        report.case(&format!("decodes expanded objects: {name}"), &mock.rejected.take());
    }
    let incomplete = miniserde::json::from_str::<stripe_core::Refund>(r#"{"id": "re_1", "object": "refund"}"#);
    let problems = Vec::from_iter(incomplete.ok().map(|refund| format!("it decoded {refund:?}")));
    report.case("rejects an object with missing fields", &problems);
}

/// One scope of the Stripe mock.
struct Mock {
    address: String,
    scope: String,
    /// The objects that async-stripe could not decode.
    rejected: RefCell<Vec<String>>,
}

struct Response {
    status: u16,
    body: String,
}

impl Response {
    fn text(&self, pointer: &str) -> String {
        let json: Value = serde_json::from_str(&self.body).expect("JSON");
        let text = json.pointer(pointer).and_then(Value::as_str);
        text.unwrap_or_else(|| panic!("no {pointer} in {}", self.body))
            .to_owned()
    }
}

impl Mock {
    fn send(&self, method: &str, path: &str, content_type: &str, body: &str) -> Response {
        let (Self { address, scope, .. }, length) = (self, body.len());
        let mut stream = TcpStream::connect(address).expect("ackdrop is running");
        let request = format!(
            "{method} /~{scope}{path} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer sk_test_123\r\n\
             content-type: {content_type}\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).expect("the request is sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("a response");
        let (head, body) = response.split_once("\r\n\r\n").expect("a head and a body");
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
        Response {
            status: status.expect("a status"),
            body: body.to_owned(),
        }
    }

    fn get(&self, path: &str) -> Response {
        self.send("GET", path, FORM, "")
    }

    fn delete(&self, path: &str) -> Response {
        self.send("DELETE", path, FORM, "")
    }

    fn post(&self, path: &str, form: &str) -> Response {
        self.send("POST", path, FORM, form)
    }

    /// Creates an object, and returns its id.
    fn create(&self, path: &str, form: &str) -> String {
        self.post(path, form).text("/id")
    }

    fn advance(&self, by: &str) {
        let response = self.send(
            "POST",
            "/_clock",
            "application/json",
            &format!(r#"{{"advance": "{by}"}}"#),
        );
        assert_eq!(response.status, 200, "{}", response.body);
    }

    fn decodes<T: miniserde::Deserialize>(&self, body: &str) {
        if miniserde::json::from_str::<T>(body).is_err() {
            self.rejected.borrow_mut().push(body.to_owned());
        }
    }
}

fn customer_with_card(mock: &Mock, card: &str, form: &str) -> String {
    let customer = mock.create("/v1/customers", form);
    let method = mock.create(
        &format!("/v1/payment_methods/{card}/attach"),
        &format!("customer={customer}"),
    );
    let form = format!("invoice_settings[default_payment_method]={method}");
    mock.create(&format!("/v1/customers/{customer}"), &form)
}

fn recurring_price(mock: &Mock, amount: i64, interval: &str) -> String {
    let form = format!("currency=usd&unit_amount={amount}&recurring[interval]={interval}&product_data[name]=Plan");
    mock.create("/v1/prices", &form)
}

/// Decodes customers, charges and payment intents.
fn payments(mock: &Mock) {
    let address = "address[line1]=A&address[city]=C&address[country]=DE&address[postal_code]=1";
    let customer = mock.post(
        "/v1/customers",
        &format!("source=tok_visa&name=N&{address}&metadata[a]=1"),
    );
    mock.decodes::<stripe_core::Customer>(&customer.body);
    let customer = customer.text("/id");
    mock.decodes::<stripe_core::Customer>(
        &mock
            .get(&format!("/v1/customers/{customer}?expand[]=default_source"))
            .body,
    );
    let charge = mock.post(
        "/v1/charges",
        &format!("{CHARGE}&shipping[name]=N&shipping[address][line1]=A&description=D"),
    );
    mock.decodes::<stripe_core::Charge>(&charge.body);
    let form = format!("amount=500&currency=eur&customer={customer}&expand[]=customer&expand[]=refunds");
    mock.decodes::<stripe_core::Charge>(&mock.post("/v1/charges", &form).body);
    let failed = mock.post("/v1/charges", "amount=500&currency=eur&source=tok_radarBlock");
    mock.decodes::<stripe_core::Charge>(&mock.get(&format!("/v1/charges/{}", failed.text("/error/charge"))).body);
    mock.decodes::<stripe_core::Refund>(
        &mock
            .post("/v1/refunds", &format!("charge={}&expand[]=charge", charge.text("/id")))
            .body,
    );
    for form in [
        "",
        "&payment_method=pm_card_visa&confirm=true&expand[]=latest_charge&expand[]=payment_method",
        "&payment_method=pm_card_visa&confirm=true&capture_method=manual",
        "&payment_method=pm_card_threeDSecure2Required&confirm=true",
        "&payment_method=pm_card_authenticationRequired&confirm=true&return_url=https://a.test/",
        "&automatic_payment_methods[enabled]=true&setup_future_usage=off_session",
    ] {
        let response = mock.post("/v1/payment_intents", &format!("amount=900&currency=usd{form}"));
        assert_eq!(response.status, 200, "{}", response.body);
        mock.decodes::<stripe_core::PaymentIntent>(&response.body);
    }
    let failed = mock.post(
        "/v1/payment_intents",
        "amount=900&currency=usd&payment_method=pm_card_chargeDeclinedExpiredCard&confirm=true",
    );
    let failed = mock.get(&format!(
        "/v1/payment_intents/{}",
        failed.text("/error/payment_intent/id")
    ));
    mock.decodes::<stripe_core::PaymentIntent>(&failed.body);
    let canceled = mock.create("/v1/payment_intents", "amount=900&currency=usd");
    mock.decodes::<stripe_core::PaymentIntent>(&mock.post(&format!("/v1/payment_intents/{canceled}/cancel"), "").body);
    mock.decodes::<stripe_payment::PaymentMethod>(&mock.get("/v1/payment_methods/pm_card_amex").body);
    mock.decodes::<stripe_core::Token>(&mock.get("/v1/tokens/tok_mastercard").body);
    mock.decodes::<stripe_core::Balance>(&mock.get("/v1/balance").body);
    mock.decodes::<stripe_core::DeletedCustomer>(&mock.delete(&format!("/v1/customers/{customer}")).body);
}

/// Decodes the objects of billing.
fn billing(mock: &Mock) {
    let clock = mock.post("/v1/test_helpers/test_clocks", "frozen_time=1900000000");
    mock.decodes::<stripe_shared::TestHelpersTestClock>(&clock.body);
    let customer = customer_with_card(
        mock,
        "pm_card_visa",
        &format!("name=N&test_clock={}", clock.text("/id")),
    );
    mock.decodes::<stripe_core::Customer>(&mock.get(&format!("/v1/customers/{customer}?expand[]=test_clock")).body);
    let coupon = mock.create("/v1/coupons", "percent_off=10&duration=forever");
    let item = format!("customer={customer}&amount=900&currency=usd&discounts[0][coupon]={coupon}&expand[]=discounts");
    assert_eq!(mock.post("/v1/invoiceitems", &item).status, 200);
    let form = format!(
        "customer={customer}&pending_invoice_items_behavior=include&discounts[0][coupon]={coupon}&expand[]=discounts"
    );
    let draft = mock.post("/v1/invoices", &form);
    mock.decodes::<stripe_shared::Invoice>(&draft.body);
    let expand = "expand[]=payments&expand[]=confirmation_secret&expand[]=customer&expand[]=lines.data.discounts";
    mock.decodes::<stripe_shared::Invoice>(
        &mock
            .post(&format!("/v1/invoices/{}/finalize", draft.text("/id")), expand)
            .body,
    );
    mock.decodes::<stripe_shared::Invoice>(
        &mock
            .post(&format!("/v1/invoices/{}/pay", draft.text("/id")), expand)
            .body,
    );
    let payments = mock.get("/v1/invoice_payments").text("/data/0/id");
    mock.decodes::<stripe_shared::InvoicePayment>(&mock.get(&format!("/v1/invoice_payments/{payments}")).body);
    let price = recurring_price(mock, 1000, "month");
    let form = format!("customer={customer}&items[0][price]={price}&discounts[0][coupon]={coupon}&trial_period_days=3");
    let response = mock.post(
        "/v1/subscriptions",
        &format!("{form}&expand[]=latest_invoice&expand[]=discounts&expand[]=customer"),
    );
    mock.decodes::<stripe_shared::Subscription>(&response.body);
    mock.decodes::<stripe_shared::SubscriptionItem>(
        &mock
            .get(&format!("/v1/subscription_items/{}", response.text("/items/data/0/id")))
            .body,
    );
    mock.decodes::<stripe_shared::Subscription>(
        &mock.delete(&format!("/v1/subscriptions/{}", response.text("/id"))).body,
    );
    for mode in ["payment", "subscription"] {
        let price = match mode {
            "payment" => mock.create("/v1/prices", "currency=usd&unit_amount=900&product_data[name]=A"),
            _ => price.clone(),
        };
        let form =
            format!("mode={mode}&success_url=https://a.test/&line_items[0][price]={price}&line_items[0][quantity]=1");
        let response = mock.post(
            "/v1/checkout/sessions",
            &format!("{form}&discounts[0][coupon]={coupon}&expand[]=line_items"),
        );
        mock.decodes::<stripe_shared::CheckoutSession>(&response.body);
        let path = format!("/v1/test_helpers/checkout/sessions/{}/complete", response.text("/id"));
        mock.decodes::<stripe_shared::CheckoutSession>(&mock.post(&path, "").body);
    }
}

/// Decodes the objects of the catalog.
fn catalog(mock: &Mock) {
    let product = mock.post(
        "/v1/products",
        "name=A&default_price_data[currency]=usd&default_price_data[unit_amount]=500&marketing_features[0][name]=F",
    );
    mock.decodes::<stripe_shared::Product>(&product.body);
    let recurring =
        "currency=usd&unit_amount_decimal=1.5&recurring[interval]=week&product_data[name]=A&expand[]=product";
    mock.decodes::<stripe_shared::Price>(&mock.post("/v1/prices", recurring).body);
    let coupon = mock.post("/v1/coupons", "percent_off=10&duration=repeating&duration_in_months=3");
    mock.decodes::<stripe_shared::Coupon>(&coupon.body);
    mock.decodes::<stripe_shared::Coupon>(&mock.post("/v1/coupons", "amount_off=10&currency=eur").body);
    let form = format!("promotion[type]=coupon&promotion[coupon]={}", coupon.text("/id"));
    mock.decodes::<stripe_shared::PromotionCode>(&mock.post("/v1/promotion_codes", &form).body);
    mock.decodes::<stripe_shared::DeletedCoupon>(&mock.delete(&format!("/v1/coupons/{}", coupon.text("/id"))).body);
}

/// Decodes disputes, balance transactions, refunds and setup intents.
fn after_payments(mock: &Mock) {
    let disputed = mock.create("/v1/charges", "amount=2000&currency=usd&source=tok_createDispute");
    let charge = format!("/v1/charges/{disputed}?expand[]=balance_transaction.source");
    mock.decodes::<stripe_core::Charge>(&mock.get(&charge).body);
    let dispute = format!("/v1/disputes/{}", mock.get("/v1/disputes").text("/data/0/id"));
    mock.decodes::<stripe_core::Dispute>(&mock.get(&format!("{dispute}?expand[]=charge")).body);
    let won = mock.post(&dispute, "evidence[uncategorized_text]=winning_evidence&metadata[a]=1");
    mock.decodes::<stripe_core::Dispute>(&won.body);
    let movement = mock.get("/v1/balance_transactions").text("/data/0/id");
    for expand in ["", "?expand[]=source"] {
        let path = format!("/v1/balance_transactions/{movement}{expand}");
        mock.decodes::<stripe_core::BalanceTransaction>(&mock.get(&path).body);
    }
    for token in ["pendingRefund", "refundFail"] {
        let charge = mock.create("/v1/charges", &format!("amount=2000&currency=usd&source=tok_{token}"));
        let refund = mock.create("/v1/refunds", &format!("charge={charge}"));
        mock.advance("2s");
        let path = format!("/v1/refunds/{refund}?expand[]=balance_transaction&expand[]=failure_balance_transaction");
        mock.decodes::<stripe_core::Refund>(&mock.get(&path).body);
    }
    let customer = mock.create("/v1/customers", "");
    for (form, result) in [
        ("", ""),
        ("&payment_method=pm_card_visa&expand[]=payment_method", ""),
        (
            "&payment_method=pm_card_threeDSecure2Required&automatic_payment_methods[enabled]=true",
            "fail",
        ),
        (
            "&payment_method=pm_card_threeDSecure2Required&return_url=https://a.test",
            "succeed",
        ),
    ] {
        let confirm = form.contains("pm_card");
        let response = mock.post(
            "/v1/setup_intents",
            &format!("customer={customer}&confirm={confirm}{form}"),
        );
        mock.decodes::<stripe_core::SetupIntent>(&response.body);
        let path = format!("/v1/test_helpers/setup_intents/{}/authenticate", response.text("/id"));
        if !result.is_empty() {
            mock.decodes::<stripe_core::SetupIntent>(&mock.post(&path, &format!("result={result}")).body);
        }
    }
    let form = "amount=900&currency=usd&payment_method=pm_card_threeDSecure2Required&confirm=true";
    for result in ["fail", "succeed"] {
        let intent = mock.create("/v1/payment_intents", form);
        let path = format!("/v1/test_helpers/payment_intents/{intent}/authenticate");
        let response = mock.post(&path, &format!("result={result}&expand[]=latest_charge"));
        mock.decodes::<stripe_core::PaymentIntent>(&response.body);
    }
}
