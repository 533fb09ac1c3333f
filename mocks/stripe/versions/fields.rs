//! Adds the fields of an older API version to rendered objects.

use std::sync::Arc;

use super::ApiVersion;
use super::table::{CLOVER, FIELDS, OlderField, OlderValue};
use crate::mocks::stripe::expand::{Paths, below, expand, first_page};
use crate::mocks::stripe::objects::{
    Event, Expanded, LinkTarget, ObjectVersion, Override, RenderedObject, ResourceKind,
};
use crate::store::Tx;

fn fields_of(kind: ResourceKind, version: ApiVersion<'_>) -> impl Iterator<Item = &'static OlderField> {
    let rows = if version.is_before(CLOVER) { FIELDS } else { &[] };
    rows.iter()
        .filter(move |row| row.kind == kind && version.is_before(row.removed_in))
}

/// Lists the older fields of a kind that `expand[]` can name.
pub(crate) fn links(kind: ResourceKind, version: ApiVersion<'_>) -> impl Iterator<Item = (&'static str, LinkTarget)> {
    fields_of(kind, version).filter_map(|row| match row.value {
        OlderValue::Id(kind, _) | OlderValue::Object(kind, _) => Some((row.name, LinkTarget::One(kind))),
        OlderValue::List(kind, _) => Some((row.name, LinkTarget::Many(kind))),
        OlderValue::Moved(_) | OlderValue::Computed(_) => None,
    })
}

/// Adds the fields that an object has in a version. The objects that are expanded inside it must have theirs already.
pub(crate) fn with_older_fields(
    tx: &Tx<'_>,
    rendered: RenderedObject,
    paths: &Paths<'_>,
    version: ApiVersion<'_>,
) -> RenderedObject {
    if !version.is_before(CLOVER) || matches!(&rendered.thing, ObjectVersion::Customer(customer) if customer.deleted) {
        return rendered;
    }
    if let ObjectVersion::Event(event) = &rendered.thing {
        return ObjectVersion::Event(Arc::new(event_in_version(tx, event, version))).plain();
    }
    let field = |row: &OlderField| (row.name, value_of(tx, &rendered.thing, row, paths, version));
    let fields = fields_of(rendered.thing.kind(), version).map(field).collect();
    rendered.with_overrides(fields)
}

fn value_of(
    tx: &Tx<'_>,
    owner: &ObjectVersion,
    row: &OlderField,
    paths: &Paths<'_>,
    version: ApiVersion<'_>,
) -> Override {
    let deeper = below(paths, row.name);
    Override::Given(match row.value {
        OlderValue::Moved(pointers) => return Override::CopyOf(pointers),
        OlderValue::Computed(compute) => Expanded::Value(compute(owner)),
        OlderValue::Id(_, find) if deeper.is_none() => {
            Expanded::Value(find(tx, owner).as_ref().map(ObjectVersion::id).into())
        }
        OlderValue::Id(_, find) | OlderValue::Object(_, find) => match find(tx, owner) {
            Some(found) => Expanded::One(expand(tx, found, &deeper.unwrap_or_default(), version)),
            None => Expanded::Value(serde_json::Value::Null),
        },
        OlderValue::List(kind, list) => {
            let (url, ids) = list(tx, owner, row.name);
            let members = ids.iter().filter_map(|id| kind.find(tx, id));
            first_page(tx, url, members, ids.len(), &deeper.unwrap_or_default(), version)
        }
    })
}

/// Returns an event whose object, and the object's previous attributes, have the fields of a version.
pub(crate) fn event_in_version(tx: &Tx<'_>, event: &Event, version: ApiVersion<'_>) -> Event {
    let mut event = event.clone();
    if version.is_before(CLOVER) {
        for snapshot in event.before.iter_mut().chain([&mut event.object]) {
            add_to_snapshot(tx, snapshot, version);
        }
    }
    event
}

/// Adds the older fields to an object that was rendered in today's version, and to all objects inside it.
fn add_to_snapshot(tx: &Tx<'_>, snapshot: &mut RenderedObject, version: ApiVersion<'_>) {
    for (_, expanded) in snapshot.expanded.iter_mut().flatten() {
        let inner = match expanded {
            Expanded::One(one) => std::slice::from_mut(one),
            Expanded::Many(page) => &mut page.data,
            Expanded::Each(each) => each,
            Expanded::Value(_) | Expanded::Overrides(_) => continue,
        };
        for object in inner {
            add_to_snapshot(tx, object, version);
        }
    }
    *snapshot = with_older_fields(tx, snapshot.clone(), &[], version);
}
