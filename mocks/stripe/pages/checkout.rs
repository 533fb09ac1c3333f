//! The page of a checkout session or a payment link.

use super::{REDIRECT, amounts, back_link, card_input, input, page, select};
use crate::mocks::stripe::billing::draft::interval_in_words;
use crate::mocks::stripe::objects::{
    BuyerField, BuyerFieldKind, Customer, Session, SessionLine, SessionMode, SessionStatus,
};
use crate::store::Tx;

/// Returns the page. `email` is the one that a payment link's URL names.
pub(crate) fn checkout(tx: &Tx<'_>, session: &Session, email: Option<&str>) -> String {
    let rest = match session.status {
        SessionStatus::Open => {
            form(tx, session, email) + &back_link("Back without paying", session.cancel_url.as_deref())
        }
        status => format!(
            "<p>{}: its status is {}. Nothing is asked of you any more.</p>",
            session.id,
            status.as_str()
        ),
    };
    page("Checkout test page", &(summary(tx, session) + &rest))
}

fn summary(tx: &Tx<'_>, session: &Session) -> String {
    let Some(currency) = session.currency.filter(|_| session.mode != SessionMode::Setup) else {
        return "<p>Save a card for later payments.</p>\n".to_owned();
    };
    let row = |line: &SessionLine| {
        let interval = line
            .price
            .recurring
            .map(|recurring| format!(", every {}", interval_in_words(recurring)));
        (
            format!(
                "{} × {}{}",
                line.quantity,
                line.description,
                interval.unwrap_or_default()
            ),
            line.subtotal,
        )
    };
    let mut rows: Vec<_> = session.lines.iter().filter_map(|id| Some(row(&*tx.get(id)?))).collect();
    rows.extend(
        session
            .discount
            .is_some()
            .then(|| ("Discount".to_owned(), session.total - session.subtotal)),
    );
    rows.extend(
        session
            .options
            .automatic_tax
            .then(|| ("Tax (always zero here)".to_owned(), 0)),
    );
    let has_trial = session.terms.trial(tx.now().unix_timestamp()).is_some();
    rows.push((
        if has_trial {
            "Due today, with a free trial"
        } else {
            "Due today"
        }
        .to_owned(),
        session.total,
    ));
    amounts(currency, &rows)
}

fn form(tx: &Tx<'_>, session: &Session, email: Option<&str>) -> String {
    let customer = session.customer.as_deref().and_then(|id| tx.get::<Customer>(id));
    let email = email.or(session.customer_email.as_deref());
    let email = email.or_else(|| customer.as_ref()?.email.as_deref());
    let mut fields = input("Email", "email", email.unwrap_or("customer@example.com"));
    fields += &input("Name (optional)", "name", "");
    fields += &card_input("pm_card_visa");
    if session.options.tax_id_collection.is_some() {
        fields += &input("Tax ID (optional)", "tax_id[value]", "");
        fields += &input("Type of the tax ID", "tax_id[type]", "eu_vat");
    }
    fields.extend(session.options.fields.iter().map(custom_field));
    let task = match session.mode {
        SessionMode::Payment => "payment",
        SessionMode::Setup => "setup",
        SessionMode::Subscription => "subscription",
    };
    format!("<form method=\"post\">\n{REDIRECT}\n{fields}<button>Complete {task}</button>\n</form>\n")
}

fn custom_field(field: &BuyerField) -> String {
    let name = format!("custom_fields[{}]", field.key);
    let label = format!("{}{}", field.label, if field.is_optional { " (optional)" } else { "" });
    let default = field.default_value.as_deref();
    match &field.kind {
        BuyerFieldKind::Dropdown(options) => {
            let none = field.is_optional.then(|| (String::new(), ""));
            let options = options.iter().map(|(label, value)| (label.to_string(), &**value));
            select(&label, &name, none.into_iter().chain(options), default)
        }
        BuyerFieldKind::Numeric | BuyerFieldKind::Text => input(&label, &name, default.unwrap_or_default()),
    }
}
