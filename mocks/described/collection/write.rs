//! The actions that write: create, update, upsert and delete.

use std::sync::Arc;

use minijinja::{Value, context};

use super::filter::Selection;
use super::items::{Item, Items};
use super::{Action, named_id, results};
use crate::attempt::mail::inbox::IncomingMail;
use crate::mocks::described::functions::merge;
use crate::mocks::described::route::{Route, is_declined};
use crate::mocks::described::value::member;
use crate::mocks::described::{DescribedCall, DescribedProvider};
use crate::store::Tx;

/// Why an action does nothing. The values are those for the response's template.
pub(super) enum Failure {
    NotFound(Value),
    Taken(Value),
    /// A template cannot be used for this request.
    Template(String),
}

impl From<String> for Failure {
    fn from(why: String) -> Self {
        Self::Template(why)
    }
}

/// The writes of one request. Nothing is stored unless all of them succeed.
pub(super) struct Writer<'w> {
    provider: &'w DescribedProvider,
    route: &'w Route,
    call: &'w DescribedCall,
    items: Items<'w>,
    selection: &'w Selection<'w>,
    /// The items that the request was about, those of them that it changed, and those that are new.
    found: Vec<usize>,
    written: Vec<usize>,
    created: Vec<usize>,
    /// The first item that existed, as it was.
    previous: Option<Value>,
    /// The sets of unique fields.
    unique: Vec<String>,
}

impl<'w> Writer<'w> {
    pub(super) fn new(
        provider: &'w DescribedProvider,
        route: &'w Route,
        call: &'w DescribedCall,
        items: Items<'w>,
        selection: &'w Selection<'w>,
    ) -> Self {
        Self {
            provider,
            route,
            call,
            items,
            selection,
            found: Vec::new(),
            written: Vec::new(),
            created: Vec::new(),
            previous: None,
            unique: Vec::new(),
        }
    }

    /// Runs the action for each element of the request, and returns what templates see of the result.
    pub(super) fn run(mut self, tx: &mut Tx<'_>, values: &Value) -> Result<Value, Failure> {
        self.unique = self
            .items
            .collection
            .unique
            .iter()
            .flat_map(|unique| unique.names(values))
            .collect();
        for (index, values) in self.call.each(values).enumerate() {
            match self.route.action {
                Some(Action::Create | Action::Upsert) => self.create_or_upsert(tx, index, &values)?,
                _ => self.update_or_delete(tx, &values)?,
            }
        }
        let first_id = self.found.first().map_or("", |at| &self.items[*at].id);
        let counts = !is_declined(values);
        if counts && self.call.makes > self.call.items.len() {
            let rest = self.call.makes - self.call.items.len();
            tx.effects(self.route.effect_name().to_owned(), first_id, rest as u64);
            tx.unmodelled(format!(
                "the last {rest} elements of the batch, which were counted but not stored"
            ));
        }
        if counts && self.written.is_empty() {
            tx.unchanged(self.route.change_effect(), first_id);
        }
        self.items.store(tx, Some(&self.provider.ledger));
        let fields = |all: &[usize]| -> Value { all.iter().map(|at| self.items[*at].fields.clone()).collect() };
        let (created, written) = (fields(&self.created), fields(&self.written));
        Ok(context! { created, written, previous => self.previous, ..results(&self.items, &self.found) })
    }

    fn create_or_upsert(&mut self, tx: &mut Tx<'_>, index: usize, values: &Value) -> Result<(), Failure> {
        let item = self.draft(tx, None, values)?;
        if let Some(names) = &self.route.match_on {
            let names = names.names(values);
            let matches = if names.is_empty() {
                Vec::new()
            } else {
                self.items.holders(tx, &names, &item.fields)
            };
            match matches[..] {
                [] => {}
                [at] => return self.change(tx, at, values),
                [at, ..] => return Err(self.taken(at, &names.join(","), values)),
            }
        }
        if let Some(at) = self
            .items
            .find_kept(tx, &item.id)
            .filter(|at| !self.items[*at].is_deleted)
        {
            return Err(self.taken(at, "id", values));
        }
        self.check_unique(tx, &item, values)?;
        if !is_declined(values) {
            tx.effect(self.route.effect_name().to_owned(), &item.id);
            if let Some(mail) = self.call.mails.get(index) {
                mail.store_as(tx, Arc::clone(&item.id));
            }
            self.send_stored(tx, &item, values);
        }
        let at = self.items.put(tx, item);
        self.found.push(at);
        self.written.push(at);
        self.created.push(at);
        Ok(())
    }

    fn update_or_delete(&mut self, tx: &mut Tx<'_>, values: &Value) -> Result<(), Failure> {
        let id = named_id(self.route, values)?;
        let found = self.selection.named(tx, &mut self.items, &id, values);
        if found.is_empty() && self.route.assume_exists && !id.is_empty() && self.items.find_kept(tx, &id).is_none() {
            tx.note(format!("assumed that {id} exists"));
            let mut item = self.draft(tx, Some(id.into()), values)?;
            item.is_deleted = self.route.action == Some(Action::Delete);
            let at = self.write(tx, item, values)?;
            self.found.push(at);
            return Ok(());
        }
        if found.is_empty() && self.route.filters.is_empty() {
            return Err(Failure::NotFound(context! { id, ..values.clone() }));
        }
        found.into_iter().try_for_each(|at| self.change(tx, at, values))
    }

    /// Makes a new item, without storing it.
    fn draft(&mut self, tx: &mut Tx<'_>, id: Option<Arc<str>>, values: &Value) -> Result<Item, String> {
        let part = Value::from(self.items.collection.part(values));
        let (serial, micros) = self.items.next_numbers(tx, &part);
        let values = context! { serial, micros, ..values.clone() };
        let id = match (id, &self.route.id) {
            (Some(id), _) => id,
            (None, Some(template)) => template.text(&values)?.trim().into(),
            (None, None) => tx.new_id(""),
        };
        let values = context! { id, ..values };
        let defaults = self.items.collection.defaults.as_ref();
        let defaults = defaults.map(|template| template.object(&values)).transpose()?;
        let mut fields = defaults.unwrap_or_default();
        if self.route.action != Some(Action::Delete) {
            fields = merge(&fields, &self.given_fields(&values)?);
        }
        Ok(Item {
            id,
            created: tx.now(),
            fields: merge(&fields, &part),
            is_deleted: false,
        })
    }

    /// Returns the fields that the request writes.
    fn given_fields(&self, values: &Value) -> Result<Value, String> {
        match &self.route.values {
            Some(template) => template.object(values),
            None => Ok(member(values, "item")),
        }
    }

    /// Updates or deletes an item that exists, unless that would leave it as it is.
    fn change(&mut self, tx: &mut Tx<'_>, at: usize, values: &Value) -> Result<(), Failure> {
        let mut item = self.items[at].clone();
        self.found.push(at);
        self.previous.get_or_insert_with(|| item.fields.clone());
        let values = context! { id => item.id, stored => item.fields, ..values.clone() };
        if self
            .route
            .keep_existing
            .as_ref()
            .is_some_and(|condition| condition.holds(&values))
        {
            return Ok(());
        }
        if self.route.action == Some(Action::Delete) {
            item.is_deleted = true;
        } else {
            item.fields = merge(&item.fields, &self.given_fields(&values)?);
            if item.fields == self.items[at].fields {
                return Ok(());
            }
            if let Some(template) = &self.items.collection.on_change {
                item.fields = merge(
                    &item.fields,
                    &template.object(&context! { stored => item.fields, ..values.clone() })?,
                );
            }
        }
        self.write(tx, item, &values).map(drop)
    }

    /// Stores a new version of an item, with its effect. A declined payment has none.
    fn write(&mut self, tx: &mut Tx<'_>, item: Item, values: &Value) -> Result<usize, Failure> {
        self.check_unique(tx, &item, values)?;
        if !is_declined(values) {
            tx.effect(self.route.change_effect(), &item.id);
            self.send_stored(tx, &item, values);
        }
        let at = self.items.put(tx, item);
        self.written.push(at);
        Ok(at)
    }

    /// Sends an item as an email, if the route does that.
    fn send_stored(&self, tx: &mut Tx<'_>, item: &Item, values: &Value) {
        if let Some(places) = self
            .provider
            .mail_places(self.route)
            .filter(|_| self.route.sends_stored())
        {
            let email = places.read(&context! { item => item.fields, ..values.clone() });
            IncomingMail::new(&email, &self.provider.ledger).store_as(tx, Arc::clone(&item.id));
            self.provider.record_stored_email(tx, &email, &item.fields);
        }
    }

    fn check_unique(&mut self, tx: &mut Tx<'_>, item: &Item, values: &Value) -> Result<(), Failure> {
        for set in self.unique.iter().filter(|_| !item.is_deleted) {
            let names: Vec<_> = set.split(',').map(|name| name.trim().to_owned()).collect();
            let holders = self.items.holders(tx, &names, &item.fields);
            if let Some(at) = holders.into_iter().find(|at| self.items[*at].id != item.id) {
                return Err(self.taken(at, set, values));
            }
        }
        Ok(())
    }

    fn taken(&self, at: usize, field: &str, values: &Value) -> Failure {
        let holder = context! { field, ..results(&self.items, &[at]) };
        Failure::Taken(context! { ..holder, ..values.clone() })
    }
}
