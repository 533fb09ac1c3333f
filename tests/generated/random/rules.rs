//! The model of fault rules, as `docs/rules.md` describes them: what they match, when they fire and what they do.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::request::Request;

/// How an answer is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LossKind {
    Close,
    Reset,
    Hang,
    /// The connection ends after this many bytes of the answer.
    Truncate(usize),
    /// An HTTP response hangs after at most this many bytes of its body.
    Stall(usize),
}

/// The action of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Pass,
    /// Drops the request before the commit.
    Fail(LossKind),
    /// Drops it too, and answers with a gateway's status.
    FailWith(u16),
    Refuse(u16),
    HoldBefore,
    DelayBefore,
    HoldAfter,
    DelayAfter,
    /// Drops the answer after the commit.
    Drop(LossKind),
    /// Drops it too, and answers with a gateway's status.
    Error(u16),
}

impl Action {
    fn is_before(self) -> bool {
        use Action::{DelayBefore, Fail, FailWith, HoldBefore, Pass, Refuse};
        matches!(
            self,
            Pass | Fail(_) | FailWith(_) | Refuse(_) | HoldBefore | DelayBefore
        )
    }

    /// Returns whether the rule makes an attempt wait, so that later ones may overtake it.
    pub(crate) fn waits(self) -> bool {
        matches!(
            self,
            Self::HoldBefore | Self::HoldAfter | Self::DelayBefore | Self::DelayAfter
        )
    }
}

/// The matches at which a rule fires.
#[derive(Clone, Copy, Debug)]
enum On {
    Always,
    At(u64),
    Either(u64, u64),
    Range(u64, u64),
    Every(u64),
    /// With a probability. Only ackdrop can know, so the model believes the journal.
    Sometimes,
}

/// The point in an attempt at which rules are evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Point<'a> {
    Before,
    /// After the commit, with the outcome and whether the answer reports an effect. A replay reports the effect of the first answer.
    After(&'a str, bool),
}

/// An active fault rule.
#[derive(Clone, Debug)]
pub(crate) struct Rule {
    pub(crate) id: String,
    pub(crate) spec: Value,
    pub(crate) action: Action,
    provider: Option<String>,
    operation: Option<&'static str>,
    /// A field, and the required beginning of its value.
    condition: Option<(&'static str, &'static str)>,
    outcome: Option<&'static str>,
    on: On,
    pub(crate) matched: u64,
    pub(crate) fired: u64,
}

impl Rule {
    /// Returns whether requests sent at the same time can meet it in another order than the one in which they commit.
    pub(crate) fn depends_on_arrival(&self) -> bool {
        self.action.waits() || self.action.is_before() && !matches!(self.on, On::Always)
    }

    /// Makes a random rule for one of these providers.
    pub(crate) fn any(random: &mut Rng, providers: &[String]) -> Self {
        let provider = random.choice(providers).cloned().unwrap_or_default();
        let is_mail = provider.starts_with("smtp") || provider.starts_with("post");
        let how = random
            .choice([LossKind::Close, LossKind::Reset, LossKind::Hang])
            .unwrap_or(LossKind::Close);
        let cut = LossKind::Truncate(random.choice([1, 7, 12]).unwrap_or(1));
        let status = match (&*provider, random.usize(..3)) {
            ("stripe", n) => [402, 429, 500][n],
            ("orders", n) => [422, 429, 503][n],
            _ if is_mail => 451,
            _ => 503,
        };
        let (mode, action) = match random.u8(..14) {
            0 => ("pass", Action::Pass),
            1 | 2 => ("fail-before-commit", Action::Fail(how)),
            3 => ("fail-before-commit", Action::FailWith(status)),
            4 => ("refuse", Action::Refuse(status)),
            5 => ("hold-before-commit", Action::HoldBefore),
            6 => ("hold-after-commit", Action::HoldAfter),
            7 => ("delay", Action::DelayBefore),
            8 => ("delay", Action::DelayAfter),
            9 => ("error-after-commit", Action::Error(if is_mail { 451 } else { 502 })),
            10 if !is_mail && random.bool() => {
                let stall = LossKind::Stall(random.choice([0, 7, 100_000]).unwrap_or(0));
                ("drop-after-commit", Action::Drop(stall))
            }
            10 | 11 => ("drop-after-commit", Action::Drop(cut)),
            _ => ("drop-after-commit", Action::Drop(how)),
        };
        let mut rule = Self {
            id: String::new(),
            spec: json!({"mode": mode}),
            action,
            provider: None,
            operation: None,
            condition: None,
            outcome: None,
            on: On::Always,
            matched: 0,
            fired: 0,
        };
        rule.write_action();
        rule.add_conditions(random, provider);
        rule.add_on(random);
        rule
    }

    /// Renders the rule for the request header that carries it: only the action, without conditions and `on`.
    pub(crate) fn request_rules(&self) -> String {
        let mut header = self.spec["mode"].as_str().unwrap_or_default().to_owned();
        for field in ["how", "bytes", "status", "delay", "at"] {
            if let Some(value) = self.spec.get(field) {
                header += &format!("; {field}={}", value.as_str().map_or(value.to_string(), str::to_owned));
            }
        }
        header
    }

    fn write_action(&mut self) {
        let spec = &mut self.spec;
        match self.action {
            Action::Fail(how) | Action::Drop(how) => match how {
                LossKind::Close => spec["how"] = "close".into(),
                LossKind::Reset => spec["how"] = "reset".into(),
                LossKind::Hang => spec["how"] = "hang".into(),
                LossKind::Truncate(bytes) => (spec["how"], spec["bytes"]) = ("truncate".into(), bytes.into()),
                LossKind::Stall(bytes) => (spec["how"], spec["bytes"]) = ("hang".into(), bytes.into()),
            },
            Action::FailWith(status) | Action::Refuse(status) | Action::Error(status) => {
                spec["status"] = status.into();
            }
            Action::DelayBefore => (spec["delay"], spec["at"]) = ("2ms".into(), "before".into()),
            Action::DelayAfter => (spec["delay"], spec["at"]) = ("2ms".into(), "after".into()),
            Action::Pass | Action::HoldBefore | Action::HoldAfter => {}
        }
    }

    fn add_conditions(&mut self, random: &mut Rng, provider: String) {
        if &*provider == "stripe" && random.bool() {
            let operation = random.choice(["charges.create", "refunds.create"]).unwrap_or_default();
            self.spec["operation"] = operation.into();
            self.operation = Some(operation);
        }
        let conditions = match &*provider {
            "stripe" => [("key", "k1"), ("path", "/v1/charges/"), ("method", "GET")],
            "orders" => [("key", "o1"), ("json", "o2"), ("path", "/orders/o3")],
            "webhook" => [("key", "w1"), ("header", "w1"), ("path", "/hooks/t1")],
            "shop" => [("path", "/pay/1"), ("method", "GET"), ("path", "/pay/2")],
            _ => [("recipient", "r1"), ("key", "m1"), ("recipient", "r2")],
        };
        let condition = random.choice(conditions).filter(|_| random.u8(..3) == 0);
        if let Some((field, begin)) = condition {
            let pattern = format!("{begin}*");
            self.spec[field] = match field {
                "json" => json!({"/reference": pattern}),
                "header" => json!({"webhook-id": pattern}),
                _ => pattern.into(),
            };
        }
        self.condition = condition;
        if !self.action.is_before() && random.u8(..4) == 0 {
            let outcome = random
                .choice(["accepted", "replayed", "refused", "read"])
                .unwrap_or_default();
            self.spec["outcome"] = outcome.into();
            self.outcome = Some(outcome);
        }
        self.spec["provider"] = provider.clone().into();
        self.provider = Some(provider);
    }

    fn add_on(&mut self, random: &mut Rng) {
        let first = random.u64(1..4);
        self.on = match random.u8(..8) {
            0 if !self.action.waits() => return,
            1 => On::Either(first, first + 2),
            2 => On::Range(first, first + 1),
            3 => On::Every(first + 1),
            4 => On::Sometimes,
            _ => On::At(first),
        };
        self.spec["on"] = match self.on {
            On::Always => return,
            On::At(n) => n.into(),
            On::Either(a, b) => json!([a, b]),
            On::Range(a, b) => format!("{a}..{b}").into(),
            On::Every(n) => format!("every {n}").into(),
            On::Sometimes => json!({"probability": 0.3, "seed": first}),
        };
    }

    fn matches(&self, request: &Request, point: Point<'_>) -> bool {
        let of_point = match point {
            Point::Before => self.action.is_before(),
            // Without an `outcome`, a rule matches only answers that report an effect.
            Point::After(outcome, reports_effect) => {
                !self.action.is_before() && self.outcome.map_or(reports_effect, |wanted| wanted == outcome)
            }
        };
        let has = |(field, begin): (&str, &str)| {
            let mut values = request.fields.iter().filter(|(name, _)| *name == field);
            values.any(|(_, value)| value.starts_with(begin))
        };
        of_point
            && self
                .provider
                .as_ref()
                .is_none_or(|provider| *provider == request.provider)
            && self.operation.is_none_or(|operation| operation == request.operation)
            && self.condition.is_none_or(has)
    }

    fn fires(&self, fired: &[String]) -> bool {
        let n = self.matched;
        match self.on {
            On::Always => true,
            On::At(at) => n == at,
            On::Either(a, b) => n == a || n == b,
            On::Range(a, b) => (a..=b).contains(&n),
            On::Every(step) => n.is_multiple_of(step),
            On::Sometimes => fired.contains(&self.id),
        }
    }
}

/// Evaluates all rules for an attempt. Each rule that matches counts the match, and only the first that can fire does so.
pub(crate) fn ask(
    rules: &mut [Rule],
    request: &Request,
    point: Point<'_>,
    fired: &[String],
) -> Option<(String, Action)> {
    // The rule in the request itself comes before all others.
    let own = request.fault.filter(|action| match point {
        Point::Before => action.is_before(),
        Point::After(_, reports_effect) => !action.is_before() && reports_effect,
    });
    let mut winner = own.map(|action| ("header".to_owned(), action));
    for rule in rules {
        if rule.matches(request, point) {
            rule.matched += 1;
            if winner.is_none() && rule.fires(fired) {
                rule.fired += 1;
                winner = Some((rule.id.clone(), rule.action));
            }
        }
    }
    winner
}
