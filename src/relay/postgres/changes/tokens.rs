//! The text of one statement as a tree of tokens, with its parameters filled in.

use super::super::value::SqlValue;

/// The deepest nesting that is read.
const MAX_DEPTH: usize = 64;
const OPERATOR_CHARACTERS: &str = "+-*/<>=~!@#%^&|`?";
/// The words that continue the name of a type, as in `double precision`.
const TYPE_WORDS: [&str; 6] = ["precision", "varying", "with", "without", "time", "zone"];

/// A part of a statement. Words and names are in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// A keyword, or a name without quotes and qualifier.
    Word(String),
    /// The parts of a quoted or qualified name.
    Name(Vec<String>),
    Value(SqlValue),
    /// An operator or a comma.
    Symbol(String),
    /// `::` with the name of its type.
    Cast(String),
    Parentheses(Vec<Token>),
    Brackets(Vec<Token>),
    /// What stands between CASE and END.
    Case(Vec<Token>),
}

impl Token {
    /// Returns whether it is this keyword or symbol.
    pub(super) fn is(&self, text: &str) -> bool {
        matches!(self, Self::Word(own) | Self::Symbol(own) if own == text)
    }

    pub(super) fn is_any(&self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.is(text))
    }

    /// Returns the parts of its name; none if it is no name.
    pub(super) fn path(&self) -> &[String] {
        match self {
            Self::Word(word) => std::slice::from_ref(word),
            Self::Name(parts) => parts,
            _ => &[],
        }
    }

    /// Returns its name without the qualifier.
    pub(super) fn name(&self) -> Option<&str> {
        self.path().last().map(String::as_str)
    }

    /// Returns the tokens inside it.
    pub(super) fn inner(&self) -> &[Self] {
        match self {
            Self::Parentheses(inner) | Self::Brackets(inner) | Self::Case(inner) => inner,
            _ => &[],
        }
    }
}

/// Lists the tokens at all depths.
pub(super) fn flattened(tokens: &[Token]) -> Vec<&Token> {
    let with_inner = |token| std::iter::once(token).chain(flattened(Token::inner(token)));
    tokens.iter().flat_map(with_inner).collect()
}

/// Lists the values at all depths.
pub(super) fn values(tokens: &[Token]) -> impl Iterator<Item = SqlValue> {
    flattened(tokens).into_iter().filter_map(|token| match token {
        Token::Value(value) => Some(*value),
        _ => None,
    })
}

/// Splits at a keyword or symbol of the outermost level.
pub(super) fn split<'t>(tokens: &'t [Token], separator: &'static str) -> impl Iterator<Item = &'t [Token]> {
    tokens.split(move |token| token.is(separator))
}

/// Reads a statement; `parameters` stand for `$1`, `$2` and so on. Returns none if it is incomplete or nested too deeply.
pub(super) fn read(text: &str, parameters: &[Token], backslash_escapes: bool) -> Option<Vec<Token>> {
    let mut lexer = Lexer {
        rest: text,
        parameters,
        backslash_escapes,
    };
    lexer.until("", 0)
}

struct Lexer<'t> {
    rest: &'t str,
    parameters: &'t [Token],
    backslash_escapes: bool,
}

impl<'t> Lexer<'t> {
    /// Reads tokens up to a closing sign, or to the end of the text if that sign is empty.
    fn until(&mut self, closing: &str, depth: usize) -> Option<Vec<Token>> {
        if depth >= MAX_DEPTH {
            return None;
        }
        let mut tokens = Vec::new();
        loop {
            self.skip_blanks();
            if self.rest.is_empty() {
                return closing.is_empty().then_some(tokens);
            }
            let token = self.token()?;
            // After AS, even CASE and END are names.
            let is_label = tokens.last().is_some_and(|last: &Token| last.is("as")) && token.name().is_some();
            tokens.push(match token {
                _ if is_label => token,
                _ if token.is(closing) => return Some(tokens),
                _ if token.is("(") => Token::Parentheses(self.until(")", depth + 1)?),
                _ if token.is("[") => Token::Brackets(self.until("]", depth + 1)?),
                _ if token.is("case") => Token::Case(self.until("end", depth + 1)?),
                _ => token,
            });
        }
    }

    fn token(&mut self) -> Option<Token> {
        let value = |text: &str| Token::Value(SqlValue::from_text(text));
        Some(match self.rest.as_bytes() {
            [b'\'', ..] => value(&self.quoted('\'', self.backslash_escapes)?),
            [b'e' | b'E', b'\'', ..] => {
                self.take(1);
                value(&self.quoted('\'', true)?)
            }
            [b'$', b'0'..=b'9', ..] => {
                self.take(1);
                let number: usize = self.take_while(|c| c.is_ascii_digit()).parse().ok()?;
                let given = self.parameters.get(number.checked_sub(1)?);
                given.cloned().unwrap_or(Token::Value(SqlValue::Unseen))
            }
            [b'$', ..] => {
                let tag = self.take(self.rest[1..].find('$')? + 2);
                let (text, rest) = self.rest.split_once(tag)?;
                self.rest = rest;
                value(text)
            }
            [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => value(self.take_while(|c| is_word(c) || c == '.')),
            [b':', b':', ..] => self.cast()?,
            _ if self.rest.starts_with(|c| is_word(c) || c == '"') => match self.name()? {
                null if null.is("null") => Token::Value(SqlValue::Null),
                name => name,
            },
            _ => Token::Symbol(self.symbol().to_owned()),
        })
    }

    fn name(&mut self) -> Option<Token> {
        let (mut parts, mut is_quoted) = (Vec::new(), false);
        loop {
            parts.push(if self.rest.starts_with('"') {
                is_quoted = true;
                self.quoted('"', false)?.to_lowercase()
            } else {
                self.take_while(|c| is_word(c) || c == '$').to_lowercase()
            });
            self.skip_blanks();
            match self.rest.strip_prefix('.').map(str::trim_start) {
                Some(rest) if rest.starts_with(|c: char| c == '"' || (is_word(c) && !c.is_ascii_digit())) => {
                    self.rest = rest
                }
                _ if is_quoted || parts.len() > 1 => return Some(Token::Name(parts)),
                _ => return parts.pop().map(Token::Word),
            }
        }
    }

    fn cast(&mut self) -> Option<Token> {
        self.take(2);
        self.skip_blanks();
        let name = self.name()?.name()?.to_owned();
        loop {
            self.skip_blanks();
            let word = self.rest.split(|c| !is_word(c)).next().unwrap_or_default();
            let length = match self.rest.as_bytes() {
                [b'(', ..] => self.rest.find(')')? + 1,
                [b'[', ..] => self.rest.find(']')? + 1,
                _ if TYPE_WORDS.iter().any(|known| word.eq_ignore_ascii_case(known)) => word.len(),
                _ => return Some(Token::Cast(name)),
            };
            self.take(length);
        }
    }

    /// Reads an operator as the server does: `=-` is two operators, and `#-` is one.
    fn symbol(&mut self) -> &'t str {
        let all = self.rest.split(|c| !OPERATOR_CHARACTERS.contains(c)).next();
        let all = all.unwrap_or_default();
        let comment = [all.find("--"), all.find("/*")].into_iter().flatten().min();
        let mut operator = &all[..comment.unwrap_or(all.len())];
        if operator.chars().all(|c| "+-*/<>=".contains(c)) {
            operator = operator.trim_end_matches(['+', '-']);
        }
        self.take(operator.len().max(1))
    }

    /// Reads a text in quotes, in which a doubled quote stands for one.
    fn quoted(&mut self, quote: char, has_escapes: bool) -> Option<String> {
        let mut characters = self.rest[1..].chars();
        let mut text = String::new();
        loop {
            text.push(match characters.next()? {
                '\\' if has_escapes => characters.next()?,
                own if own != quote => own,
                _ if characters.as_str().starts_with(quote) => characters.next()?,
                _ => break,
            });
        }
        self.rest = characters.as_str();
        Some(text)
    }

    /// Steps over white space and comments.
    fn skip_blanks(&mut self) {
        let mut open_comments = 0_usize;
        loop {
            match self.rest.as_bytes() {
                [b'/', b'*', ..] => {
                    open_comments += 1;
                    self.take(2)
                }
                [b'*', b'/', ..] if open_comments > 0 => {
                    open_comments -= 1;
                    self.take(2)
                }
                [b'-', b'-', ..] if open_comments == 0 => self.take_while(|c| c != '\n'),
                [first, ..] if open_comments > 0 || first.is_ascii_whitespace() => {
                    self.take(self.rest.ceil_char_boundary(1))
                }
                _ => return,
            };
        }
    }

    fn take(&mut self, length: usize) -> &'t str {
        let taken;
        (taken, self.rest) = self.rest.split_at(length);
        taken
    }

    fn take_while(&mut self, is_wanted: impl Fn(char) -> bool) -> &'t str {
        self.take(self.rest.find(|c| !is_wanted(c)).unwrap_or(self.rest.len()))
    }
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_' || !character.is_ascii()
}
