// A site that sells subscriptions by better-auth. Reads a step a line, and prints what better-auth makes of it.
//
//     shop.mjs URL
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { stripe } from "@better-auth/stripe";
import { betterAuth } from "better-auth";
import { memoryAdapter } from "better-auth/adapters/memory";
import { toNodeHandler } from "better-auth/node";
import Stripe from "stripe";

const { hostname: host, port } = new URL(process.argv[2]);
const stripeClient = new Stripe("sk_test_123", { protocol: "http", host, port });
const server = createServer((request, response) => handle(request, response)).listen(0, "127.0.0.1");
await once(server, "listening");
const baseURL = `http://127.0.0.1:${server.address().port}`;
const price = await stripeClient.prices.create({
  currency: "usd", unit_amount: 1500, recurring: { interval: "month" }, product_data: { name: "Gold" },
});
const hook = await stripeClient.webhookEndpoints.create({ url: `${baseURL}/api/auth/stripe/webhook`, enabled_events: ["*"] });
const tables = { user: [], session: [], account: [], verification: [], subscription: [] };
const handle = toNodeHandler(betterAuth({
  baseURL,
  secret: "a secret of thirty-two characters",
  database: memoryAdapter(tables),
  emailAndPassword: { enabled: true },
  plugins: [stripe({
    stripeClient,
    stripeWebhookSecret: hook.secret,
    createCustomerOnSignUp: true,
    subscription: { enabled: true, plans: [{ name: "gold", priceId: price.id }] },
  })],
}));

const post = (path, body, cookie = "") => fetch(`${baseURL}/api/auth${path}`, {
  method: "POST", body: JSON.stringify(body), headers: { "content-type": "application/json", origin: baseURL, cookie },
});

// What better-auth knows comes by webhooks.
async function until(known) {
  for (const end = Date.now() + 10_000; !known() && Date.now() < end;) await new Promise((done) => setTimeout(done, 10));
  return known();
}

let begun;
const steps = {
  // A new user subscribes, and pays on the page to which better-auth leads.
  async subscribe(name) {
    const signedUp = await post("/sign-up/email", { email: `${name}@example.com`, password: "correct horse", name });
    const cookie = signedUp.headers.getSetCookie().map((line) => line.split(";")[0]).join("; ");
    const checkout = await (await post("/subscription/upgrade", { plan: "gold", successUrl: "/", cancelUrl: "/" }, cookie)).json();
    if (!checkout.url) return checkout.code;
    await fetch(checkout.url, { method: "POST", body: new URLSearchParams(), redirect: "manual" });
    const known = await until(() => tables.subscription.at(-1).status === "active");
    begun ??= tables.subscription[0].periodStart;
    return known && "active";
  },
  // Whether the first subscription is known to have begun another period.
  renewed: () => until(() => tables.subscription[0].periodStart > begun),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [step, ...given] = JSON.parse(line);
  console.log(JSON.stringify(await steps[step](...given)));
}
process.exit();
