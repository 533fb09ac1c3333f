//! The bounded journal, and notifications of its changes.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::watch;

use super::answering::AnswersInTransit;
use super::bodies::text_budget;
use super::entries::{Entries, RemovedEntries};
use super::{Bodies, Content, Entry, Evictable, RecordedContent, RecordedResponse, Reply, StoredBody, secrets};

/// The size in bytes up to which the body of an answer takes less memory than the means to evict it.
const TINY_ANSWER: usize = 64;

/// The limits of the journal. They never affect the counts.
#[derive(Clone, Copy, Debug)]
pub struct JournalLimits {
    /// The maximum number of entries.
    pub entries: usize,
    /// The maximum number of recorded bytes, over all requests, answers, mails and deliveries.
    pub bodies: u64,
}

impl Default for JournalLimits {
    fn default() -> Self {
        Self {
            entries: 100_000,
            bodies: 256 << 20,
        }
    }
}

impl JournalLimits {
    /// About how many bytes an entry takes, without its bodies.
    const ENTRY: u64 = 3 << 10;

    /// Lowers the limits so that the entries take at most so many bytes, and the bodies too.
    #[must_use]
    pub fn within(self, bytes: u64) -> Self {
        let entries = usize::try_from(bytes / Self::ENTRY).unwrap_or(usize::MAX);
        Self {
            entries: self.entries.min(entries),
            bodies: self.bodies.min(bytes),
        }
    }
}

/// The handle of the journal. Clones share it.
#[derive(Clone, Debug)]
pub struct Ledger(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    ids: AtomicU64,
    connections: AtomicU64,
    journal: Mutex<Entries>,
    bodies: Bodies,
    answering: AnswersInTransit,
    limits: JournalLimits,
    changed: watch::Sender<u64>,
    /// Each follower of the summaries holds a clone.
    summary_followers: Arc<()>,
}

impl Ledger {
    /// Creates an empty ledger.
    #[must_use]
    pub fn new(limits: JournalLimits) -> Self {
        Self(Arc::new(Shared {
            ids: AtomicU64::new(0),
            connections: AtomicU64::new(0),
            journal: Mutex::default(),
            bodies: Bodies::new(limits.bodies),
            answering: AnswersInTransit::default(),
            limits: JournalLimits {
                entries: limits.entries.max(1),
                ..limits
            },
            changed: watch::Sender::new(0),
            summary_followers: Arc::default(),
        }))
    }

    /// Makes providers describe their requests, until the returned value is dropped.
    pub(crate) fn follow_summaries(&self) -> Arc<()> {
        Arc::clone(&self.0.summary_followers)
    }

    /// Returns the details of a request if somebody follows the summaries. Otherwise they are not worth their time.
    pub(crate) fn details(
        &self,
        describe: impl FnOnce() -> super::RequestDetails,
    ) -> Option<Arc<super::RequestDetails>> {
        (Arc::strong_count(&self.0.summary_followers) > 1).then(|| Arc::new(describe()))
    }

    /// Returns a new id for an attempt.
    #[must_use]
    pub fn next_id(&self) -> u64 {
        self.0.ids.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns a new number for a connection.
    #[must_use]
    pub fn next_connection(&self) -> u64 {
        self.0.connections.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Records that the first byte of an attempt's answer is being sent.
    pub fn answer_started(&self, id: u64) {
        self.0.answering.begin(id);
    }

    /// Records that an attempt's answer waits until its client reads. So the client cannot have all of it.
    pub fn answer_paused(&self, id: u64) {
        self.0.answering.end(id);
    }

    /// Records that an attempt's answer is being sent again.
    pub fn answer_resumed(&self, id: u64) {
        self.0.answering.begin(id);
    }

    /// Records that an attempt's answer was sent, or never will be.
    pub fn answer_ended(&self, id: u64) {
        self.0.answering.end(id);
    }

    /// Waits briefly until the answers that are being sent now are counted.
    pub async fn wait_for_pending_answers(&self) {
        self.0.answering.settle().await;
    }

    /// Adds an entry. Evicts the oldest entries if there are too many, or if their texts are too long.
    pub fn add_entry(&self, entry: Box<Entry>) -> JournalChange<'_> {
        let mut journal = self.lock();
        journal.add_entry(entry);
        let (evicted, removed) = journal.trim(self.0.limits.entries, text_budget(self.0.limits.bodies));
        drop(journal);
        removed.iter().for_each(log_cut_off);
        JournalChange {
            ledger: self,
            log_line: None,
            _evicted: evicted,
        }
    }

    /// Changes an entry, unless it was evicted. Notifies subscribers in any case, since the counts include evicted attempts.
    pub fn update(&self, id: u64, change: impl FnOnce(&mut Entry)) -> JournalChange<'_> {
        JournalChange {
            ledger: self,
            log_line: self.lock().update(id, change),
            _evicted: Vec::new(),
        }
    }

    /// Removes the entries of one scope, or all. They disappear at once. Pass the result to [`free`](Self::free) later to free the memory.
    pub fn forget(&self, scope: Option<&str>) -> RemovedEntries {
        let removed = self.lock().forget(scope);
        self.notify();
        removed
    }

    /// Frees removed entries, a few at a time, so that the journal is never locked for long.
    pub fn free(&self, mut removed: RemovedEntries) {
        removed.whole().for_each(|entry| log_cut_off(&entry));
        loop {
            let batch = self.lock().free_some(&mut removed);
            if batch.is_empty() {
                return;
            }
            batch.iter().for_each(log_cut_off);
        }
    }

    /// Returns at most `limit` entries that `wanted` accepts and that changed after the revision `since`, in the order of the last change.
    /// Also returns the revision to pass as `since` in the next call, and whether there are more.
    pub fn changed_since(&self, since: u64, limit: usize, wanted: impl Fn(&Entry) -> bool) -> (Vec<Entry>, u64, bool) {
        let journal = self.lock();
        let mut changed = journal.changed_since(since).filter(|entry| wanted(entry));
        let entries: Vec<Entry> = changed.by_ref().take(limit).cloned().collect();
        let has_more = changed.next().is_some();
        let next_since = if has_more {
            entries.last().map_or(since, |last| last.revision)
        } else {
            journal.revision.max(since)
        };
        (entries, next_since, has_more)
    }

    /// Returns entries that `wanted` accepts, newest first: `limit` of them after the first `skip`. Also returns how many it accepts in
    /// all, and the journal's revision, from which a reader can follow the changes.
    pub fn newest(&self, skip: usize, limit: usize, wanted: impl Fn(&Entry) -> bool) -> (Vec<Entry>, usize, u64) {
        let journal = self.lock();
        let (mut page, mut total) = (Vec::new(), 0);
        for entry in journal.all().rev().filter(|entry| wanted(entry)) {
            if total >= skip && page.len() < limit {
                page.push(entry.clone());
            }
            total += 1;
        }
        (page, total, journal.revision)
    }

    /// Calls a closure with every entry, in the order of arrival, under the journal's lock.
    pub fn each(&self, visit: impl FnMut(&Entry)) {
        self.lock().all().for_each(visit);
    }

    /// Returns the entry of an attempt, unless it was removed, or evicted after its end.
    #[must_use]
    pub fn entry(&self, id: u64) -> Option<Entry> {
        self.lock().get(id).cloned()
    }

    /// Returns the revision of the last change.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.lock().revision
    }

    /// Subscribes to changes of the journal and the counts. The number grows with each change from now on; it is no revision.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<u64> {
        self.0.changed.subscribe()
    }

    /// Returns the numbers of evicted entries, of evicted bodies, and of mails and deliveries with evicted texts.
    #[must_use]
    pub fn trimmed(&self) -> (u64, u64, u64) {
        let (bodies, texts) = self.0.bodies.trimmed();
        (self.lock().trimmed, bodies, texts)
    }

    /// Stores a body within the memory budget.
    #[must_use]
    pub fn keep(&self, head: Bytes, content: Bytes) -> StoredBody {
        self.0.bodies.keep(head, content)
    }

    /// Stores texts of this size within the memory budget. They stay when the body that they came with is evicted.
    #[must_use]
    pub fn keep_texts<T: std::fmt::Debug + Send + Sync + 'static>(&self, texts: T, size: usize) -> Evictable<T> {
        self.0.bodies.keep_texts(texts, size as u64)
    }

    /// Stores a part of a body within the memory budget, with the size and hash of the whole body.
    #[must_use]
    pub fn keep_part(&self, head: Bytes, part: Bytes, size: u64, hash: [u8; 32]) -> StoredBody {
        self.0.bodies.keep_part(head, part, (size, hash))
    }

    /// Stores the body of an answer within the memory budget. A tiny one stays with its entry instead.
    #[must_use]
    pub fn keep_answer(&self, content: Bytes) -> RecordedContent {
        if content.len() <= TINY_ANSWER {
            // A copy, since the bytes may be a part of a large buffer.
            return RecordedContent::Content(Content::Bytes(Bytes::copy_from_slice(&content)));
        }
        RecordedContent::Body(self.0.bodies.keep_answer(content))
    }

    /// Records an answer.
    #[must_use]
    pub fn record(&self, reply: &Reply) -> RecordedResponse {
        let sizes = reply.all_headers().map(|(name, value)| name.len() + value.len() + 3);
        let mut headers = String::with_capacity(sizes.sum());
        let mut add = |name: &str, value: &str| {
            headers.push_str(name);
            headers.push_str(": ");
            headers.push_str(value);
            headers.push('\n');
        };
        for (name, value) in reply.own_headers() {
            match value {
                Cow::Borrowed(fixed) => add(name, fixed),
                Cow::Owned(value) => add(name, &secrets::clean_header(name, value)),
            }
        }
        for (name, value) in &reply.extra {
            add(name, &secrets::clean_header(name, value));
        }
        headers.shrink_to_fit();
        let content = match &reply.content {
            Content::Bytes(bytes) => self.keep_answer(bytes.clone()),
            view @ Content::View(_) => RecordedContent::Content(view.clone()),
        };
        RecordedResponse {
            status: reply.status,
            headers,
            content,
        }
    }

    /// Wakes the subscribers. Whoever subscribes later reads later too, and so finds the change.
    fn notify(&self) {
        if self.0.changed.receiver_count() > 0 {
            self.0.changed.send_modify(|changes| *changes += 1);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.0.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A change that the journal already has. Dropping it writes the log, wakes the subscribers, and frees evicted entries.
///
/// That takes longer than the change itself. So a caller that has locked a world keeps this value until it has unlocked it.
#[derive(Debug)]
pub struct JournalChange<'l> {
    ledger: &'l Ledger,
    log_line: Option<String>,
    _evicted: Vec<Entry>,
}

impl Drop for JournalChange<'_> {
    fn drop(&mut self) {
        if let Some(line) = &self.log_line {
            tracing::info!("{line}");
        }
        self.ledger.notify();
    }
}

/// Logs an attempt that a reset cut off, since no other event ends it.
fn log_cut_off(entry: &Entry) {
    if !entry.closed() {
        tracing::info!("{} reset", entry.log_line());
    }
}
