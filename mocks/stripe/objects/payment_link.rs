//! Payment links: each payment through one is a checkout session.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{
    AfterCompletion, Issuer, Liability, LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType,
    Session, SessionMode,
};
use crate::mocks::stripe::metadata::Metadata;

/// A payment link.
#[derive(Clone, Debug)]
pub(crate) struct PaymentLink {
    pub(crate) id: Arc<str>,
    pub(crate) active: bool,
    pub(crate) url: Box<str>,
    /// What the sessions of the link are copied from. It is not stored as a session.
    pub(crate) template: Arc<Session>,
    pub(crate) after_completion: AfterCompletion,
    pub(crate) inactive_message: Option<Box<str>>,
    /// The number of completed sessions.
    pub(crate) completed: i64,
    /// The number of completed sessions at which the link becomes inactive.
    pub(crate) limit: Option<i64>,
    pub(crate) metadata: Metadata,
}

impl ResourceType for PaymentLink {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("line_items", LinkTarget::Many(ResourceKind::SessionLine)),
        ("application", LinkTarget::Nothing),
        ("on_behalf_of", LinkTarget::Nothing),
    ];

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.template.lines.clone()
    }

    fn members_url(&self, _: &str) -> String {
        format!("/v1/payment_links/{}/line_items", self.id)
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let session = &*self.template;
        let (options, terms) = (&*session.options, &*session.terms);
        let is_payment = session.mode == SessionMode::Payment;
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            active: self.active,
            after_completion: self.after_completion.show("url"),
            allow_promotion_codes: session.allow_promotion_codes.unwrap_or(false),
            application: (),
            application_fee_amount: (),
            application_fee_percent: (),
            automatic_tax: hash!(AutomaticTax {
                enabled: options.automatic_tax,
                liability: Liability::of(options.automatic_tax),
            }),
            billing_address_collection: options.billing_address_collection.unwrap_or("auto"),
            consent_collection: (),
            currency: session.currency,
            custom_fields: Vec::from_iter(options.fields.iter().map(|field| field.show(None))),
            custom_text: hash!(CustomText {
                after_submit: (),
                shipping_address: (),
                submit: (),
                terms_of_service_acceptance: (),
            }),
            customer_creation: if session.creates_customer {
                "always"
            } else {
                "if_required"
            },
            inactive_message: self.inactive_message.as_deref(),
            invoice_creation: is_payment.then(|| options.show_invoice_creation()),
            line_items: Optional(shown.expansion("line_items")),
            livemode: false,
            managed_payments: options
                .managed_payments
                .map(|enabled| hash!(ManagedPayments { enabled })),
            metadata: &self.metadata,
            on_behalf_of: (),
            payment_intent_data: is_payment.then_some(hash!(IntentData {
                capture_method: terms.manual.then_some("manual"),
                description: terms.description.as_deref(),
                metadata: &terms.metadata,
                setup_future_usage: terms.setup_future_usage,
                statement_descriptor: terms.statement_descriptor.as_deref(),
                statement_descriptor_suffix: terms.statement_descriptor_suffix.as_deref(),
                transfer_group: terms.transfer_group.as_deref(),
            })),
            payment_method_collection: "always",
            payment_method_options: (),
            payment_method_types: (),
            phone_number_collection: hash!(Phone { enabled: false }),
            restrictions: self.limit.map(|limit| hash!(Restrictions {
                completed_sessions: hash!(Completed {
                    count: self.completed,
                    limit
                }),
            })),
            shipping_address_collection: (),
            shipping_options: [(); 0],
            submit_type: session.submit_type.unwrap_or("auto"),
            subscription_data: (!is_payment).then(|| hash!(SubscriptionData {
                description: terms.description.as_deref(),
                invoice_settings: hash!(InvoiceSettings {
                    account_tax_ids: (),
                    custom_fields: (),
                    description: (),
                    footer: (),
                    issuer: Issuer { kind: "self" },
                }),
                metadata: &terms.metadata,
                trial_period_days: terms.trial_days,
                trial_settings: hash!(TrialSettings {
                    end_behavior: hash!(EndBehavior {
                        missing_payment_method: terms.missing_payment_method.unwrap_or("create_invoice"),
                    }),
                }),
            })),
            tax_id_collection: options.show_tax_id_collection(),
            transfer_data: (),
            url: &self.url,
        })
    }
}
