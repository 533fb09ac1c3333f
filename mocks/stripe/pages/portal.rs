//! The page of the customer portal.

use std::sync::Arc;

use super::{REDIRECT, back_link, card_input, date, input, money, page, select};
use crate::html::escaped;
use crate::mocks::stripe::billing::cycle;
use crate::mocks::stripe::billing::draft::{interval_in_words, product_name};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::objects::{
    Customer, Flow, FlowItem, FlowKind, Invoice, InvoiceStatus, PaymentMethod, Price, Subscription, SubscriptionItem,
    SubscriptionStatus,
};
use crate::mocks::stripe::operations::portal_actions::{Visit, can_replace};

/// The number of invoices that the page lists.
const MOST_INVOICES: usize = 10;

/// Returns the page of a flow, or without one the portal's homepage.
pub(crate) fn portal(context: &Context<'_, '_>, visit: &Visit, flow: Option<&Flow>) -> String {
    let portal = Portal { context, visit, flow };
    let (title, body) = match flow.map(|flow| flow.kind) {
        None => (
            "Customer portal",
            portal.subscriptions() + &portal.card() + &portal.invoices(),
        ),
        Some(FlowKind::PaymentMethodUpdate) => ("Change your card", portal.card()),
        Some(FlowKind::SubscriptionCancel) => ("Cancel your plan", portal.subscriptions()),
        Some(FlowKind::SubscriptionUpdate) => ("Change your plan", portal.subscriptions()),
        Some(FlowKind::SubscriptionUpdateConfirm) => ("Confirm your change", portal.subscriptions()),
    };
    let customer = portal.customer();
    let who = customer.as_ref().and_then(|customer| customer.email.as_deref());
    let who = escaped(who.unwrap_or(&visit.session.customer));
    let headline = visit.configuration.headline.as_deref();
    let headline = headline.map_or(String::new(), |text| format!("<p>{}</p>\n", escaped(text)));
    let back = back_link("Return", visit.session.return_url.as_deref());
    page(title, &format!("<p class=\"soft\">{who}</p>\n{headline}{body}{back}"))
}

struct Portal<'p, 's, 't> {
    context: &'p Context<'s, 't>,
    visit: &'p Visit,
    flow: Option<&'p Flow>,
}

impl Portal<'_, '_, '_> {
    fn customer(&self) -> Option<Arc<Customer>> {
        self.context.tx.get(&self.visit.session.customer)
    }

    /// Returns whether the page is about a task. The homepage is about all.
    fn offers(&self, task: FlowKind) -> bool {
        self.flow.is_none_or(|flow| flow.kind == task)
    }

    /// Returns a form that posts to one of the session's actions.
    fn form(&self, action: &str, fields: &str, button: &str) -> String {
        let url = self
            .context
            .page_url(&format!("billing_portal/sessions/{}/{action}", self.visit.session.id));
        let class = if self.flow.is_none() && action == "cancel" {
            " class=\"second\""
        } else {
            ""
        };
        format!(
            "<form method=\"post\" action=\"{}\">\n{REDIRECT}\n{fields}<button{class}>{button}</button>\n</form>\n",
            escaped(&url)
        )
    }

    fn price_in_words(&self, price: &Price, quantity: i64) -> String {
        let times = if quantity == 1 {
            String::new()
        } else {
            format!("{quantity} × ")
        };
        let (name, cost) = (
            product_name(self.context, price),
            money(price.currency, price.amount(quantity)),
        );
        let interval = price.recurring.map(interval_in_words).unwrap_or_default();
        format!("{times}{name}, {cost} every {interval}")
    }

    fn subscriptions(&self) -> String {
        let wanted = self.flow.and_then(|flow| flow.subscription.as_ref());
        let shown = self
            .visit
            .subscriptions
            .iter()
            .filter(|one| wanted.is_none_or(|id| one.id == *id));
        let sections: String = shown.map(|one| self.subscription(one)).collect();
        match sections.is_empty() {
            true => "<h2>Your plan</h2>\n<p>You have no plan.</p>\n".to_owned(),
            false => format!("<h2>Your plan</h2>\n{sections}"),
        }
    }

    fn subscription(&self, subscription: &Subscription) -> String {
        let items = cycle::items(self.context, subscription);
        let line = |item: &Arc<SubscriptionItem>| {
            format!(
                "<p><b>{}</b></p>\n",
                escaped(&self.price_in_words(&item.price, item.quantity))
            )
        };
        let mut html: String = items.iter().map(line).collect();
        html += &format!("<p class=\"soft\">{}</p>\n", status(subscription));
        let named = format!(
            "<input type=\"hidden\" name=\"subscription\" value=\"{}\">\n",
            subscription.id
        );
        if let Some(change) = self.flow.and_then(|flow| flow.item.as_ref()) {
            html += &self.form("update", &(self.change_to_confirm(change, &items) + &named), "Confirm");
        }
        if let ([item], true) = (&*items, self.offers(FlowKind::SubscriptionUpdate)) {
            html.extend(
                self.plan_fields(item)
                    .map(|fields| self.form("update", &(fields + &named), "Change plan")),
            );
        }
        if self.visit.configuration.cancel.enabled && self.offers(FlowKind::SubscriptionCancel) {
            html += &match subscription.cancel_at {
                Some(_) => self.form("resume", &named, "Resume plan"),
                None => self.form("cancel", &(self.reason_field() + &named), "Cancel plan"),
            };
        }
        format!("<section>\n{html}</section>\n")
    }

    fn change_to_confirm(&self, change: &FlowItem, items: &[Arc<SubscriptionItem>]) -> String {
        let Some(item) = items.iter().find(|item| item.id == change.id) else {
            return String::new();
        };
        let price = change.price.as_deref().and_then(|id| self.context.tx.get::<Price>(id));
        let plan = self.price_in_words(
            price.as_ref().unwrap_or(&item.price),
            change.quantity.unwrap_or(item.quantity),
        );
        format!("<p>It becomes <b>{}</b>.</p>\n", escaped(&plan))
    }

    /// Returns the fields for another plan or quantity, if the configuration offers any.
    fn plan_fields(&self, item: &SubscriptionItem) -> Option<String> {
        let feature = &self.visit.configuration.update;
        let is_offered =
            |price: &Arc<Price>| price.id != item.price.id && feature.offers(&price.id) && can_replace(price, item);
        let others: Vec<_> = self.context.tx.list::<Price>().rev().filter(is_offered).collect();
        let mut fields = String::new();
        if feature.allows("price") && !others.is_empty() {
            let options = [&item.price]
                .into_iter()
                .chain(&others)
                .map(|price| (self.price_in_words(price, 1), &*price.id));
            fields += &select("Plan", "price", options, Some(&item.price.id));
        }
        if feature.allows("quantity") {
            fields += &input("Quantity", "quantity", &item.quantity.to_string());
        }
        (!fields.is_empty()).then_some(fields)
    }

    fn reason_field(&self) -> String {
        let feature = &self.visit.configuration.cancel;
        let options = feature
            .reasons
            .iter()
            .map(|reason| (reason.replace('_', " "), &**reason));
        match feature.asks_reason {
            true => select(
                "Reason for cancelling",
                "feedback",
                [(String::new(), "")].into_iter().chain(options),
                None,
            ),
            false => String::new(),
        }
    }

    fn card(&self) -> String {
        if !self.visit.configuration.payment_method_update {
            return String::new();
        }
        let of_subscription = self
            .visit
            .subscriptions
            .iter()
            .find_map(|one| one.default_method.clone());
        let id = of_subscription.or_else(|| self.customer()?.default_method.clone());
        let card = match id.and_then(|id| self.context.tx.get::<PaymentMethod>(&id)) {
            Some(method) => format!("{} ending in {}", method.card.test.brand, method.card.last4()),
            None => "No card".to_owned(),
        };
        let form = self.form("payment_method", &card_input("pm_card_mastercard"), "Change card");
        format!("<h2>Your card</h2>\n<section>\n<p><b>{card}</b></p>\n{form}</section>\n")
    }

    fn invoices(&self) -> String {
        let is_listed =
            |one: &Arc<Invoice>| one.customer == self.visit.session.customer && one.status != InvoiceStatus::Draft;
        let row = |invoice: Arc<Invoice>| {
            let url = escaped(&self.context.page_url(&format!("invoices/{}", invoice.id)));
            let (day, total) = (date(invoice.created), money(invoice.currency, invoice.sums.total));
            format!(
                "<tr><td><a href=\"{url}\">{day}</a>, {}</td><td>{total}</td></tr>\n",
                invoice.status.as_str()
            )
        };
        let rows: String = self
            .context
            .tx
            .list::<Invoice>()
            .filter(is_listed)
            .take(MOST_INVOICES)
            .map(row)
            .collect();
        match self.visit.configuration.invoice_history && !rows.is_empty() {
            true => format!("<h2>Your invoices</h2>\n<table>\n{rows}</table>\n"),
            false => String::new(),
        }
    }
}

fn status(subscription: &Subscription) -> String {
    let period_end = date(subscription.period.end);
    match (subscription.cancel_at, subscription.status) {
        (Some(at), _) => format!("Cancelled. It ends on {}.", date(at)),
        (None, SubscriptionStatus::Trialing) => format!("The free trial ends on {period_end}."),
        (None, SubscriptionStatus::PastDue) => "The last payment failed.".to_owned(),
        (None, SubscriptionStatus::Paused) => "Paused.".to_owned(),
        (None, _) => format!("It renews on {period_end}."),
    }
}
