//! One SQL statement: its operation, its effect on the transaction, and whether it writes without reporting rows.

use std::sync::Arc;

use super::explain::Explain;
use super::value::SqlValue;
use super::word::SqlWord;
use crate::ledger::escape_non_utf8;

/// A statement of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Statement {
    /// The beginning of its text, without leading comments.
    pub(super) text: Arc<str>,
    /// Whether the text is only a part of it.
    pub(super) is_cut: bool,
    /// Whether a backslash escapes the next byte in each of its strings.
    pub(super) backslash_escapes: bool,
    /// The kind of statement.
    pub(super) kind: StatementKind,
    /// Whether it writes something that its tag does not count: a CTE that writes, `SELECT … INTO`, `CREATE … AS`, `EXPLAIN ANALYZE` of a
    /// write.
    pub(super) writes_uncounted: bool,
    /// The name of a savepoint or prepared statement in it.
    pub(super) name: Option<Box<str>>,
    /// Whether it has `DO UPDATE`, which may stand beyond the end of the text.
    pub(super) updates_on_conflict: bool,
    /// For an EXECUTE, the text of the statement that it runs.
    pub(super) prepared_text: Option<Arc<str>>,
    /// The ids of its parameters' types, as far as the client or the server has named them.
    pub(super) parameter_types: Arc<[u32]>,
    /// The values that are bound to it, if it writes.
    pub(super) parameters: Arc<[SqlValue]>,
}

/// The kinds of statements that the relay distinguishes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum StatementKind {
    Select,
    Insert,
    Update,
    Delete,
    Merge,
    Begin,
    Commit,
    Rollback,
    RollbackTo,
    Savepoint,
    Release,
    CopyFrom,
    CopyTo,
    Prepare(PreparedStatement),
    Execute,
    /// EXPLAIN ANALYZE of an EXECUTE, which writes if the prepared statement does.
    ExplainExecute,
    Deallocate,
    #[default]
    Other,
}

/// The kind of a statement inside PREPARE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PreparedStatement {
    Select,
    Insert,
    Update,
    Delete,
    Merge,
    Other,
}

impl Statement {
    /// Returns the operation for rules and counts.
    pub(super) fn operation(&self) -> &'static str {
        match self.kind {
            StatementKind::Select | StatementKind::CopyTo => "select",
            StatementKind::Insert | StatementKind::CopyFrom => "insert",
            StatementKind::Update => "update",
            StatementKind::Delete => "delete",
            StatementKind::Commit => "commit",
            _ => "other",
        }
    }

    /// Returns whether it only begins a transaction, which starts no attempt yet.
    pub(super) fn only_begins(&self) -> bool {
        self.kind == StatementKind::Begin
    }

    /// Returns whether its tag counts written rows, and `RETURNING` returns one row for each.
    pub(super) fn counts_rows(&self) -> bool {
        self.kind.counts_rows()
    }

    /// Returns whether it writes and returns rows, so that its portal can be suspended after everything was written.
    pub(super) fn may_pause(&self) -> bool {
        self.counts_rows() || self.writes_uncounted
    }

    /// Returns whether it may end a transaction.
    pub(super) fn ends_transaction(&self) -> bool {
        matches!(self.kind, StatementKind::Commit | StatementKind::Rollback)
    }

    /// Returns whether it only reads.
    pub(super) fn only_reads(&self) -> bool {
        matches!(
            self.kind,
            StatementKind::Select | StatementKind::CopyTo | StatementKind::Begin
        ) && !self.writes_uncounted
    }

    /// Returns the statement that `EXECUTE` or `EXPLAIN ANALYZE EXECUTE` runs, if `self` is the prepared one.
    pub(super) fn executed(&self, by: &Self) -> Self {
        let kind = match self.kind {
            StatementKind::Prepare(PreparedStatement::Select) => StatementKind::Select,
            StatementKind::Prepare(PreparedStatement::Insert) => StatementKind::Insert,
            StatementKind::Prepare(PreparedStatement::Update) => StatementKind::Update,
            StatementKind::Prepare(PreparedStatement::Delete) => StatementKind::Delete,
            StatementKind::Prepare(PreparedStatement::Merge) => StatementKind::Merge,
            StatementKind::Prepare(PreparedStatement::Other) => StatementKind::Other,
            kind => kind,
        };
        let (kind, writes_uncounted) = match by.kind {
            StatementKind::ExplainExecute => (StatementKind::Other, self.writes_uncounted || kind.counts_rows()),
            _ => (kind, self.writes_uncounted),
        };
        Self {
            is_cut: self.is_cut || by.is_cut,
            kind,
            writes_uncounted,
            name: None,
            updates_on_conflict: self.updates_on_conflict,
            prepared_text: Some(Arc::clone(&self.text)),
            ..by.clone()
        }
    }
}

impl StatementKind {
    fn counts_rows(self) -> bool {
        matches!(self, Self::Insert | Self::Update | Self::Delete | Self::Merge)
    }
}

/// One token of a text.
#[derive(Clone, Copy, Debug)]
pub(super) enum SqlToken<'a> {
    /// A word, a number, or the number of a parameter.
    Word(&'a [u8]),
    /// A name in double quotes.
    Name(&'a [u8]),
    /// The beginning of a string in single quotes.
    Text(&'a [u8]),
    /// Any other character.
    Symbol(u8),
}

/// The outer statement that contains this one.
#[derive(Clone, Debug, Default)]
enum OuterStatement {
    #[default]
    Nothing,
    Explain(Explain),
    /// PREPARE, with the name of the prepared statement.
    Prepare(Option<Box<str>>),
    /// The parentheses of a COPY.
    Copy,
}

/// A statement that is being parsed.
#[derive(Clone, Debug, Default)]
pub(super) struct StatementBuilder {
    begun: bool,
    outer: OuterStatement,
    depth: u32,
    /// The parenthesis depth of the first word: a query may begin with parentheses.
    base_depth: u32,
    /// The nesting depth inside `BEGIN ATOMIC`, the body of an SQL function, where a semicolon does not end the statement.
    atomic_depth: u32,
    first: SqlWord,
    /// The first of SELECT, INSERT, … outside all parentheses, ignoring names of CTEs.
    main_word: SqlWord,
    last: SqlWord,
    before_last: SqlWord,
    /// The number of tokens so far.
    tokens: u32,
    second: Option<Box<str>>,
    last_name: Option<Box<str>>,
    creates_routine: bool,
    writing_cte: bool,
    into: bool,
    to: bool,
    from: bool,
    two_phase: bool,
    updates_on_conflict: bool,
}

impl StatementBuilder {
    pub(super) fn has_begun(&self) -> bool {
        self.begun
    }

    pub(super) fn begin(&mut self) {
        self.begun = true;
    }

    /// Returns whether a semicolon would end the statement here.
    pub(super) fn may_end(&self) -> bool {
        self.depth == 0 && self.atomic_depth == 0
    }

    /// Adds the next token.
    pub(super) fn take(&mut self, token: SqlToken<'_>) {
        let is_option = match &mut self.outer {
            OuterStatement::Explain(explain) if self.first == SqlWord::None => explain.takes(token),
            _ => false,
        };
        self.tokens += u32::from(!is_option);
        let word = match token {
            SqlToken::Word(text) => SqlWord::of(text),
            SqlToken::Symbol(b'(') => SqlWord::Open,
            SqlToken::Symbol(b',') => SqlWord::Comma,
            // After a number, the dot is a part of it.
            SqlToken::Symbol(b'.') if self.last != SqlWord::Number => SqlWord::Dot,
            _ => SqlWord::Unknown,
        };
        let name = match token {
            SqlToken::Word(text) => Some(escape_non_utf8(text).to_lowercase()),
            SqlToken::Name(text) => Some(escape_non_utf8(text).into_owned()),
            _ => None,
        };
        if let Some(name) = name.filter(|_| self.takes_names()) {
            if self.tokens == 2 {
                self.second = Some(name.clone().into());
            }
            self.last_name = Some(name.into());
        }
        match token {
            SqlToken::Symbol(b'(') => self.depth += 1,
            SqlToken::Symbol(b')') => self.depth = self.depth.saturating_sub(1),
            _ if is_option => {}
            _ => self.word(word),
        }
        self.before_last = std::mem::replace(&mut self.last, word);
        if self.tokens == 0 {
            // The inner statement begins here, so no token comes before it.
            self.last = SqlWord::None;
        }
    }

    /// Returns whether names have to be remembered for this kind of statement.
    fn takes_names(&self) -> bool {
        use SqlWord::{Abort, Deallocate, Execute, None, Prepare, Release, Rollback, Savepoint};
        let first = self.first;
        matches!(
            first,
            Abort | Deallocate | Execute | None | Prepare | Release | Rollback | Savepoint
        )
    }

    /// Starts again with the inner statement.
    fn enter(&mut self, outer: OuterStatement) {
        *self = Self {
            begun: true,
            outer,
            depth: self.depth,
            ..Self::default()
        };
    }

    fn word(&mut self, word: SqlWord) {
        match (self.first, word) {
            (SqlWord::None, SqlWord::Explain) => return self.enter(OuterStatement::Explain(Explain::default())),
            (SqlWord::Prepare, SqlWord::As) if self.depth == self.base_depth => {
                let name = self.second.take();
                return self.enter(OuterStatement::Prepare(name));
            }
            (SqlWord::Copy, _) if self.tokens == 3 && self.last == SqlWord::Open => {
                self.enter(OuterStatement::Copy);
                self.tokens = 1;
            }
            _ => {}
        }
        if self.first == SqlWord::None {
            self.first = word;
            self.base_depth = self.depth;
        } else if matches!(self.last, SqlWord::As | SqlWord::Dot) {
            // This is a name, even if it looks like a keyword.
            return;
        }
        self.body_of_routine(word);
        // Only a CTE at the top level may write, and there `AS (` always begins a CTE until the statement proper begins.
        let begins_cte = self.last == SqlWord::Open && matches!(self.before_last, SqlWord::As | SqlWord::Materialized);
        if word.modifies() && begins_cte && self.main_word == SqlWord::None && self.depth == self.base_depth + 1 {
            self.writing_cte |= self.first == SqlWord::With;
        }
        if self.depth > self.base_depth {
            return;
        }
        // A CTE's name follows these words, and may look like a keyword: `WITH update AS (…)`.
        let names_cte = matches!(self.last, SqlWord::With | SqlWord::Recursive | SqlWord::Comma);
        if word.is_main() && self.main_word == SqlWord::None && self.first != SqlWord::Create && !names_cte {
            self.main_word = word;
        }
        self.into |= word == SqlWord::Into;
        self.two_phase |= word == SqlWord::Prepared;
        self.updates_on_conflict |= (self.last, word) == (SqlWord::Do, SqlWord::Update);
        match word {
            SqlWord::From if !self.to => self.from = true,
            SqlWord::To if !self.from => self.to = true,
            _ => {}
        }
    }

    fn body_of_routine(&mut self, word: SqlWord) {
        match word {
            SqlWord::Function | SqlWord::Procedure => self.creates_routine |= self.first == SqlWord::Create,
            SqlWord::Atomic if self.creates_routine && self.last == SqlWord::Begin => self.atomic_depth = 1,
            SqlWord::Case if self.atomic_depth > 0 => self.atomic_depth += 1,
            SqlWord::End => self.atomic_depth = self.atomic_depth.saturating_sub(1),
            _ => {}
        }
    }

    /// Ends the statement; none if it has no tokens.
    pub(super) fn finish(self, text: Arc<str>) -> Option<Statement> {
        if !self.begun {
            return None;
        }
        let kind = self.kind();
        let is_select = self.main_word == SqlWord::Select && matches!(self.first, SqlWord::Select | SqlWord::With);
        let writes_uncounted = self.first == SqlWord::Create || self.writing_cte || (is_select && self.into);
        let (kind, writes_uncounted) = match &self.outer {
            OuterStatement::Nothing => (kind, writes_uncounted),
            OuterStatement::Explain(Explain { analyze: false, .. }) => (StatementKind::Other, false),
            OuterStatement::Explain(_) if kind == StatementKind::Execute => (StatementKind::ExplainExecute, true),
            OuterStatement::Explain(_) => (StatementKind::Other, writes_uncounted || kind.counts_rows()),
            OuterStatement::Prepare(_) => (StatementKind::Prepare(prepared(kind)), writes_uncounted),
            OuterStatement::Copy => (StatementKind::CopyTo, writes_uncounted || kind.counts_rows()),
        };
        let name = match kind {
            StatementKind::Savepoint
            | StatementKind::Release
            | StatementKind::RollbackTo
            | StatementKind::Deallocate => self.last_name,
            StatementKind::Execute | StatementKind::ExplainExecute => self.second,
            StatementKind::Prepare(_) => match self.outer {
                OuterStatement::Prepare(name) => name,
                _ => None,
            },
            _ => None,
        };
        Some(Statement {
            text,
            kind,
            writes_uncounted,
            name,
            updates_on_conflict: self.updates_on_conflict,
            ..Statement::default()
        })
    }

    fn kind(&self) -> StatementKind {
        match self.first {
            SqlWord::With => main_verb(self.main_word),
            SqlWord::Select | SqlWord::Values | SqlWord::Table => StatementKind::Select,
            SqlWord::Insert | SqlWord::Update | SqlWord::Delete | SqlWord::Merge => main_verb(self.first),
            SqlWord::Begin | SqlWord::Start => StatementKind::Begin,
            // COMMIT PREPARED does not end a transaction of this session.
            SqlWord::Commit | SqlWord::End if !self.two_phase => StatementKind::Commit,
            SqlWord::Rollback | SqlWord::Abort if self.to => StatementKind::RollbackTo,
            SqlWord::Rollback | SqlWord::Abort if !self.two_phase => StatementKind::Rollback,
            SqlWord::Savepoint => StatementKind::Savepoint,
            SqlWord::Release => StatementKind::Release,
            SqlWord::Copy if self.from => StatementKind::CopyFrom,
            SqlWord::Copy => StatementKind::CopyTo,
            SqlWord::Execute => StatementKind::Execute,
            SqlWord::Deallocate => StatementKind::Deallocate,
            _ => StatementKind::Other,
        }
    }
}

fn main_verb(word: SqlWord) -> StatementKind {
    match word {
        SqlWord::Insert => StatementKind::Insert,
        SqlWord::Update => StatementKind::Update,
        SqlWord::Delete => StatementKind::Delete,
        SqlWord::Merge => StatementKind::Merge,
        SqlWord::Select | SqlWord::Values | SqlWord::Table => StatementKind::Select,
        _ => StatementKind::Other,
    }
}

fn prepared(kind: StatementKind) -> PreparedStatement {
    match kind {
        StatementKind::Insert => PreparedStatement::Insert,
        StatementKind::Update => PreparedStatement::Update,
        StatementKind::Delete => PreparedStatement::Delete,
        StatementKind::Merge => PreparedStatement::Merge,
        StatementKind::Select => PreparedStatement::Select,
        _ => PreparedStatement::Other,
    }
}
