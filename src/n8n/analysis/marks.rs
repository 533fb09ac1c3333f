//! Which writes are meant to keep an item from being listed again. Whether they do shows only in the next tick.

use serde_json::Value;

use super::guards::Guards;
use super::stores::{access, keeps_history, uses_server, uses_static_data};
use crate::n8n::model::{Graph, Node, Query, fields_of, list, text};

/// A node that lists work, in its workflow.
#[derive(Clone, Copy)]
pub(crate) struct WorkList<'g> {
    pub(crate) guards: Guards<'g>,
    pub(crate) reader: &'g str,
    /// The columns that must be empty for an item to pass the workflow's filters.
    pub(crate) awaited: &'g [String],
}

impl WorkList<'_> {
    /// Returns whether a node of this or another workflow tries to mark the items as done.
    ///
    /// A write that only stores data, such as a price or the time of a check, is no mark, unless the workflow selects its items by that.
    pub(crate) fn is_marked_by(self, graph: &Graph, writer: &Node) -> bool {
        let (types, reader) = (self.guards.types, self.guards.graph.get(self.reader));
        let (read, written) = (access(types, reader), access(types, writer));
        if !read.reads || !written.writes {
            return false;
        }
        let (operation, is_own_store) = (types.operation(writer), written.shares(&read));
        // A script that only counts or caches something passes all its items on.
        if uses_static_data(writer) && writer.name() == self.reader {
            return writer.mentions_any(&["filter(", "[]"]);
        }
        if operation.unlists() || keeps_history(writer) || uses_static_data(writer) {
            return is_own_store;
        }
        let is_update = match uses_server(writer) && operation.name == "executeQuery" {
            true => Query::of(writer).changes_rows(),
            false => {
                operation.is_update() || ["PATCH", "PUT", "DELETE"].contains(&types.text(writer, "method").as_str())
            }
        };
        let values = new_values(graph, writer);
        let is_fixed = |(_, value): &&(String, String)| !value.contains("{{");
        let is_tested = |(column, _): &(String, String)| self.guards.is_filtered_by(self.reader, column);
        match () {
            () if !is_update => false,
            // The mark may go to the wrong sheet or table.
            () if !is_own_store => values
                .iter()
                .any(|one| (is_fixed(&one) && is_tested(one)) || self.awaited.contains(&one.0)),
            () if !self.awaited.is_empty() => true,
            () if values.is_empty() => {
                uses_server(reader) || self.guards.is_tested(self.reader) || reader.row().request
            }
            () => values.iter().any(|one| is_fixed(&one) || is_tested(one)),
        }
    }
}

/// Returns the columns that an update sets, each with its value, except those that only name the row or keep their value.
fn new_values(graph: &Graph, update: &Node) -> Vec<(String, String)> {
    let (parameters, mut values) = (update.parameters(), Vec::new());
    let columns = &parameters["columns"];
    if columns["mappingMode"] == "autoMapInputData" {
        let setters = graph
            .nodes_named(graph.before(update.name()))
            .filter(|node| node.is("set"));
        setters.for_each(|setter| {
            values.extend(pairs(
                &setter.parameters()["assignments"]["assignments"],
                "name",
                "value",
            ))
        });
    } else {
        values.extend(fields_of(&columns["value"]).map(|(column, value)| (column.clone(), text(value))));
    }
    values.extend(pairs(&parameters["fieldsUi"]["fieldValues"], "fieldId", "fieldValue"));
    values.extend(pairs(&parameters["fieldsUi"]["values"], "column", "fieldValue"));
    values.retain(|(column, value)| {
        let is_key = column == "id" || list(&columns["matchingColumns"]).any(|key| key == column);
        let is_from_item = value.contains("{{") && (is_key || value.contains(column.as_str()));
        !value.is_empty() && !is_from_item
    });
    values
}

fn pairs<'v>(entries: &'v Value, name: &'v str, value: &'v str) -> impl Iterator<Item = (String, String)> {
    list(entries).map(move |entry| (text(&entry[name]), text(&entry[value])))
}
