//! The tables and columns that are read: all, or those that the user names.

use std::collections::BTreeMap;

use super::Column;

/// The most names that an error lists.
const MAX_LISTED: usize = 30;

/// The columns of each table.
type Tables = BTreeMap<String, Vec<Column>>;

/// Returns the columns to read, by table, and each name as the database spells it. A view is read only if it is named.
pub(super) fn select(catalog: Vec<Column>, names: &[String]) -> Result<(Tables, Vec<String>), String> {
    let mut tables: Tables = BTreeMap::new();
    for column in catalog {
        tables.entry(column.table.clone()).or_default().push(column);
    }
    let named: Vec<_> = names
        .iter()
        .map(|name| resolve(&tables, name))
        .collect::<Result<_, _>>()?;
    for (table, columns) in &mut tables {
        let own: Vec<_> = named.iter().filter(|name| name.table == *table).collect();
        // The primary key pairs the old rows with the new ones.
        columns.retain(|column| match names {
            [] => column.kind == "table",
            _ => (own.iter())
                .any(|name| column.key == "primary" || name.column.as_ref().is_none_or(|one| *one == column.name)),
        });
    }
    tables.retain(|_, columns| !columns.is_empty());
    Ok((tables, named.into_iter().map(|name| name.whole).collect()))
}

struct Named {
    table: String,
    column: Option<String>,
    /// Both, and any path into the column's JSON.
    whole: String,
}

fn resolve(tables: &Tables, name: &str) -> Result<Named, String> {
    let unquoted = name.replace(['"', '`'], "");
    let found = longest(tables.keys(), &unquoted).or_else(|| longest(tables.keys(), unquoted.strip_prefix("public.")?));
    let Some((table, rest)) = found else {
        return Err(format!(
            "--watch {name} names no table. The tables are: {}",
            listed(tables.keys())
        ));
    };
    let Some(rest) = rest.strip_prefix('.') else {
        return Ok(Named {
            table: table.clone(),
            column: None,
            whole: table.clone(),
        });
    };
    let columns = || tables[table].iter().map(|column| &column.name);
    let Some((column, path)) = longest(columns(), rest) else {
        return Err(format!(
            "--watch {name} names no column. Those of {table} are: {}",
            listed(columns())
        ));
    };
    Ok(Named {
        table: table.clone(),
        column: Some(column.clone()),
        whole: format!("{table}.{column}{path}"),
    })
}

/// Returns the longest of some names with which a dotted name begins, and the rest of that. Case only decides between equals.
fn longest<'k, 'n>(known: impl Iterator<Item = &'k String>, name: &'n str) -> Option<(&'k String, &'n str)> {
    let fitting = known.filter_map(|known| {
        let (start, rest) = name.split_at_checked(known.len())?;
        (start.eq_ignore_ascii_case(known) && (rest.is_empty() || rest.starts_with('.'))).then_some((known, rest))
    });
    fitting.max_by_key(|(known, _)| (known.len(), name.starts_with(*known)))
}

fn listed<'n>(names: impl Iterator<Item = &'n String>) -> String {
    let names: Vec<_> = names.map(String::as_str).collect();
    match names.len() {
        0 => "none".to_owned(),
        1..=MAX_LISTED => names.join(", "),
        all => format!("{} and {} more", names[..MAX_LISTED].join(", "), all - MAX_LISTED),
    }
}
