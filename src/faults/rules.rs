//! The rule set and its decisions, behind one lock.

use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::condition::{self, MatchProgress};
use super::facts::MatchFacts;
use super::problem::RuleProblem;
use super::request_rule::RequestRulePlace;
use super::request_rule::{RequestRule, RequestRuleCounters};
use super::rule::{FaultDecision, FaultPoint, FaultStep, RuleSpec};
use super::view::{NearMiss, RuleTotals, RuleView};
use super::word::Word as _;
use super::word::words;
use crate::ledger::FormerName;

/// The maximum number of rules that the API may arm, and of API rules that are listed.
pub const MAX_API_RULES: usize = 1_000;

/// The handle of the rule set with its counts. Clones share it.
#[derive(Clone)]
pub struct Rules {
    set: Arc<Mutex<RuleSet>>,
    /// Whether a rule was ever installed. Until then nobody needs the lock.
    is_used: Arc<AtomicBool>,
    changed: watch::Sender<()>,
    clock: Arc<dyn Fn() -> Instant + Send + Sync>,
}

words! {
    /// The source of a rule. Rules are asked in this order.
    pub enum RuleSource {
        /// `POST /_faults`.
        Api = "api",
        /// The configuration file.
        File = "file",
        /// The command line.
        Flag = "flag",
        /// The environment.
        Env = "env",
    }
}

impl Default for Rules {
    fn default() -> Self {
        Self::new()
    }
}

impl Rules {
    /// Creates an empty rule set.
    #[must_use]
    pub fn new() -> Self {
        Self::with_clock(Instant::now)
    }

    /// Creates an empty rule set with this monotonic clock.
    #[must_use]
    pub fn with_clock(clock: impl Fn() -> Instant + Send + Sync + 'static) -> Self {
        Self {
            set: Arc::default(),
            is_used: Arc::default(),
            changed: watch::Sender::default(),
            clock: Arc::new(clock),
        }
    }

    /// Returns whether no rule can fire for a request with these rules of its own.
    #[must_use]
    pub fn are_unused(&self, request_rules: &[RequestRule]) -> bool {
        request_rules.is_empty() && !self.is_used.load(Ordering::SeqCst)
    }

    /// Decides what to do with an attempt at one point.
    ///
    /// Every rule whose conditions match counts the attempt in `matched`. The first of them that may fire wins, and only that one counts it
    /// in `fired`. After [`FaultAction::Pass`](super::FaultAction::Pass) the caller asks no more about this attempt. The caller asks
    /// [`FaultPoint::After`] once, before anybody can read the new record.
    #[must_use]
    pub fn ask(
        &self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        request_rules: &[RequestRule],
    ) -> Option<FaultDecision> {
        self.ask_again(point, facts, request_rules, &mut MatchedRules::default())
    }

    /// Decides like [`ask`](Self::ask), for an attempt that is asked about several times at one point. A rule that already matched the
    /// attempt is skipped.
    #[must_use]
    pub fn ask_again(
        &self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        request_rules: &[RequestRule],
        already_matched: &mut MatchedRules,
    ) -> Option<FaultDecision> {
        self.decide(point, facts, None, request_rules, already_matched)
    }

    /// Decides like [`ask`](Self::ask), for an attempt that a rule may also match by its former name.
    pub(crate) fn ask_renamed(
        &self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        former_name: Option<FormerName>,
        request_rules: &[RequestRule],
    ) -> Option<FaultDecision> {
        self.decide(point, facts, former_name, request_rules, &mut MatchedRules::default())
    }

    fn decide(
        &self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        former_name: Option<FormerName>,
        request_rules: &[RequestRule],
        already_matched: &mut MatchedRules,
    ) -> Option<FaultDecision> {
        if self.are_unused(request_rules) {
            return None;
        }
        let now = (self.clock)();
        let mut set = self.lock();
        let request_decision = set.ask_request_rules(point, facts, request_rules);
        let installed_decision = set.ask_installed_rules(
            point,
            facts,
            former_name,
            now,
            request_decision.is_none(),
            already_matched,
        );
        let decision = request_decision.or(installed_decision);
        if decision.is_some() {
            set.count_fired(facts.scope);
        }
        let has_changed = decision.is_some() || !set.rules.is_empty();
        drop(set);
        // Whoever subscribes later reads later too, and so finds the change.
        if has_changed && self.changed.receiver_count() > 0 {
            self.changed.send_replace(());
        }
        decision
    }

    /// Adds rules behind the others of the same source. With a problem, no rule is added.
    ///
    /// # Errors
    /// Fails when the API would have armed more than [`MAX_API_RULES`] rules.
    pub fn install(&self, rules: Vec<RuleSpec>, source: RuleSource) -> Result<Vec<RuleView>, Vec<RuleProblem>> {
        let now = (self.clock)();
        let mut set = self.lock();
        if source == RuleSource::Api {
            set.make_room(rules.len(), now).map_err(|problem| vec![problem])?;
        }
        self.is_used.store(true, Ordering::SeqCst);
        let views = rules.into_iter().map(|spec| set.install(spec, source, now)).collect();
        drop(set);
        self.changed.send_replace(());
        Ok(views)
    }

    /// Lists the rules in the order in which they are asked: all, or only those of one scope.
    #[must_use]
    pub fn list(&self, scope: Option<&str>) -> Vec<RuleView> {
        let now = (self.clock)();
        let set = self.lock();
        let shown = set.rules.iter().filter(|rule| rule.is_bound_to(scope));
        shown.map(|rule| rule.view(now)).collect()
    }

    /// Lists the scopes that rules are bound to.
    #[must_use]
    pub fn scopes(&self) -> Vec<String> {
        let set = self.lock();
        set.rules.iter().filter_map(|rule| rule.spec.owner.clone()).collect()
    }

    /// Removes a rule of any source. Returns whether it existed.
    pub fn remove(&self, id: &str) -> bool {
        let mut set = self.lock();
        let before = set.rules.len();
        set.rules.retain(|rule| *rule.id != *id);
        let removed = set.rules.len() < before;
        drop(set);
        self.changed.send_replace(());
        removed
    }

    /// Returns whether a rule that has fired is gone since. One that came with a request never is.
    pub(crate) fn is_removed(&self, id: &str) -> bool {
        RequestRulePlace::find(id).is_none() && self.lock().rules.iter().all(|rule| *rule.id != *id)
    }

    /// Returns whether the conditions of a rule hold, without counting a match.
    pub(crate) fn selects(&self, id: &str, facts: &MatchFacts<'_>) -> bool {
        let selects = |rule: &InstalledRule| *rule.id == *id && condition::check(&rule.spec.conditions, facts).is_ok();
        self.lock().rules.iter().any(selects)
    }

    /// Removes the rules that the API installed: all, or only those of one scope. Returns their ids.
    pub fn clear(&self, scope: Option<&str>) -> Vec<Arc<str>> {
        let is_cleared = |rule: &mut InstalledRule| rule.source == RuleSource::Api && rule.is_bound_to(scope);
        let cleared = self
            .lock()
            .rules
            .extract_if(.., is_cleared)
            .map(|rule| rule.id)
            .collect();
        self.changed.send_replace(());
        cleared
    }

    /// Resets all rules, or only those of one scope. API rules are removed. Rules of file, flag and environment are armed again with zero
    /// counts. The counts of rules in requests are removed. With a scope, rules without a scope stay as they are.
    pub fn reset(&self, scope: Option<&str>) {
        let now = (self.clock)();
        let mut set = self.lock();
        set.rules
            .retain(|rule| rule.source != RuleSource::Api || !rule.is_bound_to(scope));
        let kept = set.rules.iter_mut().filter(|rule| rule.is_bound_to(scope));
        kept.for_each(|rule| rule.rearm(now));
        set.counters.forget(scope);
        match scope {
            None => set.fired.clear(),
            Some(scope) => _ = set.fired.remove(scope),
        }
        drop(set);
        self.changed.send_replace(());
    }

    /// Subscribes to changes of the rules and their counts. The expiry of a rule is not a change: wait for it with
    /// [`until_expiry`](Self::until_expiry).
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// Returns the time until the next rule expires.
    #[must_use]
    pub fn until_expiry(&self) -> Option<Duration> {
        let now = (self.clock)();
        let set = self.lock();
        let remaining = |rule: &InstalledRule| {
            let lifetime = rule.spec.expires_in?;
            lifetime.checked_sub(now.saturating_duration_since(rule.armed_at))
        };
        set.rules
            .iter()
            .filter_map(remaining)
            .filter(|remaining| !remaining.is_zero())
            .min()
    }

    /// Returns the totals over all rules. With a scope, counts the armed rules that are bound to it, and every rule that fired in it.
    #[must_use]
    pub fn totals(&self, scope: Option<&str>) -> RuleTotals {
        let now = (self.clock)();
        let set = self.lock();
        let in_scope = set.rules.iter().filter(|rule| rule.is_bound_to(scope));
        RuleTotals {
            armed: in_scope.filter(|rule| rule.is_armed(now)).count() as u64,
            fired: match scope {
                None => set.fired.values().sum(),
                Some(scope) => set.fired.get(scope).copied().unwrap_or(0),
            },
        }
    }

    /// Returns whether an armed rule that may match this provider has a condition on the body.
    #[must_use]
    pub fn need_bodies(&self, provider: &str) -> bool {
        if self.are_unused(&[]) {
            return false;
        }
        let set = self.lock();
        let needs = |rule: &&InstalledRule| condition::need_body(&rule.spec.conditions, provider);
        set.rules.iter().filter(needs).any(|rule| rule.is_armed((self.clock)()))
    }

    /// Marks the armed rules that may match this provider and scope: a relay could not apply them, for this reason.
    pub fn mark_unapplied(&self, provider: &str, scope: &str, why: &str) {
        let now = (self.clock)();
        let facts = MatchFacts {
            scope: Some(scope),
            ..MatchFacts::new(provider)
        };
        let mut set = self.lock();
        for rule in &mut set.rules {
            let may_match = rule.spec.direction.holds(&facts) && condition::may_match(&rule.spec.conditions, &facts);
            if may_match && rule.is_armed(now) {
                rule.unapplied = Some(why.to_owned());
            }
        }
        drop(set);
        self.changed.send_replace(());
    }

    /// Lists the numbers of bytes at which to ask the rules for [`FaultStep::MidData`], [`FaultStep::Request`] or [`FaultStep::Answer`], in
    /// ascending order. Pass the number that was reached as [`MatchFacts::content_bytes`].
    #[must_use]
    pub fn thresholds(&self, step: FaultStep) -> Vec<u64> {
        if self.are_unused(&[]) {
            return Vec::new();
        }
        let set = self.lock();
        let mut thresholds: Vec<u64> = set
            .rules
            .iter()
            .filter(|rule| rule.spec.step == Some(step))
            .map(|rule| rule.spec.threshold)
            .filter(|&threshold| threshold > 0)
            .collect();
        thresholds.sort_unstable();
        thresholds.dedup();
        thresholds
    }

    /// Takes the lock. A poisoned lock is fine: a lookup function that panicked leaves the counts consistent.
    fn lock(&self) -> MutexGuard<'_, RuleSet> {
        self.set.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rules").finish_non_exhaustive()
    }
}

/// The installed rules that already matched an attempt which is asked about several times.
#[derive(Clone, Debug, Default)]
pub struct MatchedRules(Vec<Arc<str>>);

/// The data behind the lock.
#[derive(Default)]
struct RuleSet {
    /// Sorted by source, then by installation.
    rules: Vec<InstalledRule>,
    counters: RequestRuleCounters,
    /// The number of times that rules fired, by scope. The empty name is for sessions that had no scope yet.
    fired: HashMap<Box<str>, u64>,
    installed: u64,
}

impl RuleSet {
    fn ask_request_rules(
        &mut self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        request_rules: &[RequestRule],
    ) -> Option<FaultDecision> {
        let mut asked: Vec<&RequestRule> = request_rules.iter().collect();
        asked.sort_by_key(|rule| rule.place);
        let mut winner = None;
        for (index, rule) in asked.iter().enumerate() {
            let repeated = asked[..index].iter().any(|earlier| rule.is_same_as(earlier));
            if repeated || !rule.spec.is_asked(point, facts) || condition::check(&rule.spec.conditions, facts).is_err()
            {
                continue;
            }
            let may_fire = self.counters.advance(rule, facts);
            if may_fire && winner.is_none() {
                winner = Some(rule.spec.decision(rule.place.id()));
            }
        }
        winner
    }

    fn ask_installed_rules(
        &mut self,
        point: FaultPoint,
        facts: &MatchFacts<'_>,
        former_name: Option<FormerName>,
        now: Instant,
        mut may_win: bool,
        already_matched: &mut MatchedRules,
    ) -> Option<FaultDecision> {
        let mut winner = None;
        for rule in &mut self.rules {
            if !rule.spec.is_asked(point, facts) || rule.is_expired(now) || already_matched.0.contains(&rule.id) {
                continue;
            }
            let matched_before = rule.matched;
            let may_fire = rule.advance(facts, former_name);
            if rule.matched > matched_before {
                already_matched.0.push(Arc::clone(&rule.id));
            }
            if may_fire && may_win {
                may_win = false;
                rule.fired += 1;
                winner = Some(rule.spec.decision(Arc::clone(&rule.id)));
            }
        }
        winner
    }

    fn count_fired(&mut self, scope: Option<&str>) {
        let scope = scope.unwrap_or_default();
        match self.fired.get_mut(scope) {
            Some(fired) => *fired += 1,
            None => _ = self.fired.insert(scope.into(), 1),
        }
    }

    /// Makes room for more API rules. Rules that can no longer fire stay listed until then. The oldest of them are removed first.
    fn make_room(&mut self, more: usize, now: Instant) -> Result<(), RuleProblem> {
        let is_api_rule = |rule: &&InstalledRule| rule.source == RuleSource::Api;
        let listed = self.rules.iter().filter(is_api_rule).count();
        let armed = self
            .rules
            .iter()
            .filter(is_api_rule)
            .filter(|r| r.is_armed(now))
            .count();
        if armed + more > MAX_API_RULES {
            let why = format!(
                "{armed} rules of the API are armed and {more} more would be over the limit of {MAX_API_RULES}; \
                 remove some with DELETE /_faults"
            );
            return Err(RuleProblem::new(None, "", &serde_json::Value::Null, why));
        }
        let mut excess = (listed + more).saturating_sub(MAX_API_RULES);
        self.rules.retain(|rule| {
            let is_removed = excess > 0 && rule.source == RuleSource::Api && !rule.is_armed(now);
            excess -= usize::from(is_removed);
            !is_removed
        });
        Ok(())
    }

    fn install(&mut self, spec: RuleSpec, source: RuleSource, now: Instant) -> RuleView {
        self.installed += 1;
        let rule = InstalledRule {
            id: format!("f{}", self.installed).into(),
            spec,
            source,
            armed_at: now,
            matched: 0,
            fired: 0,
            near_miss: None,
            unapplied: None,
        };
        let view = rule.view(now);
        let index = self.rules.partition_point(|other| other.source <= source);
        self.rules.insert(index, rule);
        view
    }
}

/// A rule in the rule set, with its counts.
struct InstalledRule {
    id: Arc<str>,
    spec: RuleSpec,
    source: RuleSource,
    armed_at: Instant,
    matched: u64,
    fired: u64,
    near_miss: Option<(MatchProgress, NearMiss)>,
    /// The reason why the rule could not be asked about traffic that might have matched.
    unapplied: Option<String>,
}

impl InstalledRule {
    /// Counts the attempt if it matches. Returns whether the rule may fire.
    fn advance(&mut self, facts: &MatchFacts<'_>, former_name: Option<FormerName>) -> bool {
        match condition::check_either_name(&self.spec.conditions, facts, former_name) {
            Ok(()) => {
                self.matched += 1;
                self.spec.on.allows(self.matched)
            }
            Err(_) if self.spec.on.is_spent(self.matched) => false,
            Err(miss) => {
                let match_progress = miss.match_progress();
                let kept = self.near_miss.as_ref().map(|(kept, _)| *kept);
                if kept.is_none_or(|kept| kept <= match_progress) {
                    self.near_miss = Some((match_progress, miss.near_miss()));
                }
                false
            }
        }
    }

    /// Returns whether the rule is bound to the scope. Without a scope, every rule counts.
    fn is_bound_to(&self, scope: Option<&str>) -> bool {
        scope.is_none_or(|scope| self.spec.owner.as_deref() == Some(scope))
    }

    fn is_expired(&self, now: Instant) -> bool {
        self.spec
            .expires_in
            .is_some_and(|lifetime| now.saturating_duration_since(self.armed_at) >= lifetime)
    }

    fn is_armed(&self, now: Instant) -> bool {
        !self.is_expired(now) && !self.spec.on.is_spent(self.matched)
    }

    fn rearm(&mut self, now: Instant) {
        self.armed_at = now;
        self.matched = 0;
        self.fired = 0;
        self.near_miss = None;
        self.unapplied = None;
    }

    fn view(&self, now: Instant) -> RuleView {
        RuleView {
            id: self.id.to_string(),
            source: self.source,
            rule: self.spec.given.clone(),
            matched: self.matched,
            fired: self.fired,
            skipped: self.matched - self.fired,
            armed: self.is_armed(now),
            expired: self.is_expired(now),
            near_miss: self.near_miss.as_ref().map(|(_, near)| near.clone()),
            unapplied: self.unapplied.clone(),
        }
    }
}

impl RuleSpec {
    fn decision(&self, id: impl Into<Arc<str>>) -> FaultDecision {
        FaultDecision::of(id.into(), self)
    }
}
