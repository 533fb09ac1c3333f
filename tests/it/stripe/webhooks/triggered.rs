//! Events on demand, and events that are sent again.

use ackdrop::suite::StripeWebhook;
use serde_json::{Value, json};

use super::{Receiver, customer, endpoint, event, made};
use crate::support::{App, Call, with, with_defaults};

async fn trigger(app: &App, fields: Value) -> Vec<Value> {
    let result = app.admin(Call::post("/_stripe/trigger").json(&fields)).await;
    result["events"].as_array().unwrap().clone()
}

#[tokio::test]
async fn copies_come_one_after_the_other_and_out_of_order_even_if_one_fails() {
    with_defaults(async |app| {
        let receiver = Receiver::open().await;
        let (_, secret) = endpoint(app, "", &receiver.url()).await;
        let fields = json!({"event": "payment_intent.succeeded", "copies": 2, "shuffle": true});
        let events = trigger(app, fields).await;
        for (at, planned) in events.iter().chain(&events).enumerate() {
            let got = receiver.next().await;
            assert!(got.signed(&secret).is_some());
            assert_eq!(got.json()["id"], planned["id"]);
            assert_eq!(app.now("stripe-webhooks").received, at as u64 + 1);
            got.answer(if at == 0 { 500 } else { 200 }).await;
        }
        app.settled().await;
        let stored = made(app, super::get("/v1/events")).await;
        let in_order = stored["data"].as_array().unwrap().iter().rev();
        assert!(events.len() == 3 && in_order.map(|one| &one["id"]).ne(events.iter().map(|one| &one["id"])));
        assert_eq!((app.effects("charge"), app.effects("payment_intent")), (0, 0));
    })
    .await;
}

#[tokio::test]
async fn an_event_is_sent_again_by_stripes_call_and_by_the_admin_api() {
    with_defaults(async |app| {
        let receiver = Receiver::open().await;
        let (wanted, _) = endpoint(app, "", &receiver.url()).await;
        made(app, customer("Ada")).await;
        receiver.take().await;
        let id = event(app, "customer.created").await["id"].as_str().unwrap().to_owned();
        let retry = |endpoint: &str| {
            Call::stripe(
                &format!("/v1/events/{id}/retry"),
                &format!("webhook_endpoint={endpoint}"),
            )
        };
        for call in [
            retry(&format!("{wanted}&for_stripecli=true")),
            Call::post(&format!("/_stripe/events/{id}/retry")),
        ] {
            assert_eq!(app.call(call).await.status, 200);
            let got = receiver.next().await;
            assert_eq!(got.json()["id"], *id);
            got.answer(200).await;
        }
        assert_eq!(app.call(retry("we_none")).await.status, 400);
        assert_eq!(app.call(Call::post("/_stripe/events/evt_none/retry")).await.status, 404);
        assert_eq!(app.effects("event_retry"), 1);
    })
    .await;
}

#[tokio::test]
async fn an_endpoint_gets_its_events_in_its_api_version() {
    const VERSION: &str = "2024-06-20";
    let receiver = Receiver::open().await;
    let webhook = StripeWebhook::parse(&receiver.url()).unwrap();
    with(
        |b| b.stripe_webhook_with_api_version(webhook, VERSION),
        async |app| {
            trigger(app, json!({"event": "payment_intent.created"})).await;
            let got = receiver.next().await;
            assert_eq!(got.json()["api_version"], VERSION);
            assert!(got.json()["data"]["object"].get("invoice").is_some());
            got.answer(200).await;
        },
    )
    .await;
}
