//! Things that are remembered as their client described them: files and events.

use std::sync::Arc;

use serde_json::{Map, Value};

use super::error::{GoogleError, GoogleResult};
use crate::store::{Object, Tx, json_size};

/// A file or an event.
#[derive(Clone, Debug)]
pub(super) struct Resource {
    /// The collection and the resource's own id: `drive/files/1AbC`.
    path: Arc<str>,
    /// The length of the collection in the path.
    collection: usize,
    pub(super) fields: Map<String, Value>,
}

impl Object for Resource {
    const TABLE: &'static str = "google.resources";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.path)
    }

    fn extra_size(&self) -> usize {
        self.fields.values().map(json_size).sum()
    }
}

impl Resource {
    pub(super) fn new(collection: &str, id: &str, mut fields: Map<String, Value>) -> Self {
        fields.insert("id".to_owned(), id.into());
        Self {
            path: format!("{collection}/{id}").into(),
            collection: collection.len(),
            fields,
        }
    }

    /// Finds a resource.
    pub(super) fn find(tx: &Tx<'_>, collection: &str, id: &str) -> GoogleResult<Arc<Self>> {
        let found = tx.get::<Self>(&format!("{collection}/{id}"));
        found.ok_or_else(|| GoogleError::new(404, format!("Not found: {id}.")))
    }

    /// Returns the resource that a request names. One that nobody has made is there, too, without any field.
    pub(super) fn named(tx: &Tx<'_>, collection: &str, id: &str) -> Arc<Self> {
        let found = Self::find(tx, collection, id);
        found.unwrap_or_else(|_| Arc::new(Self::new(collection, id, Map::new())))
    }

    /// Returns the id in its collection.
    pub(super) fn own_id(&self) -> &str {
        &self.path[self.collection + 1..]
    }

    pub(super) fn json(&self) -> Value {
        self.fields.clone().into()
    }
}

/// Creates a resource, under the id in its fields if there is one. Such an id can be used only once. `link` is the field that shows people
/// the resource, and the beginning of its URL.
pub(super) fn create(
    tx: &mut Tx<'_>,
    collection: &str,
    mut fields: Map<String, Value>,
    link: (&str, &str),
) -> GoogleResult<Arc<Resource>> {
    let id = match fields.get("id").and_then(Value::as_str) {
        Some(id) if Resource::find(tx, collection, id).is_ok() => {
            return Err(GoogleError::new(409, "The requested identifier already exists."));
        }
        Some(id) => id.into(),
        None => tx.new_id(""),
    };
    fields.insert(link.0.to_owned(), format!("{}{id}", link.1).into());
    Ok(tx.put(Resource::new(collection, &id, fields)))
}

/// Changes the fields that a request names.
pub(super) fn update(tx: &mut Tx<'_>, collection: &str, id: &str, changes: &Value) -> Arc<Resource> {
    let mut fields = Resource::named(tx, collection, id).fields.clone();
    fields.extend(changes.as_object().cloned().unwrap_or_default());
    tx.put(Resource::new(collection, id, fields))
}

pub(super) fn delete(tx: &mut Tx<'_>, collection: &str, id: &str) {
    tx.remove::<Resource>(&format!("{collection}/{id}"));
}

/// Renders all resources of a collection, newest first.
pub(super) fn list(tx: &Tx<'_>, collection: &str) -> Vec<Value> {
    let all = tx.list::<Resource>();
    let own = all.filter(|one| one.path[..one.collection] == *collection);
    own.map(|one| one.json()).collect()
}
