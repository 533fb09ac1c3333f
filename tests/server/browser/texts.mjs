// How the page shows names and users' text: plain, within a phone's width, and never turned around.

import assert from 'node:assert/strict';
import { check, open, overflowing, postByProxy, see, workflow } from './suite.mjs';

const PHONE = { viewport: { width: 375, height: 800 } };
const JSON_BODY = { 'content-type': 'application/json', authorization: 'Bearer test' };

/** Appends a row to a sheet with an id of the usual length. */
const appendRow = (post) =>
  post(`/google/v4/spreadsheets/${'a1B2'.repeat(11)}/values/Sheet1:append?valueInputOption=RAW`, { values: [[17]] }, JSON_BODY);

/** Checks the name of every effect and operation that `/_providers` lists. */
async function everyEffectHasAPlainName({ page, get }) {
  const { providers } = await get('/_providers');
  const names = await page.evaluate(async (providers) => {
    const { describe, everything } = await import('./_page/words.js');
    return providers.flatMap(({ name: provider, operations }) =>
      operations.flatMap(({ name: operation, kind: access, effects }) => {
        const line = provider === 'smtp' ? 'MAIL FROM:<a@example.com>' : 'POST /path';
        const title = (kinds) => describe({ provider, operation, line, effects: kinds.map((kind) => ({ kind })) }).title;
        const named = (kind) => ({ provider, operation, kind, isEmail: kind === 'email' || effects.includes('recipient') });
        const counted = (kind) => everything({ [provider]: { effects: { [kind]: 1 } } });
        const kinds = effects.filter((kind) => kind !== 'recipient');
        return [
          { ...named(effects[0]), access, title: title([]) },
          ...kinds.map((kind) => ({ ...named(kind), title: title([kind]), count: counted(kind) })),
        ];
      }),
    );
  }, providers);
  const own = { orders: 'order', webhook: 'webhook', 'stripe-webhooks': 'stripe webhook', deliveries: 'sent event' };
  for (const { provider, operation, access, kind, isEmail, title, count } of names) {
    const effect = isEmail ? 'email' : (own[provider] ?? `${provider} ${kind?.replaceAll('_', ' ')}`);
    let wanted = effect;
    if (provider === 'smtp') wanted = 'email without a subject';
    else if (provider === 'webhook') wanted = 'webhook';
    else if (access === 'read') wanted = `read from ${provider}`;
    else if (!kind || kind === 'request') wanted = `${provider} post /path`;
    assert.equal(title.toLowerCase(), wanted, `${provider} ${operation}`);
    if (count) assert.equal(count.toLowerCase(), `1 ${effect}`, `${provider} ${operation}`);
  }
  assert.ok(names.length > 300, `only ${names.length} names`);
}

check('every effect has the plain name of the drill, and idle providers are hidden', { flags: ['--stand-in'] }, async (suite) => {
  const { page, post, get, http } = suite;
  await see(page, 'Nothing has arrived yet.');
  assert.equal(await page.getByRole('region', { name: 'Counts' }).count(), 0);
  await everyEffectHasAPlainName(suite);

  await post('/slack/api/chat.postMessage', { channel: 'C1', text: 'Paid' }, JSON_BODY);
  await post('/openai/v1/chat/completions', { model: 'gpt-4o', messages: [{ role: 'user', content: 'Hi' }] }, JSON_BODY);
  await appendRow(post);
  await see(page, /1 Slack message/, '.why');
  await appendRow(post);
  await page.getByRole('heading', { name: 'Google row happened twice.' }).waitFor();
  // A drill joins these two fields of a summary.
  const { events } = await get('/_events?summary=true&order=newest');
  const ofDrill = events.map(({ summary }) => `${summary.service} ${summary.changes[0].kind}`.toLowerCase());
  const titles = () => page.locator('.calls strong').allInnerTexts();
  await page.locator('.calls li').nth(3).waitFor();
  assert.deepEqual((await titles()).map((title) => title.toLowerCase()), ofDrill);
  assert.deepEqual(await page.locator('aside tbody th').allInnerTexts(), ['Google', 'OpenAI', 'Slack']);
  assert.equal(await page.getByRole('switch').count(), 4 + 3, 'the first four wait for a first call');

  const email = { from: 'a@example.com', to: 'b@example.com', subject: 'Receipt "17"', text: 'Thanks' };
  await post('/resend/emails', email, JSON_BODY);
  const raw = Buffer.from('To: b@example.com\r\nSubject: Grüße\r\n\r\nThanks').toString('base64url');
  await post('/google/gmail/v1/users/me/messages/send', { raw }, JSON_BODY);
  await postByProxy(http, 'http://api.example.com/v1/things?a=1');
  await post('/hooks/%ff', {});
  await page.locator('.calls li').nth(7).waitFor();
  const wanted = ['Webhook “%ff”', 'api.example.com POST /v1/things', 'Email “Grüße”', 'Email “Receipt "17"”'];
  assert.deepEqual((await titles()).slice(0, 4), wanted);
  await open(page, 'calls', '.list a');
  const options = await page.getByLabel('Provider').locator('option').allInnerTexts();
  assert.deepEqual(options.sort(), ['Google', 'OpenAI', 'Resend', 'Slack', 'Webhooks', 'all providers', 'api-example-com']);
});

/**
 * Sends a text in every place that a client fills, and calls `inspect` with the name of each view that shows it.
 * `word` is for the places that take only ASCII.
 */
async function inEveryView({ page, post, mail, get, http }, { text, word }, inspect) {
  const encoded = `=?utf-8?b?${Buffer.from(text).toString('base64')}?=`;
  const part = ['--b', `Content-Type: application/pdf; name="${encoded}"`, 'Content-Disposition: attachment', '', 'PDF', '--b--'];
  const email = (copy) => ({
    from: `${encoded} <${word.slice(0, 60)}@example.com>`,
    subject: encoded,
    headers: [`Cc: ${encoded} <cc@example.com>`, `X-${word}: ${encoded} ${copy}`, 'Content-Type: multipart/mixed; boundary=b'],
    body: ['--b', '', word, ...part].join('\r\n'),
  });
  const path = `/hooks/${encodeURIComponent(text)}`;
  await post(`/~${word.slice(0, 64)}/hooks/paid`, {});
  await postByProxy(http, `http://${word.slice(0, 50)}.example.com/${word}`);
  await post('/_faults', { mode: 'refuse', provider: 'smtp', subject: `${text}?`, on: 9 });
  for (const copy of [1, 2]) {
    await appendRow(post);
    await post(path, { [text]: text }, { [`x-${word}`]: `${word}${copy}` });
    await mail(email(copy));
  }
  await post('/_faults', { mode: 'hold-after-commit', provider: 'orders' });
  const held = post('/orders', { reference: text }).catch(() => {});

  await open(page, '', '.held button');
  await page.locator('.pair').nth(2).waitFor();
  await page.locator('.pair').evaluateAll((pairs) => pairs.forEach((pair) => (pair.open = true)));
  await page.getByText('Something else goes wrong').click();
  await inspect('happened');
  await open(page, 'calls', '.list a');
  await inspect('calls');
  const { events } = await get('/_events?order=newest&limit=4');
  for (const { id, provider } of events) {
    await page.evaluate((id) => (location.hash = `calls/${id}`), id);
    await page.locator('article dd').getByText(provider, { exact: true }).waitFor();
    await inspect(`call-${provider}`);
  }
  await open(page, 'mail', '.list a');
  await inspect('emails');
  await page.locator('.list a').first().click();
  for (const [tab, selector] of [['Text', '.text'], ['Headers', '.headers'], ['Source', '.code']]) {
    await page.getByRole('button', { name: tab, exact: true }).click();
    await page.locator(`article ${selector}`).waitFor();
    await inspect(`email-${tab}`);
  }
  await post('/_holds/release', {});
  await held;
}

check('at 375 px no view overflows, however long the texts are', { flags: ['--stand-in'], context: PHONE }, async (suite) => {
  const word = 'w'.repeat(300);
  await inEveryView(suite, { text: word.slice(0, 120), word }, async (view) => {
    assert.deepEqual(await suite.page.evaluate(overflowing), [], view);
  });
  await suite.page.goto(`${suite.url}/~${word.slice(0, 64)}/`);
  for (const view of ['connect', 'drills']) {
    await open(suite.page, view, view === 'connect' ? '.start' : '.why');
    assert.deepEqual(await suite.page.evaluate(overflowing), [], view);
  }
});

/**
 * Returns the lines in which the page's own text, or a Latin one, is drawn from right to left: two neighbouring ASCII letters
 * have swapped, or what follows a Hebrew word stands to its left.
 */
function turnedAround() {
  const box = (node, index) => {
    const range = new Range();
    range.setStart(node, index);
    range.setEnd(node, index + 1);
    return range.getBoundingClientRect();
  };
  const isBefore = (one, other) => one.width > 0 && other.width > 0 && Math.abs(one.top - other.top) < 4 && one.left < other.left;
  const found = [];
  const nodes = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  for (let node; (node = nodes.nextNode()); ) {
    if (!/[\u202e\u05d0-\u05ea]/.test(node.data)) continue;
    const pairs = [...node.data.matchAll(/[a-z]{2}/gi)].map(({ index }) => [index, index + 1]);
    const afterName = [...node.data.matchAll(/\u05dd\W*<\d/g)];
    pairs.push(...afterName.map(({ 0: match, index }) => [index, index + match.length - 1]));
    if (pairs.some(([first, second]) => isBefore(box(node, second), box(node, first)))) found.push(node.data);
  }
  return found;
}

check('U+202E and Hebrew in users’ text turn nothing around', { flags: ['--stand-in'] }, async (suite) => {
  const { page } = suite;
  await inEveryView(suite, { text: 'Ann\u2069\u202eabc שלום', word: '17' }, async (view) => {
    assert.deepEqual(await page.evaluate(turnedAround), [], view);
    if (view === 'emails') await see(page, /Ann\\u\{2069\}\\u\{202e\}abc .*<17@example\.com>/, '.list');
  });
});

check('a drill says that it cannot stop calls to real services', { waits: true, context: PHONE }, async ({ page, post }) => {
  await open(page, 'drills', 'form');
  await see(page, 'ackdrop cannot stop a workflow behind a URL from calling real services.', 'form');
  const note = 'Nothing was blocked.';
  await page.route('**/_drills', async (route) => {
    const json = await (await route.fetch()).json();
    for (const { result } of json.drills) if (result) result.direct_connections = { blocked_ports: [], blocked: [], note };
    await route.fulfill({ json });
  });
  const long = 'w'.repeat(200);
  const url = await workflow(async (event) => ((await post(`/hooks/${long}`, event).catch(() => ({}))).ok ? 200 : 500));
  const options = { body: { order: '{run}' }, quiet: '300ms', hold_limit: '300ms', only: ['1:no-answer'] };
  await post('/_drills', { url: `${url}/${long}`, ...options });
  await page.locator('.remarks').getByText(note).waitFor({ timeout: 60_000 });
  assert.deepEqual(await page.evaluate(overflowing), []);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});
