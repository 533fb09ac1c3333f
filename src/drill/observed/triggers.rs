//! The several ways in which one job reaches an application, and the stages in which they do.

use std::borrow::Cow;
use std::sync::Arc;

use serde_json::Value;

use super::{EndKind, Run, TriggerEnd};
use crate::drill::scenario::History;

/// A moment in a job's life that has triggers of its own, such as a subscription's renewal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Stage {
    /// What happens at the provider: `the buyer pays`. Empty if the drill does nothing there.
    pub(crate) story: String,
    pub(crate) is_last: bool,
    /// The time on the job's own clock, in Unix seconds.
    pub(crate) clock: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct JobTrigger {
    pub(crate) stage: usize,
    pub(crate) kind: TriggerKind,
    /// The type of an event, the path of a page, or a request or command.
    pub(crate) name: String,
    /// What its sender needs to send it: the body of an event, the URL of a page, or the id of a webhook's event.
    #[cfg_attr(test, serde(skip))]
    pub(crate) content: Arc<str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum TriggerKind {
    /// The event or command that the drill is given.
    Main,
    /// The `--also` with this index.
    Also(usize),
    /// An event of a checkout.
    Event,
    /// The buyer's visit to the page that follows a checkout.
    Return,
    /// A webhook that a mock has sent by itself, because of a call of the job.
    Webhook,
}

/// One attempt of a mock to deliver a webhook.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct WebhookDelivery {
    pub(crate) id: u64,
    pub(crate) scope: String,
    pub(crate) provider: String,
    pub(crate) event_id: String,
    pub(crate) event_type: String,
    /// None while it is under way.
    pub(crate) end: Option<TriggerEnd>,
}

impl JobTrigger {
    pub(crate) fn new(stage: usize, kind: TriggerKind, name: &str, content: &str) -> Self {
        Self {
            stage,
            kind,
            name: name.to_owned(),
            content: content.into(),
        }
    }

    /// Returns it as a part of a sentence: `the event invoice.paid`.
    pub(crate) fn phrase(&self) -> String {
        match self.kind {
            TriggerKind::Event | TriggerKind::Webhook => format!("the event {}", self.name),
            TriggerKind::Return => format!("the buyer's return to {}", self.name),
            TriggerKind::Main | TriggerKind::Also(_) => format!("the trigger {}", self.name),
        }
    }
}

impl WebhookDelivery {
    /// Reads an event of `GET /_events`, if it is a provider's webhook.
    pub(crate) fn read(event: &Value) -> Option<Self> {
        if event["operation"] != "events.deliver" {
            return None;
        }
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let status = event["answer"]["status"]
            .as_u64()
            .and_then(|status| u16::try_from(status).ok());
        let kind = if matches!(status, Some(200..300)) {
            EndKind::Success
        } else {
            EndKind::Error
        };
        let end = TriggerEnd {
            status,
            ..TriggerEnd::new(kind, event["delivery"]["text"].as_str().unwrap_or_default())
        };
        Some(Self {
            id: event["id"].as_u64()?,
            scope: text(&event["scope"])?,
            provider: text(&event["provider"])?,
            event_id: text(&event["key"])?,
            event_type: text(&event["delivery"]["event_type"]).unwrap_or_default(),
            end: event["fate"].is_string().then_some(end),
        })
    }

    pub(crate) fn has_succeeded(&self) -> bool {
        self.end.as_ref().is_some_and(|end| end.kind == EndKind::Success)
    }
}

impl Run {
    /// Returns whether the drill has set off its job by several triggers. Any such job has at least one stage.
    pub(crate) fn has_several_triggers(&self) -> bool {
        !self.stages.is_empty()
    }

    pub(crate) fn last_stage(&self) -> usize {
        self.stages.len().saturating_sub(1)
    }

    pub(crate) fn has_trigger(&self, kind: TriggerKind) -> bool {
        self.triggers.iter().any(|trigger| trigger.kind == kind)
    }

    /// Returns the stage in which a try was started.
    pub(crate) fn stage_of_try(&self, index: usize) -> usize {
        self.tries.get(index).map_or(0, |one| one.stage)
    }

    /// Returns the stage in which a request came.
    pub(crate) fn stage_of(&self, request: u64) -> usize {
        self.tries
            .iter()
            .rfind(|one| one.after < request)
            .map_or(0, |one| one.stage)
    }

    /// Returns the index of the trigger that was sent last before a request.
    pub(crate) fn trigger_of(&self, request: u64) -> Option<usize> {
        self.tries.iter().rfind(|one| one.after < request)?.trigger
    }

    /// Returns whether two requests come from different triggers. Of triggers that arrive at once, that is the likely cause.
    pub(crate) fn are_from_two_triggers(&self, requests: [u64; 2]) -> bool {
        match requests.map(|request| self.trigger_of(request)) {
            [Some(first), Some(second)] => first != second || self.history.overlaps_triggers(),
            _ => false,
        }
    }

    /// Returns it with only what was seen of the data up to the end of a stage.
    pub(crate) fn until_stage(&self, stage: usize) -> Cow<'_, Self> {
        if stage >= self.last_stage() {
            return Cow::Borrowed(self);
        }
        let mut part = self.clone();
        part.stages.truncate(stage + 1);
        part.data
            .changes
            .retain(|change| self.stage_of_try(change.try_index) <= stage);
        Cow::Owned(part)
    }

    /// Returns it as a job of several triggers: the one with this name that has set it off, and each webhook that was sent by itself.
    pub(crate) fn with_webhooks_as_triggers(mut self, name: &str) -> Self {
        self.triggers.iter_mut().for_each(|one| one.kind = TriggerKind::Event);
        // It is the last in the list, so the webhooks keep their indexes.
        self.tries[0].trigger = Some(self.triggers.len());
        self.triggers.push(JobTrigger::new(0, TriggerKind::Main, name, ""));
        self.stages.push(Stage {
            is_last: true,
            ..Stage::default()
        });
        self.with_history(History::default())
    }

    /// Returns whether a mock has delivered a webhook of this type, and the receiver has accepted it.
    pub(crate) fn has_accepted_webhook(&self, event_type: &str) -> bool {
        self.webhooks
            .iter()
            .any(|one| one.event_type == event_type && one.has_succeeded())
    }
}
