//! The values that Stripe accepts from a node. Any other sample would fail each payment before it can be drilled.

use serde_json::{Value, json};

use crate::n8n::model::{Node, list, text};

/// Returns the parameters that a node sends to Stripe, by Stripe's names.
fn fields(node: &Node) -> Vec<(String, &Value)> {
    let parameters = node.parameters();
    match node.service() {
        "stripe" => {
            let own = parameters.as_object().into_iter().flatten();
            own.map(|(name, value)| (name.trim_end_matches("Id").to_owned(), value))
                .collect()
        }
        "httpRequest" if text(&parameters["url"]).contains("api.stripe.com") => {
            list(&parameters["bodyParameters"]["parameters"])
                .map(|field| (text(&field["name"]), &field["value"]))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the expressions of a node that Stripe checks, each with a value that it accepts.
pub(crate) fn accepted_by_stripe(node: &Node) -> Vec<(&Value, Value)> {
    let has_customer = stripe_customer(node).is_some();
    let value = |(name, expression): (String, _)| {
        let value = match name.as_str() {
            "amount" => json!(1900),
            "currency" => json!("usd"),
            "customer" => json!("cus_{run}"),
            "source" if has_customer => json!("src_{run}"),
            "source" => json!("tok_visa"),
            "payment_method" => json!("pm_card_visa"),
            _ => return None,
        };
        Some((expression, value))
    };
    fields(node).into_iter().filter_map(value).collect()
}

/// Returns the customer that a node names, which may be an expression.
pub(crate) fn stripe_customer(node: &Node) -> Option<String> {
    fields(node)
        .into_iter()
        .find(|(name, _)| name == "customer")
        .map(|(_, value)| text(value))
        .filter(|id| !id.is_empty())
}
