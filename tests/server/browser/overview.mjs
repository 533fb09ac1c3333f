// The first view: requests that reached no mock, what the headline is about, and where the counts are. Also Connect and Drills.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { check, open, overflowing, postByProxy, see } from './suite.mjs';

const SIZES = { 1280: { width: 1280, height: 720 }, 390: { width: 390, height: 844 } };

const unmatched = (page) => page.getByRole('region', { name: 'Requests that reached no mock' });

/** Sends a request with its target as written, which `fetch` would escape. Returns the response and its socket. */
async function sendRaw(address, method, path) {
  const [host, port] = address.split(':');
  const request = http.request({ host, port, method, path }).end();
  const [response, socket] = await once(request, method === 'CONNECT' ? 'connect' : 'response');
  response.resume();
  return socket;
}

check('a wrong path and an unmocked host are shown with their remedies, before and after a call', {}, async (suite) => {
  const { page, post, charge, http } = suite;
  await see(page, 'Nothing has arrived yet.');
  assert.equal(await unmatched(page).count(), 0);
  await post('/charges', {});
  await post('/charges', {});
  await postByProxy(http, 'http://crm.example.com/contacts');
  const showsBoth = async () => {
    await unmatched(page).getByText('POST /charges 2 times').waitFor();
    await unmatched(page).getByText('crm.example.com:80').waitFor();
    assert.match(await unmatched(page).innerText(), /base URL.*\/v1\/.*--stand-in.*--allow-host.*real service/s);
  };
  await page.getByRole('heading', { name: '3 requests arrived, but none reached a mock.' }).waitFor();
  await showsBoth();
  await charge('order-1');
  await page.getByRole('heading', { name: 'Everything happened once.' }).waitFor();
  await showsBoth();

  await open(page, 'calls', '.list a');
  await see(page, 'Not listed: 3 requests that reached no mock.');
  await page.getByRole('link', { name: 'See why' }).click();
  await page.getByRole('button', { name: 'Reset' }).click();
  await see(page, 'Nothing has arrived yet.');
  assert.equal(await unmatched(page).count(), 0);
});

check('a scope shows only its own wrong paths, and a failed handshake names the certificate', {}, async (suite) => {
  const { page, url, post, http } = suite;
  await post('/~alice/charges', {});
  await post('/~bob/payments', {});
  const tunnel = await sendRaw(http, 'CONNECT', 'api.stripe.com:443');
  // A handshake that the client gives up in the middle of its first message.
  tunnel.on('error', () => {}).end(Buffer.from([22, 3, 1, 0, 200, 1]));
  await unmatched(page).getByText('1 TLS handshake failed').waitFor();
  assert.match(await unmatched(page).innerText(), /api\.stripe\.com:443.*NODE_EXTRA_CA_CERTS.*\/_ca\.pem/s);
  await page.goto(`${url}/~alice/`);
  await page.getByRole('heading', { name: '1 request arrived, but it reached no mock.' }).waitFor();
  assert.deepEqual(await unmatched(page).getByRole('listitem').allInnerTexts(), ['POST /~alice/charges']);
  await page.getByRole('button', { name: 'Reset' }).click();
  await see(page, 'Nothing has arrived yet.');
});

check('markup in a path or host stays text, and fits a phone', { context: { viewport: SIZES[390] } }, async (suite) => {
  const { page, http } = suite;
  const [markup, host] = ['<img src=x onerror=alert(1)>\u202eabc', `${'w'.repeat(60)}.${'w'.repeat(60)}.example.com`];
  await postByProxy(http, `http://${host}/`);
  for (let number = 0; number < 25; number++) await sendRaw(http, 'GET', `/${'w'.repeat(300)}&lt;b&gt;${number}`);
  // The server rejects such a path or host before it counts it, but the page must not rely on that.
  await page.route('**/_stats', async (route) => {
    const json = await (await route.fetch()).json();
    json.unmatched_last.push(markup);
    json.refused_hosts[markup] = 1;
    await route.fulfill({ json });
  });
  await unmatched(page).getByText('<img src=x onerror=alert(1)>\\u{202e}abc').nth(1).waitFor();
  await unmatched(page).getByText(host).waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  assert.deepEqual(await page.evaluate(overflowing), []);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

for (const [width, viewport] of Object.entries(SIZES)) {
  check(`at ${width} px an old double charge is the headline, above the counts`, { context: { viewport } }, async (suite) => {
    const { page, url, charge, mail, post } = suite;
    await page.goto('about:blank');
    await charge('order-1');
    await charge('order-1-retry');
    // More duplicates than one page of the journal has.
    for (let number = 0; number < 120; number++) await post('/hooks/paid', {});
    await mail();
    await mail();
    await post('/wrong', {});
    await page.goto(url);
    await page.getByRole('heading', { name: '10.99 USD was charged twice.' }).waitFor();
    await see(page, 'There are 120 other duplicates.');
    const titles = await page.locator('.pair summary strong').allInnerTexts();
    assert.deepEqual(titles, ['Stripe charge, 10.99 USD', 'Email “Receipt 17”', 'Webhook “paid”']);
    const links = await page.locator('.pair').last().locator('a').evaluateAll((all) => all.map(({ hash }) => hash));
    assert.deepEqual(links, ['#calls/3', '#calls/122'], 'the first and the last of 120 webhooks');
    const { y, height } = await page.getByRole('region', { name: 'Counts' }).getByRole('table').boundingBox();
    assert.ok(y + height <= viewport.height, `the counts end at ${y + height} px`);
  });
}

check('Connect warns about a real n8n, and Drills offers no other drill before the first', {}, async ({ page }) => {
  await open(page, 'connect', '.start');
  assert.match(await page.locator('main').innerText(), /Never point an n8n that does real work at ackdrop\..*HTTPS_PROXY/s);
  await open(page, 'drills', '.why');
  assert.doesNotMatch(await page.locator('main').textContent(), /another drill/);
});
