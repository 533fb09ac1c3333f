//! Disputes. Test cards open them, and evidence closes them.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::dispute;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::objects::{Dispute, DisputeStage, Evidence, ObjectVersion, ResourceKind};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/disputes", "disputes.list", ResourceKind::Dispute, &[], &[], list).listing(),
    row(Get, "/v1/disputes/{id}", "disputes.retrieve", ResourceKind::Dispute, &[], &[], retrieve),
    row(Post, "/v1/disputes/{id}", "disputes.update", ResourceKind::Dispute, &["dispute_update"], &[], update),
    row(Post, "/v1/disputes/{id}/close", "disputes.close", ResourceKind::Dispute, &["dispute_close"], &[], close),
];

/// The largest total length of the evidence.
const MAX_EVIDENCE: usize = 150_000;

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Dispute(find_by_path(context)?)))
}

/// Updates evidence, and submits it unless `submit` is false. Stripe's test evidence closes the dispute at once.
pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = find_by_path(context)?;
    let mut dispute = Dispute::clone(&before);
    dispute.metadata.merge(&params)?;
    let given = params.nested("evidence")?;
    if let Some(given) = &given {
        merge(&mut dispute.evidence, given)?;
    }
    let submits = params.boolean("submit")?.unwrap_or(given.is_some());
    if (submits || given.is_some()) && !dispute.is_open() {
        return Err(decided(&dispute));
    }
    if submits {
        dispute.submissions += 1;
        dispute.stage = DisputeStage::UnderReview;
    }
    let mut dispute = context.tx.put(dispute);
    context.tx.effect("dispute_update", &dispute.id);
    context.changed("charge.dispute.updated", before, Arc::clone(&dispute));
    if submits {
        dispute = decide(context, dispute);
    }
    Ok(OperationResult::One(ObjectVersion::Dispute(dispute)))
}

pub(crate) fn close(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    if !before.is_open() {
        return Err(decided(&before));
    }
    let stage = if before.inquiry {
        DisputeStage::Closed
    } else {
        DisputeStage::Lost
    };
    let dispute = dispute::close(context, &before, stage);
    context.tx.effect("dispute_close", &dispute.id);
    Ok(OperationResult::One(ObjectVersion::Dispute(dispute)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let charge = context.params.text("charge")?;
    let intent = context.params.text("payment_intent")?;
    let keep = |d: &Dispute| {
        created.holds(d.created)
            && charge.is_none_or(|id| *d.charge == *id)
            && intent.is_none_or(|id| d.intent.as_deref() == Some(id))
    };
    page(context, ResourceKind::Dispute, keep, ObjectVersion::Dispute)
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Dispute>> {
    context.find_by_path(ResourceKind::Dispute, "dispute")
}

/// Closes or escalates a dispute whose evidence is one of Stripe's test texts.
fn decide(context: &mut Context<'_, '_>, dispute: Arc<Dispute>) -> Arc<Dispute> {
    let text = dispute.evidence.0.get("uncategorized_text").map(|text| &**text);
    match (text, dispute.inquiry) {
        (Some("winning_evidence"), false) => dispute::close(context, &dispute, DisputeStage::Won),
        (Some("losing_evidence"), false) => dispute::close(context, &dispute, DisputeStage::Lost),
        (Some("winning_evidence" | "losing_evidence"), true) => dispute::close(context, &dispute, DisputeStage::Closed),
        (Some("escalate_inquiry_evidence"), true) => dispute::escalate(context, &dispute),
        _ => dispute,
    }
}

fn merge(evidence: &mut Evidence, given: &Params<'_>) -> StripeResult<()> {
    let allowed: Vec<_> = Evidence::FIELDS.into_iter().chain(["enhanced_evidence"]).collect();
    given.only(&allowed.join(" "))?;
    for field in Evidence::FIELDS {
        match given.long_change(field, MAX_EVIDENCE)? {
            FieldChange::Keep => {}
            FieldChange::Clear => drop(evidence.0.remove(field)),
            FieldChange::Set(text) => drop(evidence.0.insert(field, text.into())),
        }
    }
    let length: usize = evidence.0.values().map(|text| text.chars().count()).sum();
    if length > MAX_EVIDENCE {
        let message = format!("Dispute evidence may have {MAX_EVIDENCE} characters in all, and this has {length}.");
        return Err(StripeError::invalid(message).param("evidence"));
    }
    Ok(())
}

fn decided(dispute: &Dispute) -> Box<StripeError> {
    let status = dispute.status();
    let message = format!("This dispute is already closed: its status is {status}.");
    StripeError::invalid(message).param("dispute")
}
