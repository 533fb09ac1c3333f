//! Texts that match the `pattern` of a JSON Schema.

use std::ops::RangeInclusive;

use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, Hir, HirKind};

/// The longest pattern that is read, in bytes, and the most characters of a text.
const MAX_LENGTH: usize = 500;
/// The most times that a part is repeated beyond what the pattern demands.
const MAX_STRETCH: u32 = 64;

/// One character of a text.
#[derive(Clone, Copy)]
enum Slot {
    Fixed(u8),
    AnyDigit,
}

/// Returns a text of an allowed length that matches a pattern, with as many of the last `digits` as fit.
///
/// Returns `None` for a pattern that needs more than ASCII, a look-around or a back reference.
pub(super) fn matching(pattern: &str, digits: &str, lengths: &RangeInclusive<usize>) -> Option<String> {
    if pattern.len() > MAX_LENGTH {
        return None;
    }
    let mut parser = ParserBuilder::new().unicode(false).utf8(false).build();
    let hir = parser.parse(pattern).ok()?;
    let preferred = u32::try_from(digits.len()).ok()?.max(1);
    let mut stretches = (0..=preferred).rev().chain(preferred + 1..=MAX_STRETCH);
    let slots = stretches.find_map(|stretch| slots(&hir, stretch).filter(|slots| lengths.contains(&slots.len())))?;
    let mut digits = digits.bytes().rev();
    let fill = |slot: &Slot| match slot {
        Slot::Fixed(byte) => *byte,
        Slot::AnyDigit => digits.next().unwrap_or(b'0'),
    };
    let mut text: Vec<u8> = slots.iter().rev().map(fill).collect();
    text.reverse();
    String::from_utf8(text).ok()
}

/// Lays out a text in which each repetition has `stretch` items, or as near to that as it allows.
fn slots(hir: &Hir, stretch: u32) -> Option<Vec<Slot>> {
    let slots = match hir.kind() {
        HirKind::Empty | HirKind::Look(_) => Vec::new(),
        HirKind::Literal(literal) => literal.0.iter().copied().map(Slot::Fixed).collect(),
        HirKind::Class(class) => vec![slot(class)?],
        HirKind::Capture(capture) => slots(&capture.sub, stretch)?,
        HirKind::Alternation(choices) => choices.iter().find_map(|choice| slots(choice, stretch))?,
        HirKind::Concat(parts) => {
            let parts: Option<Vec<_>> = parts.iter().map(|part| slots(part, stretch)).collect();
            parts?.concat()
        }
        HirKind::Repetition(repetition) => {
            let item = slots(&repetition.sub, stretch)?;
            let count = stretch.min(repetition.max.unwrap_or(u32::MAX)).max(repetition.min) as usize;
            (item.len().saturating_mul(count) <= MAX_LENGTH).then(|| item.repeat(count))?
        }
    };
    (slots.len() <= MAX_LENGTH).then_some(slots)
}

fn slot(class: &Class) -> Option<Slot> {
    let bytes = match class {
        Class::Bytes(bytes) => bytes.clone(),
        Class::Unicode(characters) => characters.to_byte_class()?,
    };
    let has = |byte: &u8| bytes.iter().any(|range| (range.start()..=range.end()).contains(byte));
    if (b'0'..=b'9').all(|digit| has(&digit)) {
        return Some(Slot::AnyDigit);
    }
    (b'a'..=b'z').chain(b' '..=b'~').find(has).map(Slot::Fixed)
}
