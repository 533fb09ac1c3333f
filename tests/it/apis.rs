//! APIs that remember what was done: Google's and OpenAI's, over real sockets.

use serde_json::{Value, json};

use crate::support::{App, Call, with_defaults};

fn authorized(call: Call) -> Call {
    call.header("authorization", "Bearer fake")
}

async fn lose(app: &App, provider: &str) {
    let fault = json!({"mode": "drop-after-commit", "provider": provider, "on": 1});
    app.fault(fault).await;
}

/// Sends a call whose answer is lost.
async fn sent_in_vain(app: &App, call: &Call) {
    let mut conn = app.connect().await;
    conn.send(&call.bytes()).await;
    assert!(conn.rest().await.0.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_whose_answer_is_lost_is_there_and_the_repeat_is_a_second_one() {
    with_defaults(async |app: &App| {
        lose(app, "google").await;
        let sheet = "http://sheets.googleapis.com/v4/spreadsheets/1A";
        let room = json!({"requests": [{"appendDimension": {"sheetId": 0, "dimension": "ROWS", "length": 1}}]});
        let room = Call::post(&format!("{sheet}:batchUpdate")).json(&room);
        // The fault waits for the row: nobody sees the room for it.
        assert_eq!(app.call(authorized(room)).await.status, 200);
        let row = |number: u8| {
            let target = format!("{sheet}/values/Sheet1!{number}:{number}:append?valueInputOption=RAW");
            authorized(Call::post(&target).json(&json!({"values": [["order 17"]]})))
        };
        sent_in_vain(app, &row(2)).await;
        assert_eq!(app.call(row(3)).await.status, 200);
        let counts = app.counts("google").await;
        assert_eq!((counts.accepted, counts.withheld, counts.duplicates), (2, 1, 1));
        assert_eq!((counts.read, app.effects("row")), (1, 2));
        let rows = Call::get("/google/v4/spreadsheets/1A/values/Sheet1!A2:A");
        let rows = app.call(authorized(rows)).await.json();
        assert_eq!(rows["values"], json!([["order 17"], ["order 17"]]));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_through_gmail_lands_in_the_inbox() {
    with_defaults(async |app: &App| {
        // To: b@example.com, Subject: Receipt 17
        let raw = "VG86IGJAZXhhbXBsZS5jb20NClN1YmplY3Q6IFJlY2VpcHQgMTcNCg0KVGhhbmsgeW91Lg";
        let send = || {
            let call = Call::post("http://www.googleapis.com/gmail/v1/users/me/messages/send");
            authorized(call.json(&json!({"raw": raw})))
        };
        lose(app, "google").await;
        sent_in_vain(app, &send()).await;
        app.call(send()).await;
        let inbox = app.call(Call::get("/_mail")).await.json();
        let subjects: Vec<&Value> = inbox["mails"]
            .as_array()
            .unwrap()
            .iter()
            .map(|mail| &mail["subject"])
            .collect();
        assert_eq!(subjects, ["Receipt 17", "Receipt 17"]);
        assert_eq!((app.effects("message"), app.counts("smtp").await.received), (2, 0));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_completion_whose_answer_is_lost_is_billed_twice() {
    with_defaults(async |app: &App| {
        let rule = json!({"contains": "invoice", "answer": "paid"});
        let rule = Call::new("PUT", "/_objects/openai/rules/paid").json(&rule);
        assert_eq!(app.call(rule).await.status, 201);
        let ask = || {
            let call = Call::post("http://api.openai.com/v1/responses");
            authorized(call.json(&json!({"model": "gpt-5", "input": "the invoice?", "stream": true})))
        };
        lose(app, "openai").await;
        sent_in_vain(app, &ask()).await;
        let answer = app.call(ask()).await;
        assert_eq!(answer.header("content-type"), Some("text/event-stream; charset=utf-8"));
        assert!(answer.text().contains("\"text\":\"paid\""), "{}", answer.text());
        let counts = app.counts("openai").await;
        assert_eq!(
            (counts.answered, counts.duplicates, app.effects("completion")),
            (1, 1, 2)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn services_that_speak_openais_language_are_played_too() {
    with_defaults(async |app: &App| {
        let urls = [
            "openrouter.ai/api/v1/chat/completions",
            "api.groq.com/openai/v1/chat/completions",
            "api.deepseek.com/chat/completions",
            "shop.openai.azure.com/openai/deployments/gpt/chat/completions?api-version=2024-10-21",
        ];
        for url in urls {
            let body = json!({"model": "m", "messages": [{"role": "user", "content": "hello"}]});
            let call = Call::post(&format!("http://{url}"))
                .header("api-key", "fake")
                .json(&body);
            let answer = app.call(call).await.json();
            assert_eq!(answer["choices"][0]["message"]["content"], "ok", "{url} {answer}");
        }
        assert_eq!(app.effects("completion"), 4);
    })
    .await;
}
