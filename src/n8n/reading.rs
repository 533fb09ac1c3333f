//! What a workflow's expressions and scripts read from the items of other nodes.

use serde_json::{Value, json};

/// A value that is read, with what its use tells about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    /// The node whose item is read; `None` for the node before.
    pub(super) node: Option<String>,
    pub(super) path: Vec<Step>,
    pub(super) hint: Hint,
}

/// A step into a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Field(String),
    /// An element of a list.
    Element,
}

/// The type of a value, as far as a method tells it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hint {
    None,
    /// A list of texts.
    Texts,
    /// A list of objects.
    Objects,
    Object,
    Text,
    Number,
    Flag,
    /// An e-mail address.
    Address,
    /// The id of a Notion page or user.
    Uuid,
}

/// Returns whether a parameter of this name is an e-mail address.
pub(super) fn is_address(name: &str) -> bool {
    const NAMES: [&str; 6] = ["sendto", "toemail", "fromemail", "torecipients", "toaddress", "tolist"];
    NAMES.contains(&name.to_ascii_lowercase().as_str())
}

/// Finds all readings in the texts of a node's parameters.
pub(super) fn readings(parameters: &Value) -> Vec<Reading> {
    match parameters {
        Value::String(text) => readings_in(text),
        Value::Array(items) => items.iter().flat_map(readings).collect(),
        Value::Object(fields) => {
            let of_field = |(name, value): (&String, &Value)| {
                let mut found = readings(value);
                for reading in found.iter_mut().filter(|_| is_address(name)) {
                    reading.hint = Hint::Address;
                }
                // Notion's node rejects any other id. A reading that already has a type may be a list of ids.
                let is_uuid = matches!(name.as_str(), "relationValue" | "peopleValue");
                for reading in found.iter_mut().filter(|one| is_uuid && one.hint == Hint::None) {
                    reading.hint = Hint::Uuid;
                }
                // A Set node and a condition name the type that they want.
                let kind = fields
                    .get("operator")
                    .map_or(fields.get("type"), |operator| operator.get("type"));
                let is_whole = matches!(name.as_str(), "value" | "leftValue")
                    && value
                        .as_str()
                        .is_some_and(|text| text.ends_with("}}") && !text.contains(['?', '>', '<', '!']));
                if let [reading @ Reading { hint: Hint::None, .. }] = &mut found[..]
                    && is_whole
                {
                    reading.hint = match kind.and_then(Value::as_str) {
                        Some("boolean") => Hint::Flag,
                        Some("number") => Hint::Number,
                        Some("array") => Hint::Objects,
                        Some("object") => Hint::Object,
                        _ => Hint::None,
                    };
                }
                found
            };
            fields.iter().flat_map(of_field).collect()
        }
        _ => Vec::new(),
    }
}

fn readings_in(text: &str) -> Vec<Reading> {
    let mut found = Vec::new();
    for (at, _) in text.match_indices("json") {
        // `$json` is the item of the node before, and so is `items[0].json`.
        let start = match &text[..at] {
            before if before.ends_with('$') => at - 1,
            before if before.ends_with('.') => chain_start(&before[..at - 1]),
            _ => continue,
        };
        if text[at + 4..].starts_with(is_name_char) {
            continue;
        }
        let chain = &text[start..at];
        let source = match chain.rsplit_once(").$node[") {
            Some((_, node)) if chain.starts_with("$item(") => Some(node),
            _ => ["$(", "$node[", "$items("]
                .iter()
                .find_map(|start_of| chain.strip_prefix(start_of)),
        };
        let node = source.and_then(quoted);
        let (path, hint) = path(&text[at + 4..]);
        let alias = alias(&text[..start]);
        let read = |path: Vec<Step>, hint| Reading {
            node: node.map(str::to_owned),
            path,
            hint,
        };
        for name in &alias.fields {
            found.push(read(
                [path.clone(), vec![Step::Field(name.clone())]].concat(),
                Hint::None,
            ));
        }
        if let Some(name) = alias.name {
            found.extend(uses_of(text, name).map(|(more, hint)| read([path.clone(), more].concat(), hint)));
        }
        if !path.is_empty() {
            found.push(read(path, hint));
        }
    }
    found
}

/// Finds where the expression begins that ends here: `$('Webhook').item`, `items[0]`.
fn chain_start(text: &str) -> usize {
    let mut start = text.len();
    while let Some(last) = text[..start].chars().next_back() {
        start = match last {
            ')' | ']' => {
                let (open, close) = if last == ')' { ('(', ')') } else { ('[', ']') };
                let mut depth = 0;
                let opener = text[..start].char_indices().rev().find(|(_, c)| {
                    depth += i32::from(*c == close) - i32::from(*c == open);
                    depth == 0
                });
                match opener {
                    Some((at, _)) => at,
                    None => return start,
                }
            }
            c if is_name_char(c) || matches!(c, '$' | '.' | '?') => start - c.len_utf8(),
            _ => return start,
        };
    }
    start
}

/// Reads the fields behind an item: `.body['order id'][0]`, and what the method behind them tells.
fn path(mut text: &str) -> (Vec<Step>, Hint) {
    let mut path = Vec::new();
    loop {
        text = text.strip_prefix('?').unwrap_or(text);
        if let Some(rest) = text.strip_prefix('[') {
            let Some(end) = rest.find(']') else { break };
            match (quoted(rest), rest[..end].parse::<usize>()) {
                (Some(name), _) => path.push(Step::Field(name.to_owned())),
                (None, Ok(_)) => path.push(Step::Element),
                (None, Err(_)) => break,
            }
            text = &rest[end + 1..];
        } else if let Some(rest) = text.strip_prefix('.') {
            if rest.starts_with('[') {
                text = rest;
                continue;
            }
            let end = rest.find(|c| !is_name_char(c)).unwrap_or(rest.len());
            let name = &rest[..end];
            if rest[end..].starts_with('(') || name == "length" {
                return (path, hint(name));
            }
            if name.is_empty() {
                break;
            }
            path.push(Step::Field(name.to_owned()));
            text = &rest[end..];
        } else {
            break;
        }
    }
    (path, Hint::None)
}

fn hint(method: &str) -> Hint {
    match method {
        "join" => Hint::Texts,
        "map" | "filter" | "forEach" | "find" | "some" | "every" | "reduce" | "first" | "last" | "flatMap" | "sort" => {
            Hint::Objects
        }
        "toFixed" => Hint::Number,
        _ => Hint::Text,
    }
}

/// The names that a script gives to a value.
#[derive(Default)]
struct Alias<'t> {
    name: Option<&'t str>,
    fields: Vec<String>,
}

/// Finds `const order =` or `const {id, email} =` before a value.
fn alias(before: &str) -> Alias<'_> {
    let Some(before) = before.trim_end().strip_suffix('=') else {
        return Alias::default();
    };
    let before = before.trim_end();
    if let Some(list) = before.strip_suffix('}') {
        let fields = list.rsplit('{').next().unwrap_or_default().split(',');
        let fields = fields.map(|field| field.split([':', '=']).next().unwrap_or_default().trim());
        return Alias {
            name: None,
            fields: fields.filter(|field| !field.is_empty()).map(str::to_owned).collect(),
        };
    }
    let name = before
        .rsplit(|c| !is_name_char(c))
        .next()
        .filter(|name| !name.is_empty());
    Alias {
        name,
        fields: Vec::new(),
    }
}

/// Finds what is read of a variable.
fn uses_of<'t>(text: &'t str, name: &'t str) -> impl Iterator<Item = (Vec<Step>, Hint)> + 't {
    text.match_indices(name).filter_map(move |(at, _)| {
        let is_whole = !text[..at].ends_with(|c| is_name_char(c) || matches!(c, '.' | '$' | '\'' | '"'));
        let (path, hint) = path(&text[at + name.len()..]);
        (is_whole && !path.is_empty()).then_some((path, hint))
    })
}

fn quoted(text: &str) -> Option<&str> {
    let quote = text.chars().next().filter(|c| matches!(c, '\'' | '"' | '`'))?;
    text[1..].split(quote).next()
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Puts a value where a path leads. What is already there stays, unless the path leads deeper.
pub(super) fn put(place: &mut Value, path: &[Step], value: Value) {
    match path {
        [] if place.is_null() => *place = value,
        [] => {}
        [Step::Element, rest @ ..] => {
            if !place.is_array() {
                *place = json!([null]);
            }
            put(&mut place[0], rest, value);
        }
        [Step::Field(name), rest @ ..] => {
            // A list was found by a method; its elements have the field.
            let place = if place.is_array() { &mut place[0] } else { place };
            if !place.is_object() {
                *place = json!({});
            }
            put(&mut place[name], rest, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Step, put, readings};

    fn read(text: &str) -> Vec<(Option<String>, String)> {
        let name = |step: &Step| match step {
            Step::Field(name) => name.clone(),
            Step::Element => "0".to_owned(),
        };
        let path = |path: &[Step]| path.iter().map(name).collect::<Vec<_>>().join("/");
        readings(&json!({"a": [text]}))
            .iter()
            .map(|r| (r.node.clone(), path(&r.path)))
            .collect()
    }

    #[test]
    fn what_expressions_and_scripts_read_is_found() {
        let before = |path: &str| vec![(None, path.to_owned())];
        let of = |node: &str, path: &str| vec![(Some(node.to_owned()), path.to_owned())];
        for (text, expected) in [
            ("={{ $json.body.order }}", before("body/order")),
            (
                "={{ $json['order id'][0].name.toUpperCase() }}",
                before("order id/0/name"),
            ),
            (
                "={{ $('Web (hook)').item.json.body.order }}",
                of("Web (hook)", "body/order"),
            ),
            ("={{ $('Form').first().json.Email }}", of("Form", "Email")),
            ("={{ $node[\"Form\"].json[\"Email\"] }}", of("Form", "Email")),
            ("={{ $items('Form')[0].json.Email }}", of("Form", "Email")),
            ("return items[0].json.total + 1", before("total")),
            ("const b = $input.first().json;\nreturn b.order.id", before("order/id")),
            (
                "const { id, email: to } = $json;",
                [before("id"), before("email")].concat(),
            ),
            ("a .json file, $jsonp.x and JSON.parse(y)", vec![]),
        ] {
            assert_eq!(read(text), expected, "{text}");
        }
    }

    #[test]
    fn a_deeper_value_takes_the_place_of_a_flat_one() {
        let field = |name: &str| Step::Field(name.to_owned());
        let mut item = Value::Null;
        put(&mut item, &[field("a")], json!(1));
        put(&mut item, &[field("a"), field("b")], json!(2));
        put(&mut item, &[field("a")], json!(3));
        put(&mut item, &[field("l"), Step::Element, field("c")], json!(4));
        assert_eq!(item, json!({"a": {"b": 2}, "l": [{"c": 4}]}));
    }
}
