//! Typed access to parameters. Invalid values are refused with Stripe's messages.

use super::decimal::Decimal;
use super::error::{StripeError, StripeResult};
use super::form::{FormFields, FormValue};
use super::parameter::Parameter;
use super::unmodelled::Unmodelled;

/// The largest integer that every JSON parser reads exactly (RFC 8259, section 6). Sums of such integers fit into 64 bits.
const LARGEST: i64 = 1 << 53;

/// The longest text of a parameter.
const MAX_TEXT: usize = 5000;

/// The parameters of a request, or of a hash in it.
#[derive(Clone, Debug)]
pub(crate) struct Params<'p> {
    /// The path to these parameters: `card`, `shipping[address]`; empty at the top level.
    path: String,
    fields: &'p FormFields,
    /// Takes the parameters that Stripe has and the operation does not. Without it they count as unknown.
    others: Option<&'p Unmodelled>,
}

/// An update of a field. An empty text clears it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldChange<T> {
    Keep,
    Clear,
    Set(T),
}

impl<'p> Params<'p> {
    pub(crate) fn new(fields: &'p FormFields) -> Self {
        let (path, others) = (String::new(), None);
        Self { path, fields, others }
    }

    /// Lets `others` decide on the parameters that Stripe has and the operation does not take.
    pub(crate) fn or_else(self, others: &'p Unmodelled) -> Self {
        let others = Some(others);
        Self { others, ..self }
    }

    /// Returns the full name of a parameter, as the caller wrote it.
    pub(crate) fn name(&self, name: &str) -> String {
        if self.path.is_empty() {
            name.to_owned()
        } else {
            format!("{}[{name}]", self.path)
        }
    }

    /// Returns the names that were sent.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'p str> + use<'p> {
        self.fields.iter().map(|(name, _)| name)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.fields.get(name).is_some()
    }

    /// Takes the parameters with these names, which spaces separate. Others of Stripe are not modelled, and the rest are unknown.
    pub(crate) fn only(&self, allowed: &str) -> StripeResult<()> {
        self.take(|name| allowed.split(' ').any(|allowed| allowed == name))
    }

    /// Like `only`, and also checks the types. `expand` is always allowed if the response can be expanded.
    pub(crate) fn check(&self, allowed: &[Parameter], expands: bool) -> StripeResult<()> {
        self.take(|name| (expands && name == "expand") || allowed.iter().any(|known| known.name == name))?;
        for known in allowed {
            if let Some(value) = self.fields.get(known.name) {
                known.check(known.name, value, self)?;
            }
        }
        Ok(())
    }

    fn take(&self, allowed: impl Fn(&str) -> bool) -> StripeResult<()> {
        for (name, value) in self.fields.iter().filter(|(name, _)| !allowed(name)) {
            self.check_all_of(name, value, self.known(name))?;
            self.pass_over(name)?;
        }
        Ok(())
    }

    fn known(&self, name: &str) -> Option<Parameter> {
        self.others?.known(&self.name(name))
    }

    /// Marks a parameter as not modelled, or refuses it as such.
    fn pass_over(&self, name: &str) -> StripeResult<()> {
        let accepted = self.others.is_some_and(|others| others.accept(name, self.name(name)));
        if accepted { Ok(()) } else { Err(self.unmodelled(name)) }
    }

    /// Checks the names and types at every depth of a parameter that no operation parses.
    fn check_all_of(&self, name: &str, value: &FormValue, known: Option<Parameter>) -> StripeResult<()> {
        let known = known.ok_or_else(|| self.unknown(name))?;
        known.check(name, value, self)?;
        let hashes = match value {
            FormValue::Nested(_) if !known.is_list() => self.nested(name)?.into_iter().collect(),
            FormValue::Nested(_) if known.has_members() => self.hashes(name)?,
            _ => Vec::new(),
        };
        for hash in hashes {
            for (name, value) in hash.fields.iter() {
                hash.check_all_of(name, value, known.members().get(name))?;
            }
        }
        Ok(())
    }

    fn unknown(&self, name: &str) -> Box<StripeError> {
        let shown: String = self.name(name).chars().take(200).collect();
        StripeError::invalid(format!("Received unknown parameter: {shown}"))
            .code("parameter_unknown")
            .param(&shown)
    }

    pub(crate) fn texts(&self) -> StripeResult<Vec<(&'p str, &'p str)>> {
        self.fields
            .iter()
            .map(|(name, value)| match value {
                FormValue::Text(text) => Ok((name, text.as_str())),
                FormValue::Nested(_) => Err(self.wrong("string", name)),
            })
            .collect()
    }

    /// Parses the update of a text field.
    pub(crate) fn change(&self, name: &str) -> StripeResult<FieldChange<&'p str>> {
        self.long_change(name, MAX_TEXT)
    }

    /// Parses the update of a text field with its own maximum length.
    pub(crate) fn long_change(&self, name: &str, most: usize) -> StripeResult<FieldChange<&'p str>> {
        match self.fields.get(name) {
            None => Ok(FieldChange::Keep),
            Some(FormValue::Text(text)) if text.is_empty() => Ok(FieldChange::Clear),
            Some(FormValue::Text(text)) if text.chars().count() > most => {
                let start: String = text.chars().take(20).collect();
                let message = format!("Invalid string: {start}...; must be at most {most} characters");
                Err(StripeError::invalid(message).param(&self.name(name)))
            }
            Some(FormValue::Text(text)) => Ok(FieldChange::Set(text)),
            Some(FormValue::Nested(_)) => Err(self.wrong("string", name)),
        }
    }

    /// Parses a text that cannot be cleared.
    pub(crate) fn text(&self, name: &str) -> StripeResult<Option<&'p str>> {
        match self.change(name)? {
            FieldChange::Keep => Ok(None),
            FieldChange::Set(text) => Ok(Some(text)),
            FieldChange::Clear => {
                let name = self.name(name);
                let message = format!(
                    "You passed an empty string for '{name}'. We assume empty values are an attempt to unset a parameter; \
                     however '{name}' cannot be unset. You should remove '{name}' from your request or supply a non-empty value."
                );
                Err(StripeError::invalid(message)
                    .code("parameter_invalid_empty")
                    .param(&name))
            }
        }
    }

    pub(crate) fn required(&self, name: &str) -> StripeResult<&'p str> {
        self.text(name)?.ok_or_else(|| StripeError::missing(&self.name(name)))
    }

    pub(crate) fn integer(&self, name: &str) -> StripeResult<Option<i64>> {
        let Some(text) = self.text(name)? else {
            return Ok(None);
        };
        let number = text.strip_prefix('+').unwrap_or(text).parse().ok();
        let exact = number.filter(|number| (-LARGEST..=LARGEST).contains(number));
        exact.map(Some).ok_or_else(|| self.not_integer(name, text))
    }

    /// Parses an amount of money, at least 1.
    pub(crate) fn amount(&self, name: &str) -> StripeResult<Option<i64>> {
        match self.integer(name)? {
            Some(amount) if amount < 1 => Err(StripeError::invalid("This value must be greater than or equal to 1.")
                .code("parameter_invalid_integer")
                .param(&self.name(name))),
            amount => Ok(amount),
        }
    }

    pub(crate) fn boolean(&self, name: &str) -> StripeResult<Option<bool>> {
        match self.text(name)? {
            None => Ok(None),
            Some("true") => Ok(Some(true)),
            Some("false") => Ok(Some(false)),
            Some(other) => {
                let other: String = other.chars().take(100).collect();
                Err(StripeError::invalid(format!("Invalid boolean: {other}")).param(&self.name(name)))
            }
        }
    }

    /// Parses a word. Another word that Stripe has is not modelled, and counts as absent if it is accepted.
    pub(crate) fn one_of(&self, name: &str, allowed: &[&'static str]) -> StripeResult<Option<&'static str>> {
        let Some(text) = self.text(name)? else {
            return Ok(None);
        };
        if let Some(found) = allowed.iter().find(|a| **a == text) {
            return Ok(Some(found));
        }
        if self.known(name).is_some_and(|known| known.has_word(text)) {
            return self.pass_over(name).map(|()| None);
        }
        let list = list_of(allowed);
        let name = self.name(name);
        Err(StripeError::invalid(format!("Invalid {name}: must be one of {list}")).param(&name))
    }

    /// Parses a hash.
    pub(crate) fn nested(&self, name: &str) -> StripeResult<Option<Params<'p>>> {
        match self.fields.get(name) {
            None => Ok(None),
            Some(FormValue::Nested(fields)) => Ok(Some(Params {
                path: self.name(name),
                fields,
                others: self.others,
            })),
            Some(FormValue::Text(_)) => Err(StripeError::invalid("Invalid object").param(&self.name(name))),
        }
    }

    /// Parses the update of a hash.
    pub(crate) fn nested_change(&self, name: &str) -> StripeResult<FieldChange<Params<'p>>> {
        match self.fields.get(name) {
            Some(FormValue::Text(text)) if text.is_empty() => Ok(FieldChange::Clear),
            _ => Ok(self.nested(name)?.map_or(FieldChange::Keep, FieldChange::Set)),
        }
    }

    /// Parses a list of texts.
    pub(crate) fn list(&self, name: &str) -> StripeResult<Vec<&'p str>> {
        let wrong = || StripeError::invalid("Invalid array").param(&self.name(name));
        match self.fields.get(name) {
            None => Ok(Vec::new()),
            Some(FormValue::Text(_)) => Err(wrong()),
            Some(FormValue::Nested(fields)) => fields
                .items()
                .ok_or_else(wrong)?
                .into_iter()
                .map(|item| match item {
                    FormValue::Text(text) => Ok(text.as_str()),
                    FormValue::Nested(_) => Err(wrong()),
                })
                .collect(),
        }
    }

    /// Parses the update of a list of texts. An empty text is an empty list.
    pub(crate) fn list_change(&self, name: &str) -> StripeResult<Option<Vec<&'p str>>> {
        match self.nested_change(name)? {
            FieldChange::Keep => Ok(None),
            FieldChange::Clear => Ok(Some(Vec::new())),
            FieldChange::Set(_) => self.list(name).map(Some),
        }
    }

    /// Parses a text of a page's form, where a field that was left empty counts as absent.
    pub(crate) fn entered(&self, name: &str) -> StripeResult<Option<&'p str>> {
        Ok(match self.change(name)? {
            FieldChange::Set(text) => Some(text),
            FieldChange::Keep | FieldChange::Clear => None,
        })
    }

    /// Parses a URL to which a browser is sent.
    pub(crate) fn url(&self, name: &str) -> StripeResult<Option<&'p str>> {
        let Some(url) = self.text(name)? else {
            return Ok(None);
        };
        let parsed = url.parse::<http::Uri>();
        let with_example_id = || url.replace("{CHECKOUT_SESSION_ID}", "id").parse::<http::Uri>();
        match parsed.or_else(|_| with_example_id()) {
            Ok(uri) if matches!(uri.scheme_str(), Some("http" | "https")) => Ok(Some(url)),
            _ => Err(StripeError::invalid("Not a valid URL")
                .code("url_invalid")
                .param(&self.name(name))),
        }
    }

    /// Parses a hash that must be there.
    pub(crate) fn required_hash(&self, name: &str) -> StripeResult<Params<'p>> {
        self.nested(name)?.ok_or_else(|| StripeError::missing(&self.name(name)))
    }

    /// Parses a word that must be there.
    pub(crate) fn required_word(&self, name: &str, allowed: &[&'static str]) -> StripeResult<&'static str> {
        self.required(name)?;
        self.one_of(name, allowed)?.ok_or_else(|| self.unmodelled(name))
    }

    /// Parses `enabled` of a hash that switches a feature, and has these names.
    pub(crate) fn switch(&self, name: &str, names: &str) -> StripeResult<Option<bool>> {
        let Some(feature) = self.nested(name)? else {
            return Ok(None);
        };
        feature.only(names)?;
        feature.boolean("enabled")
    }

    /// Parses a list of hashes. Each has its own path.
    pub(crate) fn hashes(&self, name: &str) -> StripeResult<Vec<Params<'p>>> {
        let wrong = || StripeError::invalid("Invalid array").param(&self.name(name));
        let Some(list) = self.fields.get(name) else {
            return Ok(Vec::new());
        };
        let FormValue::Nested(fields) = list else {
            return Err(wrong());
        };
        let items = fields.items().ok_or_else(wrong)?.into_iter().enumerate();
        let hash = |(place, item): (usize, &'p FormValue)| match item {
            FormValue::Nested(fields) => Ok(Params {
                path: format!("{}[{place}]", self.name(name)),
                fields,
                others: self.others,
            }),
            FormValue::Text(_) => {
                Err(StripeError::invalid("Invalid object").param(&format!("{}[{place}]", self.name(name))))
            }
        };
        items.map(hash).collect()
    }

    /// Parses a decimal number.
    pub(crate) fn decimal(&self, name: &str) -> StripeResult<Option<Decimal>> {
        let Some(text) = self.text(name)? else {
            return Ok(None);
        };
        let read = Decimal::parse(text).map(Some);
        read.ok_or_else(|| {
            let text: String = text.chars().take(100).collect();
            StripeError::invalid(format!(
                "Invalid decimal: {text}; must contain at maximum twelve decimal places."
            ))
            .code("parameter_invalid_decimal")
            .param(&self.name(name))
        })
    }

    /// Parses an integer that is not negative.
    pub(crate) fn natural(&self, name: &str) -> StripeResult<Option<i64>> {
        match self.integer(name)? {
            Some(number) if number < 0 => Err(StripeError::invalid("This value must be greater than or equal to 0.")
                .code("parameter_invalid_integer")
                .param(&self.name(name))),
            number => Ok(number),
        }
    }

    /// Refuses parameters that the operation takes in other cases, or that no SDK has. Spaces separate their names.
    pub(crate) fn not_modelled(&self, names: &str) -> StripeResult<()> {
        match names.split(' ').find(|name| self.has(name)) {
            None => Ok(()),
            Some(name) => Err(self.unmodelled(name)),
        }
    }

    /// Returns the error that this provider does not model a parameter.
    pub(crate) fn unmodelled(&self, name: &str) -> Box<StripeError> {
        let name = self.name(name);
        StripeError::invalid(format!("`{name}` asks for something that is not modelled here.")).unmodelled_param(&name)
    }

    fn not_integer(&self, name: &str, text: &str) -> Box<StripeError> {
        let text: String = text.chars().take(100).collect();
        StripeError::invalid(format!("Invalid integer: {text}"))
            .code("parameter_invalid_integer")
            .param(&self.name(name))
    }

    fn wrong(&self, kind: &str, name: &str) -> Box<StripeError> {
        StripeError::invalid(format!("Invalid {kind}")).param(&self.name(name))
    }
}

/// Joins words as Stripe's messages do.
pub(crate) fn list_of(words: &[&str]) -> String {
    match words {
        [only] => (*only).to_owned(),
        [first, second] => format!("{first} or {second}"),
        [first @ .., last] => format!("{}, or {last}", first.join(", ")),
        [] => String::new(),
    }
}

impl<'p> FieldChange<&'p str> {
    /// Applies the update to a text.
    pub(crate) fn apply<T: From<&'p str>>(self, to: &mut Option<T>) {
        match self {
            Self::Keep => {}
            Self::Clear => *to = None,
            Self::Set(text) => *to = Some(text.into()),
        }
    }
}
