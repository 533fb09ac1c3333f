//! Adds the checks to compiled code.

use minijinja::Value;
use minijinja::machinery::{Instruction, Instructions};

use super::budget::Slot;
use super::check::{self, Check};

/// The flag of `PushLoop` for `{% for … recursive %}`.
const RECURSIVE_LOOP: u8 = 2;

/// Returns code that does the same, but fails when it exceeds a limit.
pub(super) fn add_checks<'s>(original: &Instructions<'s>) -> Instructions<'s> {
    let all = || (0..).map_while(|index| original.get(index));
    let is_recursive = all().any(|one| matches!(one, Instruction::PushLoop(flags) if flags & RECURSIVE_LOOP != 0));
    let mut checked = Instructions::new(original.name(), original.source());
    // The new position of each original instruction, and of the end.
    let mut positions = vec![0];
    for (index, instruction) in (0..).zip(all()) {
        let slot = if is_recursive { Slot::New } else { Slot::Reused(index) };
        let line = original.get_line(index).and_then(|line| u16::try_from(line).ok());
        let mut end = 0;
        for replacement in with_check(instruction.clone(), slot) {
            end = checked.add_with_line(replacement, line.unwrap_or(1)) + 1;
        }
        positions.push(end);
    }
    for index in 0..positions[positions.len() - 1] {
        if let Some(
            Instruction::Iterate(target)
            | Instruction::Jump(target)
            | Instruction::JumpIfFalse(target)
            | Instruction::JumpIfFalseOrPop(target)
            | Instruction::JumpIfTrueOrPop(target),
        ) = checked.get_mut(index)
        {
            *target = positions[*target as usize];
        }
    }
    checked
}

/// Returns the instructions that take the place of one.
fn with_check(instruction: Instruction<'_>, slot: Slot) -> Vec<Instruction<'_>> {
    use Instruction::{
        Add, ApplyFilter, BuildList, BuildMap, CallFunction, CallMethod, CallObject, DiscardTop, Emit, EmitRaw,
        Iterate, LoadConst, Mul, SetAttr, Slice, StringConcat, Swap, UnpackLists,
    };
    // A check takes so many values from the stack, and leaves one.
    let call = |check: Check, operands: u16| {
        let check = LoadConst(Value::from_object(check));
        vec![check, ApplyFilter(check::FILTER, Some(operands + 1), 0)]
    };
    let parts = match instruction {
        Add => [call(Check::Add(slot), 2), vec![]],
        Mul => [call(Check::Multiply(slot), 2), vec![]],
        ApplyFilter(name, Some(count), _) => [call(Check::Filter(name.to_owned(), slot), count), vec![]],
        // The number of arguments is on the stack, and the check becomes one more.
        ApplyFilter(name, None, _) => {
            let check = LoadConst(Value::from_object(Check::Filter(name.to_owned(), slot)));
            let count_it = vec![check, Swap, LoadConst(Value::from(1)), Add];
            [count_it, vec![ApplyFilter(check::FILTER, None, 0)]]
        }
        UnpackLists(count) => {
            let join = [vec![BuildList(Some(count))], call(Check::JoinArguments, 1)].concat();
            [join, vec![UnpackLists(1)]]
        }
        SetAttr(name) => [call(Check::Assign(name.to_owned(), slot), 2), vec![DiscardTop]],
        Emit => [call(Check::Output, 1), vec![Emit]],
        EmitRaw(text) => [call(Check::Text(text.len()), 0), vec![DiscardTop, instruction]],
        Iterate(_) => [vec![instruction], call(Check::Iteration, 1)],
        BuildList(_) | BuildMap(_) | Slice | StringConcat | CallFunction(..) | CallMethod(..) | CallObject(_) => {
            [vec![instruction], call(Check::Made(slot), 1)]
        }
        _ => return vec![instruction],
    };
    parts.concat()
}
