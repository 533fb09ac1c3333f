//! Form parameters: nested by brackets (`a[b][c]`), lists with an index (`a[0]`) or without (`a[]`).

use std::borrow::Cow;

use percent_encoding::percent_decode;

/// The largest number of parameters in a request.
const MAX_PARAMETERS: usize = 1000;
/// The deepest nesting of a parameter.
const MAX_DEPTH: usize = 8;

/// A parameter: a text, or nested parameters. In a list, the names are the indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FormValue {
    Text(String),
    Nested(FormFields),
}

/// Parameters by name, in the order in which they were sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FormFields(Vec<(String, FormValue)>);

/// Why a form is invalid.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidForm {
    #[error("Invalid request: a parameter is not valid percent-encoded UTF-8.")]
    Encoding,
    #[error("Invalid request: the brackets of parameter `{0}` do not match.")]
    Brackets(String),
    #[error("Invalid request: parameter `{0}` is both a value and a hash.")]
    Twofold(String),
    #[error("Invalid request: parameters may be nested {MAX_DEPTH} levels deep.")]
    Depth,
    #[error("Invalid request: at most {MAX_PARAMETERS} parameters are allowed.")]
    Number,
}

/// Decodes several forms, such as query and body, into one set of parameters.
pub(crate) fn decode<'f>(forms: impl IntoIterator<Item = &'f [u8]>) -> Result<FormFields, InvalidForm> {
    let mut root = FormFields::default();
    let mut number = 0;
    let pairs = forms.into_iter().flat_map(|form| form.split(|b| *b == b'&'));
    for pair in pairs.filter(|p| !p.is_empty()) {
        number += 1;
        if number > MAX_PARAMETERS {
            return Err(InvalidForm::Number);
        }
        let split = pair.iter().position(|b| *b == b'=').unwrap_or(pair.len());
        let name = decode_text(&pair[..split])?;
        let value = decode_text(pair.get(split + 1..).unwrap_or_default())?.into_owned();
        let inserted = match name.contains(['[', ']']) || name.is_empty() {
            true => root.insert(&steps(&name)?, value),
            false => root.insert(&[&name], value),
        };
        inserted.map_err(|NameClash| InvalidForm::Twofold(shorten(&name)))?;
    }
    Ok(root)
}

/// Converts the members of a JSON object to parameters. Null counts as absent.
pub(crate) fn of_json(members: &serde_json::Map<String, serde_json::Value>) -> Result<FormFields, InvalidForm> {
    let members = members.iter().map(|(name, value)| (name.clone(), value));
    json_fields(members.collect(), MAX_DEPTH)
}

fn json_fields(members: Vec<(String, &serde_json::Value)>, depth: usize) -> Result<FormFields, InvalidForm> {
    use serde_json::Value as Json;
    if depth == 0 {
        return Err(InvalidForm::Depth);
    }
    if members.len() > MAX_PARAMETERS {
        return Err(InvalidForm::Number);
    }
    let mut fields = FormFields::default();
    for (name, value) in members {
        let value = match value {
            Json::Null => continue,
            Json::String(text) => FormValue::Text(text.clone()),
            Json::Bool(_) | Json::Number(_) => FormValue::Text(value.to_string()),
            Json::Array(items) => {
                let items = items.iter().enumerate().map(|(place, item)| (place.to_string(), item));
                FormValue::Nested(json_fields(items.collect(), depth - 1)?)
            }
            Json::Object(members) => {
                let members = members.iter().map(|(name, value)| (name.clone(), value));
                FormValue::Nested(json_fields(members.collect(), depth - 1)?)
            }
        };
        fields.0.push((name, value));
    }
    Ok(fields)
}

/// Builds parameters from texts with their full names, as `FormFields::canonical` returns them.
pub(crate) fn of_pairs(pairs: Vec<(String, String)>) -> Result<FormFields, InvalidForm> {
    let mut root = FormFields::default();
    for (name, value) in pairs {
        let inserted = root.insert(&steps(&name)?, value);
        inserted.map_err(|NameClash| InvalidForm::Twofold(shorten(&name)))?;
    }
    Ok(root)
}

struct NameClash;

impl FormFields {
    pub(crate) fn get(&self, name: &str) -> Option<&FormValue> {
        self.0.iter().find(|(n, _)| n == name).map(|(_, v)| v)
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.0.retain(|(own, _)| own != name);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &FormValue)> {
        self.0.iter().map(|(n, v)| (n.as_str(), v))
    }

    /// Returns the values in the order of their indices, if all names are indices.
    pub(crate) fn items(&self) -> Option<Vec<&FormValue>> {
        let numbered: Option<Vec<(u32, &FormValue)>> = self.0.iter().map(|(n, v)| Some((n.parse().ok()?, v))).collect();
        let mut numbered = numbered?;
        numbered.sort_by_key(|(index, _)| *index);
        Some(numbered.into_iter().map(|(_, v)| v).collect())
    }

    /// Returns all texts with their full names (`a[b][c]`), sorted. The order in which parameters were sent does not matter.
    pub(crate) fn canonical(&self, leave_out: Option<&str>) -> Vec<(Cow<'_, str>, &str)> {
        let mut out = Vec::with_capacity(self.0.len());
        for (name, value) in self.iter().filter(|(n, _)| Some(*n) != leave_out) {
            flatten(name.into(), value, &mut out);
        }
        out.sort_unstable();
        out
    }

    fn insert(&mut self, steps: &[&str], text: String) -> Result<(), NameClash> {
        let (step, rest) = steps.split_first().expect("a name has at least one step");
        let name = self.name_of(step, rest);
        let known = self.0.iter().position(|(n, _)| *n == name);
        let at = known.unwrap_or_else(|| {
            let empty = if rest.is_empty() {
                FormValue::Text(String::new())
            } else {
                FormValue::Nested(Self::default())
            };
            self.0.push((name, empty));
            self.0.len() - 1
        });
        match &mut self.0[at].1 {
            FormValue::Text(value) if rest.is_empty() => *value = text,
            FormValue::Nested(fields) if !rest.is_empty() => fields.insert(rest, text)?,
            _ => return Err(NameClash),
        }
        Ok(())
    }

    /// Returns the name for a path segment. An empty segment is the next index. In a list of hashes it is the last index, until a name
    /// repeats.
    fn name_of(&self, step: &str, rest: &[&str]) -> String {
        if !step.is_empty() {
            return step.to_owned();
        }
        if let (Some((name, FormValue::Nested(last))), Some(field)) = (self.0.last(), rest.first())
            && !field.is_empty()
            && last.get(field).is_none()
        {
            return name.clone();
        }
        let mut places = (self.0.len()..).map(|place| place.to_string());
        let free = places.find(|place| self.get(place).is_none());
        free.expect("there are more numbers than parameters")
    }
}

fn flatten<'v>(name: Cow<'v, str>, value: &'v FormValue, out: &mut Vec<(Cow<'v, str>, &'v str)>) {
    match value {
        FormValue::Text(text) => out.push((name, text)),
        FormValue::Nested(fields) => {
            for (step, value) in fields.iter() {
                flatten(format!("{name}[{step}]").into(), value, out);
            }
        }
    }
}

/// Splits a name into segments: `a[b][]` gives `a`, `b` and an empty one.
fn steps(name: &str) -> Result<Vec<&str>, InvalidForm> {
    let wrong = || InvalidForm::Brackets(shorten(name));
    let first = name.find('[').unwrap_or(name.len());
    let (head, mut rest) = name.split_at(first);
    if head.is_empty() || head.contains(']') {
        return Err(wrong());
    }
    let mut steps = vec![head];
    while !rest.is_empty() {
        let (step, after) = rest
            .strip_prefix('[')
            .and_then(|r| r.split_once(']'))
            .ok_or_else(wrong)?;
        if step.contains('[') {
            return Err(wrong());
        }
        steps.push(step);
        rest = after;
        if steps.len() > MAX_DEPTH {
            return Err(InvalidForm::Depth);
        }
    }
    Ok(steps)
}

fn decode_text(bytes: &[u8]) -> Result<Cow<'_, str>, InvalidForm> {
    if !bytes.iter().any(|b| matches!(b, b'%' | b'+')) {
        let text = std::str::from_utf8(bytes).map_err(|_| InvalidForm::Encoding)?;
        return Ok(text.into());
    }
    let mut marks = bytes.iter().enumerate().filter(|(_, b)| **b == b'%');
    let is_hex = |i: usize| bytes.get(i).is_some_and(u8::is_ascii_hexdigit);
    if marks.any(|(i, _)| !is_hex(i + 1) || !is_hex(i + 2)) {
        return Err(InvalidForm::Encoding);
    }
    let spaced: Vec<u8> = bytes.iter().map(|b| if *b == b'+' { b' ' } else { *b }).collect();
    let decoded: Vec<u8> = percent_decode(&spaced).collect();
    let text = String::from_utf8(decoded).map_err(|_| InvalidForm::Encoding)?;
    Ok(text.into())
}

fn shorten(name: &str) -> String {
    name.chars().take(80).collect()
}

#[cfg(test)]
mod tests {
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::prelude::*;

    use super::*;

    fn read(form: &str) -> Result<FormFields, InvalidForm> {
        decode([form.as_bytes()])
    }

    fn flat(form: &str) -> Vec<String> {
        let fields = read(form).expect("well-formed");
        let canonical = fields.canonical(None);
        canonical.iter().map(|(name, text)| format!("{name}={text}")).collect()
    }

    #[test]
    fn brackets_nest_and_lists_have_places() {
        assert_eq!(flat("b=2&a[b][c]=x+y%26"), ["a[b][c]=x y&", "b=2"]);
        assert_eq!(flat("a[]=x&a[]=y"), flat("a[1]=y&a[0]=x"));
        assert_eq!(
            flat("a[][b]=1&a[][c]=2&a[][b]=3"),
            ["a[0][b]=1", "a[0][c]=2", "a[1][b]=3"]
        );
        assert_eq!(flat("a[1]=x&a[]=y"), ["a[1]=x", "a[2]=y"]);
        assert_eq!(flat("a%5Bb%5D=1&&c"), ["a[b]=1", "c="]);
        assert_eq!(flat("a=1&a=2"), ["a=2"]);
        let many = read("a[10]=k&a[9]=j").expect("well-formed");
        let Some(FormValue::Nested(list)) = many.get("a") else {
            panic!("a list")
        };
        let texts = [FormValue::Text("j".into()), FormValue::Text("k".into())];
        assert_eq!(list.items(), Some(texts.iter().collect()));
    }

    #[test]
    fn malformed_forms_say_what_is_wrong() {
        for form in ["a[b=1", "[a]=1", "a]=1", "a[b]c=1", "a[[b]]=1", "=1"] {
            assert!(matches!(read(form), Err(InvalidForm::Brackets(_))), "{form}");
        }
        for form in ["a=%zz", "a=%4", "a=%", "a=%ff", "%ff=1"] {
            assert_eq!(read(form), Err(InvalidForm::Encoding), "{form}");
        }
        for form in ["a=1&a[b]=2", "a[b]=2&a=1", "a[]=1&a[0][b]=2"] {
            assert!(matches!(read(form), Err(InvalidForm::Twofold(_))), "{form}");
        }
        assert_eq!(read(&format!("a{}=1", "[b]".repeat(8))), Err(InvalidForm::Depth));
        assert_eq!(read(&"a=1&".repeat(1001)), Err(InvalidForm::Number));
        assert!(read(&"a=1&".repeat(1000)).is_ok());
    }

    fn encode(fields: &FormFields) -> String {
        let escape = |t: &str| utf8_percent_encode(t, NON_ALPHANUMERIC).to_string();
        let canonical = fields.canonical(None);
        let pairs: Vec<String> = canonical
            .iter()
            .map(|(name, text)| format!("{}={}", escape(name), escape(text)))
            .collect();
        pairs.join("&")
    }

    proptest! {
        #[test]
        fn no_bytes_make_it_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode([bytes.as_slice()]);
        }

        #[test]
        fn near_forms_neither(form in "[a\\[\\]=&%0-9é+]{0,60}") {
            let _ = decode([form.as_bytes()]);
        }

        #[test]
        fn what_is_written_is_read(pairs in proptest::collection::btree_map("[^\\[\\]]{1,8}(\u{0}[^\\[\\]\u{0}]{1,5}){0,3}", ".*", 0..8)) {
            let mut fields = FormFields::default();
            for (path, text) in pairs {
                let steps: Vec<&str> = path.split('\u{0}').filter(|s| !s.is_empty()).collect();
                if !steps.is_empty() {
                    let _ = fields.insert(&steps, text);
                }
            }
            let read = decode([encode(&fields).as_bytes()]).expect("own encoding");
            prop_assert_eq!(read.canonical(None), fields.canonical(None));
        }
    }
}
