// stripe-node 16 takes a subscription from Checkout to the portal, with fields and parameters that basil removed.

import assert from 'node:assert/strict';
import Stripe from 'stripe-16';
import { eventually, listen, monthlyPrice, readEvent, step } from './support.mjs';

const VERSION = '2024-06-20';
const stripe = new Stripe('sk_test_123');
const price = await monthlyPrice(stripe, 'Basic', 1000);
const coupon = await stripe.coupons.create({ percent_off: 20, duration: 'forever' });

const events = [];
const url = await listen(async (request, response) => {
  events.push(await readEvent(stripe, request, endpoint.secret));
  response.end();
});
const endpoint = await stripe.webhookEndpoints.create({ url, enabled_events: ['*'], api_version: VERSION });

/** Waits for an event of a type whose object passes a test, and returns the event's data. */
const received = (type, test = () => true) =>
  eventually(() => {
    const event = events.find((each) => each.type === type && test(each.data.object));
    assert.ok(event, `no such ${type} among ${events.map((each) => each.type)}`);
    return event.data;
  });

async function post(address, body) {
  const response = await fetch(address, { method: 'POST', body });
  assert.ok(response.ok, await response.text());
}

let subscription;

await step('stripe-node 16: Checkout makes a subscription that has its period', async () => {
  const line_items = [{ price, quantity: 1 }];
  const session = await stripe.checkout.sessions.create({ mode: 'subscription', line_items, success_url: url });
  assert.equal(session.lastResponse.apiVersion, VERSION);
  const complete = `${process.env.ACKDROP_URL}/v1/test_helpers/checkout/sessions/${session.id}/complete`;
  await post(complete, new URLSearchParams({ email: 'ada@example.com' }));
  subscription = await stripe.subscriptions.retrieve((await received('checkout.session.completed')).object.subscription);
  assert.equal(subscription.status, 'active');
  assert.equal(subscription.current_period_start, subscription.start_date);
  const days = (subscription.current_period_end - subscription.current_period_start) / 86_400;
  assert.ok(days >= 28 && days <= 31, `a period of ${days} days`);
  assert.equal((await received('customer.subscription.created')).object.current_period_end, subscription.current_period_end);
});

await step('stripe-node 16: an invoice names its subscription, intent and charge', async () => {
  const { object: sent } = await received('invoice.paid');
  const invoice = await stripe.invoices.retrieve(sent.id, { expand: ['subscription', 'payment_intent', 'charge'] });
  assert.deepEqual(
    [sent.subscription, sent.payment_intent, sent.charge],
    [subscription.id, invoice.payment_intent.id, invoice.charge.id],
  );
  assert.equal(invoice.paid, true);
  assert.equal(invoice.lines.data[0].price.id, price);
  assert.equal(invoice.subscription.current_period_end, subscription.current_period_end);
  assert.deepEqual([invoice.payment_intent.status, invoice.payment_intent.invoice], ['succeeded', invoice.id]);
  assert.deepEqual([invoice.charge.amount, invoice.charge.invoice], [1000, invoice.id]);
  const { latest_invoice } = await stripe.subscriptions.retrieve(subscription.id, { expand: ['latest_invoice.payment_intent'] });
  assert.equal(latest_invoice.payment_intent.client_secret, invoice.payment_intent.client_secret);
});

await step('stripe-node 16: the parameter `coupon` gives a discount', async () => {
  const { discount } = await stripe.subscriptions.update(subscription.id, { coupon: coupon.id });
  assert.deepEqual([discount.coupon.id, discount.coupon.percent_off], [coupon.id, 20]);
});

await step('stripe-node 16: the upcoming invoice has the discount, and previews a change', async () => {
  const upcoming = await stripe.invoices.retrieveUpcoming({ customer: subscription.customer });
  assert.deepEqual([upcoming.subscription, upcoming.subtotal, upcoming.amount_due], [subscription.id, 1000, 800]);
  assert.equal(upcoming.lines.data[0].period.start, subscription.current_period_end);
  const changed = await stripe.invoices.retrieveUpcoming({
    subscription: subscription.id,
    subscription_items: [{ id: subscription.items.data[0].id, quantity: 3 }],
    subscription_proration_behavior: 'none',
  });
  assert.equal(changed.amount_due, 2400);
});

await step('stripe-node 16: a renewal moves the period, and is charged', async () => {
  await post(`${process.env.ACKDROP_URL}/_clock`, JSON.stringify({ advance: '768h' }));
  const { object: invoice } = await received('invoice.paid', (each) => each.billing_reason === 'subscription_cycle');
  assert.equal(invoice.subscription, subscription.id);
  assert.equal((await stripe.charges.retrieve(invoice.charge)).amount, 800);
  const isRenewed = (each) => each.current_period_start === subscription.current_period_end;
  const { previous_attributes } = await received('customer.subscription.updated', isRenewed);
  assert.equal(previous_attributes.current_period_end, subscription.current_period_end);
});

await step('stripe-node 16: the portal cancels with `cancel_at_period_end`', async () => {
  const session = await stripe.billingPortal.sessions.create({ customer: subscription.customer });
  await post(`${session.url}/cancel`, new URLSearchParams());
  const { object } = await received('customer.subscription.updated', (each) => each.cancel_at !== null);
  assert.deepEqual([object.cancel_at_period_end, object.cancel_at], [true, object.current_period_end]);
});

await step('stripe-node 16: every event arrives, with the version of the endpoint', async () => {
  await eventually(async () => {
    const { data } = await stripe.events.list({ limit: 100 });
    assert.deepEqual(data.filter((event) => event.pending_webhooks > 0), []);
  });
  assert.deepEqual(new Set(events.map((event) => event.api_version)), new Set([VERSION]));
});
process.exit();
