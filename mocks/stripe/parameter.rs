//! The types of parameters, as the table of operations writes them: `amount#`, `confirm?`, `metadata{}=`,
//! `capture_method$=automatic|manual`.
//!
//! A sign for the type follows the name. In `parameters.txt`, `@label` then names the block with the members of a hash, or of the hashes in
//! a list. After `=` come other allowed words; an empty one clears the value. This check refuses values that no operation could use, also
//! for parameters without an effect. Operations add their own checks.

use super::error::{StripeError, StripeResult};
use super::form::FormValue;
use super::known::KnownParameters;
use super::params::{Params, list_of};

/// A parameter of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    /// The signs: `$` text, `#` integer, `%` decimal, `?` boolean, `{}` hash, `[]` list; without a sign, any value.
    signs: &'static str,
    members: &'static str,
    words: Vec<&'static str>,
}

impl Parameter {
    /// Parses the notation of the table.
    pub(crate) fn read(text: &'static str) -> Self {
        let (head, words) = text
            .split_once('=')
            .map_or((text, None), |(head, words)| (head, Some(words)));
        let (head, members) = head.split_once('@').unwrap_or((head, ""));
        let end = head
            .find(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '_' | '*'))
            .unwrap_or(head.len());
        let (name, signs) = head.split_at(end);
        let words = words.map_or(Vec::new(), |words| words.split('|').collect());
        Self {
            name,
            signs,
            members,
            words,
        }
    }

    /// Returns whether any value is refused.
    pub(crate) fn is_limited(&self) -> bool {
        !self.signs.is_empty() || !self.words.is_empty()
    }

    pub(crate) fn is_list(&self) -> bool {
        self.signs.contains("[]")
    }

    /// Returns whether a list holds hashes.
    pub(crate) fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    pub(crate) fn members(&self) -> KnownParameters {
        KnownParameters::labelled(self.members)
    }

    pub(crate) fn has_word(&self, word: &str) -> bool {
        self.words.contains(&word)
    }

    /// Checks a value that was sent under this name.
    pub(crate) fn check(&self, name: &str, value: &FormValue, params: &Params<'_>) -> StripeResult<()> {
        let may = |sign: &str| self.signs.contains(sign);
        let right = match value {
            _ if self.signs.is_empty() && self.words.is_empty() => true,
            FormValue::Text(text) => {
                self.has_word(text)
                    || (may("$") && self.words.is_empty())
                    // The operation itself refuses an empty text, with its own message.
                    || (text.is_empty() && !may("{}") && !may("[]"))
                    || (may("#") && text.parse::<i64>().is_ok())
                    || (may("%") && text.parse::<f64>().is_ok_and(f64::is_finite))
                    || (may("?") && matches!(text.as_str(), "true" | "false"))
            }
            FormValue::Nested(fields) => may("{}") || (may("[]") && fields.items().is_some()),
        };
        if right {
            Ok(())
        } else {
            Err(self.refuse(&params.name(name), value))
        }
    }

    fn refuse(&self, name: &str, value: &FormValue) -> Box<StripeError> {
        let text: String = match value {
            FormValue::Text(text) => text.chars().take(100).collect(),
            FormValue::Nested(_) => return StripeError::invalid(format!("Invalid {}", self.word())).param(name),
        };
        let words: Vec<_> = self.words.iter().copied().filter(|word| !word.is_empty()).collect();
        match self.signs {
            "#" => StripeError::invalid(format!("Invalid integer: {text}")).code("parameter_invalid_integer"),
            "?" => StripeError::invalid(format!("Invalid boolean: {text}")),
            "%" => StripeError::invalid(format!("Invalid decimal: {text}")),
            _ if !words.is_empty() => {
                StripeError::invalid(format!("Invalid {name}: must be one of {}", list_of(&words)))
            }
            _ => StripeError::invalid(format!("Invalid {}", self.word())),
        }
        .param(name)
    }

    fn word(&self) -> &'static str {
        match self.signs.chars().next() {
            Some('#') => "integer",
            Some('%') => "decimal",
            Some('?') => "boolean",
            Some('{') => "object",
            Some('[') => "array",
            _ => "string",
        }
    }
}
