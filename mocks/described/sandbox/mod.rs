//! Runs templates and expressions within limits of memory and time.
//!
//! `MiniJinja` can only count instructions, but one instruction can repeat a list four billion times. So the compiled code gets a check
//! at each instruction that makes a value, writes output or repeats.
//!
//! In reading order: `source` (the limits of compiling), `instrument` (where the checks go), `check` (what they do), `estimate` (filters
//! whose result can be far larger than their input), `size` (how values are measured), `namespace`, `budget` (the limits themselves).

mod budget;
mod check;
mod estimate;
mod instrument;
mod namespace;
mod size;
mod source;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashSet};
use std::sync::LazyLock;

use minijinja::machinery::{self, CodeGenerator, Instructions, Vm};
use minijinja::{AutoEscape, Environment, Error, UndefinedBehavior, Value};

use super::functions;
pub(super) use budget::as_one_request;
use source::Kind;

/// The name that compiled code has in `MiniJinja`.
const NAME: &str = "template";
/// How many characters of its source name a program in an error.
const EXCERPT_LENGTH: usize = 60;

self_cell::self_cell! {
    struct Code {
        owner: String,
        #[covariant]
        dependent: Instructions,
    }
    impl {Debug}
}

/// A compiled template or expression.
#[derive(Debug)]
pub(super) struct Program {
    code: Code,
    kind: Kind,
    excerpt: String,
}

impl Program {
    pub(super) fn template(source: &str) -> Result<Self, Error> {
        Self::compile(source, Kind::Template)
    }

    pub(super) fn expression(source: &str) -> Result<Self, Error> {
        Self::compile(source, Kind::Expression)
    }

    fn compile(source: &str, kind: Kind) -> Result<Self, Error> {
        let code = Code::try_new(source::prepare(source, kind)?, |source| {
            let mut generator = CodeGenerator::new(NAME, source);
            match kind {
                Kind::Expression => generator.compile_expr(&machinery::parse_expr(source)?),
                Kind::Template => {
                    generator.compile_stmt(&machinery::parse(source, NAME, Default::default(), Default::default())?);
                }
            }
            Ok::<_, Error>(instrument::add_checks(&generator.finish().0))
        })?;
        let mut excerpt: String = source.trim().chars().take(EXCERPT_LENGTH).collect();
        if excerpt.len() < source.trim().len() {
            excerpt.push('…');
        }
        Ok(Self { code, kind, excerpt })
    }

    /// Lists the variables that the program reads and does not set. With `nested`, a name includes its fields: `body.to`.
    pub(super) fn variables(&self, nested: bool) -> HashSet<String> {
        let source = self.code.borrow_owner();
        let variables = match self.kind {
            Kind::Template => (environment().template_from_str(source)).map(|one| one.undeclared_variables(nested)),
            Kind::Expression => (environment().compile_expression(source)).map(|one| one.undeclared_variables(nested)),
        };
        variables.unwrap_or_default()
    }

    /// Renders a template.
    pub(super) fn render(&self, escape: AutoEscape, values: &Value) -> Result<String, Error> {
        budget::as_one_run(&self.excerpt, values, || self.write(escape, values))
    }

    /// Renders a template whose text will be parsed as JSON, and counts the memory for that.
    pub(super) fn render_for_parsing(&self, values: &Value) -> Result<String, Error> {
        budget::as_one_run(&self.excerpt, values, || {
            let text = self.write(AutoEscape::Json, values)?;
            budget::retain(estimate::json_structure(&text))?;
            Ok(text)
        })
    }

    /// Evaluates an expression.
    pub(super) fn evaluate(&self, values: &Value) -> Result<Value, Error> {
        budget::as_one_run(&self.excerpt, values, || {
            let result = self.execute(AutoEscape::None, values, &mut String::new())?;
            // A result that is part of the request takes no memory of its own.
            let made = budget::made_bytes();
            if made > 0 {
                budget::retain(size::of(&result)?.bytes.min(made))?;
            }
            Ok(result)
        })
    }

    fn write(&self, escape: AutoEscape, values: &Value) -> Result<String, Error> {
        let mut text = String::new();
        self.execute(escape, values, &mut text)?;
        Ok(text)
    }

    fn execute(&self, escape: AutoEscape, values: &Value, text: &mut String) -> Result<Value, Error> {
        let (instructions, blocks) = (self.code.borrow_dependent(), BTreeMap::new());
        let mut output = machinery::make_string_output(text);
        let (result, _) = Vm::new(environment()).eval(instructions, values.clone(), &blocks, &mut output, escape)?;
        Ok(result.unwrap_or_default())
    }
}

/// Returns whether templates can call a function of this name.
pub(super) fn is_function(name: &str) -> bool {
    environment().globals().any(|(function, _)| function == name)
}

fn environment() -> &'static Environment<'static> {
    static SHARED: LazyLock<Environment<'static>> = LazyLock::new(|| {
        let mut environment = Environment::new();
        // An absent field of a request is `null`, and so is every field of it.
        environment.set_undefined_behavior(UndefinedBehavior::Chainable);
        environment.add_function("namespace", namespace::Namespace::create);
        functions::add_to(&mut environment);
        check::add_to(&mut environment);
        environment
    });
    &SHARED
}
