//! Makes an HTTP Request node of n8n's first HTTP Request Tool, which has `{placeholders}` for what the model fills in.

use serde_json::{Map, Value, json};

use super::canvas::name;
use super::expressions::literal;
use crate::n8n::model::{list, text};

/// The field in which the write gets the model's arguments. No value of an expression has a name with this sign.
const ARGUMENTS: &str = "from_model";
/// Each part of a request, with the name of its list of fields in an HTTP Request.
const PARTS: [(&str, &str); 3] = [
    ("Query", "queryParameters"),
    ("Headers", "headerParameters"),
    ("Body", "bodyParameters"),
];

/// A piece of a parameter's text.
enum Piece<'t> {
    Text(&'t str),
    /// With its braces.
    Expression(&'t str),
    Placeholder(&'t str),
}

/// A place in a parameter where a value goes.
struct Slot {
    /// As JavaScript.
    value: String,
    kind: Kind,
    is_quoted: bool,
}

/// An expression, or a placeholder with or without a type.
enum Kind {
    Expression,
    Typed,
    Untyped,
}

fn is_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    (1..=64).contains(&name.len()) && name.chars().all(is_allowed)
}

/// Returns the name of the placeholder with which a text begins.
fn placeholder(text: &str) -> Option<&str> {
    let (name, _) = text.strip_prefix('{')?.split_once('}')?;
    is_name(name).then_some(name)
}

fn pieces(parameter: &str) -> Vec<Piece<'_>> {
    let (mut rest, mut all) = (parameter.strip_prefix('=').unwrap_or(parameter), Vec::new());
    while let Some(first) = rest.chars().next() {
        let expression = rest.strip_prefix("{{").and_then(|open| open.find("}}"));
        let (piece, length) = match (expression.filter(|_| parameter.starts_with('=')), placeholder(rest)) {
            (Some(end), _) => (Piece::Expression(&rest[..end + 4]), end + 4),
            (_, Some(name)) => (Piece::Placeholder(name), name.len() + 2),
            _ => (Piece::Text(&rest[..first.len_utf8()]), first.len_utf8()),
        };
        all.push(piece);
        rest = &rest[length..];
    }
    all
}

fn has_expression(parameter: &str) -> bool {
    pieces(parameter)
        .iter()
        .any(|piece| matches!(piece, Piece::Expression(_)))
}

/// Fails at an expression that only the old tool can have.
pub(super) fn check(parameter: &Value) -> Result<(), &'static str> {
    let has_placeholder = |piece: &Piece<'_>| {
        let Piece::Expression(code) = piece else { return false };
        let mut starts = code.match_indices('{').skip(2).map(|(at, _)| at);
        starts.any(|at| placeholder(&code[at..]).is_some() && !code[..at].ends_with('$'))
    };
    match parameter {
        Value::String(text) if pieces(text).iter().any(has_placeholder) => {
            Err("it has a placeholder inside an expression. Use the current HTTP Request Tool")
        }
        Value::Object(fields)
            if fields
                .get("description")
                .and_then(Value::as_str)
                .is_some_and(has_expression) =>
        {
            Err("the description of a placeholder has an expression. Move that to the tool's description")
        }
        Value::Array(items) => items.iter().try_for_each(check),
        Value::Object(fields) => fields.values().try_for_each(check),
        _ => Ok(()),
    }
}

/// What the model is asked for.
struct Arguments<'p> {
    definitions: &'p Value,
    used: Vec<String>,
}

impl Arguments<'_> {
    fn definition(&self, wanted: &str, field: &str) -> String {
        let found = list(self.definitions).find(|one| name(one).trim_matches(['{', '}']) == wanted);
        found.map(|one| text(&one[field])).unwrap_or_default()
    }

    fn kind(&self, name: &str) -> Option<String> {
        Some(self.definition(name, "type")).filter(|kind| ["string", "number", "boolean", "json"].contains(&&**kind))
    }

    /// Returns the JavaScript by which the write reads an argument.
    fn read(&mut self, name: &str) -> String {
        if !self.used.iter().any(|used| used == name) {
            self.used.push(name.to_owned());
        }
        format!("$json.{ARGUMENTS}[{}]", literal(name))
    }

    /// Returns the JavaScript by which the tool asks for all arguments.
    fn asked(&self) -> String {
        let line = |name: &String| {
            let description = self.definition(name, "description").replace(['\n', '\r'], " ");
            let kind = self.kind(name).unwrap_or_else(|| "string".to_owned());
            format!(
                "      {0}: $fromAI({0}, {1}, '{kind}'),\n",
                literal(name),
                literal(&description)
            )
        };
        format!("{{\n{}    }}", self.used.iter().map(line).collect::<String>())
    }

    /// Writes a parameter anew. `code` gives the JavaScript for each value in it.
    fn fill(&mut self, parameter: &str, code: impl Fn(Slot) -> String) -> String {
        let all = pieces(parameter);
        if all.iter().all(|piece| matches!(piece, Piece::Text(_))) {
            return parameter.to_owned();
        }
        let (mut filled, mut is_quoted, mut is_escaped) = ("=".to_owned(), false, false);
        for piece in all {
            let (value, kind) = match piece {
                Piece::Text(text) => {
                    is_quoted ^= text == "\"" && !is_escaped;
                    is_escaped = text == "\\" && !is_escaped;
                    // Two braces would begin an expression.
                    filled += if text == "{" && filled.ends_with('{') {
                        "{ '{' }}{{ '{' }}"
                    } else {
                        text
                    };
                    continue;
                }
                Piece::Expression(text) => (
                    text[2..text.len() - 2].trim().trim_end_matches(';').to_owned(),
                    Kind::Expression,
                ),
                Piece::Placeholder(name) if self.kind(name).is_some() => (self.read(name), Kind::Typed),
                Piece::Placeholder(name) => (self.read(name), Kind::Untyped),
            };
            let brace = if filled.ends_with('{') { "{ '{' }}" } else { "" };
            filled.extend([brace, "{{ ", &code(Slot { value, kind, is_quoted }), " }}"]);
        }
        filled
    }

    fn url(&mut self, parameter: &str) -> String {
        self.fill(parameter, |Slot { value, kind, .. }| match kind {
            Kind::Expression => value,
            _ => format!(r#"encodeURI(String({value}).replace(/^['"]+|['"]+$/g, ''))"#),
        })
    }

    fn json(&mut self, parameter: &str) -> Result<String, &'static str> {
        let sample = |piece: Piece<'_>| {
            if let Piece::Text(text) = piece {
                text.to_owned()
            } else {
                "0".to_owned()
            }
        };
        if serde_json::from_str::<Value>(&pieces(parameter).into_iter().map(sample).collect::<String>()).is_err() {
            return Err("its JSON is not valid, which only this old tool forgives. Correct it");
        }
        // The old tool pastes each value, and then repairs the JSON if it must.
        Ok(self.fill(parameter, |Slot { value, kind, is_quoted }| match (kind, is_quoted) {
            (Kind::Typed, false) => format!("JSON.stringify({value})"),
            (Kind::Expression, false) => value,
            (Kind::Untyped, false) => format!(
                "(text => {{ try {{ JSON.parse(text); return text; }} catch (error) {{ return JSON.stringify(text); }} }})({value})"
            ),
            (_, true) => format!(
                "(text => {{ try {{ JSON.parse(`\"${{text}}\"`); return text; }} \
                 catch (error) {{ return JSON.stringify(String(text)).slice(1, -1); }} }})(({value}) ?? '')"
            ),
        }))
    }

    fn fields(&mut self, fields: &Value, part: &str) -> Result<Vec<Value>, &'static str> {
        let mut all = Vec::new();
        for field in list(fields) {
            let given = text(&field["value"]);
            let value = match field["valueProvider"].as_str().unwrap_or("modelRequired") {
                _ if part == "Body" && name(field).contains(['.', '[']) => {
                    return Err("an HTTP Request would nest its field with a dot or a bracket. Give the body as JSON");
                }
                "fieldValue" if given.is_empty() => continue,
                "fieldValue" => {
                    let is_whole = pieces(&given).len() == 1;
                    self.fill(&given, |Slot { value, kind, .. }| match kind {
                        // The old tool leaves an empty field out.
                        Kind::Expression if is_whole => format!("({value}) || undefined"),
                        Kind::Expression => value,
                        _ => format!("String({value})"),
                    })
                }
                "modelRequired" if is_name(name(field)) => format!("={{{{ {} }}}}", self.read(name(field))),
                _ => {
                    return Err(
                        "the model may leave out a field, or one has an unusual name. Use the current HTTP Request Tool",
                    );
                }
            };
            all.push(json!({"name": field["name"], "value": value}));
        }
        Ok(all)
    }
}

/// Translates a tool, and adds the model's arguments to the values that its caller gives.
pub(super) fn translate(tool: &mut Value, values: &mut Map<String, Value>) -> Result<(), &'static str> {
    let old = tool["parameters"].take();
    let mut arguments = Arguments {
        definitions: &old["placeholderDefinitions"]["values"],
        used: Vec::new(),
    };
    let mut new = json!({});
    for same in ["method", "authentication", "genericAuthType", "nodeCredentialType"] {
        if let Some(value) = old.get(same) {
            new[same] = value.clone();
        }
    }
    new["url"] = json!(arguments.url(&text(&old["url"])));
    for (part, fields) in PARTS {
        let [send, specify, json] = ["send", "specify", "json"].map(|word| format!("{word}{part}"));
        if old[&send] != true {
            continue;
        }
        new[send] = json!(true);
        match old[&specify].as_str().unwrap_or("keypair") {
            "keypair" => {
                new[fields] =
                    json!({"parameters": arguments.fields(&old[format!("parameters{part}")]["values"], part)?});
            }
            "json" => {
                new[specify] = json!("json");
                new[&json] = json!(arguments.json(&text(&old[&json]))?);
            }
            _ => return Err("the model chooses all fields of its request. Use the current HTTP Request Tool"),
        }
    }
    new["options"] = json!({});
    if !arguments.used.is_empty() {
        values.insert(ARGUMENTS.to_owned(), json!(arguments.asked()));
    }
    (tool["type"], tool["typeVersion"]) = (json!("n8n-nodes-base.httpRequest"), json!(4.2));
    tool["parameters"] = new;
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, Value, json};

    use super::{check, translate};

    fn translated(parameters: &Value) -> Result<(Value, Value), &'static str> {
        let (mut tool, mut values) = (json!({"parameters": parameters}), Map::new());
        check(parameters)?;
        translate(&mut tool, &mut values)?;
        Ok((tool["parameters"].take(), values["from_model"].clone()))
    }

    #[test]
    fn each_placeholder_is_asked_for_once_and_stays_a_value() {
        let definitions = json!([{"name": "{id}", "description": "the\nuser's id"}, {"name": "n", "type": "number"}]);
        let (new, asked) = translated(&json!({
            "url": "https://a.example/{id}", "placeholderDefinitions": {"values": definitions},
            "sendQuery": true, "parametersQuery": {"values": [{"name": "n"}, {"name": "none", "valueProvider": "fieldValue"},
                {"name": "may", "valueProvider": "fieldValue", "value": "={{ $json.may }}"}]},
            "sendBody": true, "specifyBody": "json", "jsonBody": r#"={"a\"": {n}, "ö": "{{ $json.b }} {id}"}"#,
        }))
        .unwrap();
        let url = new["url"].as_str().unwrap();
        assert!(
            url.starts_with("=https://a.example/{{ encodeURI(String($json.from_model['id'])"),
            "{url}"
        );
        let query = json!([{"name": "n", "value": "={{ $json.from_model['n'] }}"}, {"name": "may", "value": "={{ ($json.may) || undefined }}"}]);
        assert_eq!(new["queryParameters"]["parameters"], query);
        let body = new["jsonBody"].as_str().unwrap();
        let start = r#"={"a\"": {{ JSON.stringify($json.from_model['n']) }}, "ö": "{{ (text => "#;
        assert!(
            body.starts_with(start) && body.contains("(($json.b) ?? '') }} {{ (text"),
            "{body}"
        );
        let wanted =
            "{\n      'id': $fromAI('id', 'the user\\'s id', 'string'),\n      'n': $fromAI('n', '', 'number'),\n    }";
        assert_eq!(asked, wanted);
    }

    #[test]
    fn what_a_request_would_do_otherwise_is_refused() {
        for (body, why) in [
            (json!({"specifyBody": "model"}), "all fields"),
            (json!({"parametersBody": {"values": [{"name": "a.b"}]}}), "nest"),
            (
                json!({"placeholderDefinitions": {"values": [{"description": "=after {{ $now }}"}]}}),
                "description",
            ),
            (json!({"specifyBody": "json", "jsonBody": "{a: {b},}"}), "not valid"),
            (
                json!({"specifyBody": "json", "jsonBody": "={{ ['{b}'] }}"}),
                "inside an expression",
            ),
            (
                json!({"parametersBody": {"values": [{"name": "a", "valueProvider": "modelOptional"}]}}),
                "leave out",
            ),
        ] {
            let mut parameters = body;
            parameters["sendBody"] = json!(true);
            assert!(translated(&parameters).unwrap_err().contains(why), "{parameters}");
        }
    }
}
