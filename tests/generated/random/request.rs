//! One request to a provider, with the model of what the provider does.

use std::fmt;
use std::sync::Arc;

use crate::objects::Objects;
use crate::rules::{Action, Rule};
use crate::support::Call;

/// A function that changes the objects of the scope and returns the result. The text is the id of the new object.
type CarryOut = Arc<dyn Fn(&mut Objects, &str) -> ProviderResult + Send + Sync>;

/// The result of a request that reached its provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProviderResult {
    /// The provider carried it out: the status and the effects.
    Accepted(u16, Vec<(&'static str, u64)>),
    /// The provider repeated a saved answer.
    Replayed(u16),
    /// The provider refused it.
    Refused(u16),
    /// The provider did not answer.
    Unknown(u16),
    /// The request only read something.
    Read(u16),
    /// A mail had no valid recipient and was refused before its content. No rule applies to it.
    Nobody(u16),
    /// A mail was cancelled with RSET.
    Incomplete(u16),
}

impl ProviderResult {
    pub(crate) fn status(&self) -> u16 {
        match self {
            Self::Accepted(status, _) => *status,
            Self::Replayed(status) | Self::Unknown(status) => *status,
            Self::Refused(status) | Self::Read(status) | Self::Nobody(status) | Self::Incomplete(status) => *status,
        }
    }
}

/// The data to send.
#[derive(Clone)]
enum Wire {
    Http(Call),
    Mail(String),
}

/// A request, with its bytes and what the model knows about it.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) provider: String,
    pub(crate) operation: &'static str,
    wire: Wire,
    /// For a mail, the codes of the replies before the final one.
    pub(crate) replies: Vec<u16>,
    /// The Idempotency-Key, if the provider saves answers under it.
    pub(crate) key: Option<String>,
    /// The parameters, which must be the same in every request with the key.
    pub(crate) parameters: String,
    /// The identities of the request. It is a duplicate if any of them was accepted before.
    pub(crate) same: Vec<String>,
    pub(crate) carry_out: CarryOut,
    /// The result of a mail that ends before its content. No rule applies to it.
    pub(crate) early: Option<ProviderResult>,
    /// Whether it is never cut short: the provider answers before it is complete, so the result would depend on where it was cut.
    pub(crate) is_sent_whole: bool,
    /// A unique text by which the service behind a relay recognises the request.
    pub(crate) mark: Option<String>,
    /// The values that the conditions of rules compare, by field name.
    pub(crate) fields: Vec<(&'static str, String)>,
    /// The action of the fault rule in the request's own header.
    pub(crate) fault: Option<Action>,
    /// Whether the path names the scope instead of a header.
    pub(crate) scope_in_path: bool,
}

impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.provider, self.operation, self.parameters)?;
        self.key.iter().try_for_each(|key| write!(f, " key={key}"))?;
        self.fault.iter().try_for_each(|fault| write!(f, " brings {fault:?}"))
    }
}

impl Request {
    /// Makes a request to an HTTP provider.
    pub(crate) fn new(
        provider: &str,
        operation: &'static str,
        call: Call,
        parameters: String,
        carry_out: impl Fn(&mut Objects, &str) -> ProviderResult + Send + Sync + 'static,
    ) -> Self {
        let fields = vec![("method", call.method.clone()), ("path", call.path.clone())];
        Self {
            provider: provider.to_owned(),
            operation,
            wire: Wire::Http(call),
            replies: Vec::new(),
            key: None,
            same: vec![format!("{provider} {parameters}")],
            parameters,
            carry_out: Arc::new(carry_out),
            early: None,
            is_sent_whole: false,
            mark: None,
            fields,
            fault: None,
            scope_in_path: false,
        }
    }

    /// Makes a mail from SMTP lines. `replies` are the expected codes before the final reply.
    pub(crate) fn mail(
        provider: &str,
        lines: String,
        replies: Vec<u16>,
        same: Vec<String>,
        done: ProviderResult,
    ) -> Self {
        Self {
            provider: provider.to_owned(),
            operation: "messages.send",
            wire: Wire::Mail(lines),
            replies,
            key: None,
            parameters: same.join(" "),
            same,
            early: matches!(done, ProviderResult::Nobody(_) | ProviderResult::Incomplete(_)).then(|| done.clone()),
            is_sent_whole: false,
            carry_out: Arc::new(move |_, _| done.clone()),
            mark: None,
            fields: Vec::new(),
            fault: None,
            scope_in_path: false,
        }
    }

    /// Returns the bytes of the request, and how many of them must arrive before it counts as an attempt.
    pub(crate) fn bytes(&self, scope: &str) -> (Vec<u8>, usize) {
        match &self.wire {
            Wire::Http(call) => {
                let mut call = call.clone();
                if self.scope_in_path {
                    call.path.insert_str(0, &format!("/~{scope}"));
                } else {
                    call = call.in_scope(scope);
                }
                if let Some(mark) = &self.mark {
                    call = call.header("x-mark", mark);
                }
                (call.bytes(), call.head().len())
            }
            Wire::Mail(lines) => (lines.clone().into(), lines.find('\n').map_or(0, |end| end + 1)),
        }
    }

    /// Sets the text by which the service behind a relay recognises the request.
    pub(crate) fn mark(mut self, mark: String) -> Self {
        self.mark = Some(mark);
        self
    }

    /// Adds a fault rule in a header of the request.
    pub(crate) fn add_fault(&mut self, rule: &Rule) {
        if let Wire::Http(call) = &mut self.wire {
            *call = call.clone().fault(&rule.request_rules());
            self.fault = Some(rule.action);
        }
    }

    /// Sets the Idempotency-Key.
    pub(crate) fn key(mut self, key: Option<String>) -> Self {
        if let (Some(key), Wire::Http(call)) = (&key, &mut self.wire) {
            *call = call.clone().key(key);
        }
        self.fields.extend(key.clone().map(|key| ("key", key)));
        self.key = key;
        self
    }

    /// Adds a value that the conditions of rules compare.
    pub(crate) fn field(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.fields.push((name, value.into()));
        self
    }

    /// Returns provider and key, under which the answer is saved.
    pub(crate) fn name(&self) -> Option<(String, String)> {
        Some((self.provider.clone(), self.key.clone()?))
    }

    /// Returns whether the request only reads.
    pub(crate) fn is_read(&self) -> bool {
        self.operation.ends_with("retrieve") || self.operation == "get"
    }

    /// Sets the identities of the request, which reveal duplicates.
    pub(crate) fn same(mut self, same: Vec<String>) -> Self {
        self.same = same;
        self
    }
}
