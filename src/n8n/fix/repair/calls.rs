//! What the nodes beside a write tell the claim logic, as JavaScript.

use serde_json::Value;

use super::canvas::{kind, service, typed};
use super::claim::{Beside, Claim, HOLD_MINUTES, Jobs};
use super::expressions::{literal, or_null, reference};
use super::parameters::call;
use crate::n8n::model::{AGE_LIMIT_MINUTES, EXECUTION_ID, FIELD};

/// The item for the claim logic. Some nodes give one without any JSON if their response lacks a field.
const ITEM: &str = "$json ?? {}";

type Fields = Vec<(&'static str, String)>;

fn texts<'t>(all: impl IntoIterator<Item = &'t String>) -> String {
    let all: Vec<_> = all.into_iter().map(|text| literal(text)).collect();
    format!("[{}]", all.join(", "))
}

impl Claim {
    /// Returns what both calls have.
    fn fields(&self, step: &str, beside: &Beside) -> Fields {
        let mut fields = vec![
            ("step", literal(step)),
            ("write", literal(&self.job)),
            ("onError", literal(beside.on_error)),
        ];
        if let Some(ids) = self.ids().filter(|ids| ids.is_list()) {
            fields.push(("list", literal(if ids.are_rows() { "rows" } else { "items" })));
        }
        fields.extend(matches!(self.jobs, Jobs::Executions).then(|| ("comesOnce", "true".to_owned())));
        fields
    }

    pub(super) fn claim_node(&self, beside: &Beside) -> Value {
        let (mut fields, mut item) = (self.fields("claim", beside), ITEM);
        match &self.jobs {
            Jobs::Events(ids, checked) => {
                fields.push(("id", ids.expression()));
                fields.extend(ids.scope().map(|scope| ("from", scope)));
                let values = checked.values.iter();
                let values: String = values
                    .flat_map(|(name, code)| ["    ", &literal(name), ": ", code, ",\n"].map(str::to_owned))
                    .collect();
                fields.push(("values", format!("{{\n{values}  }}")));
                fields.extend((!checked.ignored.is_empty()).then(|| ("ignored", texts(&checked.ignored))));
                fields.push(("isRetry", format!("{}.isExecuted", reference(&beside.stop))));
            }
            // It skips nothing, so the order may tell its rounds apart.
            Jobs::Executions => fields.extend([("id", EXECUTION_ID.to_owned()), ("round", "$runIndex".to_owned())]),
            Jobs::ToolCalls { item: own, is_served } => {
                item = own;
                fields.extend([
                    ("id", "'call ' + $execution.id".to_owned()),
                    ("from", format!("$json.{FIELD}.from")),
                    ("isTool", "true".to_owned()),
                ]);
                if *is_served {
                    let digest = format!("JSON.stringify({item} ?? null).hash('sha256').slice(0, 12)");
                    fields.extend([("digest", digest), ("holdMinutes", HOLD_MINUTES.to_string())]);
                }
            }
        }
        let key_minutes = self.safe_retries.map(|time| time.as_secs() / 60);
        fields.extend(key_minutes.map(|minutes| ("keyMinutes", minutes.to_string())));
        fields.extend([
            ("stuckMinutes", AGE_LIMIT_MINUTES.to_string()),
            ("run", "$runIndex".to_owned()),
        ]);
        call(&beside.claim, &fields, item)
    }

    pub(super) fn record_node(&self, write: &Value, beside: &Beside) -> Value {
        let (route, results) = (reference(&beside.route), reference(&self.write));
        let mut failed = match (typed(write).has_error_output(), &self.jobs) {
            (true, Jobs::Executions) => vec![or_null(&format!("{results}.all(1).length > 0")), is_error(write)],
            (true, _) => vec!["$prevNode.outputIndex === 1".to_owned(), is_error(write)],
            (false, _) => vec![is_error(write)],
        };
        // A node that fails as a whole passes its input on as if it had succeeded. These catch their errors, and may return their input.
        if !matches!(service(write), "httpRequest" | "googleSheets" | "executeWorkflow") && !must_stop(write) {
            // Only an item from the claim has an `index`. n8n 2.41 evaluates `[$itemIndex]?.json` to nothing.
            failed.push(format!(
                "($input.item.index !== undefined && JSON.stringify($json) === JSON.stringify({route}.all(0).at($itemIndex)?.json))"
            ));
        }
        let error =
            "[$json?.error?.message, $json?.error, $json?.message].find(text => typeof text === 'string') ?? ''";
        let status = "$json?.error?.httpCode ?? $json?.error?.status ?? $json?.error?.statusCode ?? null";
        let mut fields = self.fields("record", beside);
        fields.extend([
            ("claim", format!("{}.first().index ?? null", reference(&beside.claim))),
            ("failed", failed.join("\n    || ")),
            ("error", error.to_owned()),
            ("status", status.to_owned()),
        ]);
        fields.extend(typed(write).retries().then(|| ("retries", "true".to_owned())));
        if beside.list.is_some() && write["alwaysOutputData"] != true {
            // The empty item that keeps the loop going is paired with a list of items.
            let is_added = format!("!Object.keys({ITEM}).length && Array.isArray({results}.first().pairedItem)");
            fields.push(("isEmpty", is_added));
        }
        fields.extend(self.decline_field.as_ref().map(|field| ("declineField", texts(field))));
        fields.extend(self.kept.as_ref().map(|kept| ("kept", texts(kept))));
        call(&beside.record, &fields, ITEM)
    }
}

/// Returns the JavaScript for whether an item is what a node gives for its error. n8n knows only the usual form, and takes the others for
/// results. Some nodes, such as Zoom's, leave `error` undefined.
fn is_error(node: &Value) -> String {
    let own: &[&str] = match service(node) {
        "discord" => &["description"],
        "salesforce" => &["description", "httpCode", "errorCode", "fields"],
        "databricks" => &["catalog", "schema", "volume", "filePath"],
        "gSuiteAdmin" => return format!("Object.keys({ITEM}).join() === 'message,description'"),
        _ => &[],
    };
    let fields = ["error", "message", "details"].iter().chain(own);
    let fields: Vec<_> = fields.map(|field| literal(field)).collect();
    format!(
        "(Object.keys({ITEM}).includes('error') && (!!$json.error || $json.error === undefined)\n    \
         && Object.keys($json).every(key => [{}].includes(key)))",
        fields.join(", ")
    )
}

/// Returns whether only a stop shows that a node has failed, because it may give its input back after a success, too, or its error in no
/// usual form. A model's node knows no single items.
pub(super) fn must_stop(node: &Value) -> bool {
    let unclear = [
        "code",
        "redis",
        "ftp",
        "mqtt",
        "postgres",
        "mySql",
        "microsoftSql",
        "supabase",
        "mongoDb",
        "snowflake",
        "awsSqs",
        "beeminder",
        "iterable",
        "ldap",
    ];
    unclear.contains(&service(node)) || kind(node).contains("langchain")
}
