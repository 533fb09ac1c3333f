//! What a workflow's expressions and scripts read from the items of other nodes.

use serde_json::{Value, json};

/// How JavaScript begins a reference to a node.
pub(crate) const NODE_ACCESSORS: [&str; 3] = ["$(", "$node[", "$items("];

/// A value that is read, with what its use tells about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldReference {
    /// The node whose item is read; `None` for the node before.
    pub(crate) node: Option<String>,
    pub(crate) path: Vec<Step>,
    pub(crate) hint: Hint,
}

/// A step into a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Field(String),
    /// An element of a list.
    Element,
}

/// The type of a value, as far as a method tells it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hint {
    None,
    /// A list of texts.
    Texts,
    /// A list of objects.
    Objects,
    Object,
    Text,
    Number,
    Flag,
    /// An email address.
    Address,
    /// The id of a Notion page or user.
    Uuid,
}

/// Iterates over the nodes that an expression or a script names, each with the text behind its name.
pub(crate) fn node_references(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices('$')
        .filter_map(|(at, _)| node_reference(&text[at..]))
}

/// Reads `$('Name')`, `$node['Name']` or `$items('Name')` at the start of a text. Returns the name, and what follows its closing quote.
fn node_reference(text: &str) -> Option<(&str, &str)> {
    let argument = NODE_ACCESSORS.iter().find_map(|start| text.strip_prefix(start))?;
    let name = quoted(argument)?;
    Some((name, argument.get(name.len() + 2..).unwrap_or_default()))
}

/// Returns whether a parameter of this name is an email address.
pub(crate) fn is_address(name: &str) -> bool {
    const NAMES: [&str; 6] = ["sendto", "toemail", "fromemail", "torecipients", "toaddress", "tolist"];
    NAMES.contains(&name.to_ascii_lowercase().as_str())
}

/// Finds all values that the texts in a node's parameters read.
pub(crate) fn field_references(parameters: &Value) -> Vec<FieldReference> {
    match parameters {
        Value::String(text) => references_in_text(text),
        Value::Array(items) => items.iter().flat_map(field_references).collect(),
        Value::Object(fields) => fields
            .keys()
            .flat_map(|name| references_in_field(parameters, name))
            .collect(),
        _ => Vec::new(),
    }
}

/// Does the same for one field of an object, whose name and neighbours may tell the type of a value.
fn references_in_field(object: &Value, name: &str) -> Vec<FieldReference> {
    let mut found = field_references(&object[name]);
    for reference in &mut found {
        if is_address(name) {
            reference.hint = Hint::Address;
        } else if matches!(name, "relationValue" | "peopleValue") && reference.hint == Hint::None {
            // Notion's node rejects any other id. A reference that already has a type may be a list of ids.
            reference.hint = Hint::Uuid;
        }
    }
    let text = object[name].as_str().unwrap_or_default();
    let is_whole_value = text.ends_with("}}") && !text.contains(['?', '>', '<', '!']);
    if let [only] = &mut found[..]
        && only.hint == Hint::None
        && is_whole_value
        && matches!(name, "value" | "leftValue")
    {
        // A Set node and a condition name the type that they want.
        only.hint = match object.get("operator").unwrap_or(object)["type"].as_str() {
            Some("boolean") => Hint::Flag,
            Some("number") => Hint::Number,
            Some("array") => Hint::Objects,
            Some("object") => Hint::Object,
            _ => Hint::None,
        };
    }
    found
}

/// Iterates over the places where a text reads the JSON of an item, each with its start, its node and what follows it.
fn item_reads(text: &str) -> impl Iterator<Item = (usize, Option<&str>, &str)> {
    text.match_indices("json").filter_map(|(at, _)| {
        // `$json` is the item of the node before, and so is `items[0].json`.
        let start = match &text[..at] {
            before if before.ends_with('$') => at - 1,
            before if before.ends_with('.') => chain_start(&before[..at - 1]),
            _ => return None,
        };
        let (chain, rest) = (&text[start..at], &text[at + 4..]);
        let chain = match chain.rfind(").$node[") {
            Some(at) if chain.starts_with("$item(") => &chain[at + ").".len()..],
            _ => chain,
        };
        (!rest.starts_with(is_name_char)).then(|| (start, node_reference(chain).map(|(name, _)| name), rest))
    })
}

/// Returns the nodes whose whole item a text uses, as in `JSON.stringify($json)`. `None` is the node before.
pub(crate) fn whole_references(text: &str) -> Vec<Option<String>> {
    let is_whole = |(start, _, rest): &(usize, Option<&str>, &str)| {
        // A file name such as `orders.json` reads nothing.
        let is_item = text[*start..].starts_with('$') || text[*start..].starts_with("item");
        is_item && path(rest).0.is_empty() && alias(&text[..*start]).fields.is_empty()
    };
    let items = item_reads(text).filter(is_whole).map(|(_, node, _)| node);
    let of_input = text.contains("$input.all()").then_some(None);
    let lists = node_references(text).filter(|(_, rest)| rest.starts_with(").all("));
    let lists = lists.map(|(node, _)| Some(node)).chain(of_input);
    items.chain(lists).map(|node| node.map(str::to_owned)).collect()
}

fn references_in_text(text: &str) -> Vec<FieldReference> {
    let mut found = Vec::new();
    for (start, node, rest) in item_reads(text) {
        let (path, hint) = path(rest);
        let alias = alias(&text[..start]);
        let read = |path: Vec<Step>, hint| FieldReference {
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

/// Returns the field that an expression goes on with, behind an item: `body` of `.body.order`.
pub(crate) fn first_field(text: &str) -> Option<String> {
    match path(text).0.into_iter().next()? {
        Step::Field(name) => Some(name),
        Step::Element => None,
    }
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
pub(crate) fn put(place: &mut Value, path: &[Step], value: Value) {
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

    use super::{Step, field_references, put};

    fn read(text: &str) -> Vec<(Option<String>, String)> {
        let name = |step: &Step| match step {
            Step::Field(name) => name.clone(),
            Step::Element => "0".to_owned(),
        };
        let path = |path: &[Step]| path.iter().map(name).collect::<Vec<_>>().join("/");
        field_references(&json!({"a": [text]}))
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
