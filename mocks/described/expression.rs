//! Expressions in the language of the templates, without braces: `body.to or query.to`.

use std::sync::{Arc, OnceLock};

use minijinja::Value;
use serde::Deserialize;

use super::sandbox::{self, Program};
use super::template::{IS_CHECKING, check_names, explain, is_unknown};
use crate::fingerprint::FieldPath;

/// A valid expression.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Expression {
    source: String,
    /// Compiled when it is first needed, as templates are.
    compiled: OnceLock<Option<Arc<Program>>>,
}

impl TryFrom<String> for Expression {
    type Error = String;

    /// Compiles an expression, and evaluates it once, so that an unknown function is found now.
    fn try_from(source: String) -> Result<Self, String> {
        if IS_CHECKING.get() {
            let wrong = |error: &minijinja::Error| format!("`{source}` is no expression: {}", explain(error));
            let program = Program::expression(&source).map_err(|error| wrong(&error))?;
            match sandbox::as_one_request(|| program.evaluate(&Value::UNDEFINED)) {
                (_, Some(exceeded)) => return Err(exceeded),
                (Err(error), _) if is_unknown(&error) => return Err(wrong(&error)),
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

impl Expression {
    /// Returns the value; undefined if the expression cannot be used for these values.
    pub(super) fn value(&self, values: &Value) -> Value {
        self.try_value(values).unwrap_or_default()
    }

    /// Returns the value; none if the expression cannot be used for these values.
    pub(super) fn try_value(&self, values: &Value) -> Option<Value> {
        self.compiled()?.evaluate(values).ok()
    }

    /// Returns whether the expression is true for these values.
    pub(super) fn holds(&self, values: &Value) -> bool {
        self.value(values).is_true()
    }

    /// Lists the fields of the body that the expression reads, wherever in it they are.
    pub(super) fn body_fields(&self) -> Vec<String> {
        let names = self.compiled().map(|compiled| compiled.variables(true));
        let in_body = |name: String| Some(name.strip_prefix("body.").or(name.strip_prefix("params."))?.to_owned());
        names.into_iter().flatten().filter_map(in_body).collect()
    }

    fn compiled(&self) -> Option<&Program> {
        let compile = || Program::expression(&self.source).ok().map(Arc::new);
        self.compiled.get_or_init(compile).as_deref()
    }

    /// Returns the value as a text; none if it is absent or empty.
    pub(super) fn text(&self, values: &Value) -> Option<String> {
        let value = self.value(values);
        is_present(&value).then(|| value.to_string())
    }

    /// Returns the name of the field that the expression begins with: `to` for `body.to or body.cc`.
    pub(super) fn field(&self) -> &str {
        let first = self.source.split(" or ").next().unwrap_or_default().trim();
        let parts = ["body.", "item.", "query.", "path.", "params."];
        parts.iter().find_map(|part| first.strip_prefix(part)).unwrap_or(first)
    }

    /// Lists the fields below `root` that the expression plainly names: `to` and `cc` for `body.to or body.cc`. What it computes, such as
    /// `body.people[0]`, is not listed. A field of `params` is one of the body and of the query.
    pub(super) fn fields_of(&self, root: &str) -> impl Iterator<Item = FieldPath> {
        let is_name = |name: &String| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_');
        self.source.split(" or ").filter_map(move |choice| {
            let (own_root, names) = choice.trim().split_once('.')?;
            let is_below = own_root == root || (own_root == "params" && root != "item");
            let names = is_below.then(|| names.split('.'))?;
            Some(names.map(str::to_owned).collect::<FieldPath>()).filter(|path| path.iter().all(is_name))
        })
    }
}

/// Returns whether there is a value that is not empty. `0` and `false` are values.
pub(super) fn is_present(value: &Value) -> bool {
    !value.is_undefined() && !value.is_none() && value.len() != Some(0)
}
