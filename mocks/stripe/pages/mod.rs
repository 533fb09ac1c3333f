//! The pages that a buyer sees in a browser. Their forms call the same test endpoints that a test can call.

mod checkout;
mod portal;

use super::context::{Context, OperationResult};
use super::currency::Currency;
use super::error::{StripeError, StripeResult};
use super::objects::{Invoice, InvoiceLine, ResourceKind, Status};
use crate::attempt::HttpRequest;
use crate::html::escaped;
pub(crate) use checkout::checkout;
pub(crate) use portal::portal;

/// The hidden field with which a form asks for the next page instead of JSON.
const REDIRECT: &str = r#"<input type="hidden" name="redirect" value="true">"#;

/// Returns the URL of a page. `path` follows `/v1/test_helpers/`. A browser cannot send `Stripe-Account`, so the URL names the account.
pub(crate) fn url(base_url: &str, path: &str, account: &str) -> String {
    match account {
        "" => format!("{base_url}/v1/test_helpers/{path}"),
        account => format!("{base_url}/v1/test_helpers/{path}?account={account}"),
    }
}

/// Returns whether a browser is navigating, and so needs a page even for an error.
pub(crate) fn is_wanted(request: &HttpRequest) -> bool {
    request
        .header_str("accept")
        .is_some_and(|types| types.starts_with("text/html,application/xhtml+xml"))
}

/// Returns a whole page. `title` is plain text, and `body` is HTML.
fn page(title: &str, body: &str) -> String {
    let (title, style) = (escaped(title), include_str!("page.css"));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"><link rel=\"icon\" href=\"data:,\">\
         <title>{title}</title>\n<style>\n{style}</style></head>\n<body>\n\
         <header><b>ackdrop</b> stands in for Stripe. No real money moves.</header>\n\
         <main>\n<h1>{title}</h1>\n{body}\n</main>\n</body>\n</html>\n"
    )
}

/// Returns a labelled text field.
fn input(label: &str, name: &str, value: &str) -> String {
    let [label, name, value] = [label, name, value].map(escaped);
    format!("<label>{label} <input name=\"{name}\" value=\"{value}\"></label>\n")
}

/// Returns a labelled choice. Each option is a label and a value.
fn select<'o>(
    label: &str,
    name: &str,
    options: impl Iterator<Item = (String, &'o str)>,
    selected: Option<&str>,
) -> String {
    let option = |(label, value): (String, &str)| {
        let mark = if selected == Some(value) { " selected" } else { "" };
        format!(
            "<option value=\"{}\"{mark}>{}</option>",
            escaped(value),
            escaped(&label)
        )
    };
    let options: String = options.map(option).collect();
    format!(
        "<label>{} <select name=\"{}\">{options}</select></label>\n",
        escaped(label),
        escaped(name)
    )
}

/// Returns the field for a test card, with suggestions.
fn card_input(default: &str) -> String {
    const CARDS: [&str; 4] = [
        "pm_card_visa",
        "pm_card_mastercard",
        "pm_card_chargeDeclined",
        "pm_card_chargeCustomerFail",
    ];
    let options = CARDS.map(|card| format!("<option value=\"{card}\">")).concat();
    format!(
        "<label>Payment method <input name=\"payment_method\" value=\"{default}\" list=\"cards\">\
         <small>Any of Stripe's test payment methods. pm_card_chargeDeclined is declined.</small></label>\n\
         <datalist id=\"cards\">{options}</datalist>\n"
    )
}

/// Returns a link back to the application, if it has given a URL.
fn back_link(text: &str, url: Option<&str>) -> String {
    url.map_or(String::new(), |url| {
        format!("<p class=\"back\"><a href=\"{}\">{text}</a></p>", escaped(url))
    })
}

fn money(currency: Currency, amount: i64) -> String {
    let (sign, shown) = (
        if amount < 0 { "−" } else { "" },
        currency.show(amount.saturating_abs()),
    );
    match shown.starts_with(|first: char| first.is_ascii_digit()) {
        true => format!("{sign}{shown} {}", currency.code().to_uppercase()),
        false => format!("{sign}{shown}"),
    }
}

fn date(time: i64) -> String {
    time::OffsetDateTime::from_unix_timestamp(time).map_or_else(|_| time.to_string(), |time| time.date().to_string())
}

/// Returns a table of amounts. Each row is plain text with an amount; the last is the total.
fn amounts(currency: Currency, rows: &[(String, i64)]) -> String {
    let row = |(text, amount): &(String, i64)| {
        format!(
            "<tr><td>{}</td><td>{}</td></tr>\n",
            escaped(text),
            money(currency, *amount)
        )
    };
    let Some((total, lines)) = rows.split_last() else {
        return String::new();
    };
    let lines: String = lines.iter().map(row).collect();
    format!("<table>\n<tbody>{lines}</tbody><tfoot>{}</tfoot></table>\n", row(total))
}

/// Returns the page for a request that failed.
pub(crate) fn error(failure: &StripeError) -> String {
    let title = if failure.status == 402 {
        "The payment failed"
    } else {
        "That did not work"
    };
    let message = escaped(&failure.message);
    page(
        title,
        &format!("<p>{message}</p>\n<p class=\"back\"><button onclick=\"history.back()\">Back</button></p>"),
    )
}

/// Returns the page after a task, with the application's own message if it has one.
pub(crate) fn confirmation(message: Option<&str>, return_url: Option<&str>) -> String {
    let message = escaped(message.unwrap_or("Stripe's events are on their way to the application."));
    page(
        "Done",
        &format!("<p>{message}</p>\n{}", back_link("Return", return_url)),
    )
}

/// Returns the page of 3-D Secure for a payment intent or a setup intent.
pub(crate) fn authentication(what: &str, id: &str, status: &str, has_return_url: bool) -> String {
    let buttons = if status == Status::RequiresAction.as_str() {
        "<button name=\"result\" value=\"succeed\">Authenticate</button>\n\
         <button name=\"result\" value=\"fail\" class=\"second\">Fail authentication</button>"
    } else {
        "<p>Nothing is asked of you any more.</p>"
    };
    let redirect = if has_return_url { REDIRECT } else { "" };
    let body = format!(
        "<p>{id} is {what}; its status is {status}.</p>\n<form method=\"post\">\n{redirect}\n{buttons}\n</form>"
    );
    page("3D Secure test page", &body)
}

/// Shows the page at an invoice's `hosted_invoice_url`.
pub(crate) fn show_invoice(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let invoice = context.find_by_path::<Invoice>(ResourceKind::Invoice, "invoice")?;
    let lines = invoice.lines.iter().filter_map(|id| context.tx.get::<InvoiceLine>(id));
    let mut rows: Vec<_> = lines
        .map(|line| (line.description.as_deref().unwrap_or("Item").to_owned(), line.amount))
        .collect();
    let discount = invoice.sums.total - invoice.sums.subtotal;
    rows.extend((discount != 0).then(|| ("Discount".to_owned(), discount)));
    rows.push(("Total".to_owned(), invoice.sums.total));
    let body = format!(
        "<p class=\"soft\">{}, {}</p>\n{}",
        date(invoice.created),
        invoice.status.as_str(),
        amounts(invoice.currency, &rows)
    );
    let title = format!("Invoice {}", invoice.number.as_deref().unwrap_or(&invoice.id));
    Ok(OperationResult::Html(page(&title, &body)))
}
