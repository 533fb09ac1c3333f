//! What happens to a parameter that Stripe has and the mock does not apply: it is marked in the journal, or rejected.

use std::cell::RefCell;

use super::known::KnownParameters;
use super::parameter::Parameter;

/// The names that would change an amount or a count if they were ignored. Wherever an operation does not take one, it is rejected.
#[rustfmt::skip]
const CHANGES_AMOUNT_OR_COUNT: &[&str] = &[
    // Fees, taxes and shipping.
    "application_fee", "application_fee_amount", "application_fee_percent", "default_tax_rates", "destination", "dynamic_tax_rates",
    "shipping_cost", "shipping_options", "tax_rates", "transfer_data",
    // What is billed, and at which price.
    "amount_decimal", "amount_to_confirm", "applies_to", "custom_unit_amount", "deleted", "discounts", "from_invoice", "invoiceitem",
    "line_items", "meter", "preview_mode", "quantity_decimal", "tiers", "tiers_mode", "transform_usage",
    // When it is billed.
    "backdate_start_date", "billing_cycle_anchor", "billing_cycle_anchor_config", "billing_schedules", "billing_thresholds", "cancel_at",
    "cancel_at_period_end", "cancel_now", "current_trial", "pause", "payment_behavior", "pending_invoice_item_interval", "resume_at",
    "schedule", "schedule_details", "start_date", "trial_end", "trial_from_plan",
    // Who pays or is paid, and by which other means than a new card.
    "account", "bank_account", "confirmation_token", "customer", "cvc_update", "original_source", "payment_method", "payout_method",
    "person", "pii", "type",
];

/// The filters that lists accept with a mark. Any other filter that is not applied is rejected, since the list would be too long.
const IGNORED_FILTERS: [&str; 2] = ["attach_to_self", "customer_account"];

/// Collects the parameters of one call that are accepted but not modelled.
#[derive(Debug)]
pub(crate) struct Unmodelled {
    known: KnownParameters,
    /// Whether even parameters that change no amount are rejected: in a list, and in a seed, which has no journal entry to mark.
    strict: bool,
    names: RefCell<Vec<String>>,
}

impl Unmodelled {
    pub(crate) fn new(known: KnownParameters, strict: bool) -> Self {
        let names = RefCell::default();
        Self { known, strict, names }
    }

    /// Finds a parameter of Stripe by its full name.
    pub(crate) fn known(&self, path: &str) -> Option<Parameter> {
        self.known.find(path)
    }

    /// Notes a parameter under its full name, and returns true; or returns false if it has to be rejected.
    pub(crate) fn accept(&self, name: &str, path: String) -> bool {
        let rejected = CHANGES_AMOUNT_OR_COUNT.contains(&name) || (self.strict && !IGNORED_FILTERS.contains(&name));
        if !rejected {
            self.names.borrow_mut().push(path);
        }
        !rejected
    }

    /// Returns the marks for the journal.
    pub(crate) fn into_marks(self) -> impl Iterator<Item = String> {
        self.names.into_inner().into_iter().map(|name| parameter(&name))
    }
}

/// Returns how the journal names a parameter that is not modelled.
pub(crate) fn parameter(name: &str) -> String {
    format!("the parameter `{name}`")
}
