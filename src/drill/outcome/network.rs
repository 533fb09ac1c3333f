//! What the drill knows of calls that bypass ackdrop: whether they were blocked, and which were seen.

use std::collections::BTreeMap;

use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::options::DrillOptions;
use crate::drill::target::TargetKind;
use crate::drill::wording::and;
use crate::firewall::{BlockedCall, Firewall};
use crate::terminal::printable;

/// The most blocked calls that one sentence names.
const MAX_NAMED: usize = 5;

/// The connections that would have bypassed ackdrop.
#[derive(Clone, Debug, Default)]
pub(crate) struct DirectConnections {
    /// The ports that the kernel has blocked.
    pub(crate) ports: Vec<u16>,
    pub(crate) blocked: BTreeMap<BlockedCall, usize>,
    /// What was enforced, and what was not.
    pub(crate) note: String,
}

impl DirectConnections {
    /// Returns what is known now. `has_worker` says whether calls came after the trigger had ended.
    pub(crate) fn of(options: &DrillOptions, has_worker: bool) -> Self {
        let firewall = options.firewall.as_deref();
        let enforced = firewall.filter(|firewall| firewall.unenforced().is_none());
        let is_url = options.traits().kind == TargetKind::Url && options.spec.app.is_none();
        let note = warning(is_url, firewall).or_else(|| {
            let open: Vec<_> = enforced?.ports.exceptions().iter().map(u16::to_string).collect();
            let open = if open.is_empty() {
                String::new()
            } else {
                format!(", except {}", and(&open))
            };
            let is_partial =
                options.traits().is_command() && (options.worker.is_some() || (has_worker && !options.is_private));
            let outside = if is_partial {
                " A worker that the drill did not start was not restricted."
            } else {
                ""
            };
            Some(format!(
                "Direct connections to web and mail ports were blocked{open}; not every attempt can be listed.{outside}"
            ))
        });
        Self {
            ports: enforced.map(|firewall| firewall.ports.list()).unwrap_or_default(),
            blocked: firewall.map(|firewall| firewall.blocked()).unwrap_or_default(),
            note: note.filter(|_| !options.spec.demo).unwrap_or_default(),
        }
    }

    /// Returns the blocked calls that the user has not declared read-only.
    pub(crate) fn undeclared(&self, options: &DrillOptions) -> Vec<BlockedCall> {
        let is_declared = |call: &&BlockedCall| {
            let is_read = |name: &str| is_assumed(&options.spec.assume, Assumed::ReadOnly, name);
            is_read(&call.to_string()) || is_read(&call.host)
        };
        self.blocked.keys().filter(|call| !is_declared(call)).cloned().collect()
    }
}

/// Returns the warning that a call can reach a real service, if nothing keeps it from that.
pub(crate) fn warning(is_url: bool, firewall: Option<&Firewall>) -> Option<String> {
    let why = match firewall.filter(|_| !is_url) {
        Some(firewall) => firewall.unenforced()?,
        None => "the workflow runs outside the drill",
    };
    Some(format!("Direct calls to real services are not blocked: {why}."))
}

/// Returns what to add to the error of a workflow that had these calls blocked.
pub(crate) fn blocked_note<'c>(calls: impl Iterator<Item = &'c BlockedCall> + Clone) -> Option<String> {
    let first = calls.clone().next()?;
    Some(format!(
        "A direct connection to {} was blocked. {}",
        named(calls),
        remedy(first)
    ))
}

/// Lists blocked calls for a sentence.
pub(crate) fn named<'c>(calls: impl IntoIterator<Item = &'c BlockedCall>) -> String {
    let mut names: Vec<_> = calls.into_iter().map(|call| printable(&call.to_string())).collect();
    names.dedup();
    if names.len() > MAX_NAMED {
        let more = names.drain(MAX_NAMED..).count();
        names.push(format!("{more} more"));
    }
    and(&names)
}

/// Returns how to get a blocked call through.
pub(crate) fn remedy(call: &BlockedCall) -> String {
    let route = match call.port {
        _ if call.http2 => "Its client speaks only HTTP/2, and ackdrop only HTTP/1.1: use its REST transport.",
        80 | 443 => "Make its client use HTTPS_PROXY, and keep the host out of NO_PROXY.",
        110 | 143 | 993 | 995 => "ackdrop has no mailbox to read, so give the workflow a test server.",
        _ => "Send email to SMTP_HOST and SMTP_PORT, which the drill sets.",
    };
    format!(
        "{route} If it is a test server of your own, add --allow-port {}.",
        call.port
    )
}
