//! Makes a source safe to compile. The compiler recurses once for each operator, and computes constant expressions without any limit.

use minijinja::machinery::{Token, tokenize};
use minijinja::{Error, ErrorKind};

/// The most operators that depend on each other in one expression, and the most `elif` branches of a template. It protects the stack.
const MAX_CHAIN: usize = 400;
/// A factor of 1 that is not a constant. With it, a product is computed when the template runs, where it is checked.
const RUNTIME_FACTOR: &str = "* (1 | int) ";

/// What a source is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Template,
    Expression,
}

/// Returns a source with the same meaning and the same lines, in which no product is constant.
///
/// # Errors
///
/// Fails if the source has a chain of operators or branches that is too long.
pub(super) fn prepare(source: &str, kind: Kind) -> Result<String, Error> {
    let (mut prepared, mut copied) = (String::new(), 0);
    let mut chains = Chains::default();
    let mut starts_argument = false;
    let tokens = tokenize(source, kind == Kind::Expression, Default::default(), Default::default());
    // The parser reports a wrong token, with its line.
    for (token, span) in tokens.map_while(Result::ok) {
        // At the start of an argument, `*` unpacks a list.
        if matches!(token, Token::Mul) && !starts_argument {
            let position = span.start_offset as usize;
            prepared.extend([&source[copied..position], RUNTIME_FACTOR]);
            copied = position;
        }
        starts_argument = matches!(token, Token::ParenOpen | Token::Comma);
        chains.add(&token);
        if chains.longest() > MAX_CHAIN {
            let why = format!("more than {MAX_CHAIN} operators or branches follow each other; split them up");
            return Err(Error::new(ErrorKind::SyntaxError, why));
        }
    }
    Ok(prepared + &source[copied..])
}

/// Upper bounds for the depth of the syntax tree at the current token.
#[derive(Default)]
struct Chains {
    /// One entry for each open bracket.
    outer: Vec<Chain>,
    current: Chain,
    branches: usize,
}

/// The elements between a pair of brackets, or in a tag.
#[derive(Default)]
struct Chain {
    /// The operators of the element that is being read.
    operators: usize,
    /// The depth of the deepest bracket in that element.
    deepest_bracket: usize,
    /// The depth of the deepest earlier element.
    deepest_element: usize,
}

impl Chain {
    fn depth(&self) -> usize {
        self.deepest_element.max(self.operators + self.deepest_bracket)
    }
}

impl Chains {
    fn add(&mut self, token: &Token<'_>) {
        match token {
            Token::VariableStart | Token::BlockStart => self.current = Chain::default(),
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => {
                self.current.operators += 1;
                self.outer.push(std::mem::take(&mut self.current));
            }
            Token::ParenClose | Token::BracketClose | Token::BraceClose => {
                let depth = self.current.depth();
                self.current = self.outer.pop().unwrap_or_default();
                self.current.deepest_bracket = self.current.deepest_bracket.max(depth);
            }
            Token::Comma => {
                self.current = Chain {
                    deepest_element: self.current.depth(),
                    ..Chain::default()
                };
            }
            Token::Ident("elif") => self.branches += 1,
            Token::Ident("and" | "or" | "not" | "if" | "in" | "is") => self.current.operators += 1,
            Token::Ident(_) | Token::TemplateData(_) | Token::Str(_) | Token::String(_) => {}
            Token::Int(_) | Token::Int128(_) | Token::Float(_) => {}
            _ => self.current.operators += 1,
        }
    }

    fn longest(&self) -> usize {
        let enclosing: usize = self.outer.iter().map(|chain| chain.operators).sum();
        self.branches.max(enclosing + self.current.depth())
    }
}
