//! What a provider file says about requests: what they must have, what they find, and what can exist only once.

use serde_json::{Value, json};

use crate::support::{App, Call, with, with_defaults};

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_field_is_refused_in_the_providers_words() {
    let cases = [
        (
            "resend/emails",
            json!({"from": "a@example.com", "subject": "s", "text": "t"}),
            422,
            json!({"statusCode": 422, "name": "missing_required_field", "message": "Missing `to` field."}),
        ),
        (
            "resend/emails/batch",
            json!([{"from": "a", "to": "b", "subject": "s", "text": "t"}, {"from": "a", "to": "b", "subject": "s"}]),
            422,
            json!({"statusCode": 422, "name": "missing_required_field", "message": "Missing `html` or `text` field."}),
        ),
        (
            "slack/api/chat.postMessage",
            json!({"channel": "C1"}),
            200,
            json!({"ok": false, "error": "no_text"}),
        ),
        (
            "telegram/bot1:a/sendMessage",
            json!({"chat_id": 1, "text": ""}),
            400,
            json!({"ok": false, "error_code": 400, "description": "Bad Request: message text is empty"}),
        ),
        (
            "mailgun/v3/example.com/messages",
            json!({"from": "a", "text": "t"}),
            400,
            json!({"message": "'to' parameter is missing"}),
        ),
        (
            "brevo/v3/smtp/email",
            json!({"to": [{"email": "b"}], "subject": "s", "textContent": "t"}),
            400,
            json!({"code": "missing_parameter", "message": "sender is missing"}),
        ),
        (
            "postmark/email",
            json!({"From": "a", "TextBody": "t"}),
            422,
            json!({"ErrorCode": 300, "Message": "Zero recipients specified"}),
        ),
        (
            "twilio/2010-04-01/Accounts/AC1/Messages.json",
            json!({"From": "+1", "Body": "hi"}),
            400,
            json!({"code": 21604, "message": "A 'To' phone number is required.",
                   "more_info": "https://www.twilio.com/docs/errors/21604", "status": 400}),
        ),
    ];
    with_defaults(async |app: &App| {
        for (path, body, status, expected) in &cases {
            let answer = app.call(Call::post(&format!("/{path}")).json(body)).await;
            assert_eq!((answer.status, &answer.json()), (*status, expected), "{path}");
        }
        let personalizations = json!([{"to": [{"email": "b"}]}, {}]);
        let mail = json!({"personalizations": personalizations, "from": {"email": "a"}, "subject": "s",
                          "content": [{"type": "text/plain", "value": "t"}]});
        let answer = app.call(Call::post("/sendgrid/v3/mail/send").json(&mail)).await.json();
        assert_eq!(answer["errors"][0]["field"], "personalizations.0.to");
        let answer = app.call(Call::post("/ses/").form("Action=SendEmail")).await;
        assert_eq!(answer.header("content-type"), Some("text/xml"));
        assert!(
            answer.text().contains("<Message>`Source` is missing.</Message>"),
            "{answer:?}"
        );
        let total = app.suite.stats().total;
        assert_eq!((total.accepted, total.refused), (0, cases.len() as u64 + 2));
        assert_eq!(app.admin(Call::get("/_mail")).await["total"], 0);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_repeats_nothing_at_another_endpoint_and_a_refused_write_does_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("crm.toml");
    let text = r#"
name = "crm"
default_answer = { status = 404, body = '{"fault": "unknown"}' }
key = { header = "Idempotency-Key", unique_in = "endpoint" }
routes = [
    { request = "POST /contacts", operation = "contacts.create", required = ["body.email"], effect = "contact" },
    { request = "POST /notes", operation = "notes.create", effect = "note" },
]
"#;
    std::fs::write(&file, text).unwrap();
    with(
        |b| b.provider_file(&file),
        async |app: &App| {
            let contact = Call::post("/crm/contacts").json(&json!({"email": "a"}));
            for call in [contact, Call::post("/crm/notes").json(&json!({"text": "a"}))] {
                assert_eq!(app.call(call.key("k")).await.status, 200);
            }
            assert_eq!(app.call(Call::new("DELETE", "/crm/contacts/1")).await.status, 404);
            let misread = Call::post("/crm/contacts").form(r#"{"email": "a"}"#);
            let misread = app.call(misread).await;
            assert!(misread.text().contains("the body was read as a form"), "{misread:?}");
            let counts = app.counts("crm").await;
            assert_eq!((counts.accepted, counts.refused, counts.duplicates), (2, 2, 0));
            assert_eq!(app.effects("request"), 0);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_made_is_found_by_its_id_and_in_lists_until_a_reset() {
    with_defaults(async |app: &App| {
        let mail = |to: &str| json!({"from": "a@example.com", "to": to, "subject": "s", "text": "t"});
        let send = |to: &str| Call::post("/resend/emails").json(&mail(to));
        let id = app.call(send("b@example.com")).await.json()["id"]
            .as_str()
            .unwrap()
            .to_owned();
        let batch = json!([mail("c@example.com"), mail("d@example.com")]);
        app.call(Call::post("/resend/emails/batch").json(&batch)).await;
        app.call(send("e@example.com").in_scope("other")).await;

        let found = app.call(Call::get(&format!("/resend/emails/{id}"))).await;
        let found = found.json();
        assert_eq!((&found["id"], &found["to"]), (&json!(id), &json!(["b@example.com"])));
        assert_eq!(
            (&found["object"], &found["text"], &found["html"]),
            (&json!("email"), &json!("t"), &Value::Null)
        );
        let to = |list: &Value| -> Vec<String> {
            let mails = list["data"].as_array().unwrap().iter();
            mails.map(|mail| mail["to"][0].as_str().unwrap().to_owned()).collect()
        };
        let list = app.call(Call::get("/resend/emails")).await.json();
        assert_eq!(to(&list), ["d@example.com", "c@example.com", "b@example.com"]);
        let list = app.call(Call::get("/resend/emails?limit=1")).await.json();
        assert_eq!((to(&list).len(), &list["has_more"]), (1, &json!(true)));

        app.call(Call::post("/_reset")).await;
        let gone = app.call(Call::get(&format!("/resend/emails/{id}"))).await;
        assert_eq!((gone.status, &gone.json()["name"]), (404, &json!("not_found")));
        assert_eq!(app.call(Call::get("/resend/emails")).await.json()["data"], json!([]));
        assert_eq!(app.counts("resend").await.read, 2);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_newest_ten_thousand_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.toml");
    let shop = r#"
        name = "shop"
        [[routes]]
        request = "POST /sales"
        operation = "sales.create"
        effect = "sale"
        each = ""
        id = "{{ item }}"
        [[routes]]
        request = "GET /sales/{id}"
        operation = "sales.retrieve"
        find = "sale"
        [[routes]]
        request = "GET /sales"
        operation = "sales.list"
        list = "sale"
        answer = { body = "[{{ made | length }}, {{ made[0].id }}]" }
    "#;
    std::fs::write(&file, shop).unwrap();
    with(
        |b| b.provider_file(&file),
        async |app: &App| {
            let sell = |from: u32| {
                let sales = (from..from + 1_000).collect::<Vec<_>>();
                app.call(Call::post("/shop/sales").json(&json!(sales)))
            };
            let first = Call::get("/shop/sales/0");
            for thousand in 0..10 {
                assert_eq!(sell(thousand * 1_000).await.status, 200);
            }
            assert_eq!(app.call(first.clone()).await.status, 200);
            sell(10_000).await;
            assert_eq!(app.call(first).await.status, 404);
            assert_eq!(
                app.call(Call::get("/shop/sales")).await.json(),
                json!([10_000, "10999"])
            );
            assert_eq!(app.effects("sale"), 11_000);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paypal_order_is_captured_once_and_shows_it() {
    with_defaults(async |app: &App| {
        let token = Call::post("/paypal/v1/oauth2/token").form("grant_type=client_credentials");
        assert_eq!(app.call(token).await.json()["token_type"], "Bearer");
        let amount = json!({"currency_code": "USD", "value": "10.00"});
        let order = json!({"intent": "CAPTURE", "purchase_units": [{"amount": amount}]});
        let order = Call::post("/paypal/v2/checkout/orders").json(&order);
        let made = app.call(order).await;
        assert_eq!((made.status, &made.json()["status"]), (201, &json!("CREATED")));
        let order = format!("/paypal/v2/checkout/orders/{}", made.json()["id"].as_str().unwrap());
        let capture = |key: &str| {
            let capture = Call::post(&format!("{order}/capture")).header("paypal-request-id", key);
            capture.json(&json!({}))
        };
        let first = app.call(capture("k")).await;
        let captured = &first.json()["purchase_units"][0]["payments"]["captures"][0];
        assert_eq!((first.status, &captured["amount"]), (201, &amount));
        let again = app.call(capture("k")).await;
        assert_eq!((again.status, again.json()), (200, first.json()));
        let other = app.call(capture("l")).await;
        assert_eq!(
            (other.status, &other.json()["details"][0]["issue"]),
            (422, &json!("ORDER_ALREADY_CAPTURED"))
        );
        let now = app.call(Call::get(&order)).await.json();
        assert_eq!(
            (&now["status"], now["links"].as_array().unwrap().len()),
            (&json!("COMPLETED"), 3)
        );
        let unknown = Call::post("/paypal/v2/checkout/orders/X/capture").json(&json!({}));
        assert_eq!(app.call(unknown).await.status, 404);
        assert_eq!((app.effects("order"), app.effects("capture")), (1, 1));
        let counts = app.counts("paypal").await;
        assert_eq!(
            (counts.accepted, counts.replayed, counts.refused, counts.duplicates),
            (2, 1, 2, 0)
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contact_exists_once_and_can_be_found_and_changed() {
    with_defaults(async |app: &App| {
        let contacts = "/hubspot/crm/v3/objects/contacts";
        let contact = |email: &str| Call::post(contacts).json(&json!({"properties": {"email": email, "city": "A"}}));
        let made = app.call(contact("a@example.com")).await;
        assert_eq!(made.status, 201);
        let id = made.json()["id"].as_str().unwrap().to_owned();
        let again = app.call(contact("A@example.com")).await;
        let says = format!("Contact already exists. Existing ID: {id}");
        assert_eq!((again.status, &again.json()["message"]), (409, &json!(says)));
        let change = Call::new("PATCH", &format!("{contacts}/{id}")).json(&json!({"properties": {"city": "B"}}));
        let expected = app.call(change).await.json()["properties"].take();
        assert_eq!((&expected["city"], &expected["email"]), (&json!("B"), &json!("a@example.com")));
        let search = json!({"filterGroups": [{"filters": [{"propertyName": "email", "operator": "EQ", "value": "a@example.com"}]}]});
        let found = app.call(Call::post(&format!("{contacts}/search")).json(&search)).await.json();
        assert_eq!((&found["total"], &found["results"][0]["properties"]), (&json!(1), &expected));
        assert_eq!((app.effects("contact"), app.effects("contact_update")), (1, 1));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn payments_and_messages_are_looked_up_and_keys_are_kept_as_each_provider_does() {
    with_defaults(async |app: &App| {
        let message = Call::post("/twilio/2010-04-01/Accounts/AC1/Messages.json").form("To=%2B1&From=%2B2&Body=hi");
        let message = app.call(message).await.json();
        assert_eq!((&message["status"], &message["to"]), (&json!("queued"), &json!("+1")));
        let uri = format!("/twilio{}", message["uri"].as_str().unwrap());
        assert_eq!(app.call(Call::get(&uri)).await.json(), message);
        let sent = app
            .call(Call::get("/twilio/2010-04-01/Accounts/AC1/Messages.json?To=%2B1"))
            .await;
        assert_eq!(sent.json()["messages"], json!([message]));

        let money = |amount: u64| json!({"amount": amount, "currency": "USD"});
        let pay = |amount: u64| {
            let payment = json!({"source_id": "cnon:x", "idempotency_key": "k", "amount_money": money(amount)});
            Call::post("/square/v2/payments").json(&payment)
        };
        let payment = app.call(pay(5)).await.json();
        assert_eq!(app.call(pay(5)).await.json(), payment);
        assert_eq!(
            app.call(pay(6)).await.json()["errors"][0]["code"],
            "IDEMPOTENCY_KEY_REUSED"
        );
        let id = payment["payment"]["id"].as_str().unwrap();
        assert_eq!(
            app.call(Call::get(&format!("/square/v2/payments/{id}"))).await.json(),
            payment
        );

        let payment = json!({"amount": {"currency": "EUR", "value": 5}, "merchantAccount": "m", "reference": "r",
                             "paymentMethod": {"type": "scheme"}});
        let pay = Call::post("/adyen/v72/payments").key("k").json(&payment);
        let first = app.call(pay.clone()).await.json();
        assert_eq!(
            (&first["resultCode"], &first["merchantReference"]),
            (&json!("Authorised"), &json!("r"))
        );
        assert_eq!(app.call(pay).await.json(), first);
        assert_eq!(app.effects("payment"), 2);

        let mail = json!({"sender": {"email": "a"}, "to": [{"email": "b"}], "subject": "s", "textContent": "t",
                          "headers": {"idempotencyKey": "9b2f6a0e-3c4d-4e5f-8a9b-0c1d2e3f4a5b"}});
        let mail = Call::post("/brevo/v3/smtp/email").json(&mail);
        assert_eq!(app.call(mail.clone()).await.status, 201);
        assert_eq!(app.call(mail).await.json()["code"], "duplicate_parameter");
        assert_eq!(app.effects("email"), 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_method_without_a_route_of_its_own_counts_by_what_it_does() {
    with_defaults(async |app: &App| {
        let call = async |path: &str, body: Value| app.call(Call::post(path).json(&body)).await.json();
        let made = call("/slack/api/conversations.create", json!({"name": "orders"})).await;
        assert_eq!(made["channel"]["name"], "orders", "{made}");
        let again = call("/slack/api/conversations.create", json!({"name": "orders"})).await;
        assert_eq!(again["error"], "name_taken");
        for method in [
            "search.messages",
            "conversations.members",
            "users.profile.get",
            "reminders.add",
        ] {
            assert_eq!(
                call(&format!("/slack/api/{method}"), json!({})).await["ok"],
                true,
                "{method}"
            );
        }
        let counts = app.counts("slack").await;
        assert_eq!((counts.accepted, counts.read), (2, 3));

        for method in ["sendPhoto", "sendChatAction", "getChatMember", "stopPoll"] {
            let answer = call(&format!("/telegram/bot1:a/{method}"), json!({"chat_id": 7})).await;
            assert_eq!(answer["ok"], true, "{method}");
        }
        let counts = app.counts("telegram").await;
        assert_eq!((counts.accepted, counts.read), (2, 2));

        let dialled = Call::post("/twilio/2010-04-01/Accounts/AC1/Calls.json").form("To=%2B1&From=%2B2");
        assert_eq!(app.call(dialled).await.json()["status"], "queued");
        let effects = ["channel", "message", "request", "call"].map(|kind| app.effects(kind));
        assert_eq!(effects, [1, 1, 2, 1]);
    })
    .await;
}
