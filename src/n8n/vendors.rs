//! Whose service a node calls, judged by its type or its URL.

use serde_json::Value;

use super::flow::{kind, service, text};

/// The vendors whose services have fixed hosts, by a word that both those and their nodes have in their names.
const HOSTED: [&str; 14] = [
    "google",
    "microsoft",
    "slack",
    "telegram",
    "discord",
    "whatsapp",
    "twilio",
    "airtable",
    "notion",
    "stripe",
    "hubspot",
    "linkedin",
    "spotify",
    "pinecone",
];

/// Returns whether two nodes may call one service. A request may go to any service that can run under its owner's own name.
pub(super) fn may_share_vendor(one: &Value, other: &Value) -> bool {
    let is_email = |node| matches!(service(node), "gmail" | "microsoftOutlook" | "emailSend");
    let vendor = |node: &Value| -> Option<String> {
        let url = text(&node["parameters"]["url"]);
        let name = match service(node) {
            "httpRequest" | "toolHttpRequest" => url
                .split_once("://")?
                .1
                .split(['/', '?', ':'])
                .next()
                .filter(|host| !host.contains("{{"))?,
            "executeWorkflow" | "toolWorkflow" | "code" | "graphql" => return None,
            _ if !kind(node).starts_with("n8n-nodes-base.") && !kind(node).starts_with("@n8n/") => return None,
            other => other.trim_start_matches("vectorStore"),
        };
        let name = name
            .to_lowercase()
            .replace("gmail", "google")
            .replace("hubapi", "hubspot")
            .replace("facebook", "whatsapp");
        let vendor = HOSTED.iter().find(|vendor| name.contains(**vendor));
        let domain = name.rsplit('.').nth(1).filter(|domain| domain.len() > 3);
        Some(vendor.copied().or(domain).unwrap_or(&name).to_owned())
    };
    let is_request = |node| matches!(service(node), "httpRequest" | "toolHttpRequest");
    let is_hosted =
        |node| service(node) == "emailSend" || vendor(node).is_some_and(|name| HOSTED.contains(&name.as_str()));
    (is_email(one) && is_email(other))
        || vendor(one).zip(vendor(other)).is_none_or(|(one, other)| one == other)
        || (is_request(one) != is_request(other) && !is_hosted(one) && !is_hosted(other))
}
