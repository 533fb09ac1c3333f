use super::*;
use crate::attempt::testing::{TestPipeline, http_request};
use crate::client::ToolArguments;
use crate::mocks::scripted::example::{arguments, example};
use crate::store::Scope;

const AUTHORIZED: [(&str, &str); 1] = [("authorization", "Bearer sk-fake")];

fn openai() -> TestPipeline<OpenAi> {
    TestPipeline::new(OpenAi)
}

fn post(openai: &TestPipeline<OpenAi>, path: &str, body: &Value) -> Reply {
    openai.send(&http_request(
        &OpenAi,
        Method::POST,
        path,
        &AUTHORIZED,
        body.to_string().as_bytes(),
    ))
}

fn body(reply: &Reply) -> Value {
    serde_json::from_slice(&reply.content.bytes()).expect("a JSON answer")
}

/// Asks for a chat completion, and returns the message.
fn chat(openai: &TestPipeline<OpenAi>, messages: &Value, more: &Value) -> Value {
    let mut request = json!({"model": "gpt-5", "messages": messages});
    for (name, value) in more.as_object().expect("an object") {
        request[name] = value.clone();
    }
    let reply = post(openai, "/v1/chat/completions", &request);
    let answer = body(&reply);
    assert_eq!(reply.status, 200, "{answer}");
    answer["choices"][0]["message"].clone()
}

fn put(openai: &TestPipeline<OpenAi>, id: &str, rule: &Value) -> Result<(), String> {
    let fields: Map<_, _> = rule.as_object().expect("an object").clone();
    let put = |tx: &mut Tx<'_>| OpenAi.put(tx, "rules", id, &fields);
    let put = openai.pipeline.store.modify(&Scope::default(), put).expect("room");
    put.map(drop).map_err(|wrong| wrong[0].field.clone())
}

fn tool(name: &str) -> Value {
    let parameters = json!({"type": "object", "properties": {"to": {"type": "string"}, "count": {"type": "integer"}}, "required": ["to", "count"]});
    json!({"type": "function", "function": {"name": name, "parameters": parameters}})
}

#[test]
fn each_completion_is_billed_a_repeat_too() {
    let openai = openai();
    let hello = json!([{"role": "user", "content": "hello"}]);
    assert_eq!(chat(&openai, &hello, &json!({}))["content"], "ok");
    assert_eq!(chat(&openai, &hello, &json!({}))["content"], "ok");
    let refused = post(&openai, "/v1/chat/completions", &json!({"model": "gpt-5"}));
    assert_eq!(
        (refused.status, &body(&refused)["error"]["param"]),
        (400, &json!("messages"))
    );
    let anonymous = openai.send(&http_request(&OpenAi, Method::GET, "/v1/models", &[], b""));
    assert_eq!(anonymous.status, 401);
    let (counts, completions) = openai.counts("completion");
    assert_eq!((completions, counts.duplicates, counts.refused), (2, 1, 1));
}

#[test]
fn each_offered_tool_is_called_once_and_then_comes_an_answer() {
    let openai = openai();
    let tools = json!({"tools": [tool("find"), tool("send")]});
    let mut messages = vec![json!({"role": "user", "content": "Write to Ada."})];
    for name in ["find", "send"] {
        let message = chat(&openai, &json!(messages), &tools);
        let function = &message["tool_calls"][0]["function"];
        assert_eq!(function["name"], name);
        let arguments = function["arguments"].as_str().expect("a text");
        assert_eq!(arguments, r#"{"to":"someone@example.com","count":1}"#);
        let result = json!({"role": "tool", "tool_call_id": message["tool_calls"][0]["id"], "content": "done"});
        messages.extend([message, result]);
    }
    assert_eq!(chat(&openai, &json!(messages), &tools)["content"], "ok");
    // With the next message of the user all begins again.
    messages.push(json!({"role": "user", "content": "And to Bob."}));
    assert_eq!(
        chat(&openai, &json!(messages), &tools)["tool_calls"][0]["function"]["name"],
        "find"
    );
    let none = json!({"tools": tools["tools"], "tool_choice": "none"});
    assert_eq!(chat(&openai, &json!(messages), &none)["content"], "ok");
    let one = json!({"tools": tools["tools"], "tool_choice": {"type": "function", "function": {"name": "send"}}});
    assert_eq!(
        chat(&openai, &json!(messages), &one)["tool_calls"][0]["function"]["name"],
        "send"
    );
}

#[test]
fn a_tool_that_takes_one_text_gets_the_json_that_it_describes() {
    let description = "Books.\n\tTool expects valid stringified JSON object with 2 properties.\n\tProperty names:\n\t\
        email: (description: of the guest, type: any, type: string, required: true),\n seats: (description: , type: number, required: true)";
    let parameters = json!({"type": "object", "properties": {"input": {"type": "string"}}});
    let function = json!({"name": "book", "description": description, "parameters": parameters});
    let tools = json!({"tools": [{"type": "function", "function": function}]});
    let message = chat(&openai(), &json!([{"role": "user", "content": "go"}]), &tools);
    let wanted = json!({"input": r#"{"email":"someone@example.com","seats":1}"#});
    assert_eq!(message["tool_calls"][0]["function"]["arguments"], wanted.to_string());
}

#[test]
fn a_response_goes_on_from_the_one_before() {
    let openai = openai();
    let tool = json!([{"type": "function", "name": "find", "parameters": {"type": "object", "properties": {}}}, {"type": "web_search"}]);
    let first = json!({"model": "gpt-5", "input": "Who is Ada?", "tools": tool});
    let first = body(&post(&openai, "/v1/responses", &first));
    assert_eq!(
        (&first["output"][0]["name"], &first["output"][0]["arguments"]),
        (&json!("find"), &json!("{}"))
    );
    let result =
        json!([{"type": "function_call_output", "call_id": first["output"][0]["call_id"], "output": "a person"}]);
    let next = json!({"model": "gpt-5", "input": result, "tools": tool, "previous_response_id": first["id"]});
    let next = body(&post(&openai, "/v1/responses", &next));
    assert_eq!(next["output"][0]["content"][0]["text"], "ok");
    let path = format!("/v1/responses/{}", next["id"].as_str().expect("an id"));
    assert_eq!(
        body(&openai.send(&http_request(&OpenAi, Method::GET, &path, &AUTHORIZED, b""))),
        next
    );
    assert_eq!(openai.counts("completion").1, 2);
}

#[test]
fn the_answer_has_the_form_that_is_asked_for() {
    let openai = openai();
    let schema = json!({"type": "object", "properties": {"paid": {"type": "boolean"}}, "required": ["paid"]});
    let hello = json!([{"role": "user", "content": "hello"}]);
    let format = json!({"type": "json_schema", "json_schema": {"name": "order", "schema": schema}});
    assert_eq!(
        chat(&openai, &hello, &json!({"response_format": format}))["content"],
        r#"{"paid":true}"#
    );
    let format = json!({"format": {"type": "json_schema", "name": "order", "schema": schema}});
    let response = post(
        &openai,
        "/v1/responses",
        &json!({"model": "gpt-5", "input": "hello", "text": format}),
    );
    assert_eq!(body(&response)["output"][0]["content"][0]["text"], r#"{"paid":true}"#);
    let prompt = format!("Answer as this JSON Schema says:\n```json\n{schema}\n```\nhello");
    let answer = chat(
        &openai,
        &json!([{"role": "user", "content": [{"type": "text", "text": prompt}]}]),
        &json!({}),
    );
    assert_eq!(answer["content"], "```json\n{\n  \"paid\": true\n}\n```");
}

#[test]
fn a_rule_of_the_user_comes_first() {
    let openai = openai();
    put(
        &openai,
        "refund",
        &json!({"contains": "refund", "tool": "send", "arguments": {"to": "a@example.com"}}),
    )
    .expect("a rule");
    put(&openai, "json", &json!({"contains": "JSON", "answer": {"a": 1}})).expect("a rule");
    put(&openai, "any", &json!({"answer": "no"})).expect("a rule");
    let tools = json!({"tools": [tool("find"), tool("send")]});
    let ask = |text: &str, more: &Value| chat(&openai, &json!([{"role": "user", "content": text}]), more);
    let call = ask("a refund, please", &tools);
    assert_eq!(
        call["tool_calls"][0]["function"]["arguments"],
        r#"{"to":"a@example.com"}"#
    );
    // The result of the tool contains the word, too.
    let messages = json!([{"role": "user", "content": "a refund"}, call, {"role": "tool", "content": "refund made"}]);
    assert_eq!(chat(&openai, &messages, &tools)["content"], "no");
    assert_eq!(ask("as JSON", &json!({}))["content"], r#"{"a":1}"#);
    for (rule, field) in [
        (json!({"contains": 1, "answer": "a"}), "contains"),
        (json!({"if": "a", "answer": "a"}), "if"),
        (json!({"contains": "a"}), ""),
        (json!({"answer": "a", "tool": "b"}), ""),
    ] {
        assert_eq!(put(&openai, "wrong", &rule), Err(field.to_owned()));
    }
}

#[test]
fn a_stream_says_the_same_in_events() {
    let openai = openai();
    let request = json!({"model": "gpt-5", "messages": [{"role": "user", "content": "hello"}], "stream": true, "stream_options": {"include_usage": true}});
    let text =
        String::from_utf8(post(&openai, "/v1/chat/completions", &request).content.bytes().to_vec()).expect("text");
    let events: Vec<&str> = text
        .split("\n\n")
        .filter_map(|event| event.strip_prefix("data: "))
        .collect();
    assert_eq!((events.len(), events[3]), (4, "[DONE]"));
    let chunk = |at: usize| serde_json::from_str::<Value>(events[at]).expect("JSON");
    assert_eq!(chunk(0)["choices"][0]["delta"]["content"], "ok");
    assert_eq!(chunk(2)["usage"]["completion_tokens"], 1);
    let request = json!({"model": "gpt-5", "input": "hello", "stream": true});
    let text = String::from_utf8(post(&openai, "/v1/responses", &request).content.bytes().to_vec()).expect("text");
    let last = text.trim_end().rsplit("data: ").next().expect("an event");
    let last: Value = serde_json::from_str(last).expect("JSON");
    assert_eq!(
        (&last["type"], &last["response"]["output"][0]["content"][0]["text"]),
        (&json!("response.completed"), &json!("ok"))
    );
}

#[test]
fn equal_texts_have_equal_vectors() {
    let openai = openai();
    let embed = |more: Value| {
        let mut request = json!({"model": "text-embedding-3-small", "input": ["a", "b", "a"], "dimensions": 8});
        request["encoding_format"] = more;
        body(&post(&openai, "/v1/embeddings", &request))["data"].clone()
    };
    let floats = embed(json!("float"));
    assert_eq!(floats[0]["embedding"], floats[2]["embedding"]);
    assert_ne!(floats[0]["embedding"], floats[1]["embedding"]);
    assert_eq!(floats[0]["embedding"].as_array().map(Vec::len), Some(8));
    assert_eq!(embed(json!("base64"))[0]["embedding"].as_str().map(str::len), Some(44));
}

#[test]
fn an_example_cannot_repeat_a_long_text_without_end() {
    let list = |items| json!({"type": "array", "minItems": 100, "items": items});
    for item in [json!({"const": "x".repeat(10_000)}), json!({"minLength": 1_000})] {
        assert!(example(&list(list(item)), None).to_string().len() < 3 << 20);
    }
}

#[test]
fn an_example_is_what_its_schema_allows() {
    for (schema, expected) in [
        (json!({"type": "string", "enum": ["low", "high"]}), json!("low")),
        (
            json!({"type": ["null", "integer"], "minimum": 5, "multipleOf": 4}),
            json!(8),
        ),
        (
            json!({"type": "integer", "exclusiveMaximum": 0, "multipleOf": 5}),
            json!(-5),
        ),
        (
            json!({"type": "number", "exclusiveMinimum": 1, "exclusiveMaximum": 2}),
            json!(1.5),
        ),
        (json!({"type": "string", "format": "date"}), json!("2026-01-01")),
        (
            json!({"type": "string", "minLength": 6, "maxLength": 7}),
            json!("textxx"),
        ),
        (
            json!({"type": "array", "items": {"type": "boolean"}, "minItems": 2}),
            json!([true, true]),
        ),
        (json!({"type": "array", "items": {}, "maxItems": 0}), json!([])),
        (json!({"anyOf": [{"type": "null"}, {"const": 7}]}), json!(7)),
        (
            json!({"allOf": [{"properties": {"a": {"const": 1}}}, {"properties": {"b": {"const": 2}}}]}),
            json!({"a": 1, "b": 2}),
        ),
        (
            json!({"properties": {"a": {"$ref": "#/$defs/a"}}, "$defs": {"a": {"const": 3}}}),
            json!({"a": 3}),
        ),
        (
            json!({"properties": {"__structured__output__object": {"const": 1}, "__structured__output__array": {"const": 2}}}),
            json!({"__structured__output__object": 1}),
        ),
    ] {
        assert_eq!(example(&schema, None), expected, "{schema}");
    }
    // A tree has an end.
    let tree = json!({"type": "object", "properties": {"children": {"type": "array", "items": {"$ref": "#"}}}, "required": ["children"]});
    assert!(example(&tree, None).to_string().len() < 1_000);
}

#[test]
fn images_speech_and_transcripts_have_the_form_that_clients_read() {
    let openai = openai();
    let image = |request: Value| body(&post(&openai, "/v1/images/generations", &request))["data"][0].clone();
    assert!(image(json!({"model": "dall-e-3"}))["url"].is_string());
    assert!(image(json!({"model": "dall-e-3", "response_format": "b64_json"}))["b64_json"].is_string());
    assert!(image(json!({"model": "gpt-image-1"}))["b64_json"].is_string());
    assert!(
        post(&openai, "/v1/audio/speech", &json!({"input": "Hello"}))
            .content
            .bytes()
            .starts_with(b"ID3")
    );
    let form = http_request(&OpenAi, Method::POST, "/v1/audio/transcriptions", &AUTHORIZED, b"--x--");
    assert_eq!(form.operation.effects, ["completion"]);
    assert_eq!(body(&openai.send(&form)), json!({"text": "ok"}));
}

#[test]
fn only_an_embedding_of_mistral_has_an_id() {
    let has_id = |model: &str| {
        body(&post(
            &openai(),
            "/v1/embeddings",
            &json!({"model": model, "input": "a"}),
        ))["id"]
            .is_string()
    };
    assert!(has_id("mistral-embed") && !has_id("text-embedding-3-small"));
}

#[test]
fn an_id_carries_the_number_of_the_run_as_far_as_its_schema_allows() {
    for (name, schema, expected) in [
        ("order_id", json!({"type": "string"}), json!("314159265")),
        ("candidateId", json!({"examples": ["c1"]}), json!("314159265")),
        ("order_id", json!({"maxLength": 4}), json!("9265")),
        ("order_id", json!({"minLength": 11}), json!("00314159265")),
        (
            "order",
            json!({"format": "uuid"}),
            json!("123e4567-e89b-42d3-a456-000314159265"),
        ),
        ("ref", json!({"pattern": r"^ORD-\d{6}$"}), json!("ORD-159265")),
        (
            "id",
            json!({"pattern": "^cus_[A-Za-z0-9]+$", "maxLength": 10}),
            json!("cus_159265"),
        ),
        (
            "id",
            json!({"pattern": r"^(ab|c)[A-Z]{2}\w+$", "minLength": 14}),
            json!("abAA0314159265"),
        ),
        ("id", json!({"pattern": "(?=x)"}), json!("314159265")),
        ("id", json!({"pattern": "((a{400}){400}){400}"}), json!("314159265")),
        ("id", json!({"enum": ["a", "b"]}), json!("a")),
        ("order_number", json!({"type": "integer"}), json!(314_159_265)),
        (
            "id",
            json!({"type": "integer", "minimum": 1000, "maximum": 1999}),
            json!(1265),
        ),
        ("id", json!({"type": "integer", "multipleOf": 2}), json!(628_318_530)),
        ("paid", json!({"type": "integer"}), json!(1)),
    ] {
        let object = json!({"properties": {name: schema}, "required": [name]});
        let run = Some("314159265");
        for made in [example(&object, run), arguments(&object, ToolArguments::Required, run)] {
            assert_eq!(made[name], expected, "{object}");
        }
    }
    let order = json!({"properties": {"order": {"type": "string"}}, "required": ["order"]});
    assert_eq!(
        arguments(&order, ToolArguments::Required, Some("314159265"))["order"],
        "text-314159265"
    );
    assert_eq!(example(&order, Some("314159265"))["order"], "text");
}

#[test]
fn a_tool_gets_only_its_required_arguments_and_a_structured_answer_all() {
    let called = |name: &str, parameters: &Value, choice: &Value| {
        let tools = json!([{"type": "function", "function": {"name": name, "parameters": parameters}}]);
        let more = json!({"tools": tools, "tool_choice": choice});
        let message = chat(&openai(), &json!([{"role": "user", "content": "go"}]), &more);
        message["tool_calls"][0]["function"]["arguments"].clone()
    };
    let (auto, forced) = (json!("auto"), json!({"type": "function", "function": {"name": "send"}}));
    let text = json!({"type": "string"});
    let optional = json!({"properties": {"a": text, "b": {"properties": {"c": text}}}, "required": ["b"]});
    assert_eq!(called("send", &optional, &auto), r#"{"b":{}}"#);
    let strict = json!({"properties": {"a": text, "b": {"anyOf": [text, {"type": "null"}]}}, "required": ["a", "b"]});
    assert_eq!(called("send", &strict, &auto), r#"{"a":"text","b":null}"#);
    assert_eq!(
        called("send", &json!({"properties": {"input": text}}), &auto),
        r#"{"input":"text"}"#
    );
    let whole = r#"{"a":"text","b":{"c":"text"}}"#;
    assert_eq!(called("send", &optional, &forced), whole);
    assert_eq!(called("format_final_json_response", &optional, &auto), whole);
}

#[test]
fn a_rule_chooses_the_tools_and_their_order() {
    let openai = openai();
    put(&openai, "some", &json!({"tools": ["send", "absent", "find"]})).expect("a rule");
    let tools = json!({"tools": [tool("find"), tool("delete"), tool("send")]});
    let mut messages = vec![json!({"role": "user", "content": "go"})];
    for name in [json!("send"), json!("find"), Value::Null] {
        let message = chat(&openai, &json!(messages), &tools);
        assert_eq!(message["tool_calls"][0]["function"]["name"], name);
        messages.extend([message, json!({"role": "tool", "content": "done"})]);
    }
    assert_eq!(
        put(&openai, "wrong", &json!({"tools": "send"})),
        Err("tools".to_owned())
    );
}

#[test]
fn the_words_of_a_result_are_a_failure_only_if_the_rule_names_them() {
    for (contains, result, is_repeated) in [
        ("", r#"{"data": 1, "error": null}"#, false),
        ("", "Closed the ticket about the failed payment.", false),
        ("", r#"{"error": {"code": 502}}"#, true),
        ("", "", true),
        ("timed out", "The request timed out.", true),
    ] {
        let openai = openai();
        put(&openai, "again", &json!({"again": true, "contains": contains})).expect("a rule");
        let (user, tools) = (
            json!({"role": "user", "content": "go"}),
            json!({"tools": [tool("send")]}),
        );
        let call = chat(&openai, &json!([user]), &tools);
        let next = chat(
            &openai,
            &json!([user, call, {"role": "tool", "content": result}]),
            &tools,
        );
        assert_eq!(next["tool_calls"].is_array(), is_repeated, "{result}");
    }
}

#[test]
fn all_arguments_include_the_nullable_the_nested_and_those_in_a_description() {
    let address = json!({"type": "object", "properties": {"city": {"type": "string"}}});
    let properties = json!({"note": {"type": ["string", "null"]}, "address": address});
    let strict = json!({"type": "object", "properties": properties, "required": ["note"]});
    let made = [ToolArguments::Required, ToolArguments::All].map(|which| arguments(&strict, which, None));
    assert_eq!(
        made,
        [
            json!({"note": null}),
            json!({"note": "text", "address": {"city": "text"}})
        ]
    );

    let openai = openai();
    openai
        .pipeline
        .store
        .model_sessions()
        .set_default_arguments(ToolArguments::All);
    let description =
        "It expects valid stringified JSON object\ncount: (description: x, type: number, required: false)";
    let parameters = json!({"type": "object", "properties": {"input": {"type": "string"}}});
    let tool =
        json!({"type": "function", "function": {"name": "a", "description": description, "parameters": parameters}});
    let message = chat(
        &openai,
        &json!([{"role": "user", "content": "Go."}]),
        &json!({"tools": [tool]}),
    );
    let expected = json!({"input": r#"{"count":1}"#}).to_string();
    assert_eq!(message["tool_calls"][0]["function"]["arguments"], expected);
}
