//! `GET /_openapi.json`: every call answers as it says.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::{App, Call, with_defaults};

/// The OpenAPI document, and the calls that were compared with it.
struct Document {
    json: Value,
    called: BTreeSet<String>,
}

impl Document {
    async fn get(app: &App) -> Self {
        Self {
            json: app.admin(Call::get("/_openapi.json")).await,
            called: BTreeSet::new(),
        }
    }

    /// Finds the description of a call, and its name, such as `GET /_events/{id}`.
    fn find(&self, method: &str, path: &str) -> (String, &Value) {
        let mut paths = matchit::Router::new();
        for (path, methods) in self.json["paths"].as_object().unwrap() {
            paths.insert(path, (path, methods)).unwrap();
        }
        let path = path.split('?').next().unwrap();
        let (path, methods) = paths.at(path).unwrap().value;
        (format!("{method} {path}"), &methods[method.to_ascii_lowercase()])
    }

    /// Makes a call, compares the answer with its description, and returns it.
    async fn call(&mut self, app: &App, method: &str, path: &str, body: Value, status: u16) -> Value {
        let call = Call::new(method, path);
        let answer = app.call(if body.is_null() { call } else { call.json(&body) }).await;
        let (name, description) = self.find(method, path);
        assert_eq!(answer.status, status, "{name}: {}", answer.text());
        assert_ne!(description["summary"], "", "{name} says what it does");
        let described = &description["responses"][status.to_string()]["content"];
        let media_type = answer.header("content-type").unwrap().split(';').next().unwrap();
        let schema = &described[media_type]["schema"];
        assert!(
            schema.is_object(),
            "{name} answers {status} with {media_type}, which is not described: {description}"
        );
        let value = if media_type == "application/json" {
            answer.json()
        } else {
            json!(answer.text())
        };
        if let Err(wrong) = self.conforms(schema, &value) {
            panic!("{name}: {wrong}");
        }
        self.called.insert(name);
        value
    }

    /// Checks that a value is as its schema says, and has no field that the schema does not name.
    fn conforms(&self, schema: &Value, value: &Value) -> Result<(), String> {
        let schema = self.resolve(schema);
        if let Some(types) = schema["anyOf"].as_array() {
            let wrong: Vec<_> = types
                .iter()
                .filter_map(|schema| self.conforms(schema, value).err())
                .collect();
            return if wrong.len() < types.len() {
                Ok(())
            } else {
                Err(wrong.join(", and "))
            };
        }
        let (mut fields, mut required) = (BTreeMap::new(), Vec::new());
        self.gather(schema, &mut fields, &mut required);
        let kind = if fields.is_empty() {
            schema["type"].as_str()
        } else {
            Some("object")
        };
        let is_right = match kind {
            None => true,
            Some("string") => value.is_string() && schema["enum"].as_array().is_none_or(|words| words.contains(value)),
            Some("integer") => value.is_u64(),
            Some("number") => value.is_number(),
            Some("boolean") => value.is_boolean(),
            Some("null") => value.is_null(),
            Some("array") => value.is_array(),
            Some("object") => value.is_object(),
            Some(other) => panic!("unknown type {other}"),
        };
        if !is_right {
            return Err(format!("{value} is not {schema}"));
        }
        if let Some(missing) = required.iter().find(|name| value.get(name).is_none()) {
            return Err(format!("`{missing}` is missing in {value}"));
        }
        for value in value.as_array().into_iter().flatten() {
            self.conforms(&schema["items"], value)?;
        }
        for (name, value) in value.as_object().into_iter().flatten().filter(|_| kind.is_some()) {
            let field = fields
                .get(name.as_str())
                .copied()
                .or(schema.get("additionalProperties"));
            let field = field.ok_or_else(|| format!("`{name}` is not described"))?;
            self.conforms(field, value)
                .map_err(|wrong| format!("{name}: {wrong}"))?;
        }
        Ok(())
    }

    /// Adds the fields of an object's type, and of all types that it consists of.
    fn gather<'d>(&'d self, schema: &'d Value, fields: &mut BTreeMap<&'d str, &'d Value>, required: &mut Vec<&'d str>) {
        let schema = self.resolve(schema);
        for part in schema["allOf"].as_array().into_iter().flatten() {
            self.gather(part, fields, required);
        }
        let properties = schema["properties"].as_object().into_iter().flatten();
        fields.extend(properties.map(|(name, field)| (name.as_str(), field)));
        let names = schema["required"].as_array().into_iter().flatten();
        required.extend(names.filter_map(Value::as_str));
    }

    fn resolve<'d>(&'d self, schema: &'d Value) -> &'d Value {
        match schema["$ref"].as_str() {
            Some(place) => self
                .json
                .pointer(&place[1..])
                .unwrap_or_else(|| panic!("{place} is missing")),
            None => schema,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_call_answers_as_described() {
    with_defaults(async |app: &App| {
        let mut api = Document::get(app).await;
        for path in ["health", "ready", "ca.pem", "addresses", "providers", "objects", "openapi.json"] {
            api.call(app, "GET", &format!("/_{path}"), Value::Null, 200).await;
        }

        // A lost answer, a held one, and a mail that came twice, so that no list is empty.
        let rule = json!({"mode": "drop-after-commit", "provider": "orders", "on": 1});
        api.call(app, "POST", "/_faults", rule, 201).await;
        let mut conn = app.connect().await;
        conn.send(&Call::order("a").key("k").bytes()).await;
        conn.rest().await;
        let rules = json!([{"mode": "hold-after-commit", "provider": "orders", "barrier": 9}]);
        api.call(app, "POST", "/_faults", rules, 201).await;
        for release in ["/_holds/h1/release", "/_holds/release"] {
            let mut conn = app.connect().await;
            conn.send(&Call::order(release).bytes()).await;
            app.until_held(1).await;
            api.call(app, "GET", "/_holds", Value::Null, 200).await;
            api.call(app, "POST", release, json!({"then": "answer"}), 200).await;
            assert_eq!(conn.answer().await.status, 201);
        }
        api.call(app, "GET", "/_faults", Value::Null, 200).await;
        api.call(app, "DELETE", "/_faults/f1", Value::Null, 200).await;
        api.call(app, "DELETE", "/_faults", Value::Null, 200).await;
        let attachment = "Subject: s\r\nFrom: Shop <a@example.com>\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
                          --b\r\nContent-Disposition: attachment; filename=a.txt\r\n\r\nhello\r\n--b--\r\n";
        for _ in 0..2 {
            assert!(app.post("b@example.com", attachment).await.starts_with("250"));
        }

        let mails = api.call(app, "GET", "/_mail", Value::Null, 200).await;
        let mail = format!("/_mail/{}", mails["mails"][0]["id"].as_str().unwrap());
        for part in ["", "/raw", "/attachments/0"] {
            api.call(app, "GET", &format!("{mail}{part}"), Value::Null, 200).await;
        }
        let answer = json!({"status": 202, "headers": {"x-a": "b"}, "body": "taken", "secret": "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"});
        api.call(app, "PUT", "/_hooks/paid", answer, 200).await;
        let hook = format!("http://{}/hooks/paid", app.http());
        let event = json!({"url": hook, "body": {"id": 1}, "copies": 2});
        api.call(app, "POST", "/_deliver", event, 200).await;
        for path in ["/_hooks", "/_hooks/paid"] {
            api.call(app, "GET", path, Value::Null, 200).await;
        }
        api.call(app, "DELETE", "/_hooks/paid", Value::Null, 200).await;
        for status in [201, 200] {
            api.call(app, "PUT", "/_objects/stripe/customers/cus_1", json!({"email": "a@example.com"}), status).await;
        }
        let relay = json!({"name": "shop", "listen": "127.0.0.1:0", "upstream": "http://127.0.0.1:9"});
        api.call(app, "POST", "/_relays", relay, 201).await;
        api.call(app, "GET", "/_relays", Value::Null, 200).await;
        api.call(app, "GET", "/_relays/shop", Value::Null, 200).await;
        api.call(app, "DELETE", "/_relays/shop", Value::Null, 200).await;

        let events = api.call(app, "GET", "/_events", Value::Null, 200).await;
        api.call(app, "GET", "/_events?order=newest&limit=1", Value::Null, 200).await;
        api.call(app, "GET", &format!("/_events/{}", events["events"][0]["id"]), Value::Null, 200).await;
        for path in ["/_stats", "/metrics", "/_scopes", "/_clock"] {
            api.call(app, "GET", path, Value::Null, 200).await;
        }
        for (expected, status) in [("orders.order == 3", 200), ("orders.order == 2", 417), ("faults all fired", 417)] {
            // What holds is reported as soon as it does. Only a failure waits for the time limit.
            let timeout = if status == 200 { "60s" } else { "10ms" };
            api.call(app, "POST", "/_expect", json!({"expect": expected, "timeout": timeout}), status).await;
        }
        api.call(app, "POST", "/_clock", json!({"advance": "1h"}), 200).await;

        let drill = json!({"url": hook, "quiet": "10ms", "timeout": "2s", "only": ["1:no-answer"]});
        let drill = api.call(app, "POST", "/_drills", drill, 202).await;
        let drill = format!("/_drills/{}", drill["id"].as_str().unwrap());
        while api.call(app, "GET", &drill, Value::Null, 200).await["state"] == "running" {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        api.call(app, "GET", "/_drills", Value::Null, 200).await;
        let triggered = api.call(app, "POST", "/_stripe/trigger", json!({"event": "invoice.paid"}), 201).await;
        let retry = format!("/_stripe/events/{}/retry", triggered["event"]["id"].as_str().unwrap());
        api.call(app, "POST", &retry, Value::Null, 200).await;
        api.call(app, "POST", &retry.replace("/retry", "/copy"), Value::Null, 201).await;
        let session = "mode=payment&success_url=http://localhost/paid&line_items[0][quantity]=1\
                       &line_items[0][price_data][currency]=usd&line_items[0][price_data][unit_amount]=900\
                       &line_items[0][price_data][product_data][name]=Book";
        let session = app.call(Call::stripe("/v1/checkout/sessions", session)).await.json();
        let payment = json!({"session": session["id"], "stage": "pay"});
        api.call(app, "POST", "/_stripe/checkout", payment, 201).await;
        api.call(app, "POST", "/_search_lag", json!({"ids": ["ch_1"], "lag": "1m"}), 200).await;
        api.call(app, "GET", "/_events?summary=true", Value::Null, 200).await;
        api.call(app, "POST", "/_proxy_ports?scope=a", Value::Null, 200).await;
        api.call(app, "POST", "/_drills/runs", Value::Null, 201).await;
        api.call(app, "GET", &format!("{drill}/report"), Value::Null, 200).await;
        api.call(app, "DELETE", &drill, Value::Null, 200).await;
        api.call(app, "POST", "/_reset", Value::Null, 200).await;

        // The stream never ends: only its head is compared.
        let mut conn = app.connect().await;
        conn.send(&Call::get("/_events/stream").bytes()).await;
        let head = conn.answer_head().await;
        let (stream, description) = api.find("GET", "/_events/stream");
        assert!(description["responses"]["200"]["content"][head.header("content-type").unwrap()].is_object());
        api.called.insert(stream);
        let mut session = app.connect().await;
        session.send(&Call::new("PUT", "/_model_sessions/a").json(&json!({})).bytes()).await;
        let head = session.answer_head().await;
        let (open, description) = api.find("PUT", "/_model_sessions/a");
        assert!(description["responses"]["200"]["content"][head.header("content-type").unwrap()].is_object());
        api.called.insert(open);
        api.call(app, "POST", "/_model_sessions/a/runs", json!({"run": "1"}), 200).await;
        api.call(app, "GET", "/_model_sessions", Value::Null, 200).await;

        let paths = api.json["paths"].as_object().unwrap().iter();
        let described = paths.flat_map(|(path, methods)| {
            let methods = methods.as_object().unwrap().keys();
            methods.map(move |method| format!("{} {path}", method.to_ascii_uppercase()))
        });
        assert_eq!(described.collect::<BTreeSet<_>>(), api.called);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_field_of_a_body_is_described() {
    with_defaults(async |app: &App| {
        let api = Document::get(app).await;
        // An unknown field is refused, with the names of those that are allowed.
        for (method, path, type_name) in [
            ("POST", "/_faults", "FaultRule"),
            ("POST", "/_holds/release", "Release"),
            ("POST", "/_expect", "Expectations"),
            ("POST", "/_deliver", "Delivery"),
            ("POST", "/_drills", "NewDrill"),
            ("PUT", "/_hooks/t", "NewHookAnswer"),
        ] {
            let refused = app
                .call(Call::new(method, path).json(&json!({"zzz": 1, "mode": "pass"})))
                .await;
            let error = refused.json()["error"]["message"].as_str().unwrap().to_owned();
            let allowed = error.split(" at line").next().unwrap();
            let (_, allowed) = allowed
                .split_once("allowed: ")
                .or(allowed.split_once("expected "))
                .unwrap();
            let allowed = allowed.split(|c: char| !c.is_alphanumeric() && c != '_');
            let allowed: BTreeSet<_> = allowed.filter(|word| !matches!(*word, "" | "one" | "of")).collect();
            let (mut fields, mut required) = (BTreeMap::new(), Vec::new());
            api.gather(
                &api.json["components"]["schemas"][type_name],
                &mut fields,
                &mut required,
            );
            assert_eq!(fields.into_keys().collect::<BTreeSet<_>>(), allowed, "{path}: {error}");
        }
    })
    .await;
}
