//! The nodes that read and write claims, for n8n's Data Tables and for PostgreSQL.

use serde_json::{Map, Value, json};

use super::canvas::node;
use super::parameters::equals;
use super::table_name::TableName;
use crate::n8n::model::{AGE_LIMIT, AGE_LIMIT_IN_SQL, TABLE_PREFIX};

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

/// The table of one workflow's claims.
#[derive(Clone, Debug)]
pub(crate) struct ClaimTable {
    pub(crate) store: Store,
    pub(crate) name: TableName,
    /// For how many days a finished job is remembered after its event last came.
    pub(crate) kept_days: u64,
}

/// The nodes for one table. Each list is a chain.
pub(super) struct TableNodes {
    /// They end with the rows that are pending or in review.
    pub(super) open: Vec<Value>,
    /// They get the name of a job, and give its row. They add one if there is none.
    pub(super) find: Vec<Value>,
    /// They write `values` if the row is still as it was `seen`, and then give the job's rows.
    pub(super) update: Vec<Value>,
    /// They end with the rows that a person has not been told about.
    pub(super) sweep: Vec<Value>,
    /// The table's name for a message, which may have an expression.
    pub(super) name: String,
}

const FIND: &str = "Find claim";
/// The node that lists the Data Tables of claims.
pub(super) const FIND_TABLE: &str = "Find claims table";
const CREATE: &str = "Create claims table";
const OPEN: &str = "Find unfinished jobs";
const UPDATE: &str = "Update claim";
const PRUNE: &str = "Prune old claims";
const MOVE: &str = "Move stuck claims to review";

fn with(mut node: Value, settings: &[&str]) -> Value {
    settings.iter().for_each(|setting| node[*setting] = json!(true));
    node
}

/// Lets a node run once, and go on even if it gives nothing.
fn once(node: Value) -> Value {
    with(node, &["executeOnce", "alwaysOutputData"])
}

fn expression(code: &str) -> Value {
    json!(format!("={{{{ {code} }}}}"))
}

/// Returns the JavaScript for the new value of a column.
fn new_value(column: &str) -> String {
    format!("$json.values.{column} ?? null")
}

impl ClaimTable {
    /// `tables` is the expression for `FIND_TABLE`.
    pub(super) fn nodes(&self, tables: &str) -> TableNodes {
        match &self.store {
            Store::DataTable => self.data_table(tables),
            Store::Postgres(credential) => self.postgres(credential),
        }
    }

    /// Returns what people call it.
    pub(crate) fn title(&self) -> String {
        match self.store {
            Store::DataTable => format!("the Data Table {}", self.name.own),
            Store::Postgres(_) => format!("the PostgreSQL table {}", self.name.own),
        }
    }

    /// Returns the SQL that creates it, if it is in PostgreSQL.
    pub(crate) fn statement(&self) -> Option<String> {
        matches!(self.store, Store::Postgres(_)).then(|| {
            format!(
                "CREATE TABLE {} (job text PRIMARY KEY, state text, holder text, claimed_at timestamptz, reported boolean, \
                 items text, results text, updated_at timestamptz NOT NULL DEFAULT now());",
                self.name.own
            )
        })
    }

    /// A Data Table has no unique column. So each execution adds a row if it sees none, all compete for the first one, and the winner
    /// checks that nobody has taken a row that it could not see yet.
    fn data_table(&self, tables: &str) -> TableNodes {
        // A table that is chosen by name is any whose name contains that one.
        let named = |name: &String| format!("{tables}.all().find(table => table.json.name === '{name}')");
        let choices: Vec<_> = self.name.former.iter().chain([&self.name.own]).map(named).collect();
        let table = format!("({}).json", choices.join(" ?? "));
        let id = format!("{table}.id");
        let rows = |name: &str, operation: &str, conditions: Value, values: Value| {
            let mut parameters = json!({
                "operation": operation, "dataTableId": {"__rl": true, "mode": "id", "value": expression(&id)},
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
        let of_job = || json!([is("job", "eq", expression("$json.job"))]);
        let is_still = |column: &str| {
            let condition = format!("={{{{ $json.seen.{column} ? 'eq' : 'isEmpty' }}}}");
            is(column, &condition, expression(&format!("$json.seen.{column}")))
        };
        let unchanged = json!([
            is("id", "eq", expression("$json.seen.id")),
            is_still("state"),
            is_still("holder"),
        ]);
        let values = COLUMNS[1..].iter();
        let values = values.map(|(column, _)| (*column, expression(&new_value(column))));
        let before = |age: &str| expression(&format!("$now.minus({age}).toISO()"));
        let old = json!([
            is("updatedAt", "lt", before(&format!("{{ days: {} }}", self.kept_days))),
            is("state", "neq", json!("review")),
        ]);
        let stuck = json!([
            is("claimedAt", "lt", before(AGE_LIMIT)),
            is("state", "neq", json!("done")),
            is("state", "neq", json!("retry")),
            {"keyName": "reported", "condition": "isFalse"},
        ]);
        let unfinished = json!([is("state", "eq", json!("pending")), is("state", "eq", json!("review"))]);
        let (all, reported) = (json!({"returnAll": true}), json!({"state": "review", "reported": true}));
        let first = json!({"limit": 1, "orderBy": true, "orderByColumn": "id", "orderByDirection": "ASC"});
        let any = json!({"returnAll": true, "matchType": "anyCondition"});
        let [create, find_table] = self.data_table_lookup();
        TableNodes {
            open: vec![create, find_table, once(rows(OPEN, "get", unfinished, any))],
            name: format!("{{{{ {table}.name }}}}"),
            find: vec![
                rows("Add claim", "upsert", of_job(), json!({"job": expression("$json.job")})),
                rows(FIND, "get", of_job(), first),
            ],
            update: vec![
                rows(UPDATE, "update", unchanged, values.collect()),
                rows("Check for other claims", "get", of_job(), all),
            ],
            sweep: vec![
                once(rows(PRUNE, "deleteRows", old, Value::Null)),
                with(rows(MOVE, "update", stuck, reported), &["executeOnce"]),
            ],
        }
    }

    fn data_table_lookup(&self) -> [Value; 2] {
        let columns = COLUMNS.map(|(name, kind)| json!({"name": name, "type": kind}));
        let create = json!({
            "resource": "table", "operation": "create", "tableName": self.name.own, "columns": {"column": columns},
            "options": {"createIfNotExists": true},
        });
        let mut create = once(node(CREATE, "dataTable", 1.1, &create));
        // It fails if another execution creates the table at the same moment, or if a table with a longer name hides it.
        create["onError"] = json!("continueRegularOutput");
        let list = json!({"resource": "table", "operation": "list", "options": {"filterName": TABLE_PREFIX}});
        [create, once(node(FIND_TABLE, "dataTable", 1.1, &list))]
    }

    fn postgres(&self, credential: &Value) -> TableNodes {
        let query = |name: &str, query: String, values: &str| {
            let mut options = json!({"queryBatching": "independently"});
            if !values.is_empty() {
                options["queryReplacement"] = expression(&format!("[{values}]"));
            }
            let parameters = json!({"operation": "executeQuery", "query": query, "options": options});
            let mut node = node(name, "postgres", 2.6, &parameters);
            node["credentials"] = json!({"postgres": credential});
            node
        };
        let (table, statement) = (&self.name.own, self.statement().unwrap_or_default());
        let statement = match &self.name.former {
            Some(former) => format!(
                "IF to_regclass(''{former}'') IS NOT NULL THEN\n      CREATE VIEW {table} AS SELECT * FROM {former};\n    \
                 ELSE\n      {statement}\n    END IF;"
            ),
            None => statement,
        };
        // IF NOT EXISTS would need the right to create tables even if this one exists.
        let create = format!("DO 'BEGIN\n  IF to_regclass(''{table}'') IS NULL THEN\n    {statement}\n  END IF;\nEND'");
        let open = format!("SELECT *, claimed_at AS \"claimedAt\" FROM {table} WHERE state IN ('pending', 'review')");
        let find = format!(
            "INSERT INTO {table} (job) VALUES ($1)\nON CONFLICT (job) DO UPDATE SET updated_at = now()\n\
             RETURNING *, claimed_at AS \"claimedAt\""
        );
        let change = format!(
            "UPDATE {table}\nSET state = $4, holder = $5, claimed_at = $6, reported = $7, items = $8, results = $9\n\
             WHERE job = $1 AND coalesce(state, '') = $2 AND coalesce(holder, '') = $3\nRETURNING *"
        );
        let seen = ["$json.job", "$json.seen.state ?? ''", "$json.seen.holder ?? ''"];
        let mut values = Vec::from(seen.map(str::to_owned));
        values.extend(COLUMNS[1..].iter().map(|(column, _)| new_value(column)));
        let prune = format!(
            "DELETE FROM {table}\nWHERE updated_at < now() - interval '{} days' AND state IS DISTINCT FROM 'review'",
            self.kept_days
        );
        let stuck = format!(
            "UPDATE {table} SET state = 'review', reported = true\n\
             WHERE claimed_at < now() - {AGE_LIMIT_IN_SQL} AND state IN ('pending', 'review') AND NOT reported\nRETURNING *"
        );
        // An update without rows gives an item, too.
        let has_row = json!({"conditions": equals("$json.state ?? ''", "review"), "options": {}});
        TableNodes {
            // Of several first executions at once, only one creates the table.
            open: vec![
                with(once(query(CREATE, create, "")), &["retryOnFail"]),
                once(query(OPEN, open, "")),
            ],
            name: table.clone(),
            find: vec![query(FIND, find, "$json.job")],
            update: vec![query(UPDATE, change, &values.join(",\n  "))],
            sweep: vec![
                once(query(PRUNE, prune, "")),
                with(query(MOVE, stuck, ""), &["executeOnce"]),
                node("Any stuck claims?", "filter", 2.2, &has_row),
            ],
        }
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
