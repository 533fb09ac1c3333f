//! Reads JSON in which an object may have a key twice. `serde_json` would silently keep only the last.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// The most repeated keys that get a warning of their own.
const MAX_WARNINGS: usize = 20;

/// Parses JSON. Objects under a repeated key are merged; of any other values, the last one counts. Returns a warning for each repeat.
pub(super) fn parse_merging(text: &str) -> serde_json::Result<(Value, Vec<String>)> {
    // This reports mistakes with their position in the whole text, and limits the depth.
    serde_json::from_str::<Value>(text)?;
    let mut reader = Reader {
        text,
        warnings: Vec::new(),
        repeats: 0,
    };
    let mut value = Value::Null;
    reader.read_into(&mut value, serde_json::from_str(text)?, "")?;
    if reader.repeats > MAX_WARNINGS {
        let more = reader.repeats - MAX_WARNINGS;
        reader.warnings.push(format!("{more} more keys are repeated"));
    }
    Ok((value, reader.warnings))
}

struct Reader<'t> {
    text: &'t str,
    warnings: Vec<String>,
    repeats: usize,
}

impl<'t> Reader<'t> {
    /// Adds an object's members to the object that is there already, or else replaces what is there.
    fn read_into(&mut self, target: &mut Value, source: &'t RawValue, place: &str) -> serde_json::Result<()> {
        if source.get().starts_with('[') {
            let mut elements = Vec::new();
            for (index, source) in serde_json::from_str::<Vec<&RawValue>>(source.get())?
                .into_iter()
                .enumerate()
            {
                elements.push(Value::Null);
                self.read_into(&mut elements[index], source, &format!("{place}[{index}]"))?;
            }
            *target = elements.into();
        } else if is_object(source) {
            let mut members = match target.take() {
                Value::Object(earlier) => earlier,
                _ => Map::new(),
            };
            for (key, source) in serde_json::from_str::<Members<'t>>(source.get())?.0 {
                let place = if place.is_empty() {
                    key.clone()
                } else {
                    format!("{place}.{key}")
                };
                if let Some(earlier) = members.get(&key) {
                    self.warn(&place, earlier, source);
                }
                self.read_into(members.entry(key).or_insert(Value::Null), source, &place)?;
            }
            *target = members.into();
        } else {
            *target = serde_json::from_str(source.get())?;
        }
        Ok(())
    }

    fn warn(&mut self, place: &str, earlier: &Value, source: &RawValue) {
        self.repeats += 1;
        if self.repeats > MAX_WARNINGS {
            return;
        }
        // A raw value is a slice of the text.
        let offset = source.get().as_ptr().addr() - self.text.as_ptr().addr();
        let line = self.text[..offset].matches('\n').count() + 1;
        let result = if earlier.is_object() && is_object(source) {
            "the objects are merged"
        } else {
            "this value replaces the earlier one"
        };
        self.warnings
            .push(format!("`{place}` is repeated in line {line}; {result}"));
    }
}

fn is_object(source: &RawValue) -> bool {
    source.get().starts_with('{')
}

/// All members of an object, in their order.
struct Members<'t>(Vec<(String, &'t RawValue)>);

impl<'t> Deserialize<'t> for Members<'t> {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(Vec::new()))
    }
}

impl<'t> Visitor<'t> for Members<'t> {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'t>>(mut self, mut object: A) -> Result<Self, A::Error> {
        while let Some(member) = object.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::parse_merging;

    #[test]
    fn repeated_keys_are_merged_at_any_depth_and_named() {
        let text = r#" {"stripe": {"customers": {"cus_1": {"name": "Ann", "tags": [1]}}},
            "stripe": {"products": {"p": {"prices": [{"a": {"b": 1}, "a": {"c": 2.5}}]}},
            "customers": {"cus_\u0031": {"tags": [2], "email": null}}}}"#;
        let (value, warnings) = parse_merging(text).unwrap();
        let customers = json!({"cus_1": {"name": "Ann", "tags": [2], "email": null}});
        let products = json!({"p": {"prices": [{"a": {"b": 1, "c": 2.5}}]}});
        assert_eq!(value, json!({"stripe": {"customers": customers, "products": products}}));
        assert_eq!(
            warnings,
            [
                "`stripe` is repeated in line 2; the objects are merged",
                "`stripe.products.p.prices[0].a` is repeated in line 2; the objects are merged",
                "`stripe.customers` is repeated in line 3; the objects are merged",
                "`stripe.customers.cus_1` is repeated in line 3; the objects are merged",
                "`stripe.customers.cus_1.tags` is repeated in line 3; this value replaces the earlier one",
            ]
        );
    }

    #[test]
    fn warnings_are_only_for_repeats_and_are_few() {
        assert!(
            parse_merging(r#"{"a": {"a": 1}, "b": [{"a": 1}, {"a": 1}]}"#)
                .unwrap()
                .1
                .is_empty()
        );
        let (_, warnings) = parse_merging(&format!(r#"{{{}"a": 1}}"#, r#""a": 1,"#.repeat(100))).unwrap();
        assert_eq!(
            (warnings.len(), warnings[20].as_str()),
            (21, "80 more keys are repeated")
        );
        assert_eq!(parse_merging("{\"a\": {\n\"b\": }}").unwrap_err().line(), 2);
    }
}
