//! A route of a provider file: one kind of request, and what it does.

use std::collections::BTreeMap;

use minijinja::Value;
use serde::Deserialize;
use toml::Spanned;

use super::answer::{Answer, ConditionalAnswer};
use super::collection::{Action, FieldNames, Filter, Load, Order, Paging};
use super::expression::Expression;
use super::key::KeyChoice;
use super::template::Template;
use super::value::{elements, field, is_null, member, members};
use super::word::{Pointer, RequestPattern, Status, Word};
use crate::fingerprint::FieldPath;

/// One kind of request.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Route {
    pub(super) request: Spanned<RequestPattern>,
    /// The condition that chooses it among the routes of its method and path.
    pub(super) when: Option<Expression>,
    pub(super) operation: Word,
    /// What an accepted request makes. Without it, the request only looks something up.
    pub(super) effect: Option<Word>,
    /// The condition for an effect. A request that does not meet it only looks something up.
    pub(super) only_if: Option<Expression>,
    /// The list of which each element is an effect.
    pub(super) each: Option<Batch>,
    /// What a request must have.
    #[serde(default)]
    pub(super) required: Vec<Expression>,
    #[serde(default)]
    pub(super) reject: Vec<Rejection>,
    /// Names the part of a request that the route does not understand, if there is one.
    pub(super) unmodelled: Option<Expression>,
    #[serde(default)]
    pub(super) key: KeyChoice,
    /// The parameters that hold a key which the route enforces through its collection.
    #[serde(default)]
    pub(super) key_fields: Vec<String>,
    /// The id of what is made, or of the item that is meant.
    pub(super) id: Option<Template>,
    /// A value that only one thing of this kind can have.
    pub(super) unique: Option<Expression>,
    /// The answer if another thing has that value.
    #[serde(default = "Answer::taken")]
    pub(super) taken: Answer,
    /// The effect that made what `id` in the path names.
    pub(super) find: Option<Spanned<Word>>,
    /// The effect of which all are listed.
    pub(super) list: Option<Spanned<Word>>,
    /// Whether the list is a search that finds new things only after a delay.
    #[serde(default)]
    pub(super) lags: bool,
    /// Who or what receives the effect, such as a channel.
    pub(super) target: Option<Expression>,
    /// The condition under which an update removes its item.
    pub(super) deletes: Option<Expression>,
    /// What the service offers against a duplicate, for the report of a drill.
    pub(super) advice: Option<String>,
    #[serde(default)]
    pub(super) answer: Answer,
    #[serde(default)]
    pub(super) responses: Vec<ConditionalAnswer>,
    /// The refusal, if it is not that of the other routes.
    pub(super) refusal: Option<Answer>,
    /// The response to a payment that is declined.
    pub(super) decline: Option<Answer>,
    /// Whether a declined payment runs the action too, without an effect. Templates then see `declined`.
    #[serde(default)]
    pub(super) stores_declined: bool,
    /// What tells a decline from a success, if its status does not.
    pub(super) decline_field: Option<DeclineField>,
    pub(super) not_found: Option<Answer>,

    pub(super) collection: Option<Spanned<String>>,
    pub(super) action: Option<Action>,
    /// The fields to write.
    pub(super) values: Option<Template>,
    /// What an item must meet to be selected.
    #[serde(rename = "where")]
    pub(super) condition: Option<Expression>,
    /// The fields by which an upsert finds its item.
    pub(super) match_on: Option<FieldNames>,
    pub(super) keep_existing: Option<Expression>,
    #[serde(default)]
    pub(super) assume_exists: bool,
    /// Whether a new item is the email to send, and not the request.
    #[serde(default)]
    sends_stored: bool,
    #[serde(default)]
    pub(super) load: BTreeMap<String, Load>,
    #[serde(default)]
    pub(super) filters: BTreeMap<String, Filter>,
    /// The parameters that are known, and select nothing.
    #[serde(default)]
    pub(super) ignored: Vec<String>,
    pub(super) order: Option<Order>,
    pub(super) sort: Option<Template>,
    pub(super) page: Option<Paging>,
}

/// A condition under which a request is refused.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rejection {
    pub(super) when: Expression,
    pub(super) status: Option<Status>,
    pub(super) code: Option<toml::Value>,
    pub(super) message: Option<String>,
}

/// A path with dots into a response, followed by the values there that mean a decline.
#[derive(Debug, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub(super) struct DeclineField(pub(super) Vec<String>);

impl TryFrom<Vec<String>> for DeclineField {
    type Error = &'static str;

    fn try_from(entries: Vec<String>) -> Result<Self, &'static str> {
        match entries.len() {
            0 | 1 => {
                Err("`decline_field` needs a path and at least one value, such as [\"payment.status\", \"FAILED\"]")
            }
            _ => Ok(Self(entries)),
        }
    }
}

/// Where a request has one element for each thing to make.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Batch {
    InBody(Pointer),
    Computed(Expression),
}

impl TryFrom<String> for Batch {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Pointer::try_from(text.clone()).map(Self::InBody).or_else(|no_pointer| {
            let computed = Expression::try_from(text).map(Self::Computed);
            computed.map_err(|no_expression| format!("{no_pointer}. Nor is it an expression: {no_expression}"))
        })
    }
}

impl Batch {
    /// Returns the field of the request that has the elements, if that is plain to see.
    pub(super) fn path(&self, values: &Value) -> Option<FieldPath> {
        match self {
            Self::InBody(place) => Some(place.path()),
            Self::Computed(expression) => {
                let is_given = |path: &FieldPath| !is_null(&field(&member(values, "params"), &path.join(".")));
                expression.fields_of("body").find(is_given)
            }
        }
    }

    /// Returns the first elements and the number of all; none if the request is no batch.
    pub(super) fn elements(
        &self,
        body: &serde_json::Value,
        values: &Value,
        most: usize,
    ) -> Option<(Vec<Value>, usize)> {
        match self {
            Self::InBody(place) => {
                let all = body.pointer(&place.0)?.as_array()?;
                Some((all.iter().take(most).map(Value::from_serialize).collect(), all.len()))
            }
            Self::Computed(expression) => {
                let value = Some(expression.value(values)).filter(|value| !is_null(value))?;
                let mut fields = members(&value);
                // A form numbers its elements.
                fields.sort_by_key(|(name, _)| name.parse::<u64>().ok());
                let mut all: Vec<_> = fields.into_iter().map(|(_, element)| element).collect();
                if all.is_empty() {
                    all = elements(&value);
                }
                let count = all.len();
                all.truncate(most);
                Some((all, count))
            }
        }
    }
}

/// Returns whether these are the values of a payment that is declined.
pub(super) fn is_declined(values: &Value) -> bool {
    member(values, "declined").is_true()
}

impl Route {
    /// Iterates over the effects that the route looks up.
    pub(super) fn looked_up(&self) -> impl Iterator<Item = &Spanned<Word>> {
        self.find.iter().chain(&self.list)
    }

    /// Returns the name of the effect; empty for a read.
    pub(super) fn effect_name(&self) -> &str {
        self.effect.as_ref().map_or("", |effect| &effect.0)
    }

    /// Returns the effect of a change to an item that exists.
    pub(super) fn change_effect(&self) -> String {
        match self.action {
            Some(Action::Create | Action::Upsert) => format!("{}_update", self.effect_name()),
            _ => self.effect_name().to_owned(),
        }
    }

    /// Lists the effects that the route can have.
    pub(super) fn effects(&self) -> Vec<String> {
        let change = (self.action == Some(Action::Upsert)).then(|| self.change_effect());
        self.effect
            .iter()
            .map(|effect| effect.0.clone())
            .chain(change)
            .collect()
    }

    /// Returns whether the route's emails, if it sends any, are read from the stored item.
    pub(super) fn sends_stored(&self) -> bool {
        self.sends_stored || self.action == Some(Action::Update)
    }

    /// Returns the response for these values. Only an error that a condition chose comes before a decline.
    pub(super) fn response(&self, values: &Value) -> &Answer {
        let own = self.responses.iter().find(|response| response.when.holds(values));
        let own = own.map(|response| &response.answer);
        match self.decline.as_ref().filter(|_| is_declined(values)) {
            Some(decline) => own.filter(|own| own.status() >= 400).unwrap_or(decline),
            None => own.unwrap_or(&self.answer),
        }
    }

    /// Checks that the settings for a collection fit its action.
    pub(super) fn check_action(&self) -> Result<(), String> {
        use Action::{Create, Delete, Get, List, Update, Upsert};
        let settings: [(&str, bool, &[Action]); 12] = [
            ("stores_declined", self.stores_declined, &[Create, Update]),
            ("sends_stored", self.sends_stored, &[Create]),
            ("values", self.values.is_some(), &[Create, Update, Upsert]),
            ("where", self.condition.is_some(), &[Get, Update, Delete, List]),
            ("match_on", self.match_on.is_some(), &[Upsert]),
            ("keep_existing", self.keep_existing.is_some(), &[Upsert]),
            ("assume_exists", self.assume_exists, &[Update, Delete]),
            ("filters", !self.filters.is_empty(), &[Get, Update, Delete, List]),
            ("ignored", !self.ignored.is_empty(), &[Get, Update, Delete, List]),
            ("order", self.order.is_some(), &[List]),
            ("sort", self.sort.is_some(), &[List]),
            ("page", self.page.is_some(), &[List]),
        ];
        for (name, is_set, actions) in settings {
            if is_set && !self.action.is_some_and(|action| actions.contains(&action)) {
                let actions: Vec<_> = actions.iter().map(|action| action.name()).collect();
                return Err(format!(
                    "`{name}` needs a `collection` and one of the actions {}",
                    actions.join(", ")
                ));
            }
        }
        let why = match (self.action, &self.collection) {
            (None, None) => return Ok(()),
            (None, _) | (_, None) => "`collection` and `action` go together",
            _ if self.looked_up().next().is_some() || self.unique.is_some() => {
                "a route with a `collection` has no `find`, `list` or `unique`; unique fields are set in the collection"
            }
            (Some(Get | List), _) if self.effect.is_some() => {
                "the actions get and list only read, so they have no `effect`"
            }
            (Some(Get | List), _) => return Ok(()),
            _ if self.stores_declined && self.decline.is_none() => "`stores_declined` needs a `decline`",
            _ if self.effect.is_none() => "an action that writes needs an `effect`",
            (Some(Upsert), _) if self.match_on.as_ref().is_none_or(FieldNames::is_empty) => {
                "an upsert needs `match_on`, such as [\"email\"]"
            }
            _ => return Ok(()),
        };
        Err(why.to_owned())
    }
}
