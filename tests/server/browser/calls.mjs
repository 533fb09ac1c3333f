// The list of calls: what tells its rows apart, its search, and the way from a duplicate to its original.

import assert from 'node:assert/strict';
import { check, open, postByProxy, see } from './suite.mjs';

const JSON_BODY = { 'content-type': 'application/json', authorization: 'Bearer test' };

/** Returns the rows' titles and details. */
const rows = (page) =>
  page.locator('.list .what').evaluateAll((all) => all.map((row) => [...row.children].map((part) => part.textContent.trim())));

/** Types a search, and waits for its number of calls and their rows. */
async function search(page, text, number) {
  await page.getByLabel('Search calls').fill('no such call');
  await see(page, 'No such call.');
  await page.getByLabel('Search calls').fill(text);
  const found = page.locator('output').getByText(String(number), { exact: true });
  await found.waitFor().catch(async () => assert.fail(`${text} finds ${await page.locator('output').innerText()} calls`));
  return rows(page);
}

check('at 1280 px a row shows all that tells it from its neighbours', {}, async ({ page, mail, charge, post }) => {
  const subject = 'Your receipt from Example Shop Limited for order 100017';
  await mail({ subject, to: 'accounts-payable@customer.example.com' });
  await charge('order-100017-attempt-1', 3845);
  await post('/slack/api/chat.postMessage', { text: 'Order 17 is paid', channel: 'C1' }, JSON_BODY);
  await post('/hooks/paid', { total: 5, order: 17 });
  await open(page, 'calls', '.list li:nth-child(4) a');
  assert.deepEqual(await rows(page), [
    ['Webhook “paid”', 'order: 17, total: 5'],
    ['Slack message', 'channel: C1, text: Order 17 is paid'],
    ['Stripe charge, 38.45 USD', 'key order-100017-attempt-1'],
    [`Email “${subject}”`, 'to accounts-payable@customer.example.com'],
  ]);
  const cut = (all) => all.filter((part) => part.scrollWidth > part.clientWidth || part.scrollHeight > part.clientHeight + 2);
  assert.deepEqual(await page.locator('.list .what > *').evaluateAll(cut), []);
});

check('the search finds all that a row shows, also far down the list', { flags: ['--stand-in'] }, async (suite) => {
  const { page, mail, charge, post, http } = suite;
  await mail({ subject: '=?utf-8?q?Gr=C3=BC=C3=9Fe_<b>17</b>?=', to: 'bob@example.com' });
  await charge('order-a', 3845);
  await post('/resend/emails', { from: 'a@example.com', to: ['cy@example.com'], subject: 'Invoice 9', text: 'Due' }, JSON_BODY);
  const raw = Buffer.from('To: di@example.com\r\nSubject: Rückgabe\r\n\r\nThanks').toString('base64url');
  await post('/google/gmail/v1/users/me/messages/send', { raw }, JSON_BODY);
  await post('/slack/api/chat.postMessage', { channel: 'C1', text: '<img src=x onerror=alert(1)>' }, JSON_BODY);
  await post(`/hooks/${encodeURIComponent('zurück')}`, new URLSearchParams({ note: 'two words' }));
  await postByProxy(http, 'http://api.example.com/v1/things');
  await charge('order-b', 1);
  await fetch(`http://${http}/v1/customers`, { headers: { authorization: 'Bearer sk_test_123' } });
  await open(page, 'calls', '.list li:nth-child(9) a');
  const shown = await rows(page);
  assert.equal(await page.locator('.list :is(b, img)').count(), 0);
  for (let number = 0; number < 120; number++) await post('/hooks/filler', { number });
  await page.locator('output').getByText('129').waitFor();

  for (const row of shown) assert.deepEqual(await search(page, row.join(' '), 1), [row]);
  for (const [text, title] of [
    ['GRÜßE', 'Email “Grüße <b>17</b>”'],
    ['bob@example', 'Email “Grüße <b>17</b>”'],
    ['38.45', 'Stripe charge, 38.45 USD'],
    ['cy@example.com', 'Email “Invoice 9”'],
    ['"two words"', 'Webhook “zurück”'],
  ])
    assert.equal((await search(page, text, 1))[0][0], title);
  await search(page, 'filler', 120);
});

check('every duplicate can be reached, and links to its original', {}, async ({ page, post }) => {
  for (let copy = 0; copy < 2; copy++) for (let order = 1; order <= 5; order++) await post('/hooks/paid', { order });
  await page.getByRole('link', { name: 'All 5 duplicates' }).click();
  await page.locator('output').getByText('5', { exact: true }).waitFor();
  await page.locator('.list a', { hasText: 'order: 1' }).click();
  await page.locator('article .side.again').waitFor();
  await page.getByRole('link', { name: 'the original, call 1' }).click();
  await page.locator('.repeats').waitFor({ state: 'detached' });
  await see(page, '"order": 1', 'article');
  assert.equal((await rows(page)).length, 5, 'the list keeps its filter');
});

check('a duplicate says when its original was evicted', { flags: ['--journal-entries', '3'] }, async ({ page, post }) => {
  for (const order of [1, 2, 3, 4, 1]) await post('/hooks/paid', { order });
  await open(page, 'calls', '.list em');
  await page.locator('.list a').first().click();
  await see(page, 'an earlier call, which is no longer in the journal', 'article');
});

check('a Stripe event is sent again from its call, in its own scope', {}, async ({ page, post, get, url }) => {
  const endpoint = new URLSearchParams({ url: `${url}/hooks/shop`, 'enabled_events[]': 'invoice.paid' });
  await post('/~alice/v1/webhook_endpoints', endpoint, { authorization: 'Bearer sk_test_123' });
  const { event } = await (await post('/~alice/_stripe/trigger', { event: 'invoice.paid' })).json();
  await open(page, 'calls', '.list li:nth-child(3) a');
  const deliveries = page.locator('.list li a', { hasText: event.id.slice(0, 12) }).filter({ hasText: 'Stripe webhook' });
  await deliveries.click();
  await page.getByRole('button', { name: 'Send this event again' }).click();
  await see(page, 'Sent again to 1 endpoint.');
  await deliveries.nth(1).waitFor();
  const { events } = await get('/_events?provider=stripe-webhooks&scope=alice');
  assert.deepEqual(
    events.map((call) => call.key),
    [event.id, event.id],
  );
});
