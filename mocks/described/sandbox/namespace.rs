//! Jinja's `namespace()`, the only value that can change. `MiniJinja`'s own cannot be told from other objects.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use minijinja::value::{Enumerator, Object, ValueKind};
use minijinja::{Error, ErrorKind, Value};

use crate::mocks::described::value::members;

/// Variables that outlast the iterations of a loop.
#[derive(Debug)]
pub(super) struct Namespace(Mutex<BTreeMap<String, Value>>);

impl Namespace {
    pub(super) fn create(fields: Option<Value>) -> Result<Value, Error> {
        let fields = match fields {
            None => BTreeMap::new(),
            Some(fields) if fields.kind() == ValueKind::Map => members(&fields).into_iter().collect(),
            Some(other) => {
                let why = format!("expected object or keyword arguments, got {}", other.kind());
                return Err(Error::new(ErrorKind::InvalidOperation, why));
            }
        };
        Ok(Value::from_object(Self(Mutex::new(fields))))
    }

    pub(super) fn is(value: &Value) -> bool {
        value.downcast_object_ref::<Self>().is_some()
    }

    /// Does `{% set target.name = value %}`.
    pub(super) fn assign(target: &Value, name: &str, value: Value) -> Result<(), Error> {
        let Some(namespace) = target.downcast_object_ref::<Self>() else {
            let why = format!("can only assign to namespaces, not {}", target.kind());
            return Err(Error::new(ErrorKind::InvalidOperation, why));
        };
        namespace.fields().insert(name.to_owned(), value);
        Ok(())
    }

    fn fields(&self) -> MutexGuard<'_, BTreeMap<String, Value>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Object for Namespace {
    fn get_value(self: &Arc<Self>, name: &Value) -> Option<Value> {
        self.fields().get(name.as_str()?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.fields().keys().map(Value::from).collect())
    }
}
