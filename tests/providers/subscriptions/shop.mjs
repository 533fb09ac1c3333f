// A shop with one buyer, on stripe-node. It knows nothing of ackdrop, and prints its URL.

import Stripe from 'stripe';
import { listen, monthlyPrice, readEvent } from './support.mjs';

const stripe = new Stripe('sk_test_123');
const basic = await monthlyPrice(stripe, 'Basic', 1000);
await monthlyPrice(stripe, 'Pro', 2500);

/** What the webhooks have told: the buyer's subscription, and how many events of each type arrived. */
const state = { account: null, events: {} };
let customer;

async function readAccount() {
  const expand = ['data.default_payment_method', 'data.customer.invoice_settings.default_payment_method'];
  const [subscription] = (await stripe.subscriptions.list({ customer, expand })).data;
  const method = subscription.default_payment_method ?? subscription.customer.invoice_settings.default_payment_method;
  return {
    email: subscription.customer.email,
    status: subscription.status,
    cents: subscription.items.data[0].price.unit_amount,
    card: method.card.last4,
    ends: subscription.cancel_at_period_end || subscription.cancel_at !== null,
  };
}

// Events come in any order. So each makes the shop read the account again, one at a time.
let reading = Promise.resolve();
async function onEvent({ type, data }) {
  if (type === 'checkout.session.completed') customer = data.object.customer;
  if (customer) state.account = await (reading = reading.then(readAccount, readAccount));
  state.events[type] = (state.events[type] ?? 0) + 1;
}

const page = (response, html) => response.writeHead(200, { 'content-type': 'text/html' }).end(`<title>Shop</title>${html}`);
const button = (path, label) => `<form method="post" action="${path}"><button>${label}</button></form>`;
const redirect = (response, session) => response.writeHead(303, { location: session.url }).end();

const routes = {
  'GET /': (_, response) => page(response, button('/buy', 'Buy')),
  'GET /account': (_, response) => page(response, `<h1>Your account</h1>${button('/portal', 'Manage billing')}`),
  'GET /state': (_, response) => response.end(JSON.stringify(state)),
  async 'POST /buy'(_, response) {
    const session = await stripe.checkout.sessions.create({
      mode: 'subscription',
      line_items: [{ price: basic, quantity: 1 }],
      automatic_tax: { enabled: true },
      tax_id_collection: { enabled: true },
      success_url: `${url}/thanks?session={CHECKOUT_SESSION_ID}`,
      cancel_url: url,
    });
    redirect(response, session);
  },
  async 'GET /thanks'(request, response) {
    const id = new URL(request.url, url).searchParams.get('session');
    const session = await stripe.checkout.sessions.retrieve(id, { expand: ['total_details.breakdown'] });
    page(response, `<h1>${session.amount_total} cents are ${session.payment_status}</h1>${button('/portal', 'Manage billing')}`);
  },
  async 'POST /portal'(_, response) {
    redirect(response, await stripe.billingPortal.sessions.create({ customer, return_url: `${url}/account` }));
  },
  async 'POST /webhook'(request, response) {
    await onEvent(await readEvent(stripe, request, endpoint.secret));
    response.end();
  },
};

const url = await listen((request, response) => {
  const route = routes[`${request.method} ${request.url.split('?')[0]}`];
  return route ? route(request, response) : response.writeHead(204).end();
});
const endpoint = await stripe.webhookEndpoints.create({ url: `${url}/webhook`, enabled_events: ['*'] });
console.log(url);
