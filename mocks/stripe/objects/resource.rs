//! The table of resources, and the types that all objects share.

use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::rendered::OwnJson;
use super::{
    Account, Adjustment, BalanceChange, BalanceSummary, BalanceTransaction, Breakdown, Charge, CountrySpec, Coupon,
    Customer, Deleted, Discount, Dispute, Event, Invoice, InvoiceItem, InvoiceLine, InvoicePayment, Meter, MeterEvent,
    MeterEventV2, PaymentIntent, PaymentLink, PaymentMethod, PaymentSource, Payout, PortalConfiguration, PortalSession,
    Price, PricePlan, Product, PromotionCode, Refund, RenderedObject, Secret, Session, SessionLine, Setup,
    SourceObject, Subscription, SubscriptionItem, TaxId, TestClock, Token, Transfer, TransferReversal, WebhookEndpoint,
};
use crate::store::{Object, Retention, Tx};

/// The names of a type of API resource, and how its objects are found.
pub(crate) trait ResourceIdentity: Sized {
    /// The name in Stripe's error messages.
    const WORD: &'static str;
    /// The value of the JSON field `object`.
    const OBJECT: &'static str;

    /// Finds the current version of an object.
    fn find(tx: &Tx<'_>, id: &str) -> Option<Arc<Self>>;

    /// Returns the id; empty if there is none.
    fn id(&self) -> &str;
}

/// A type of API resource: what its objects refer to, and how they are shown.
pub(crate) trait ResourceType: ResourceIdentity {
    /// The fields that refer to other objects, so that `expand[]` can expand them. A dot separates the names of nested fields.
    const LINKS: &'static [(&'static str, LinkTarget)] = &[];
    /// The links that are always expanded, since the object contains them.
    const ALWAYS_EXPANDED: &'static [&'static str] = &[];

    /// Returns the id in a field that refers to one object.
    fn reference(&self, _field: &str) -> Option<Arc<str>> {
        None
    }

    /// Returns the ids in a field that refers to several objects, in the order in which they are shown.
    fn members(&self, _field: &str) -> Vec<Arc<str>> {
        Vec::new()
    }

    /// Finds the ids of a list that the object does not store itself.
    fn find_members(&self, _tx: &Tx<'_>, field: &str) -> Vec<Arc<str>> {
        self.members(field)
    }

    /// Returns the URL of the list in a field.
    fn members_url(&self, _field: &str) -> String {
        String::new()
    }

    /// Returns whether the object stays when memory is short.
    fn kept(&self) -> Retention {
        Retention::Needed
    }

    /// Returns the JSON of the object.
    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's;
}

/// The kind of object that a field refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkTarget {
    /// One object, by its id.
    One(ResourceKind),
    /// One object of one of these kinds, by its id.
    OneOf(&'static [ResourceKind]),
    /// A list, of which the response shows a page.
    Many(ResourceKind),
    /// An array of objects, by their ids.
    Each(ResourceKind),
    /// A field that is shown only if it is expanded, and refers to no other object.
    Included,
    /// An object that is not modelled. Expanding it is allowed, and leaves the field as it is.
    Nothing,
}

macro_rules! stored {
    ($($type:ident: $table:literal, $object:literal, $word:literal;)*) => {$(
        impl Object for $type {
            const TABLE: &'static str = $table;
            const KEEPS_INPUT: bool = true;

            fn id(&self) -> Arc<str> {
                Arc::clone(&self.id)
            }

            fn retention(&self) -> Retention {
                self.kept()
            }
        }

        impl ResourceIdentity for $type {
            const WORD: &'static str = $word;
            const OBJECT: &'static str = $object;

            fn find(tx: &Tx<'_>, id: &str) -> Option<Arc<Self>> {
                tx.get(id)
            }

            fn id(&self) -> &str {
                &self.id
            }
        }
    )*};
}

// What is stored as it is shown, under its id: the table in the store, the value of the JSON field `object`, and the name in messages.
stored! {
    Charge: "stripe.charges", "charge", "charge";
    Session: "stripe.checkout_sessions", "checkout.session", "checkout.session";
    Coupon: "stripe.coupons", "coupon", "coupon";
    Customer: "stripe.customers", "customer", "customer";
    Discount: "stripe.discounts", "discount", "discount";
    Dispute: "stripe.disputes", "dispute", "dispute";
    Event: "stripe.events", "event", "event";
    Invoice: "stripe.invoices", "invoice", "invoice";
    InvoiceItem: "stripe.invoiceitems", "invoiceitem", "invoiceitem";
    InvoiceLine: "stripe.line_items", "line_item", "line item";
    InvoicePayment: "stripe.invoice_payments", "invoice_payment", "invoice_payment";
    Meter: "stripe.meters", "billing.meter", "meter";
    MeterEvent: "stripe.meter_events", "billing.meter_event", "meter event";
    PaymentIntent: "stripe.payment_intents", "payment_intent", "payment_intent";
    PaymentLink: "stripe.payment_links", "payment_link", "payment link";
    PaymentMethod: "stripe.payment_methods", "payment_method", "PaymentMethod";
    Payout: "stripe.payouts", "payout", "payout";
    PortalConfiguration: "stripe.portal_configurations", "billing_portal.configuration", "configuration";
    PortalSession: "stripe.portal_sessions", "billing_portal.session", "billing portal session";
    Price: "stripe.prices", "price", "price";
    Product: "stripe.products", "product", "product";
    PromotionCode: "stripe.promotion_codes", "promotion_code", "promotion code";
    Refund: "stripe.refunds", "refund", "refund";
    SessionLine: "stripe.checkout_lines", "item", "line item";
    Setup: "stripe.setup_intents", "setup_intent", "setupintent";
    SourceObject: "stripe.sources", "source", "source";
    Subscription: "stripe.subscriptions", "subscription", "subscription";
    SubscriptionItem: "stripe.subscription_items", "subscription_item", "subscription_item";
    TaxId: "stripe.tax_ids", "tax_id", "tax id";
    TestClock: "stripe.test_clocks", "test_helpers.test_clock", "test clock";
    Token: "stripe.tokens", "token", "token";
    Transfer: "stripe.transfers", "transfer", "transfer";
    TransferReversal: "stripe.transfer_reversals", "transfer_reversal", "transfer reversal";
    WebhookEndpoint: "stripe.webhook_endpoints", "webhook_endpoint", "webhook endpoint";
}

macro_rules! resources {
    ($($name:ident: $type:ty),* $(,)?) => {
        /// The kind of a resource.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum ResourceKind { $($name),* }

        /// A version of an object.
        #[derive(Clone, Debug)]
        pub(crate) enum ObjectVersion { $($name(Arc<$type>)),* }

        impl ResourceKind {
            /// All kinds.
            #[cfg(test)]
            pub(crate) const ALL: &'static [Self] = &[$(Self::$name),*];

            /// Returns the name in Stripe's error messages.
            pub(crate) fn word(self) -> &'static str {
                match self { $(Self::$name => <$type>::WORD),* }
            }

            /// Returns the value of the JSON field `object`.
            #[cfg(test)]
            pub(crate) fn object(self) -> &'static str {
                match self { $(Self::$name => <$type>::OBJECT),* }
            }

            /// Returns the fields that refer to other objects.
            pub(crate) fn links(self) -> &'static [(&'static str, LinkTarget)] {
                match self { $(Self::$name => <$type>::LINKS),* }
            }

            /// Returns the links that are always expanded.
            pub(crate) fn inside(self) -> &'static [&'static str] {
                match self { $(Self::$name => <$type>::ALWAYS_EXPANDED),* }
            }

            /// Finds the current version of an object.
            pub(crate) fn find(self, tx: &Tx<'_>, id: &str) -> Option<ObjectVersion> {
                match self { $(Self::$name => <$type>::find(tx, id).map(ObjectVersion::$name)),* }
            }
        }

        impl ObjectVersion {
            pub(crate) fn kind(&self) -> ResourceKind {
                match self { $(Self::$name(_) => ResourceKind::$name),* }
            }

            pub(crate) fn id(&self) -> &str {
                match self { $(Self::$name(object) => ResourceIdentity::id(&**object)),* }
            }

            /// Returns the id in a field that refers to one object.
            pub(crate) fn reference(&self, field: &str) -> Option<Arc<str>> {
                match self { $(Self::$name(object) => object.reference(field)),* }
            }

            /// Returns the ids in a field that refers to several objects.
            pub(crate) fn members(&self, tx: &Tx<'_>, field: &str) -> Vec<Arc<str>> {
                match self { $(Self::$name(object) => object.find_members(tx, field)),* }
            }

            /// Returns the URL of the list in a field.
            pub(crate) fn members_url(&self, field: &str) -> String {
                match self { $(Self::$name(object) => object.members_url(field)),* }
            }
        }

        $(impl From<Arc<$type>> for ObjectVersion {
            fn from(object: Arc<$type>) -> Self {
                Self::$name(object)
            }
        })*

        impl Serialize for OwnJson<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match &self.0.thing { $(ObjectVersion::$name(object) => object.show(self.0).serialize(serializer)),* }
            }
        }
    };
}

resources! {
    Account: Account,
    Balance: BalanceSummary,
    Breakdown: Breakdown,
    Card: PaymentSource,
    Charge: Charge,
    CountrySpec: &'static CountrySpec,
    Coupon: Coupon,
    Customer: Customer,
    Deleted: Deleted,
    Discount: Discount,
    Dispute: Dispute,
    WebhookEndpoint: WebhookEndpoint,
    Event: Event,
    PaymentIntent: PaymentIntent,
    Invoice: Invoice,
    InvoiceItem: InvoiceItem,
    InvoicePayment: InvoicePayment,
    InvoiceLine: InvoiceLine,
    Meter: Meter,
    MeterEvent: MeterEvent,
    MeterEventAdjustment: Adjustment,
    MeterEventV2: MeterEventV2,
    PaymentLink: PaymentLink,
    PaymentMethod: PaymentMethod,
    BalanceTransaction: BalanceTransaction,
    BalanceChange: BalanceChange,
    Payout: Payout,
    Plan: PricePlan,
    PortalConfiguration: PortalConfiguration,
    PortalSession: PortalSession,
    Price: Price,
    Product: Product,
    PromotionCode: PromotionCode,
    Refund: Refund,
    Secret: Secret,
    Session: Session,
    SessionLine: SessionLine,
    Setup: Setup,
    Source: SourceObject,
    Subscription: Subscription,
    SubscriptionItem: SubscriptionItem,
    TaxId: TaxId,
    TestClock: TestClock,
    Token: Token,
    Transfer: Transfer,
    TransferReversal: TransferReversal,
}

impl ObjectVersion {
    /// Renders the object without expanded objects. Only for resources without `INSIDE` links.
    pub(crate) fn plain(self) -> RenderedObject {
        RenderedObject {
            thing: self,
            expanded: None,
        }
    }
}
