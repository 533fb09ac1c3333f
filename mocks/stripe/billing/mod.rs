//! Billing: subscriptions, invoices and their payment.
//!
//! `cycle` moves subscriptions through their periods, and `schedule` schedules tasks on the world's clock or on a test clock. `draft`
//! creates invoices, `collect` finalizes and pays them. `discounts` redeems coupons, `methods` chooses the payment method, and `balance`
//! keeps the customer balances. `post_payment` writes the invoice of a Checkout payment, and `own_clock` renews one subscription early.
//! `totals` and `period` are pure calculations.
//!
//! - Line discounts apply first, then invoice discounts, then the customer's balance. An amount below the minimum
//!   charge moves to that balance, and voiding restores it.
//! - Collection is off-session. Cancelling a subscription stops the collection of all the customer's open invoices.
//! - A new interval, a new trial, `billing_cycle_anchor=now` or a change from free to paid starts a new period.
//! - The invoice of a change stays open if its payment fails, unless `error_if_incomplete` rejects the whole call. A
//!   subscription with no payment method and nothing due has a `pending_setup_intent`.
//! - A preview takes `customer`, `subscription`, `discounts` and `invoice_items`, and the items, trial end and
//!   proration settings of `subscription_details`. It has no effect.
//! - A meter event's `timestamp` may be 35 days old or 5 minutes ahead. Only v2 requires an active meter. An adjustment
//!   cancels an event once.

pub(crate) mod balance;
pub(crate) mod collect;
pub(crate) mod cycle;
pub(crate) mod discounts;
pub(crate) mod draft;
pub(crate) mod methods;
pub(crate) mod own_clock;
pub(crate) mod period;
pub(crate) mod post_payment;
pub(crate) mod schedule;
pub(crate) mod totals;
