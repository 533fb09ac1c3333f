//! Whose service a node calls, judged by its type or its URL.

use crate::n8n::model::{Node, hosted_vendor};

/// Returns whether two nodes may call one service. A request may go to any service that its users can host themselves.
pub(crate) fn may_share_vendor(one: &Node, other: &Node) -> bool {
    if one.row().email && other.row().email {
        return true;
    }
    let (Some(own), Some(theirs)) = (vendor(one), vendor(other)) else {
        return true;
    };
    let is_hosted = |node: &Node, vendor: &str| node.row().email || hosted_vendor(vendor).is_some();
    own == theirs || (one.row().request != other.row().request && !is_hosted(one, &own) && !is_hosted(other, &theirs))
}

/// Returns `None` if the node may call any vendor.
fn vendor(node: &Node) -> Option<String> {
    let is_built_in = node.type_name().starts_with("n8n-nodes-base.") || node.type_name().starts_with("@n8n/");
    let name = if node.row().request {
        let url = node.text("url");
        let host = url.split_once("://")?.1.split(['/', '?', ':']).next();
        host.filter(|host| !host.contains("{{"))?.to_lowercase()
    } else if is_built_in && !node.row().any_vendor {
        node.service().trim_start_matches("vectorStore").to_lowercase()
    } else {
        return None;
    };
    let domain = name.rsplit('.').nth(1).filter(|domain| domain.len() > 3);
    Some(hosted_vendor(&name).or(domain).unwrap_or(&name).to_owned())
}
