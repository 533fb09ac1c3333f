// What the Node programs of this suite share.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

/** Starts an HTTP server on a free port, and returns its URL. An error of the handler becomes a 500. */
export async function listen(handle) {
  const server = createServer(async (request, response) => {
    try {
      await handle(request, response);
    } catch (error) {
      response.writeHead(500).end(error.stack);
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/** Returns the event in a webhook's request, if its signature is right. */
export async function readEvent(stripe, request, secret) {
  return stripe.webhooks.constructEvent(Buffer.concat(await request.toArray()), request.headers['stripe-signature'], secret);
}

/** Creates a product with a monthly price in cents, and returns the price's id. */
export async function monthlyPrice(stripe, name, cents) {
  const recurring = { interval: 'month' };
  return (await stripe.prices.create({ currency: 'usd', unit_amount: cents, recurring, product_data: { name } })).id;
}

/** Repeats a check until it throws no more, and returns its result. */
export async function eventually(check) {
  const end = Date.now() + 20_000;
  while (Date.now() < end) {
    try {
      return await check();
    } catch {
      await sleep(20);
    }
  }
  return check();
}

/** Runs a step, and prints its name if it passes. An error ends the program, because each step builds on those before it. */
export async function step(name, work) {
  await work();
  console.log(name);
}
