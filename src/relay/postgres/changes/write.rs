//! The clauses of INSERT, UPDATE, DELETE and MERGE, and the CTEs before them.

use super::tokens::{Token, split};

const VERBS: [&str; 7] = ["select", "values", "table", "insert", "update", "delete", "merge"];

/// A statement, split into its CTEs and its main part.
pub(super) struct Query<'t> {
    /// The name and the body of each CTE.
    pub(super) ctes: Vec<(&'t str, &'t [Token])>,
    pub(super) main: &'t [Token],
}

impl<'t> Query<'t> {
    pub(super) fn new(tokens: &'t [Token]) -> Self {
        let has_ctes = tokens.first().is_some_and(|first| first.is("with"));
        // A CTE's name may look like a verb.
        let begins_main = |pair: &[Token]| pair[1].is_any(&VERBS) && !pair[0].is_any(&["with", "recursive", ","]);
        let start = tokens.windows(2).position(begins_main).filter(|_| has_ctes);
        let (ctes, main) = tokens.split_at(start.map_or(0, |before| before + 1));
        let cte = |part: &'t [Token]| {
            let name = part.iter().find(|token| !token.is_any(&["with", "recursive"]))?;
            let body = part.iter().rfind(|token| matches!(token, Token::Parentheses(_)))?;
            Some((name.name()?, body.inner()))
        };
        Self {
            ctes: split(ctes, ",").filter_map(cte).collect(),
            main,
        }
    }

    /// Returns whether the main part has exactly one row for each row of this CTE, so that its row count is the CTE's too.
    pub(super) fn counts_rows_of(&self, cte: &str) -> bool {
        let Some(start) = self.main.iter().position(|token| token.is_any(&["select", "table"])) else {
            return false;
        };
        let (select, _) = cut(&self.main[start..], &["returning"]);
        match select {
            [table, name] => table.is("table") && name.name() == Some(cte),
            [columns @ .., from, name] => {
                // An aggregate has a row even if the CTE has none.
                let is_plain = !columns
                    .iter()
                    .any(|token| !token.inner().is_empty() || token.is("from"));
                is_plain && from.is("from") && name.name() == Some(cte)
            }
            _ => false,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Verb {
    Insert,
    /// `INSERT … ON CONFLICT DO NOTHING`.
    InsertIfNew,
    /// UPDATE, MERGE, or `INSERT … ON CONFLICT DO UPDATE`.
    #[default]
    Update,
    Delete,
}

/// A statement that writes to one table.
#[derive(Default)]
pub(super) struct Write<'t> {
    pub(super) verb: Verb,
    /// The parts of the table's name.
    pub(super) table: &'t [String],
    pub(super) alias: Option<&'t str>,
    /// Each column of SET with its expression.
    pub(super) assignments: Vec<(&'t str, &'t [Token])>,
    /// Each column of VALUES with its expression, row by row.
    pub(super) inserted: Vec<(&'t str, &'t [Token])>,
    /// The conditions or key values that select the rows.
    pub(super) keys: Vec<&'t [Token]>,
    /// What it may take values from: CTEs, FROM, USING, or the query of an INSERT.
    pub(super) sources: Vec<&'t [Token]>,
    /// Whether an existing row can take one of several branches of a MERGE.
    pub(super) has_branches: bool,
}

impl<'t> Write<'t> {
    /// Reads a statement that may use these CTEs; none if it writes nothing.
    pub(super) fn new(tokens: &'t [Token], ctes: &[(&'t str, &'t [Token])]) -> Option<Self> {
        let query = Query::new(tokens);
        let (verb, rest) = query.main.split_first()?;
        let start = rest.iter().position(|token| !token.is_any(&["into", "from", "only"]))?;
        let (table, rest) = rest[start..].split_first()?;
        let (rest, _) = cut(rest, &["returning"]);
        let mut write = Self {
            table: table.path(),
            sources: ctes.iter().chain(&query.ctes).map(|(_, body)| *body).collect(),
            ..Self::default()
        };
        match verb {
            _ if verb.is("insert") => write.read_insert(rest),
            _ if verb.is("update") => write.read_update(rest),
            _ if verb.is("merge") => write.read_merge(rest),
            _ if verb.is("delete") => write.verb = Verb::Delete,
            _ => return None,
        }
        Some(write)
    }

    fn read_update(&mut self, tokens: &'t [Token]) {
        let (alias, rest) = cut(tokens, &["set"]);
        let (rest, condition) = cut(rest, &["where"]);
        let (assignments, source) = cut(rest, &["from"]);
        self.alias = alias.last().and_then(Token::name);
        self.read_assignments(assignments);
        self.sources.push(source);
        self.keys.extend(split(condition, "and"));
    }

    fn read_merge(&mut self, tokens: &'t [Token]) {
        let (alias, rest) = cut(tokens, &["using"]);
        let (source, branches) = cut(rest, &["when"]);
        self.alias = alias.last().and_then(Token::name);
        self.sources.push(source);
        self.keys.extend(split(cut(source, &["on"]).1, "and"));
        let actions = split(branches, "when").map(|branch| cut(branch, &["then"]).1);
        let changes = |action: &&[Token]| action.first().is_some_and(|verb| verb.is_any(&["update", "delete"]));
        let actions: Vec<_> = actions.filter(changes).collect();
        self.has_branches = actions.len() > 1;
        for action in actions {
            self.read_assignments(cut(action, &["set"]).1);
        }
    }

    fn read_insert(&mut self, mut tokens: &'t [Token]) {
        if let [first, alias, rest @ ..] = tokens
            && first.is("as")
        {
            (self.alias, tokens) = (alias.name(), rest);
        }
        let conflict = tokens
            .windows(2)
            .position(|pair| pair[0].is("on") && pair[1].is("conflict"));
        let (source, conflict) = tokens.split_at(conflict.unwrap_or(tokens.len()));
        self.sources.push(source);
        if let [Token::Parentheses(columns), values, rows @ ..] = source
            && values.is("values")
        {
            for row in rows.iter().filter(|row| !row.is(",")) {
                self.inserted.extend(names(columns).zip(split(row.inner(), ",")));
            }
        }
        let (target, action) = cut(conflict, &["do"]);
        self.read_assignments(cut(cut(action, &["set"]).1, &["where"]).0);
        self.verb = match action.first() {
            None => Verb::Insert,
            Some(action) if action.is("update") => Verb::Update,
            Some(_) => Verb::InsertIfNew,
        };
        let unique: Vec<_> = target.iter().flat_map(|token| names(token.inner())).collect();
        let keys = self.inserted.iter().filter(|(column, _)| unique.contains(column));
        self.keys.extend(keys.map(|(_, value)| *value));
    }

    fn read_assignments(&mut self, tokens: &'t [Token]) {
        for assignment in split(tokens, ",") {
            let (target, value) = cut(assignment, &["="]);
            let [Token::Parentheses(columns)] = target else {
                self.assignments.extend(names(target).map(|column| (column, value)));
                continue;
            };
            // `(a, b) = ROW(1, 2)` has a value for each column, and `(a, b) = (SELECT …)` has one for all.
            let row = value.last().map_or(value, Token::inner);
            if is_query(row) {
                self.assignments.extend(names(columns).map(|column| (column, value)));
            } else {
                self.assignments.extend(names(columns).zip(split(row, ",")));
            }
        }
    }
}

/// Returns whether these tokens are a subquery.
pub(super) fn is_query(tokens: &[Token]) -> bool {
    tokens
        .first()
        .is_some_and(|first| first.is("with") || first.is_any(&VERBS))
}

/// Splits at the first of these keywords, which belongs to neither part. Without one, the second part is empty.
pub(super) fn cut<'t>(tokens: &'t [Token], keywords: &[&str]) -> (&'t [Token], &'t [Token]) {
    // The FROM of `IS DISTINCT FROM` begins no clause.
    let is_keyword =
        |at: &usize| tokens[*at].is_any(keywords) && !tokens[..*at].last().is_some_and(|last| last.is("distinct"));
    match (0..tokens.len()).find(is_keyword) {
        Some(at) => (&tokens[..at], &tokens[at + 1..]),
        None => (tokens, &[]),
    }
}

/// Lists the columns of a list. In `address.city`, the column is `address`.
fn names(list: &[Token]) -> impl Iterator<Item = &str> {
    split(list, ",").filter_map(|item| Some(item.first()?.path().first()?.as_str()))
}
