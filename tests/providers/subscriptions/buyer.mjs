// A buyer in Chromium, which has no proxy, subscribes at shop.mjs and uses the customer portal.
//
//     buyer.mjs CHROMIUM SHOP_URL ACKDROP_URL_WITH_SCOPE

import assert from 'node:assert/strict';
import { chromium } from 'playwright-core';
import { eventually, step } from './support.mjs';

const [executablePath, shop, ackdrop] = process.argv.slice(2);
const WIDE = { width: 1280, height: 860 };
const LOOKS = {
  dark: { colorScheme: 'dark', size: WIDE },
  narrow: { colorScheme: 'light', size: { width: 375, height: 800 } },
  // The page stays in the last one.
  light: { colorScheme: 'light', size: WIDE },
};

const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--no-proxy-server'] });
const page = await browser.newPage({ viewport: WIDE });
const problems = [];
page.on('pageerror', (error) => problems.push(error.stack));
page.on('console', (message) => message.type() === 'error' && problems.push(`${message.text()} (${message.location().url})`));
page.on('request', (request) => {
  const isExpected = [shop, ackdrop].some((base) => request.url().startsWith(`${base}/`));
  if (!isExpected) problems.push(`asked for ${request.url()}`);
});

const button = (name) => page.getByRole('button', { name, exact: true });

/** Clicks, and waits for the page that follows. */
const follow = (element) => Promise.all([page.waitForEvent('load'), element.click()]);

/** Checks that a page of ackdrop fits the window in each look, and keeps its pictures if they are wanted. */
async function inspect(name) {
  assert.ok(page.url().startsWith(`${ackdrop}/`), page.url());
  const folder = process.env.SUBSCRIPTIONS_PICTURES;
  for (const [look, { colorScheme, size }] of Object.entries(LOOKS)) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    if (folder) await page.screenshot({ path: `${folder}/${name}-${look}.png`, fullPage: true });
    const width = await page.locator('html').evaluate((html) => html.scrollWidth);
    assert.ok(width <= size.width, `${name} is ${width} pixels wide, in a window of ${size.width}`);
  }
}

let account = {};

/** Waits until the shop has learned of these changes to the account, and of no others. */
function shopLearns(changes) {
  account = { ...account, ...changes };
  return eventually(async () => assert.deepEqual((await (await fetch(`${shop}/state`)).json()).account, account));
}

await step('browser: Buy leads to Checkout, in the scope of the shop', async () => {
  await page.goto(shop);
  await follow(button('Buy'));
  await inspect('checkout');
});

await step('browser: the buyer pays, and returns to the shop', async () => {
  await page.locator('[name=email]').fill('ada@example.com');
  await follow(page.getByRole('button'));
  assert.equal(await page.locator('h1').innerText(), '1000 cents are paid');
  await shopLearns({ email: 'ada@example.com', status: 'active', cents: 1000, card: '4242', ends: false });
});

await step('browser: the buyer changes the plan in the portal', async () => {
  await follow(button('Manage billing'));
  await inspect('portal');
  const prices = page.locator('select[name=price]');
  await prices.selectOption(await prices.locator('option', { hasText: 'Pro' }).getAttribute('value'));
  await follow(button('Change plan'));
  await shopLearns({ cents: 2500 });
});

await step('browser: the buyer changes the card', async () => {
  await page.locator('[name=payment_method]').fill('pm_card_mastercard');
  await follow(button('Change card'));
  await shopLearns({ card: '4444' });
});

await step('browser: the buyer cancels', async () => {
  await follow(button('Cancel plan'));
  await shopLearns({ ends: true });
  await inspect('portal-cancelled');
});

await step('browser: the buyer resumes, and returns to the shop', async () => {
  await follow(button('Resume plan'));
  await shopLearns({ ends: false });
  await follow(page.getByRole('link', { name: 'Return' }));
  assert.equal(page.url(), `${shop}/account`);
});

await step('browser: no page has an error, or leaves the scope', () => assert.deepEqual(problems, []));
await browser.close();
