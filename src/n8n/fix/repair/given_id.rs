//! The expressions of `--id`, and which trigger each is for.

use std::collections::{BTreeMap, BTreeSet};

use super::expressions::{literal, reference};
use super::{RepairError, RepeatedWrite, Repetition};
use crate::drill::wording::{distinct, in_quotes};
use crate::n8n::model::{GivenWorkflow, Graph, field_references, node_references};
use crate::terminal::printable;

/// What differs between two deliveries of one event.
pub(super) const UNSTABLE: [&str; 11] = [
    "$execution",
    "$now",
    "$today",
    "Date.now",
    "new Date()",
    "DateTime.now",
    "DateTime.local",
    "random",
    "randomItem",
    "$runIndex",
    "submittedAt",
];

/// An id as JavaScript, in which `$json` is the event.
#[derive(Clone, Debug)]
pub(crate) struct GivenId(pub(super) String);

impl std::str::FromStr for GivenId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim().trim_start_matches('=').trim();
        let (mut parts, mut values) = (Vec::new(), Vec::new());
        let mut rest = text;
        while let Some((before, after)) = rest.split_once("{{") {
            let (inner, after) = after.split_once("}}").ok_or("a {{ has no }}")?;
            parts.extend((!before.is_empty()).then(|| literal(before)));
            parts.push(inner.trim().to_owned());
            values.push(inner.trim());
            rest = after;
        }
        let is_path =
            text.starts_with(char::is_alphabetic) && text.chars().all(|c| c.is_alphanumeric() || "._".contains(c));
        let script = match &parts[..] {
            [] if is_path => format!("$json.{text}"),
            [] => text.to_owned(),
            [only] if rest.is_empty() => only.clone(),
            // Without one of its values, or with only empty ones, there is no id.
            _ => format!(
                "([{0}].every(value => value != null) && [{0}].join('') ? [{1}, {2}].join('') : undefined)",
                values.join(", "),
                parts.join(", "),
                literal(rest)
            ),
        };
        let allowed = "write an expression for a field of the event, such as '$json.body.order_id', in single quotes";
        let rest = periods_in(&script).fold(script.clone(), |rest, period| rest.replace(period, ""));
        match UNSTABLE.iter().find(|word| rest.contains(*word)) {
            Some(word @ (&"$now" | &"$today")) => Err(format!(
                "{word} differs when the event comes again. Behind a schedule, it may give a period of a day or more, \
                 such as {word}.format(\"yyyy-MM\")"
            )),
            Some(word) => Err(format!("{word} differs when the event comes again; {allowed}")),
            None if script.is_empty() || script.starts_with('.') || script.contains("}}") => Err(allowed.to_owned()),
            None => Ok(Self(script)),
        }
    }
}

/// Iterates over the parts of a script that give the current day, week, month, quarter or year.
fn periods_in(script: &str) -> impl Iterator<Item = &str> {
    script.match_indices('$').filter_map(|(at, _)| {
        let call = script[at..].split_inclusive(')').next()?;
        let (method, argument) = call.strip_suffix(')')?.split_once('(')?;
        let method = ["$now.", "$today."]
            .iter()
            .find_map(|clock| method.strip_prefix(clock))?;
        // These are Luxon's tokens for parts of a date.
        let is_date = !argument.is_empty() && argument.chars().all(|c| "ykMLWqd ./-'\"`".contains(c));
        (method == "toISODate" || (matches!(method, "format" | "toFormat") && is_date)).then_some(call)
    })
}

impl GivenId {
    pub(crate) fn script(&self) -> &str {
        &self.0
    }

    /// Returns the nodes that it reads by name.
    pub(crate) fn nodes(&self) -> Vec<String> {
        let all = field_references(&self.0.as_str().into());
        all.into_iter().filter_map(|reading| reading.node).collect()
    }

    /// Returns the parts that give the current period, such as the month.
    pub(super) fn periods(&self) -> Vec<String> {
        distinct(periods_in(&self.0).map(printable))
    }

    /// Returns whether it reads the current item of a node, or of one behind it.
    pub(super) fn reads_item_of(&self, graph: &Graph, list: &str) -> bool {
        let behind = graph.reachable_from(list);
        node_references(&self.0).any(|(node, rest)| behind.contains(node) && rest.starts_with(").item"))
    }

    /// Returns whether it reads only one row, as `$json` or from a node that has an item for each row.
    pub(super) fn is_of_one_row(&self, has_rows: impl Fn(&str) -> bool) -> bool {
        self.nodes().iter().all(|node| has_rows(node)) && !self.0.contains(".all(")
    }

    /// Returns it with a node's item in the place of `$json`.
    pub(super) fn at(&self, item: &str) -> String {
        self.0.replace("$json", &format!("{item}.json"))
    }
}

impl GivenWorkflow {
    /// Lets its sample events have the fields of these ids. Fails if one reads a node that it lacks.
    pub(crate) fn expect_fields(&mut self, ids: &[GivenId]) -> Result<(), String> {
        let graph = &mut self.source.graph;
        graph.also_read = ids.iter().map(GivenId::script).collect();
        let Some(missing) = ids
            .iter()
            .flat_map(GivenId::nodes)
            .find(|node| graph.node(node).is_none())
        else {
            return Ok(());
        };
        let (node, file) = (in_quotes(&missing), crate::terminal::printable(&self.file));
        Err(format!("--id reads the node {node}, which {file} does not have"))
    }
}

/// The ids of the command line.
pub(super) struct GivenIds<'p> {
    graph: &'p Graph,
    /// Those that name a node.
    named: Vec<&'p GivenId>,
    /// The one that names none, by the triggers that it is for.
    general: BTreeMap<&'p str, &'p GivenId>,
}

impl<'p> GivenIds<'p> {
    /// Each trigger may have other fields. So an id that names no node is only for triggers of one kind that lead to one write, and not
    /// for a trigger with a clear id while another lacks one.
    pub(super) fn new(
        graph: &'p Graph,
        repeated: &'p [RepeatedWrite],
        ids: &'p [GivenId],
        is_unclear: &dyn Fn(&RepeatedWrite) -> bool,
    ) -> Result<Self, RepairError> {
        let (general, named): (Vec<_>, Vec<_>) = ids.iter().partition(|id| id.nodes().is_empty());
        let mut given = Self {
            graph,
            named,
            general: BTreeMap::new(),
        };
        let is_open = |one: &&RepeatedWrite| given.get(&one.site.trigger, &one.site.node).is_none();
        let mut open: Vec<_> = repeated.iter().filter(is_open).collect();
        let trigger_of = |one: &RepeatedWrite| graph.get(&one.site.trigger);
        let needs_id = |one: &RepeatedWrite| {
            matches!(
                one.how,
                Repetition::SecondRun | Repetition::Sweeper(_) | Repetition::Resend(_)
            )
        };
        for is_preferred in [&needs_id as &dyn Fn(&RepeatedWrite) -> bool, is_unclear] {
            if open.iter().any(|one| is_preferred(one)) {
                open.retain(|one| is_preferred(one));
            }
        }
        let are_alike = open.iter().all(|one| {
            let is_shared = |other: &&RepeatedWrite| {
                graph.reaches(&one.site.trigger, &other.site.node) && other.site.trigger == open[0].site.trigger
            };
            trigger_of(one)["type"] == trigger_of(open[0])["type"] && open.iter().any(is_shared)
        });
        let triggers: BTreeSet<_> = open.iter().map(|one| one.site.trigger.as_str()).collect();
        match general[..] {
            [] => {}
            [id] if are_alike => given.general.extend(triggers.into_iter().map(|trigger| (trigger, id))),
            _ => return Err(RepairError::AmbiguousId(triggers.into_iter().map(reference).collect())),
        }
        Ok(given)
    }

    /// Returns the id for a write behind a trigger: of those that read only nodes between the two, the one that reads the nearest.
    pub(super) fn get(&self, trigger: &str, write: &str) -> Option<&'p GivenId> {
        let behind = self.graph.reachable_from(trigger);
        let mut between = self.graph.upstream(write);
        between.retain(|node| behind.contains(node));
        let distance = |id: &GivenId| {
            let all = id.nodes().into_iter();
            let all: Option<Vec<_>> = all.map(|node| between.iter().position(|own| *own == node)).collect();
            all?.into_iter().min()
        };
        let fitting = self.named.iter().filter_map(|id| Some((distance(id)?, *id)));
        let nearest = fitting.min_by_key(|(distance, _)| *distance).map(|(_, id)| id);
        nearest.or(self.general.get(trigger).copied())
    }
}

#[cfg(test)]
mod tests {
    use super::GivenId;

    #[test]
    fn naming_the_list_does_not_make_the_id_of_a_row_that_of_a_digest() {
        let is_of_row = |text: &str| text.parse::<GivenId>().unwrap().is_of_one_row(|node| node == "Rows");
        for text in ["$json.id", "$('Rows').item.json.id", "$('Rows').first().json.id"] {
            assert!(is_of_row(text), "{text}");
        }
        for text in [
            "$('Sum up').item.json.ids",
            "$('Rows').all().map(row => row.json.id).join()",
        ] {
            assert!(!is_of_row(text), "{text}");
        }
    }

    #[test]
    fn an_id_may_be_written_in_each_usual_way_but_must_be_stable() {
        let read = |text: &str| text.parse::<GivenId>().map(|id| id.at("E"));
        for text in ["$json.body.a", "body.a", "{{ $json.body.a }}", "={{$json.body.a}}"] {
            assert_eq!(read(text).unwrap(), "E.json.body.a", "{text}");
        }
        assert_eq!(
            read("{{ $json.a }}-{{ $json.b }}").unwrap(),
            "([E.json.a, E.json.b].every(value => value != null) && [E.json.a, E.json.b].join('') ? [E.json.a, '-', E.json.b, ''].join('') : undefined)"
        );
        assert!(read(r#"{{ $json.a }}-{{ $now.format("kkkk-WW") }}"#).is_ok());
        for text in [
            "$execution.id",
            "{{ $now }}",
            "{{ $json.a }}-{{ $now.format('yyyy-MM-dd HH') }}",
            "Math.random()",
            "",
            ".body.a",
            "{{ $json.a",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
