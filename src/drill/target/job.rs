//! One job of a drill, and the placeholders that stand for its values.

use std::collections::BTreeMap;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::drill::wording::and;

const SETUP: &str = "{setup.";

#[derive(Clone, Debug, Default)]
pub(crate) struct Job {
    /// The number in place of `{run}`.
    pub(crate) id: String,
    /// What its setup has printed, by dotted name. None if there is no setup.
    pub(crate) values: Option<BTreeMap<String, String>>,
}

/// The kind of text that a value is put into, so that it stays one value there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    Plain,
    Json,
    Url,
    Shell,
}

impl Job {
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            values: None,
        }
    }

    /// Takes the fields of the JSON object that a setup has printed: as its whole output, or as the last line that is one.
    pub(crate) fn with_setup(self, output: &str) -> Self {
        let mut objects = [output].into_iter().chain(output.lines().rev());
        let object = objects.find_map(|text| serde_json::from_str(text).ok().filter(Value::is_object));
        let mut values = BTreeMap::new();
        flatten("", &object.unwrap_or_default(), &mut values);
        Self {
            values: Some(values),
            ..self
        }
    }

    /// Returns a text with the job's values in place of `{run}` and `{setup.NAME}`.
    pub(crate) fn fill(&self, text: &str, syntax: Syntax) -> Result<String, String> {
        let text = text.replace("{run}", &self.id);
        let Some(values) = &self.values else { return Ok(text) };
        let mut parts = text.split(SETUP);
        let mut filled = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = part.split_once('}').unwrap_or((part, ""));
            let Some(value) = values.get(name) else {
                return Err(match Vec::from_iter(values.keys().cloned()).as_slice() {
                    [] => format!("{SETUP}{name}}} has no value, because --setup printed no JSON object"),
                    names => format!("{SETUP}{name}}} has no value; --setup printed {}", and(names)),
                });
            };
            filled += &(escaped(value, syntax).map_err(|why| format!("the value of {SETUP}{name}}} {why}"))? + rest);
        }
        Ok(filled)
    }
}

/// Returns whether a text has something that is new for each job.
pub(crate) fn names_job(text: &str) -> bool {
    text.contains("{run}") || text.contains(SETUP)
}

fn flatten(path: &str, value: &Value, values: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                flatten([path, name].join(".").trim_start_matches('.'), value, values);
            }
        }
        Value::Null => {}
        Value::String(text) => drop(values.insert(path.to_owned(), text.clone())),
        other => drop(values.insert(path.to_owned(), other.to_string())),
    }
}

fn escaped(value: &str, syntax: Syntax) -> Result<String, &'static str> {
    match syntax {
        Syntax::Json => {
            let quoted = Value::from(value).to_string();
            Ok(quoted[1..quoted.len() - 1].to_owned())
        }
        Syntax::Url => Ok(utf8_percent_encode(value, NON_ALPHANUMERIC).to_string()),
        // It may stand within any kind of quotes, so no escape would be right for all.
        Syntax::Shell if value.contains(|c: char| !c.is_alphanumeric() && !"-_.:@+/=".contains(c)) => {
            Err("cannot go into a shell command; there it may have only letters, digits and -_.:@+/=")
        }
        Syntax::Plain | Syntax::Shell => Ok(value.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::{Job, Syntax};

    #[test]
    fn a_value_of_the_setup_stays_one_value() {
        let job =
            Job::new("7").with_setup("> add-user\n{\"user\": {\"id\": 12, \"name\": \"A \\\"{run}\\\"; b\"}}\ndone\n");
        let fill = |syntax| job.fill("{run} {setup.user.id} {setup.user.name}", syntax);
        assert_eq!(fill(Syntax::Json).unwrap(), r#"7 12 A \"{run}\"; b"#);
        assert_eq!(fill(Syntax::Url).unwrap(), "7 12 A%20%22%7Brun%7D%22%3B%20b");
        assert!(fill(Syntax::Shell).unwrap_err().contains("{setup.user.name}"));
        let unknown = job.fill("{setup.id}", Syntax::Plain).unwrap_err();
        assert!(unknown.ends_with("user.id and user.name"), "{unknown}");
        assert_eq!(Job::new("7").fill("{setup.id}", Syntax::Plain).unwrap(), "{setup.id}");
    }
}
