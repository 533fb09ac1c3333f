//! The table of operations. Routing, dispatch and the provider's description use it. Each resource defines its rows beside its handlers.

use std::sync::{LazyLock, OnceLock};

use http::Method;

use super::context::OperationHandler;
use super::due;
use super::known::KnownParameters;
use super::objects::ResourceKind as Shows;
use super::operations::{
    account, ackdrop, authenticate, balance, charges, checkout, country_specs, coupons, customer_methods,
    customer_sources, customers, disputes, events, invoice_payments, invoice_preview, invoiceitems, invoices,
    meter_events, meters, payment_intents, payment_links, payment_methods, payouts, plans, portal_actions,
    portal_configurations, portal_sessions, prices, products, promotion_codes, refunds, setup_intents, sources,
    subscription_items, subscriptions, tax_ids, test_clocks, tokens, transfer_reversals, transfers, webhook_endpoints,
};
use super::parameter::Parameter;
use super::search::SEARCH;
use crate::attempt::{Operation, OperationKind, ProviderInfo};
use crate::ledger::Class;

/// The name of the operation for unknown paths.
pub(crate) const UNRECOGNIZED: &str = "unrecognized";

/// A row of the table.
#[derive(Debug)]
pub(crate) struct StripeRoute {
    verb: Verb,
    /// `{id}` matches any one segment. With two ids, the first is `{parent}`.
    path: &'static str,
    pub(crate) name: &'static str,
    effects: &'static [&'static str],
    /// The parameters that the operation takes besides `expand` and those in `unmarked.txt`. A bare name has its type in
    /// `parameters.txt`; one that the SDKs lack, or that allows more than they say, is written with its type.
    params: &'static [&'static str],
    /// The operation whose parameters this one has, once `versions` has translated them.
    successor: Option<&'static str>,
    /// The objects in the response.
    pub(crate) shows: Shows,
    pub(crate) list: bool,
    /// Whether a publishable key is accepted.
    pub(crate) publishable: bool,
    /// Whether no API key is required.
    pub(crate) keyless: bool,
    pub(crate) run: OperationHandler,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verb {
    Get,
    Post,
    Delete,
}

impl Verb {
    fn as_str(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Post => "POST",
            Self::Delete => "DELETE",
        }
    }
}

/// The route that matches a path.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MatchedRoute<'p> {
    pub(crate) route: &'static StripeRoute,
    row: &'static ParsedRow,
    /// The operation, as in `ABOUT`.
    pub(crate) operation: &'static Operation,
    /// The last id in the path, as sent; empty if there is none.
    pub(crate) id: &'p str,
    /// The id of the parent object in the path; empty if there is none.
    pub(crate) parent: &'p str,
}

impl MatchedRoute<'_> {
    /// Returns the parameters that the operation takes without a mark.
    pub(crate) fn parameters(&self) -> &'static [Parameter] {
        &self.row.parameters().taken
    }

    /// Returns the parameters that the operation has at Stripe.
    pub(crate) fn known(&self) -> KnownParameters {
        self.row.parameters().known
    }

    /// Returns whether the operation has a parameter with this name.
    pub(crate) fn takes(&self, name: &str) -> bool {
        self.parameters().iter().any(|parameter| parameter.name == name)
    }
}

/// A row with its parameters, which are parsed at its first call.
#[derive(Debug)]
struct ParsedRow(&'static StripeRoute, OnceLock<RowParameters>);

#[derive(Debug)]
struct RowParameters {
    taken: Vec<Parameter>,
    known: KnownParameters,
}

impl ParsedRow {
    fn named(operation: &str) -> &'static Self {
        let found = ROWS.iter().find(|row| row.0.name == operation);
        found.expect("the name stands in a table of the provider's own")
    }

    fn parameters(&self) -> &RowParameters {
        if let Some(successor) = self.0.successor {
            return Self::named(successor).parameters();
        }
        self.1.get_or_init(|| {
            let route = self.0;
            let label = format!("{} {}", route.verb.as_str(), route.path.replace("{parent}", "{id}"));
            let known = KnownParameters::labelled(&label);
            let typed = |given: Parameter| {
                if given.is_limited() {
                    Some(given)
                } else {
                    known.get(given.name)
                }
            };
            let mut taken: Vec<_> = route.params().map(Parameter::read).filter_map(typed).collect();
            taken.sort_by_key(|parameter| parameter.name);
            RowParameters { taken, known }
        })
    }
}

/// All rows.
static TABLE: &[&[StripeRoute]] = &[
    customers::ROUTES,
    payment_methods::ROUTES,
    payment_intents::ROUTES,
    charges::ROUTES,
    refunds::ROUTES,
    disputes::ROUTES,
    setup_intents::ROUTES,
    authenticate::ROUTES,
    tokens::ROUTES,
    payouts::ROUTES,
    transfers::ROUTES,
    transfer_reversals::ROUTES,
    balance::ROUTES,
    account::ROUTES,
    products::ROUTES,
    prices::ROUTES,
    plans::ROUTES,
    coupons::ROUTES,
    promotion_codes::ROUTES,
    invoiceitems::ROUTES,
    invoices::ROUTES,
    invoice_preview::ROUTES,
    invoice_payments::ROUTES,
    subscriptions::ROUTES,
    subscription_items::ROUTES,
    test_clocks::ROUTES,
    checkout::ROUTES,
    payment_links::ROUTES,
    portal_configurations::ROUTES,
    portal_sessions::ROUTES,
    portal_actions::ROUTES,
    tax_ids::ROUTES,
    events::ROUTES,
    webhook_endpoints::ROUTES,
    customer_sources::ROUTES,
    customer_methods::ROUTES,
    sources::ROUTES,
    country_specs::ROUTES,
    meters::ROUTES,
    meter_events::ROUTES,
    ackdrop::ROUTES,
];

/// The description of the provider.
pub(crate) static ABOUT: LazyLock<ProviderInfo> = LazyLock::new(|| {
    let schedule = Operation {
        name: due::OPERATION,
        kind: OperationKind::Write,
        effects: due::EFFECTS,
    };
    let unrecognized = Operation {
        name: UNRECOGNIZED,
        kind: OperationKind::Write,
        effects: &[],
    };
    let operations: Vec<Operation> = rows()
        .map(StripeRoute::operation)
        .chain([schedule, unrecognized])
        .collect();
    ProviderInfo {
        name: "stripe",
        class: Class::KeyEnforced,
        operations: operations.leak(),
        hosts: &["api.stripe.com"],
        paths: &["/v1", "/v2"],
        scope_prefixes: &["sk_test_~", "rk_test_~", "pk_test_~"],
        settings: super::SETTINGS,
        ..ProviderInfo::DEFAULT
    }
});

/// The indices of the rows by path, one router per method.
static ROUTERS: LazyLock<[matchit::Router<usize>; 3]> = LazyLock::new(|| {
    [Verb::Get, Verb::Post, Verb::Delete].map(|verb| {
        let mut router = matchit::Router::new();
        for (place, route) in rows().enumerate().filter(|(_, route)| route.verb == verb) {
            let inserted = router.insert(route.path, place);
            inserted.expect("no two rows of a verb have one path");
        }
        router
    })
});

/// The rows by index.
static ROWS: LazyLock<Vec<ParsedRow>> =
    LazyLock::new(|| rows().map(|route| ParsedRow(route, OnceLock::new())).collect());

/// Finds the route of a method and a path.
pub(crate) fn find<'p>(method: &Method, path: &'p str) -> Option<MatchedRoute<'p>> {
    let verb = match *method {
        Method::GET => Verb::Get,
        Method::POST => Verb::Post,
        Method::DELETE => Verb::Delete,
        _ => return None,
    };
    let path = path.strip_suffix('/').unwrap_or(path);
    let matched = ROUTERS[verb as usize].at(path).ok()?;
    let place = *matched.value;
    let row = &ROWS[place];
    Some(MatchedRoute {
        route: row.0,
        row,
        operation: &ABOUT.operations[place],
        id: matched.params.get("id").unwrap_or_default(),
        parent: matched.params.get("parent").unwrap_or_default(),
    })
}

/// Returns the names of the parameters that an operation takes without a mark.
pub(crate) fn parameters(operation: &str) -> Vec<&'static str> {
    let taken = &ParsedRow::named(operation).parameters().taken;
    taken.iter().map(|parameter| parameter.name).collect()
}

/// Returns the parameters that an operation has at Stripe.
pub(crate) fn known(operation: &str) -> KnownParameters {
    ParsedRow::named(operation).parameters().known
}

/// Iterates over the rows, in the order of the operations.
pub(crate) fn rows() -> impl Iterator<Item = &'static StripeRoute> {
    TABLE.iter().copied().flatten()
}

/// Returns the operation for unknown paths.
pub(crate) fn unrecognized() -> &'static Operation {
    ABOUT.operation(UNRECOGNIZED)
}

impl StripeRoute {
    fn operation(&self) -> Operation {
        Operation {
            name: self.name,
            kind: match self.verb {
                Verb::Get => OperationKind::Read,
                Verb::Post | Verb::Delete => OperationKind::Write,
            },
            effects: self.effects,
        }
    }

    /// Returns whether the response is a search result.
    pub(crate) fn searches(&self) -> bool {
        self.params == SEARCH
    }

    /// Returns the path in the notation of the table.
    #[cfg(test)]
    pub(crate) fn path(&self) -> &'static str {
        self.path
    }

    /// Returns the parameters of the row, and the operation's names in `unmarked.txt`.
    pub(crate) fn params(&self) -> impl Iterator<Item = &'static str> {
        let mut lines = include_str!("unmarked.txt").lines();
        let names = lines.find_map(|line| line.strip_prefix(self.name)?.strip_prefix(' '));
        self.params
            .iter()
            .copied()
            .chain(names.unwrap_or_default().split_whitespace())
    }

    /// Marks the response as a list.
    pub(crate) const fn listing(self) -> Self {
        Self { list: true, ..self }
    }

    /// Marks an operation of older API versions, which another one has replaced.
    pub(crate) const fn replaced_by(self, successor: &'static str) -> Self {
        Self {
            successor: Some(successor),
            ..self
        }
    }

    /// Accepts a publishable key.
    pub(crate) const fn publishable(self) -> Self {
        Self {
            publishable: true,
            ..self
        }
    }

    /// Requires no API key: a customer's browser makes the call.
    pub(crate) const fn keyless(self) -> Self {
        Self {
            publishable: true,
            keyless: true,
            ..self
        }
    }
}

/// Creates a row.
pub(crate) const fn row(
    verb: Verb,
    path: &'static str,
    name: &'static str,
    shows: Shows,
    effects: &'static [&'static str],
    params: &'static [&'static str],
    run: OperationHandler,
) -> StripeRoute {
    StripeRoute {
        verb,
        path,
        name,
        effects,
        params,
        successor: None,
        shows,
        list: false,
        publishable: false,
        keyless: false,
        run,
    }
}
