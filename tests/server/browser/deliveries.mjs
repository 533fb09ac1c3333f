// What ackdrop sends to an application: each delivery's event and result, and repeats that are no fault of the application.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { check, open, see, workflow } from './suite.mjs';

const KEY = { authorization: 'Bearer sk_test_123' };

/** Sends Stripe's `invoice.paid` to a URL. */
const listen = (post, url) =>
  post('/v1/webhook_endpoints', new URLSearchParams({ url, 'enabled_events[]': 'invoice.paid' }), KEY);

const row = (page, text) => page.locator('.list a', { hasText: 'Stripe webhook invoice.paid' }).filter({ hasText: text });

check('a delivery shows its event and its real result', {}, async ({ page, post }) => {
  const probe = net.createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const closed = `http://127.0.0.1:${probe.address().port}/`;
  await listen(post, closed);
  await listen(post, await workflow(() => 500));
  await once(probe.close(), 'close');
  await post('/_stripe/trigger', { event: 'invoice.paid' });
  await see(page, 'ackdrop sent 2 deliveries: 1 rejected and 1 failed.');
  await see(page, 'No delivery was accepted.');
  await open(page, 'calls', '.list a');
  await row(page, 'rejected with 500').waitFor();
  await row(page, 'connection refused').click();
  await see(page, `To ${closed}: connection refused.`, 'article');
  await page.locator('article').getByRole('img', { name: 'began, not sent, failed' }).waitFor();
  assert.doesNotMatch(await page.locator('article').innerText(), /arrived|disconnected|the client/i);

  await post('/_faults', { mode: 'fail-before-commit', provider: 'stripe-webhooks', on: 1 });
  await post('/_stripe/trigger', { event: 'invoice.paid' });
  await row(page, 'dropped by rule f1').waitFor();
  await page.getByLabel('Search calls').fill('invoice.paid dropped by rule f1');
  await page.locator('output').getByText('1', { exact: true }).waitFor();
});

check('copies are no duplicates of a harmless handler, and hide none of a flawed one', {}, async ({ page, post, mail }) => {
  await listen(post, await workflow(() => 200));
  await post('/_stripe/trigger', { event: 'invoice.paid', copies: 2 });
  await see(page, 'ackdrop sent 2 deliveries: 2 accepted. It repeated an event once.');
  await page.getByRole('heading', { name: 'Your application did nothing twice.' }).waitFor();
  await see(page, 'sent again', '.last');
  assert.equal(await page.locator('main :is(em, .twice, .pair)').count(), 0);

  await mail();
  await mail();
  for (let round = 0; round < 2; round++) await post('/_stripe/trigger', { event: 'invoice.paid', copies: 100 });
  await see(page, 'ackdrop sent 202 deliveries: 202 accepted.');
  await page.getByRole('heading', { name: '2 emails went out for “Receipt 17”.' }).waitFor();
  assert.doesNotMatch(await page.locator('.why').innerText(), /other duplicate/);
});

check('the type of a sent event stays text', {}, async ({ page, post }) => {
  await post('/_deliver', { url: await workflow(() => 204), body: { type: '<b>paid</b>' } });
  await see(page, 'Sent event <b>paid</b>');
  await see(page, 'accepted with 204');
});

check('a wrong path that begins as Mailpit’s do is among the unmatched requests', {}, async ({ page, post }) => {
  assert.equal((await post('/api/v1/charges', {})).status, 404);
  await see(page, 'POST /api/v1/charges', '.unmatched');
});
