//! The size of values. A part that occurs several times counts each time, because it would be written out each time.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::value::{Enumerator, Object, ObjectExt as _, ObjectRepr, ValueKind};
use minijinja::{Error, Value};

use super::budget::{self, MAX_BYTES};
use super::namespace::Namespace;

/// The bytes of any value, without its text or its elements.
pub(super) const ELEMENT: usize = 24;
/// The same for a list or an object.
pub(super) const CONTAINER: usize = 96;
/// The deepest nesting of a value: twice that of a request. Writing, comparing and freeing a value recurse that deep.
const MAX_DEPTH: usize = 256;

/// The size of a value with all that it contains.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Size {
    pub(super) bytes: usize,
    pub(super) depth: usize,
}

/// A list that a template made, with its size.
#[derive(Debug)]
struct MeasuredList(Vec<Value>, Size);

/// An object that a template made, with its size.
#[derive(Debug)]
struct MeasuredMap(BTreeMap<Value, Value>, Size);

/// Measures a value. It stops counting once the value is larger than any limit.
///
/// # Errors
///
/// Fails if the value is nested too deeply, or has a namespace inside.
pub(super) fn of(value: &Value) -> Result<Size, Error> {
    let mut size = Size::default();
    size.add(value, 0).map(|()| size)
}

/// Measures a value that is about to be put into another.
pub(super) fn of_element(value: &Value) -> Result<Size, Error> {
    let mut size = Size::default();
    size.add(value, 1).map(|()| size)
}

/// Returns an equal value that knows its size. A lazy list is computed now, so that no chain of lazy lists can grow unseen.
pub(super) fn measured(value: Value) -> Result<Value, Error> {
    if known_size(&value).is_some() || Namespace::is(&value) {
        return Ok(value);
    }
    if is_list(&value) {
        let elements = Value::from(value.try_iter()?.collect::<Vec<_>>());
        let size = of(&elements)?;
        return Ok(Value::from_object(MeasuredList(elements.try_iter()?.collect(), size)));
    }
    match value.as_object().and_then(|object| object.try_iter_pairs()) {
        Some(pairs) if value.kind() == ValueKind::Map => {
            Ok(Value::from_object(MeasuredMap(pairs.collect(), of(&value)?)))
        }
        _ => Ok(value),
    }
}

/// Joins two lists. Measured ones are not measured again, so a loop can add to a long list.
pub(super) fn concatenated(left: &Value, right: &Value) -> Result<Value, Error> {
    let (left_size, right_size) = (of(left)?, of(right)?);
    let size = Size {
        bytes: left_size.bytes + right_size.bytes - CONTAINER,
        depth: left_size.depth.max(right_size.depth),
    };
    budget::check_room(size.bytes)?;
    let mut elements = Vec::with_capacity(left.len().unwrap_or(0) + right.len().unwrap_or(0));
    for list in [left, right] {
        match list.downcast_object_ref::<MeasuredList>() {
            Some(measured) => elements.extend_from_slice(&measured.0),
            None => elements.extend(list.try_iter()?),
        }
    }
    Ok(Value::from_object(MeasuredList(elements, size)))
}

pub(super) fn is_list(value: &Value) -> bool {
    matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable)
}

pub(super) fn is_measured_list(value: &Value) -> bool {
    value.downcast_object_ref::<MeasuredList>().is_some()
}

fn known_size(value: &Value) -> Option<Size> {
    let of_list = value.downcast_object_ref::<MeasuredList>().map(|list| list.1);
    of_list.or_else(|| value.downcast_object_ref::<MeasuredMap>().map(|map| map.1))
}

impl Size {
    /// Adds a value that is inside so many others.
    fn add(&mut self, value: &Value, level: usize) -> Result<(), Error> {
        let Some(object) = value.as_object() else {
            self.bytes += ELEMENT + value.as_str().map_or(0, str::len);
            return Ok(());
        };
        let known = known_size(value);
        self.bytes += known.map_or(CONTAINER, |size| size.bytes);
        self.depth = self.depth.max(level + known.map_or(1, |size| size.depth));
        if self.depth > MAX_DEPTH {
            return Err(budget::exceed(format!(
                "nests values more than {MAX_DEPTH} levels deep"
            )));
        }
        // It could change after it was measured, or come to contain itself.
        if level > 0 && Namespace::is(value) {
            return Err(budget::exceed("puts a namespace into another value".to_owned()));
        }
        if known.is_some() || self.bytes > MAX_BYTES {
            return Ok(());
        }
        if let Some(elements) = value.downcast_object_ref::<Vec<Value>>() {
            return elements.iter().try_for_each(|element| self.add(element, level + 1));
        }
        if value.kind() == ValueKind::Map {
            for (name, member) in object.try_iter_pairs().into_iter().flatten() {
                self.add(&name, level + 1)?;
                self.add(&member, level + 1)?;
            }
            return Ok(());
        }
        let mut elements = object.try_iter().into_iter().flatten();
        elements.try_for_each(|element| self.add(&element, level + 1))
    }
}

impl Object for MeasuredList {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, index: &Value) -> Option<Value> {
        self.0.get(index.as_usize()?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.0.len())
    }
}

impl Object for MeasuredMap {
    fn get_value(self: &Arc<Self>, name: &Value) -> Option<Value> {
        self.0.get(name).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        self.mapped_rev_enumerator(|map| Box::new(map.0.keys().cloned()))
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.0.len())
    }
}
