//! Templates of answers. They are written in the language of Jinja, and what they insert becomes JSON.

use std::cell::Cell;
use std::collections::HashSet;
use std::sync::{Arc, OnceLock};

use minijinja::{AutoEscape, ErrorKind, Value};
use serde::Deserialize;

use super::sandbox::{self, Program};

/// What templates and expressions know, beside functions.
#[rustfmt::skip]
const NAMES: [&str; 32] = [
    "body", "query", "path", "params", "headers", "method", "base_url", "item", "id", "ids", "now", "time", "date", "made", "answer",
    "status", "code", "message", "field", "stored", "previous", "results", "created", "written", "loaded", "page", "serial", "micros",
    "declined", "name", "value", "text",
];

thread_local! {
    /// Whether templates and expressions are checked when they are read. Serde hands no argument to them.
    pub(super) static IS_CHECKING: Cell<bool> = const { Cell::new(true) };
}

/// Reads files without checking their templates and expressions, which would take half of the suite's start.
pub(super) fn unchecked<R>(read: impl FnOnce() -> R) -> R {
    IS_CHECKING.set(false);
    let result = read();
    IS_CHECKING.set(true);
    result
}

/// A valid template.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Template {
    source: String,
    /// Compiled when it is first rendered, because most are never used and each takes 8 KB.
    compiled: OnceLock<Result<Arc<Program>, String>>,
}

impl TryFrom<String> for Template {
    type Error = String;

    /// Compiles a template, and renders it once, so that an unknown function is found now.
    fn try_from(source: String) -> Result<Self, String> {
        if IS_CHECKING.get() {
            let program = Program::template(&source).map_err(|error| explain(&error))?;
            match sandbox::as_one_request(|| program.render(AutoEscape::Json, &Value::UNDEFINED)) {
                (_, Some(exceeded)) => return Err(exceeded),
                (Err(error), _) if is_unknown(&error) => return Err(explain(&error)),
                // Other errors can be due to the request, which is empty here.
                _ => check_names(program.variables(false))?,
            }
        }
        Ok(Self {
            source,
            compiled: OnceLock::new(),
        })
    }
}

impl Template {
    /// Renders a body of this media type. What is inserted becomes JSON or XML if the body is that.
    ///
    /// # Errors
    ///
    /// Fails if the template cannot be used for this request.
    pub(super) fn body(&self, media_type: &str, values: &Value) -> Result<String, String> {
        let escape = match media_type {
            kind if kind.contains("json") => AutoEscape::Json,
            kind if kind.contains("xml") || kind.contains("html") => AutoEscape::Html,
            _ => AutoEscape::None,
        };
        self.program()?.render(escape, values).map_err(|error| explain(&error))
    }

    /// Renders a JSON object.
    ///
    /// # Errors
    ///
    /// Fails if the template cannot be used for this request, or gives anything else.
    pub(super) fn object(&self, values: &Value) -> Result<Value, String> {
        let text = self.program()?.render_for_parsing(values);
        // The text is freed before the values are copied once more.
        let parsed = serde_json::from_str(&text.map_err(|error| explain(&error))?);
        match parsed {
            Ok(object @ serde_json::Value::Object(_)) => Ok(Value::from_serialize(object)),
            Ok(serde_json::Value::Null) => Ok(Value::UNDEFINED),
            Ok(_) => Err("the template of an item's fields gives no JSON object".to_owned()),
            Err(error) => Err(format!("the template of an item's fields gives no JSON: {error}")),
        }
    }

    /// Renders a plain text, such as a header's value.
    ///
    /// # Errors
    ///
    /// Fails if the template cannot be used for this request.
    pub(super) fn text(&self, values: &Value) -> Result<String, String> {
        self.body("text/plain", values)
    }

    fn program(&self) -> Result<&Program, String> {
        let compile = || {
            Program::template(&self.source)
                .map(Arc::new)
                .map_err(|error| explain(&error))
        };
        self.compiled.get_or_init(compile).as_deref().map_err(String::clone)
    }
}

/// Checks that a template or an expression uses only names that exist.
pub(super) fn check_names(used: HashSet<String>) -> Result<(), String> {
    let is_known = |name: &str| NAMES.contains(&name) || sandbox::is_function(name);
    match used.into_iter().filter(|name| !is_known(name)).min() {
        None => Ok(()),
        Some(name) => Err(format!("`{name}` is unknown; there are {}", NAMES.join(", "))),
    }
}

/// Returns whether an error is due to the template, whatever the request is.
pub(super) fn is_unknown(error: &minijinja::Error) -> bool {
    use ErrorKind::{UnknownFilter, UnknownFunction, UnknownMethod, UnknownTest};
    matches!(
        error.kind(),
        UnknownFilter | UnknownFunction | UnknownMethod | UnknownTest
    )
}

/// Says what is wrong, and in which line of the template.
pub(super) fn explain(error: &minijinja::Error) -> String {
    let line = error.line().unwrap_or(1);
    let kind = error.kind();
    match error.detail() {
        Some(detail) => format!("the template is wrong in its line {line}: {kind}: {detail}"),
        None => format!("the template is wrong in its line {line}: {kind}"),
    }
}
