//! A scanner that splits SQL text into statements, byte by byte.

use super::password;
use super::statement::{SqlToken, Statement, StatementBuilder};

/// The number of bytes of a statement's text that are stored.
const MAX_STATEMENT_TEXT: usize = 16 << 10;
/// The number of bytes of a word that are stored. PostgreSQL itself cuts names after 63 bytes.
const MAX_WORD_LENGTH: usize = 63;

/// A scanner that splits the text of a message into statements as the server does. Its memory is bounded.
#[derive(Debug)]
pub(super) struct StatementScanner {
    state: ScannerState,
    /// Whether a backslash escapes the next byte in every string (`standard_conforming_strings` is off).
    backslash_escapes: bool,
    word: Vec<u8>,
    /// The beginning of the statement's text, without leading comments.
    text: Vec<u8>,
    builder: StatementBuilder,
}

/// Where in the text the scanner is.
#[derive(Debug)]
enum ScannerState {
    BetweenTokens,
    /// In a keyword, a number or a name without quotes.
    Word,
    /// In a string: `'…'`.
    Quoted {
        /// Whether a backslash escapes the next byte.
        escapes: bool,
        after_backslash: bool,
    },
    /// After a `'` in a string. The string continues if another `'` follows, also after whitespace.
    AfterQuote {
        escapes: bool,
    },
    /// In a name with double quotes: `"…"`.
    Name,
    /// In a comment that begins with `--`.
    LineComment,
    /// In a comment between `/*` and `*/`. Such comments can be nested.
    Comment {
        depth: u32,
        /// The previous byte.
        before: u8,
    },
    /// In the opening `$tag$` of a dollar-quoted string.
    DollarTag(Vec<u8>),
    /// In a dollar-quoted string: `$tag$…$tag$`.
    Dollar {
        tag: Vec<u8>,
        /// How many bytes of the closing `$tag$` were read.
        matched: usize,
    },
    /// After a `-` or `/`, which may begin a comment.
    PossibleComment(u8),
}

impl StatementScanner {
    /// Creates a scanner for a new text.
    pub(super) fn new(backslash_escapes: bool) -> Self {
        Self {
            state: ScannerState::BetweenTokens,
            backslash_escapes,
            word: Vec::new(),
            text: Vec::new(),
            builder: StatementBuilder::default(),
        }
    }

    /// Reads a piece of the text; passes each statement that ends in it to `done`.
    pub(super) fn feed(&mut self, piece: &[u8], mut done: impl FnMut(Statement)) {
        for &byte in piece {
            if let Some(statement) = self.step(byte) {
                done(statement);
            }
        }
    }

    /// Returns the unfinished statement, as far as it was read.
    pub(super) fn unfinished_statement(&self) -> Option<Statement> {
        let mut builder = self.builder.clone();
        if let Some(token) = last_token(&self.state, &self.word) {
            builder.take(token);
        }
        self.statement(builder)
    }

    /// Ends the text and returns its last statement, if there is one.
    pub(super) fn finish(mut self) -> Option<Statement> {
        self.end_word();
        self.end_statement()
    }

    fn step(&mut self, byte: u8) -> Option<Statement> {
        if self.builder.has_begun() && self.text.len() < MAX_STATEMENT_TEXT {
            self.text.push(byte);
        }
        match &mut self.state {
            ScannerState::Quoted {
                escapes,
                after_backslash,
            } => {
                if *after_backslash {
                    *after_backslash = false;
                } else if *escapes && byte == b'\\' {
                    *after_backslash = true;
                } else if byte == b'\'' {
                    self.state = ScannerState::AfterQuote { escapes: *escapes };
                } else {
                    self.push_to_word(byte);
                }
            }
            ScannerState::AfterQuote { escapes } => {
                let escapes = *escapes;
                if byte == b'\'' {
                    self.begin_string(escapes);
                } else if !byte.is_ascii_whitespace() {
                    self.end_word();
                    self.state = ScannerState::BetweenTokens;
                    return self.read_between_tokens(byte);
                }
            }
            ScannerState::Name if byte == b'"' => {
                self.builder.take(SqlToken::Name(&self.word));
                self.word.clear();
                self.state = ScannerState::BetweenTokens;
            }
            ScannerState::Name => self.push_to_word(byte),
            ScannerState::LineComment => {
                if byte == b'\n' {
                    self.state = ScannerState::BetweenTokens;
                }
            }
            ScannerState::Comment { depth, before } => {
                let pair = (std::mem::replace(before, byte), byte);
                match pair {
                    (b'*', b'/') if *depth == 1 => self.state = ScannerState::BetweenTokens,
                    (b'*', b'/') => (*depth, *before) = (*depth - 1, 0),
                    (b'/', b'*') => (*depth, *before) = (*depth + 1, 0),
                    _ => {}
                }
            }
            ScannerState::Dollar { tag, matched } => {
                *matched = match (byte, *matched) {
                    (b'$', n) if n == tag.len() + 1 => {
                        self.state = ScannerState::BetweenTokens;
                        return None;
                    }
                    (b'$', _) => 1,
                    (byte, n) if n > 0 && tag.get(n - 1) == Some(&byte) => n + 1,
                    _ => 0,
                };
            }
            ScannerState::DollarTag(tag) => match byte {
                b'$' => {
                    let tag = std::mem::take(tag);
                    self.state = ScannerState::Dollar { tag, matched: 0 };
                }
                _ if is_word(byte) && !(tag.is_empty() && byte.is_ascii_digit()) && tag.len() < MAX_WORD_LENGTH => {
                    tag.push(byte);
                }
                _ => {
                    self.state = ScannerState::BetweenTokens;
                    return self.read_between_tokens(byte);
                }
            },
            ScannerState::PossibleComment(first) => {
                let pair = (*first, byte);
                match pair {
                    (b'-', b'-') => self.state = ScannerState::LineComment,
                    (b'/', b'*') => self.state = ScannerState::Comment { depth: 1, before: 0 },
                    _ => {
                        self.begin(byte);
                        self.builder.take(SqlToken::Symbol(pair.0));
                        self.state = ScannerState::BetweenTokens;
                        return self.read_between_tokens(byte);
                    }
                }
            }
            ScannerState::Word if is_word(byte) || byte == b'$' => self.push_to_word(byte),
            ScannerState::Word => {
                if byte == b'\'' && self.word.eq_ignore_ascii_case(b"e") {
                    self.word.clear();
                    self.begin_string(true);
                    return None;
                }
                self.end_word();
                self.state = ScannerState::BetweenTokens;
                return self.read_between_tokens(byte);
            }
            ScannerState::BetweenTokens => return self.read_between_tokens(byte),
        }
        None
    }

    /// Reads a byte between two tokens. It may begin the next one, or end the statement.
    fn read_between_tokens(&mut self, byte: u8) -> Option<Statement> {
        match byte {
            b'-' | b'/' => self.state = ScannerState::PossibleComment(byte),
            b';' if self.builder.may_end() => {
                if self.text.last() == Some(&b';') {
                    self.text.pop();
                }
                return self.end_statement();
            }
            _ if byte.is_ascii_whitespace() || byte == 0 => {}
            _ => {
                self.begin(byte);
                match byte {
                    b'\'' => {
                        self.begin_string(self.backslash_escapes);
                    }
                    b'"' => self.state = ScannerState::Name,
                    b'$' => self.state = ScannerState::DollarTag(Vec::new()),
                    _ if is_word(byte) => {
                        self.push_to_word(byte);
                        self.state = ScannerState::Word;
                    }
                    _ => self.builder.take(SqlToken::Symbol(byte)),
                }
            }
        }
        None
    }

    /// Starts to keep the text at the first token, so that leading comments are left out.
    fn begin(&mut self, byte: u8) {
        if !self.builder.has_begun() {
            self.builder.begin();
            self.text.push(byte);
        }
    }

    fn begin_string(&mut self, escapes: bool) {
        self.state = ScannerState::Quoted {
            escapes,
            after_backslash: false,
        };
    }

    fn push_to_word(&mut self, byte: u8) {
        if self.word.len() < MAX_WORD_LENGTH {
            self.word.push(byte);
        }
    }

    fn end_word(&mut self) {
        if let Some(token) = last_token(&self.state, &self.word) {
            self.builder.take(token);
            self.word.clear();
        }
    }

    fn end_statement(&mut self) -> Option<Statement> {
        let builder = std::mem::take(&mut self.builder);
        let statement = self.statement(builder);
        self.text.clear();
        statement
    }

    fn statement(&self, builder: StatementBuilder) -> Option<Statement> {
        let text = password::clean(&String::from_utf8_lossy(self.text.trim_ascii_end()));
        Some(Statement {
            is_cut: self.text.len() >= MAX_STATEMENT_TEXT,
            backslash_escapes: self.backslash_escapes,
            ..builder.finish(text.into())?
        })
    }
}

/// Returns the token at the end of the text. Without a next byte, the scanner has not noticed that it is complete.
fn last_token<'a>(state: &ScannerState, word: &'a [u8]) -> Option<SqlToken<'a>> {
    match state {
        ScannerState::Word => Some(SqlToken::Word(word)),
        ScannerState::AfterQuote { .. } => Some(SqlToken::Text(word)),
        _ => None,
    }
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte >= 0x80
}
