//! The checks that run between the instructions of a template.

use std::sync::LazyLock;

use minijinja::value::{Object, Rest};
use minijinja::{Environment, Error, ErrorKind, Expression, State, Value, context};

use super::budget::{self, Slot};
use super::namespace::Namespace;
use super::{estimate, size};
use crate::blocking;

/// The comparisons above which a filter is slow. Nothing can interrupt it, so other tasks leave its thread first.
const SLOW_COMPARISONS: usize = 1_000_000;
/// The filter that runs a check, which is its last argument. A template cannot write this name.
pub(super) const FILTER: &str = "<check>";
/// The filters that return one of their arguments or a part of one, and so make nothing.
const SELECTING_FILTERS: [&str; 7] = ["attr", "d", "default", "first", "last", "max", "min"];
/// The most arguments of `map`. Each can name `map` again, so this protects the stack.
const MAX_MAP_ARGUMENTS: usize = 32;

/// A check. Some also do the work of the instruction that they replace.
#[derive(Debug)]
pub(super) enum Check {
    /// Counts a value that was just made.
    Made(Slot),
    Add(Slot),
    Multiply(Slot),
    Filter(String, Slot),
    /// Sets the field of this name in a namespace.
    Assign(String, Slot),
    /// Joins the lists of `f(a, *b)`.
    JoinArguments,
    /// Counts a value that is about to be written.
    Output,
    /// Counts so many bytes of the template's own text.
    Text(usize),
    Iteration,
}

impl Object for Check {}

/// Adds the filter for checks to an environment, and puts a check before each of its functions.
pub(super) fn add_to(environment: &mut Environment<'static>) {
    environment.add_filter(FILTER, |state: &State<'_, '_>, arguments: Rest<Value>| {
        let (check, operands) = arguments.split_last().ok_or(ErrorKind::MissingArgument)?;
        let check = check.downcast_object_ref::<Check>().ok_or(ErrorKind::UnknownFilter)?;
        check.run(state, operands)
    });
    let functions = environment.globals().map(|(name, one)| (name.to_owned(), one));
    for (name, function) in functions.collect::<Vec<_>>() {
        environment.add_function(name.clone(), move |state: &State<'_, '_>, arguments: Rest<Value>| {
            estimate::check_call(&name, &arguments)?;
            function.call(state, &arguments)
        });
    }
}

impl Check {
    fn run(&self, state: &State<'_, '_>, operands: &[Value]) -> Result<Value, Error> {
        match (self, operands) {
            (Self::Made(slot), [value]) => count(value.clone(), *slot),
            (Self::Add(slot), [left, right]) => count(add(left, right)?, *slot),
            (Self::Multiply(slot), [left, right]) => count(multiply(left, right)?, *slot),
            (Self::Filter(name, _), _) if SELECTING_FILTERS.contains(&name.as_str()) => filter(state, name, operands),
            (Self::Filter(name, slot), _) => count(filter(state, name, operands)?, *slot),
            (Self::Assign(name, slot), [value, target]) => {
                budget::hold(*slot, size::of_element(value)?.bytes)?;
                Namespace::assign(target, name, value.clone()).map(|()| Value::UNDEFINED)
            }
            (Self::JoinArguments, [lists]) => {
                let lists: Vec<Value> = lists.try_iter()?.collect();
                estimate::check_call("chain", &lists)?;
                let lists: Vec<_> = lists.iter().map(Value::try_iter).collect::<Result<_, _>>()?;
                Ok(lists.into_iter().flatten().collect())
            }
            (Self::Output, [value]) => budget::retain(size::of(value)?.bytes).map(|()| value.clone()),
            (Self::Text(bytes), []) => budget::retain(*bytes).map(|()| Value::UNDEFINED),
            (Self::Iteration, [element]) => budget::iterate().map(|()| element.clone()),
            _ => unreachable!("`instrument` gives each check its operands"),
        }
    }
}

/// Counts the memory of a new value, and returns it in a form that need not be measured again.
fn count(value: Value, slot: Slot) -> Result<Value, Error> {
    let value = size::measured(value)?;
    budget::hold(slot, size::of(&value)?.bytes)?;
    Ok(value)
}

fn add(left: &Value, right: &Value) -> Result<Value, Error> {
    static SUM: LazyLock<Expression<'static, 'static>> = LazyLock::new(|| operator("left + right"));
    if size::is_list(left) && size::is_list(right) {
        return size::concatenated(left, right);
    }
    calculate(&SUM, left, right)
}

fn multiply(left: &Value, right: &Value) -> Result<Value, Error> {
    static PRODUCT: LazyLock<Expression<'static, 'static>> = LazyLock::new(|| operator("left * right"));
    budget::check_room(estimate::product(left, right)?)?;
    calculate(&PRODUCT, left, right)
}

/// Compiles an operator without checks. `MiniJinja` offers its arithmetic in no other way.
fn operator(source: &'static str) -> Expression<'static, 'static> {
    let compiled = super::environment().compile_expression(source);
    compiled.expect("an expression of ours is valid")
}

fn calculate(operator: &Expression<'_, '_>, left: &Value, right: &Value) -> Result<Value, Error> {
    // A new error gets the line of the template.
    let without_line = |error: Error| Error::new(error.kind(), error.detail().unwrap_or_default().to_owned());
    operator.eval(context! { left, right }).map_err(without_line)
}

/// Applies a filter, unless its result would be too large.
fn filter(state: &State<'_, '_>, name: &str, arguments: &[Value]) -> Result<Value, Error> {
    if estimate::check_call(name, arguments)? > SLOW_COMPARISONS {
        return blocking::run(|| apply_filter(state, name, arguments));
    }
    apply_filter(state, name, arguments)
}

fn apply_filter(state: &State<'_, '_>, name: &str, arguments: &[Value]) -> Result<Value, Error> {
    match (name, arguments) {
        ("list", [list]) if size::is_measured_list(list) => Ok(list.clone()),
        ("map", [list, inner, rest @ ..]) if !inner.is_kwargs() => map(state, list, inner, rest),
        _ => state.apply_filter(name, arguments).map_err(|error| {
            if error.kind() == ErrorKind::UnknownFilter {
                Error::new(error.kind(), format!("filter {name} is unknown"))
            } else {
                error
            }
        }),
    }
}

/// Applies a filter to each element. `MiniJinja`'s own `map` would do that without the checks.
fn map(state: &State<'_, '_>, list: &Value, name: &Value, rest: &[Value]) -> Result<Value, Error> {
    let not_a_name = || Error::new(ErrorKind::InvalidOperation, "filter name must be a string");
    let name = name.as_str().ok_or_else(not_a_name)?;
    if rest.len() > MAX_MAP_ARGUMENTS {
        return Err(ErrorKind::TooManyArguments.into());
    }
    if !state.perform_test("filter", &[name.into()])? {
        let why = format!("filter {name} is unknown");
        return Err(Error::new(ErrorKind::UnknownFilter, why));
    }
    // MiniJinja's `map` passes on no keyword arguments.
    let rest: Vec<Value> = rest.iter().filter(|argument| !argument.is_kwargs()).cloned().collect();
    let (mut results, mut bytes) = (Vec::new(), 0);
    for element in list.try_iter()? {
        let mut result = filter(state, name, &[&[element], rest.as_slice()].concat())?;
        if !SELECTING_FILTERS.contains(&name) {
            result = size::measured(result)?;
        }
        bytes += size::of(&result)?.bytes;
        budget::check_room(bytes)?;
        results.push(result);
    }
    Ok(results.into())
}
