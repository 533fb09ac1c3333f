// A site that sells two plans with better-auth. It knows nothing of ackdrop, and prints its URL.

import { stripe } from '@better-auth/stripe';
import { betterAuth } from 'better-auth';
import { memoryAdapter } from 'better-auth/adapters/memory';
import { toNodeHandler } from 'better-auth/node';
import Stripe from 'stripe';
import { listen, monthlyPrice } from './support.mjs';

const stripeClient = new Stripe('sk_test_123');
const plans = [
  { name: 'basic', priceId: await monthlyPrice(stripeClient, 'Basic', 1000) },
  { name: 'pro', priceId: await monthlyPrice(stripeClient, 'Pro', 2500) },
];
const tables = { user: [], session: [], account: [], verification: [], subscription: [] };
const hooks = [];
// The plugin accepts a webhook even if its handler fails, and only logs the error.
const logged = [];

const baseURL = await listen((request, response) => {
  if (request.url.startsWith('/api/auth/')) return handleAuth(request, response);
  response.end(JSON.stringify({ users: tables.user, subscriptions: tables.subscription, hooks, logged }));
});
const endpoint = await stripeClient.webhookEndpoints.create({ url: `${baseURL}/api/auth/stripe/webhook`, enabled_events: ['*'] });
const handleAuth = toNodeHandler(
  betterAuth({
    baseURL,
    secret: 'a secret of thirty-two characters',
    database: memoryAdapter(tables),
    emailAndPassword: { enabled: true },
    logger: { level: 'error', log: (_, message) => logged.push(String(message)) },
    plugins: [
      stripe({
        stripeClient,
        stripeWebhookSecret: endpoint.secret,
        createCustomerOnSignUp: true,
        subscription: {
          enabled: true,
          plans,
          onSubscriptionComplete: () => hooks.push('complete'),
          onSubscriptionUpdate: () => hooks.push('update'),
          onSubscriptionCancel: () => hooks.push('cancel'),
          onSubscriptionDeleted: () => hooks.push('deleted'),
        },
      }),
    ],
  }),
);
console.log(baseURL);
