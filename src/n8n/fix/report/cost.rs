//! What a repair costs its owner: nodes, executions, a version of n8n, and stored data.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;
use serde_json::Value;

use crate::drill::findings::capitalized;
use crate::drill::wording::{and, counted, in_quotes, time_span};
use crate::n8n::fix::repair::Repair;
use crate::n8n::model::Graph;

/// The first version of n8n that is known to have all nodes of the claim logic. In 2.3, a Data Table's rows cannot be ordered.
const LEAST_N8N: &str = "2.6";
const MONTH: Duration = Duration::from_hours(30 * 24);

#[derive(Debug, Default, Serialize)]
pub(super) struct Cost {
    nodes_added: usize,
    /// The further scheduled executions in 30 days.
    executions_a_month: u64,
    least_n8n: Option<&'static str>,
    table: Option<String>,
    kept_days: Option<u64>,
    pub(super) sentences: Vec<String>,
}

impl Cost {
    pub(super) fn of(original: &Value, repair: &Repair) -> Self {
        let [before, after] = [original, &repair.workflow].map(|file| Graph::new("", file).nodes.len());
        let mut cost = Self {
            nodes_added: after.saturating_sub(before),
            ..Self::default()
        };
        cost.sentences.push(match cost.nodes_added {
            0 => "No node is added.".to_owned(),
            added => format!("It adds {} to your {before}.", counted(added, "node")),
        });
        let Some(claims) = &repair.claims else { return cost };
        cost.least_n8n = Some(LEAST_N8N);
        let mut place = ("Its table".to_owned(), "as long as before".to_owned());
        if let Some((table, interval)) = &claims.logic {
            cost.executions_a_month = MONTH.as_secs().div_ceil(interval.as_secs());
            (cost.table, cost.kept_days) = (Some(table.name.own.clone()), Some(table.kept_days));
            cost.sentences.push(format!(
                "A sweep every {} adds {} executions a month. Each written item adds two sub-executions, which n8n's plans do not count.",
                time_span(*interval),
                cost.executions_a_month
            ));
            let title = capitalized(&table.title());
            place = (title, format!("for {} days after its event last came", table.kept_days));
        }
        let stored = claims
            .stored
            .iter()
            .filter_map(|(node, fields)| stored(node, fields.as_ref()));
        let stored: Vec<_> = ["each job's id, its last error, hashes of its values".to_owned()]
            .into_iter()
            .chain(stored)
            .collect();
        let lists = claims.ids.iter().filter(|id| id.is_list);
        let lists = lists.map(|id| {
            format!(
                "{} writes one item at a time, so a long list takes longer.",
                in_quotes(&id.node)
            )
        });
        cost.sentences.extend(lists);
        cost.sentences.extend([
            format!("It needs n8n {LEAST_N8N} or later."),
            format!(
                "{} stores {}. A job stays {}, or until it is reviewed.",
                place.0,
                and(&stored),
                place.1
            ),
        ]);
        cost
    }
}

/// Says what is stored of a node's result, if anything is.
fn stored(node: &str, fields: Option<&BTreeSet<String>>) -> Option<String> {
    let Some(fields) = fields else {
        return Some(format!("the whole result of {}", in_quotes(node)));
    };
    let names: Vec<_> = fields.iter().map(|field| in_quotes(field)).collect();
    let noun = if names.len() == 1 { "field" } else { "fields" };
    (!names.is_empty()).then(|| format!("the {noun} {} of {}", names.join(", "), in_quotes(node)))
}
