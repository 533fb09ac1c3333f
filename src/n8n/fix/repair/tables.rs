//! The nodes that read and write claims, for n8n's Data Tables and for PostgreSQL.

use serde_json::{Map, Value, json};

use super::canvas::node;
use super::canvas::short_kind;
use super::claim::equals;
use crate::n8n::model::{AGE_LIMIT, AGE_LIMIT_IN_SQL, FIELD, TABLE_PREFIX};

/// For how many days a finished job is remembered after its event last came.
pub(super) const KEPT_DAYS: u32 = 30;

const COLUMNS: [(&str, &str); 7] = [
    ("job", "string"),
    ("state", "string"),
    ("holder", "string"),
    ("claimedAt", "date"),
    ("reported", "boolean"),
    ("items", "string"),
    ("results", "string"),
];

/// Where claims are kept.
#[derive(Clone, Debug)]
pub(crate) enum Store {
    DataTable,
    /// With the credential that its nodes name.
    Postgres(Value),
}

/// The nodes for one table. Each list is a chain.
pub(super) struct TableNodes {
    pub(super) create: Value,
    /// They get one item for each job, and give the rows of the jobs that they took. `FIND` is among them.
    pub(super) claim: Vec<Value>,
    /// Gives the rows that the caller holds.
    pub(super) own: Value,
    pub(super) save: Value,
    /// Gives the unfinished jobs of the caller's tool, in its execution or for its MCP server.
    pub(super) earlier_calls: Value,
    /// They end with the rows that a person has not been told about.
    pub(super) sweep: Vec<Value>,
}

/// The node that gives each job's row as it was before the claim.
pub(super) const FIND: &str = "Find claim";
const TAKE: &str = "Take claim";
const OWN: &str = "Find own claims";
const EARLIER: &str = "Find earlier calls";
const SAVE: &str = "Save outcome";
const CREATE: &str = "Create claims table";
const PRUNE: &str = "Prune old claims";
const MOVE: &str = "Move stuck claims to review";

fn with(mut node: Value, settings: &[&str]) -> Value {
    settings.iter().for_each(|setting| node[*setting] = json!(true));
    node
}

impl Store {
    /// Returns the store and the table that a node uses.
    pub(super) fn of(node: &Value) -> (Self, String) {
        let parameters = node["parameters"].to_string();
        let rest = parameters.split_once(TABLE_PREFIX).unwrap_or_default().1;
        let tag: String = rest
            .chars()
            .take_while(|c| c.is_ascii_alphanumeric() || *c == '_')
            .collect();
        let store = match short_kind(node) {
            "postgres" => Self::Postgres(node["credentials"]["postgres"].clone()),
            _ => Self::DataTable,
        };
        (store, format!("{TABLE_PREFIX}{tag}"))
    }

    /// `calls` and `jobs` are the expressions for the nodes that give the calls and list their jobs.
    pub(super) fn nodes(&self, table: &str, calls: &str, jobs: &str) -> TableNodes {
        let holder = format!("[$json.{FIELD}.execution, $json.{FIELD}.write, $json.{FIELD}.run].join('/')");
        let call = format!("{calls}.first(0).json.{FIELD}");
        let tool = format!("{call}.isTool ? {call}.write + ': call % of ' + {call}.from : 'no tool'");
        let mut nodes = match self {
            Self::DataTable => data_table(table, jobs, &holder, &tool),
            Self::Postgres(credential) => postgres(table, jobs, &holder, &tool, credential),
        };
        // Of several first executions at once, only one creates the table.
        nodes.create = with(nodes.create, &["executeOnce", "retryOnFail", "alwaysOutputData"]);
        nodes.own = with(nodes.own, &["executeOnce"]);
        nodes.earlier_calls = with(nodes.earlier_calls, &["executeOnce", "alwaysOutputData"]);
        nodes
    }
}

/// A Data Table has no unique column. So each execution adds a row if it sees none, all compete for the first one, and the winner checks
/// that nobody has taken a row that it could not see yet.
fn data_table(table: &str, jobs: &str, holder: &str, tool: &str) -> TableNodes {
    let expression = |text: &str| json!(format!("={{{{ {text} }}}}"));
    let rows = |name: &str, operation: &str, conditions: Value, values: Value| {
        let mut parameters = json!({
            "operation": operation, "dataTableId": {"__rl": true, "mode": "name", "value": table},
            "matchType": "allConditions", "filters": {"conditions": conditions},
        });
        match values {
            Value::Object(values) if operation == "get" => parameters
                .as_object_mut()
                .into_iter()
                .for_each(|all| all.extend(values.clone())),
            Value::Object(values) => (parameters["columns"], parameters["options"]) = (mapping(&values), json!({})),
            _ => parameters["options"] = json!({}),
        }
        node(name, "dataTable", 1.1, &parameters)
    };
    let is = |column: &str, condition: &str, value: Value| json!({"keyName": column, "condition": condition, "keyValue": value});
    let same = |column: &str| is(column, "eq", expression(&format!("$json.{column}")));
    let columns = COLUMNS.map(|(name, kind)| json!({"name": name, "type": kind}));
    let create = json!({
        "resource": "table", "operation": "create", "tableName": table, "columns": {"column": columns},
        "options": {"createIfNotExists": true},
    });
    let first = json!({"limit": 1, "orderBy": true, "orderByColumn": "id", "orderByDirection": "ASC"});
    let taken = json!({
        "state": "pending", "holder": expression(&format!("{jobs}.item.json.holder")), "claimedAt": expression("$now.toISO()"),
        "reported": false, "items": expression(&format!("JSON.stringify({jobs}.item.json.items)")),
    });
    // A row is free while its state is `retry`, or has not been set.
    let is_free = json!({"keyName": "state", "condition": expression("$json.state === 'retry' ? 'eq' : 'isEmpty'"), "keyValue": "retry"});
    let old = [
        is(
            "updatedAt",
            "lt",
            expression(&format!("$now.minus({{ days: {KEPT_DAYS} }}).toISO()")),
        ),
        is("state", "neq", json!("review")),
    ];
    let stuck = [
        is(
            "claimedAt",
            "lt",
            expression(&format!("$now.minus({AGE_LIMIT}).toISO()")),
        ),
        is("state", "neq", json!("done")),
        is("state", "neq", json!("retry")),
        json!({"keyName": "reported", "condition": "isFalse"}),
    ];
    let outcome = json!({"state": expression("$json.state"), "results": expression("$json.results")});
    TableNodes {
        create: node(CREATE, "dataTable", 1.1, &create),
        claim: vec![
            rows(
                "Add claim",
                "upsert",
                json!([same("job")]),
                json!({"job": expression("$json.job")}),
            ),
            rows(FIND, "get", json!([same("job")]), first),
            rows(TAKE, "update", json!([same("id"), is_free]), taken),
            rows(
                "Check for other claims",
                "get",
                json!([same("job")]),
                json!({"returnAll": true}),
            ),
        ],
        own: rows(
            OWN,
            "get",
            json!([is("holder", "eq", expression(holder))]),
            json!({"returnAll": true}),
        ),
        save: rows(SAVE, "update", json!([same("job"), same("holder")]), outcome),
        earlier_calls: rows(
            EARLIER,
            "get",
            json!([is("job", "like", expression(tool)), is("state", "neq", json!("done"))]),
            json!({"returnAll": true}),
        ),
        sweep: vec![
            with(
                rows(PRUNE, "deleteRows", json!(old), Value::Null),
                &["alwaysOutputData"],
            ),
            with(
                rows(
                    MOVE,
                    "update",
                    json!(stuck),
                    json!({"state": "review", "reported": true}),
                ),
                &["executeOnce"],
            ),
        ],
    }
}

fn mapping(values: &Map<String, Value>) -> Value {
    let column = |(name, kind): &(&str, &str)| {
        json!({
            "id": name, "displayName": name, "type": if *kind == "date" { "dateTime" } else { kind }, "display": true,
            "required": false, "defaultMatch": false, "readOnly": false, "removed": !values.contains_key(*name),
        })
    };
    json!({"mappingMode": "defineBelow", "value": values, "matchingColumns": [], "schema": COLUMNS.iter().map(column).collect::<Value>()})
}

fn postgres(table: &str, jobs: &str, holder: &str, tool: &str, credential: &Value) -> TableNodes {
    let query = |name: &str, query: String, values: &str| {
        let mut options = json!({"queryBatching": "independently"});
        if !values.is_empty() {
            options["queryReplacement"] = json!(format!("={{{{ [{values}] }}}}"));
        }
        let mut node = node(
            name,
            "postgres",
            2.6,
            &json!({"operation": "executeQuery", "query": query, "options": options}),
        );
        node["credentials"] = json!({"postgres": credential});
        node
    };
    let create = format!(
        "CREATE TABLE IF NOT EXISTS {table} (\n  job text PRIMARY KEY, state text, holder text, claimed_at timestamptz, reported boolean,\n  \
         items text, results text, updated_at timestamptz NOT NULL DEFAULT now()\n)"
    );
    let find = format!(
        "INSERT INTO {table} (job) VALUES ($1)\nON CONFLICT (job) DO UPDATE SET updated_at = now()\nRETURNING *"
    );
    let take = format!(
        "UPDATE {table}\nSET state = 'pending', holder = $2, items = $3, claimed_at = now(), reported = false\n\
         WHERE job = $1 AND (state IS NULL OR state = 'retry')\nRETURNING *"
    );
    let save = format!("UPDATE {table} SET state = $3, results = $4 WHERE job = $1 AND holder = $2\nRETURNING *");
    let prune = format!(
        "DELETE FROM {table}\nWHERE updated_at < now() - interval '{KEPT_DAYS} days' AND state IS DISTINCT FROM 'review'"
    );
    let stuck = format!(
        "UPDATE {table} SET state = 'review', reported = true\n\
         WHERE claimed_at < now() - {AGE_LIMIT_IN_SQL} AND state IN ('pending', 'review') AND NOT reported\nRETURNING *"
    );
    TableNodes {
        create: query(CREATE, create, ""),
        claim: vec![
            query(FIND, find, "$json.job"),
            query(
                TAKE,
                take,
                &format!("$json.job, {jobs}.item.json.holder, JSON.stringify({jobs}.item.json.items)"),
            ),
        ],
        own: query(OWN, format!("SELECT * FROM {table} WHERE holder = $1"), holder),
        save: query(SAVE, save, "$json.job, $json.holder, $json.state, $json.results"),
        earlier_calls: query(
            EARLIER,
            format!("SELECT job, state, claimed_at FROM {table} WHERE job LIKE $1 AND state <> 'done'"),
            tool,
        ),
        sweep: vec![
            with(query(PRUNE, prune, ""), &["alwaysOutputData"]),
            with(query(MOVE, stuck, ""), &["executeOnce"]),
            // An update without rows gives an item, too.
            node(
                "Any stuck claims?",
                "filter",
                2.2,
                &json!({"conditions": equals("$json.state ?? ''", "review"), "options": {}}),
            ),
        ],
    }
}
