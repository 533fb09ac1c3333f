//! The name of a workflow's table of claims. It stays the same when the original is edited and repaired again.

use serde_json::{Value, json};
use twox_hash::XxHash3_128;

use crate::n8n::model::{Graph, TABLE_PREFIX, strings_in, uses_claims};

/// The longest name of a table in PostgreSQL.
const MAX_LENGTH: usize = 63;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TableName {
    pub(crate) own: String,
    /// The table that an earlier release may have created for this workflow. If it exists, the claims stay there.
    pub(crate) former: Option<String>,
}

fn hashed(identity: &Value) -> String {
    let hash = format!("{:032x}", XxHash3_128::oneshot(identity.to_string().as_bytes()));
    format!("{TABLE_PREFIX}{}", &hash[..10])
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_'
}

impl TableName {
    /// Names the table after the workflow's id. A file without one has its name, and the path of its first webhook.
    pub(super) fn of(graph: &Graph) -> Self {
        let nodes: Vec<_> = graph.nodes.iter().map(|node| [&node["name"], &node["id"]]).collect();
        let webhook = graph.nodes.iter().find(|node| node.is("webhook"));
        let identity = match graph.id.as_str() {
            "" => json!([graph.name, webhook.map(|node| node.text("path"))]),
            id => json!(id),
        };
        Self {
            own: hashed(&identity),
            former: Some(hashed(&json!([graph.name, graph.id, nodes]))),
        }
    }

    /// Returns the table of a repaired workflow.
    pub(crate) fn in_repair(graph: &Graph) -> Option<Self> {
        let nodes = graph.nodes.iter().filter(|node| uses_claims(node));
        let texts = nodes.flat_map(|node| strings_in(node.parameters()));
        let words = texts.flat_map(|text| text.split(|c| !is_name_char(c)));
        let mut names = words.filter(|word| word.parse::<Self>().is_ok());
        let own = names.next()?.to_owned();
        let former = names.find(|name| *name != own).map(str::to_owned);
        Some(Self { own, former })
    }

    /// Returns what sets the workflow's keys apart from those of others.
    pub(super) fn tag(&self) -> &str {
        self.own.trim_start_matches(TABLE_PREFIX)
    }
}

impl std::str::FromStr for TableName {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let has_tag = name.strip_prefix(TABLE_PREFIX).is_some_and(|tag| !tag.is_empty());
        match has_tag && name.len() <= MAX_LENGTH && name.chars().all(is_name_char) {
            true => Ok(Self {
                own: name.to_owned(),
                former: None,
            }),
            false => Err(format!(
                "write {TABLE_PREFIX} and then small letters, digits or _, with at most {MAX_LENGTH} characters in all"
            )),
        }
    }
}
