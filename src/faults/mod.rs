//! Fault rules. A rule says which attempts it matches, at which point it acts, and what the client gets.
//!
//! The decision is a pure function of an attempt's [`MatchFacts`]. Other modules apply the resulting [`FaultDecision`].
//! The only state is the rule set with its counts, behind the one lock of [`Rules`].
//!
//! In reading order: `rule` (the parts of a rule and of a decision), `facts` and `condition` (matching), `wildcard`, `direction`
//! (incoming attempts or outgoing deliveries), `occurrence` (the `on` field), `rules` (the rule set and the decision), `view` (what users
//! see of a rule), `request_rule` (rules that arrive in a request or a mail). Then the parser: `bind`, `short_form`, `syntax`,
//! `former_syntax`, `parse`, `reader`, `check`, `catalog`, `word`, `problem`.

mod bind;
mod catalog;
mod check;
mod condition;
mod direction;
mod facts;
mod former_syntax;
mod occurrence;
mod parse;
mod problem;
mod reader;
mod request_rule;
mod rule;
mod rules;
mod short_form;
mod syntax;
mod view;
mod wildcard;
mod word;

#[cfg(test)]
mod tests;

pub use bind::bind_scope;
pub use catalog::{KnownProvider, Protocol, ProviderCatalog};
pub use condition::comparable_sql;
pub(crate) use condition::merge_slashes;
pub use facts::MatchFacts;
pub use parse::{mode_names, parse_json, parse_value};
pub use problem::RuleProblem;
pub use request_rule::{RequestRule, parse_header, parse_mail_header, parse_recipient};
pub use rule::{
    DeliveryFault, FaultAction, FaultDecision, FaultMode, FaultPoint, FaultStep, InjectedResponse, LossKind,
    RequestLoss, RuleSpec,
};
pub use rules::{MAX_API_RULES, MatchedRules, RuleSource, Rules};
pub use short_form::read_rules;
pub(crate) use short_form::{read_line, read_text};
pub(crate) use syntax::{json_without_comment, quote_if_needed};
pub use view::{NearMiss, RuleTotals, RuleView};
pub(crate) use wildcard::WildcardPattern;

crate::renamed! {
    use Source = RuleSource;
    use How = LossKind;
    use Point = FaultPoint;
    type Totals = RuleTotals;
    type Known = KnownProvider;
}
