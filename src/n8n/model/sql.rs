//! What the query of a database node does, as far as its words show it.

use std::collections::BTreeSet;

use super::node::Node;

/// The words of a query, in lower case and without comments.
pub(crate) struct Query {
    words: Vec<String>,
}

impl Query {
    pub(crate) fn of(node: &Node) -> Self {
        let query = node.parameters()["query"].as_str().unwrap_or_default().to_lowercase();
        let lines = query.lines().map(|line| line.split("--").next().unwrap_or_default());
        let words = lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || "(),;=".contains(c)));
        Self {
            words: words.filter(|word| !word.is_empty()).map(str::to_owned).collect(),
        }
    }

    /// Returns whether it may change or lock rows.
    pub(crate) fn writes(&self) -> bool {
        self.has_any(&["insert", "update", "delete", "merge"])
    }

    /// Returns whether it may change or remove rows that exist.
    pub(crate) fn changes_rows(&self) -> bool {
        self.has_any(&["set", "delete"]) && self.writes()
    }

    /// Returns whether it is a `SELECT` and nothing else.
    pub(crate) fn only_reads(&self) -> bool {
        self.words.first().is_some_and(|word| word.starts_with("select")) && !self.writes()
    }

    /// Returns whether its result can depend on the rows that exist. That of an insert can, because a unique key may stop it.
    pub(crate) fn depends_on_rows(&self) -> bool {
        self.has_any(&["select", "returning", "insert"])
    }

    pub(crate) fn deletes(&self) -> bool {
        self.words.windows(2).any(|pair| pair == ["delete", "from"])
    }

    /// Returns the tables that it names, without schema and quotes.
    pub(crate) fn tables(&self) -> BTreeSet<&str> {
        let mut tables = BTreeSet::new();
        for pair in self.words.windows(2) {
            let (keyword, name) = (pair[0].as_str(), pair[1].as_str());
            let names_table = matches!(keyword, "from" | "into" | "update" | "join") && !matches!(name, "set" | "skip");
            if names_table && !self.defines(name) {
                tables.insert(name.rsplit('.').next().unwrap_or(name).trim_matches(['"', '`']));
            }
        }
        tables
    }

    /// Returns whether it gives a name to a subquery, as in `WITH due AS (…)`.
    fn defines(&self, name: &str) -> bool {
        let mut triples = self.words.windows(3);
        triples.any(|words| !matches!(words[0].as_str(), "from" | "join" | "update") && words[1..] == [name, "as"])
    }

    fn has_any(&self, wanted: &[&str]) -> bool {
        self.words.iter().any(|word| wanted.contains(&word.as_str()))
    }
}
