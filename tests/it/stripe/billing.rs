//! Billing over real sockets: whatever takes money takes it once, though the answer is lost, the client leaves, or many ask at once.

use serde_json::json;
use std::time::Duration;

use super::{assert_replays_first, get, id, made};
use crate::support::{App, Call, with_defaults};

/// Makes a customer with a card, and the price of a monthly plan.
async fn customer_and_price(app: &App) -> (String, String) {
    let form = "payment_method=pm_card_visa&invoice_settings[default_payment_method]=pm_card_visa";
    let customer = id(app, Call::stripe("/v1/customers", form)).await;
    let form = "currency=usd&unit_amount=1000&recurring[interval]=month&product_data[name]=Plan";
    (customer, id(app, Call::stripe("/v1/prices", form)).await)
}

/// Lists calls that each take 1000 once: what they are, and what comes of the same call again without a key.
async fn paying(app: &App) -> Vec<(&'static str, Call, u16)> {
    let (customer, price) = customer_and_price(app).await;
    let owner = format!("customer={customer}");
    id(
        app,
        Call::stripe("/v1/invoiceitems", &format!("{owner}&amount=1000&currency=usd")),
    )
    .await;
    let form = format!("{owner}&pending_invoice_items_behavior=include");
    let invoice = id(app, Call::stripe("/v1/invoices", &form)).await;
    let form = format!("{owner}&items[0][price]={price}");
    let trial = id(
        app,
        Call::stripe("/v1/subscriptions", &format!("{form}&trial_period_days=7")),
    )
    .await;
    let cart =
        format!("mode=subscription&success_url=http://a.test/&line_items[0][price]={price}&line_items[0][quantity]=1");
    let session = id(app, Call::stripe("/v1/checkout/sessions", &cart)).await;
    vec![
        ("subscriptions.create", Call::stripe("/v1/subscriptions", &form), 200),
        (
            "invoices.pay",
            Call::stripe(&format!("/v1/invoices/{invoice}/pay"), ""),
            400,
        ),
        (
            "subscriptions.update",
            Call::stripe(&format!("/v1/subscriptions/{trial}"), "trial_end=now"),
            200,
        ),
        (
            "checkout_sessions.complete",
            Call::stripe(&format!("/v1/test_helpers/checkout/sessions/{session}/complete"), ""),
            400,
        ),
    ]
}

/// Returns how many charges there are, by the effects and by the list, which have to agree.
async fn charges(app: &App) -> u64 {
    let listed = made(app, get("/v1/charges?limit=100")).await;
    let listed = listed["data"].as_array().expect("a list").len() as u64;
    assert_eq!(app.effects("charge"), listed);
    listed
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_answer_and_a_retry_with_the_key_take_the_money_once() {
    with_defaults(async |app: &App| {
        let calls = paying(app).await;
        for (n, (operation, call, _)) in calls.into_iter().enumerate() {
            let call = call.key(operation);
            for loss in ["drop-after-commit; how=reset; on=1", "error-after-commit; on=1"] {
                let mut conn = app.connect().await;
                let lossy = call.clone().header("connection", "close").fault(loss);
                conn.send(&lossy.bytes()).await;
                conn.rest().await;
            }
            assert_replays_first(app, operation, &app.call(call).await);
            assert_eq!(charges(app).await, n as u64 + 1, "{operation}");
        }
        assert_eq!(app.counts("stripe").await.duplicates, 0);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_key_only_what_can_happen_once_is_safe() {
    with_defaults(async |app: &App| {
        for (operation, call, again) in paying(app).await {
            let before = charges(app).await;
            let mut conn = app.connect().await;
            let lossy = call.clone().header("connection", "close");
            conn.send(&lossy.fault("drop-after-commit; on=1").bytes()).await;
            conn.rest().await;
            assert_eq!(charges(app).await, before + 1, "{operation}");
            assert_eq!(app.call(call).await.status, again, "{operation}");
            // A second subscription is a second charge, and counts as a duplicate; ending a trial that has ended changes nothing.
            let twice = u64::from(operation == "subscriptions.create");
            assert_eq!(charges(app).await, before + 1 + twice, "{operation}");
        }
        assert!(app.counts("stripe").await.duplicates >= 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_leaves_a_slow_provider_has_paid() {
    with_defaults(async |app: &App| {
        let calls = paying(app).await;
        for (n, (operation, call, _)) in calls.into_iter().enumerate() {
            let call = call.key(operation);
            let mut conn = app.connect().await;
            conn.send(&call.clone().fault("delay; at=before; delay=50ms; on=1").bytes())
                .await;
            drop(conn);
            app.until("its end", |app| app.effects("charge") == n as u64 + 1).await;
            assert_replays_first(app, operation, &app.call(call).await);
            assert_eq!(charges(app).await, n as u64 + 1, "{operation}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn of_many_who_pay_one_invoice_at_once_one_does() {
    const MANY: usize = 12;
    with_defaults(async |app: &App| {
        let (_, call, _) = paying(app).await.swap_remove(1);
        app.fault(json!({"mode": "hold-before-commit", "operation": "invoices.pay", "barrier": MANY}))
            .await;
        let calls = (0..MANY).map(|_| app.call(call.clone()));
        let all = tokio::time::timeout(Duration::from_secs(30), futures_util::future::join_all(calls));
        let statuses: Vec<u16> = all
            .await
            .expect("all are answered")
            .iter()
            .map(|answer| answer.status)
            .collect();
        assert_eq!(
            statuses.iter().filter(|status| **status == 200).count(),
            1,
            "{statuses:?}"
        );
        assert_eq!(charges(app).await, 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn time_that_passes_renews_once_however_often_it_is_asked_for() {
    with_defaults(async |app: &App| {
        let (customer, price) = customer_and_price(app).await;
        let form = format!("customer={customer}&items[0][price]={price}");
        id(app, Call::stripe("/v1/subscriptions", &form)).await;
        let month = || app.admin(Call::post("/_clock").json(&json!({"advance": "372h"})));
        futures_util::future::join(month(), month()).await;
        app.admin(Call::post("/_clock").json(&json!({"advance": "2h"}))).await;
        assert_eq!(charges(app).await, 2);
        assert_eq!(app.effects("subscription_cycle"), 1);
    })
    .await;
}
