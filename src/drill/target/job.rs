//! One job of a drill, and the placeholders that stand for its values.

use std::collections::BTreeMap;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::return_page::Cookies;
use crate::drill::wording::and;

const SETUP: &str = "{setup.";
pub(super) const SESSION: &str = "{session}";

#[derive(Clone, Debug, Default)]
pub(crate) struct Job {
    /// The number in place of `{run}`.
    pub(crate) id: String,
    /// What its setup has printed, by dotted name. None if there is no setup.
    pub(crate) values: Option<BTreeMap<String, String>>,
    /// The id of the Checkout Session that its setup has printed last.
    pub(crate) session: Option<String>,
    /// The buyer's cookies, as its setup has printed them.
    pub(crate) cookies: Cookies,
    /// The last other line that its setup has printed, for an error.
    pub(crate) last_line: String,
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
            ..Self::default()
        }
    }

    /// Takes the fields of the JSON object that a setup has printed: as its whole output, or as the last line that is one.
    pub(crate) fn with_setup(self, output: &str) -> Self {
        let mut objects = [output].into_iter().chain(output.lines().rev());
        let object = objects.find_map(|text| serde_json::from_str(text).ok().filter(Value::is_object));
        let mut values = BTreeMap::new();
        let mut cookies = Cookies::default();
        let last_line = output
            .lines()
            .filter(|line| !cookies.read_line(line) && !line.trim().is_empty())
            .last();
        flatten("", &object.unwrap_or_default(), &mut values);
        Self {
            values: Some(values),
            session: session_id(output),
            cookies,
            last_line: last_line.unwrap_or_default().to_owned(),
            ..self
        }
    }

    /// Returns a text with the job's values in place of `{run}`, `{session}` and `{setup.NAME}`.
    pub(crate) fn fill(&self, text: &str, syntax: Syntax) -> Result<String, String> {
        let mut text = text.replace("{run}", &self.id);
        if let Some(session) = &self.session {
            text = text.replace(SESSION, session);
        }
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

/// Finds the last id of a Checkout Session in a text, such as in its URL or its client secret.
fn session_id(text: &str) -> Option<String> {
    const PREFIX: &str = "cs_test_";
    let rest = &text[text.rfind(PREFIX)? + PREFIX.len()..];
    let word = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
    let id = word.split("_secret_").next().filter(|id| !id.is_empty())?;
    Some(format!("{PREFIX}{id}"))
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
    fn a_setup_may_print_a_session_in_any_form_and_the_buyers_cookies() {
        for printed in [
            "cs_test_a1B2",
            "{\"clientSecret\": \"cs_test_a1B2_secret_x9\"}",
            "/login?next=%2Fpay%2Fcs_test_a1B2%2Fcomplete",
            "{\"url\": \"http://localhost:8080/v1/test_helpers/checkout/sessions/cs_test_a1B2/complete\"}",
            "HTTP/1.1 303\r\nLocation: http://localhost/c/cs_test_a1B2#pay\r\n",
        ] {
            let job = Job::new("7").with_setup(&format!("Cookie: a=1; b=2\n{printed}\nset-cookie: b=3; Path=/\r\n"));
            assert_eq!(job.fill("{session}", Syntax::Url).unwrap(), "cs_test_a1B2");
            assert_eq!(job.cookies.header().as_deref(), Some("a=1; b=3"));
        }
        let job = Job::new("7").with_setup("Unauthorized\nCookie: secret=1\n");
        assert_eq!((job.session, &*job.last_line), (None, "Unauthorized"));
    }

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
