import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { check, finish, see, shell, site, workflow } from './suite.mjs';
import './calls.mjs';
import './deliveries.mjs';
import './inbox.mjs';
import './overview.mjs';
import './texts.mjs';

const axe = readFileSync(new URL('../node_modules/axe-core/axe.min.js', import.meta.url), 'utf8');
const VIEWS = ['', 'calls', 'mail', 'drills', 'connect'];

check(
  'an empty page shows the real addresses, and copies them',
  { context: { permissions: ['clipboard-read', 'clipboard-write'] } },
  async ({ page, http, smtp, get }) => {
    await see(page, 'Nothing has arrived yet.');
    await page.locator('.where', { hasText: (await get('/_health')).version }).waitFor();
    await see(page, new RegExp(`Port +${smtp.split(':').pop()}`));
    await page.getByRole('button', { name: /^Copy: curl .*charges/ }).click();
    await see(page, 'Copied');
    const copied = await page.evaluate(() => navigator.clipboard.readText());
    assert.match(copied, new RegExp(`^curl http://${http}/v1/charges `));
  },
);

check('a switch loses the answer of a mail; its repeat is seen at once', {}, async ({ page, mail, get }) => {
  const lose = page.getByRole('switch', { name: 'Lose the next response from Email', exact: true });
  await lose.click();
  await page.getByRole('switch', { name: 'Lose the next response from Email', exact: true, checked: true }).waitFor();
  assert.equal(await mail(), '', 'the answer is lost');
  await see(page, 'Everything happened once.');
  await page.getByRole('switch', { name: 'Lose the next response from Email', exact: true, checked: false }).waitFor();
  await page.getByRole('img', { name: 'arrived, done, response lost' }).first().waitFor();
  assert.match(await mail(), /^250/);
  await page.getByRole('heading', { name: '2 emails went out for “Receipt 17”. The second repeats the first.' }).waitFor();
  await see(page, 'the mail server’s reply was lost, as you asked');
  await see(page, 'Message-ID', '.side.again');
  // Turned on and off again, it loses nothing.
  await lose.click();
  await page.getByRole('switch', { name: 'Lose the next response from Email', exact: true, checked: true }).click();
  await page.getByRole('switch', { name: 'Lose the next response from Email', exact: true, checked: false }).waitFor();
  assert.equal((await get('/_stats')).faults.armed, 0);
  await page.getByRole('button', { name: 'Reset' }).click();
  await see(page, 'Nothing has arrived yet.');
});

check('held answers are released, and dropped', {}, async ({ page, charge }) => {
  const hold = async () => {
    await page.getByText('Something else goes wrong').click();
    await page.getByLabel('Provider').selectOption('Stripe');
    await page.getByLabel('What happens').selectOption('it is done, and the response waits until I decide');
    await page.getByRole('button', { name: 'Set', exact: true }).click();
    await see(page, 'waits for its call');
    await page.getByText('Something else goes wrong').click();
  };
  await hold();
  const first = charge('order-1');
  await see(page, 'It is done, and the client waits for the response.');
  await page.getByRole('button', { name: 'Respond' }).click();
  assert.equal((await first).status, 200);
  await page.getByRole('button', { name: 'Respond' }).waitFor({ state: 'detached' });
  await hold();
  const second = charge('order-2').catch(() => 'lost');
  await page.getByRole('button', { name: 'Drop' }).click();
  assert.equal(await second, 'lost');
});

check('calls are filtered, and one opened says all', {}, async ({ page, charge, post }) => {
  await charge('order-17');
  await post('/hooks/paid', { order: 17 });
  await page.getByRole('link', { name: 'Calls', exact: true }).click();
  const rows = page.getByRole('list', { name: 'Calls, newest first' }).getByRole('listitem');
  await rows.nth(1).waitFor();
  await page.getByLabel('Search calls').fill('order-17');
  await rows.nth(1).waitFor({ state: 'detached' });
  await rows.first().click();
  await see(page, 'The whole response, 200', 'article');
  await see(page, 'idempotency-key: order-17', 'article');
  await see(page, '"object": "charge"', 'article');
  await page.getByLabel('Result').selectOption({ label: 'rejected' });
  await see(page, 'No such call.');
});

check('mails appear without a reload, and are searched and read', {}, async ({ page, mail }) => {
  await page.getByRole('link', { name: 'Emails', exact: true }).click();
  await see(page, 'No emails.');
  const parts = [
    '--b',
    'Content-Type: text/html',
    '',
    '<h1>Paid</h1><img src="cid:logo@shop" alt="Logo">',
    '--b',
    'Content-Type: image/gif',
    'Content-ID: <logo@shop>',
    'Content-Transfer-Encoding: base64',
    '',
    'R0lGODlhAQABAAAAACw=',
    '--b',
    'Content-Type: application/pdf; name=invoice.pdf',
    'Content-Disposition: attachment',
    '',
    'PDF',
    '--b--',
  ];
  await mail({
    subject: '=?utf-8?q?Gr=C3=BC=C3=9Fe?=',
    headers: ['Content-Type: multipart/mixed; boundary=b'],
    body: parts.join('\r\n'),
  });
  await mail({ subject: 'Other' });
  await see(page, 'Other');
  await page.getByLabel('Search emails').fill('paid');
  await page.getByText('Other').waitFor({ state: 'detached' });
  await page.getByText('Grüße').click();
  await page.frameLocator('.html').frameLocator('iframe').getByRole('heading', { name: 'Paid' }).waitFor();
  assert.match(
    await page.frameLocator('.html').frameLocator('iframe').getByAltText('Logo').getAttribute('src'),
    /^data:image\/gif;base64,R0lGOD/,
  );
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'invoice.pdf' }).click();
  assert.equal((await download).suggestedFilename(), 'invoice.pdf');
  for (const [tab, text] of [
    ['Text', 'Paid'],
    ['Headers', 'multipart/mixed'],
    ['Source', 'Content-Disposition: attachment'],
  ]) {
    await page.getByRole('button', { name: tab, exact: true }).click();
    await see(page, text, 'article');
  }
});

/** Charges a card without a key, then mails a receipt until the mail server says yes. */
const shop = async ({ post, mail }, { order }) => {
  const form = new URLSearchParams({ amount: 2000, currency: 'usd', source: 'tok_visa', 'metadata[order]': order });
  const charged = await post('/v1/charges', form, { authorization: 'Bearer sk_test_123' }).catch(() => ({}));
  if (!charged.ok) return 500;
  for (let tries = 0; tries < 3; tries++) if (/^250/.test(await mail({ subject: `Receipt ${order}` }))) return 200;
  return 500;
};

/** Starts a drill on the page. It waits less than the defaults do, and takes `options` that the form has no fields for. */
const drill = async (page, url, { body, ...options } = {}) => {
  await page.unroute('**/_drills');
  await page.route('**/_drills', (route) => {
    const values = route.request().postDataJSON();
    return route.continue(values ? { postData: { ...values, quiet: '500ms', hold_limit: '500ms', ...options } } : {});
  });
  await page.getByLabel('The URL that starts your workflow').fill(url);
  if (body) await page.getByLabel('The event that it gets').fill(body);
  await page.getByRole('button', { name: 'Start the drill' }).press('Enter');
};

/** Returns the rows of the drill's table as texts. */
const tableRows = async (page) => (await page.getByRole('row').allInnerTexts()).map((row) => row.replace(/\s+/g, ' ').trim());

check('a drill is started and read, and one of its scenarios is repeated', { waits: true }, async (suite) => {
  const { page } = suite;
  await page.getByRole('link', { name: 'drill', exact: true }).click();
  await drill(page, await workflow((event) => shop(suite, event)), { only: ['never-arrived', 'no-answer', 'twins'], quiet: '2s' });
  await see(page, 'Your workflow makes 2 calls. Now it runs in 5 scenarios');
  assert.equal(await page.locator('.verdict').count(), 0, 'a running drill has no verdict');
  const report = page.getByRole('link', { name: 'Open the report' });
  await report.waitFor({ timeout: 60_000 });
  await page.reload();
  await page.getByRole('heading', { name: 'One order can be charged twice and emailed twice.' }).waitFor();
  await see(page, '✗ Duplicate', '.first');
  assert.deepEqual(await tableRows(page), [
    'not arrived no response event again',
    'Stripe charge call 1 once twice duplicate twice duplicate',
    'Email "Receipt" call 2 once twice duplicate twice duplicate',
  ]);
  await see(page, /Fix: .*Idempotency-Key/, '.findings');
  await see(page, '5 scenarios on 2 calls', '.remarks');
  const opened = page.waitForEvent('popup');
  await page.getByRole('link', { name: 'twice duplicate' }).first().click();
  await (await opened).locator('.story:target').getByRole('heading', { name: /Stripe charge is lost/ }).waitFor();
  const { code, out } = await shell(await page.locator('pre', { hasText: 'ackdrop drill' }).first().innerText());
  assert.equal(code, 1, out);
  assert.match(out, /One order can be charged twice\./);
});

check('only a safe drill looks like a pass', { waits: true, context: { viewport: { width: 375, height: 800 } } }, async (suite) => {
  const { page, url, post, mail, get } = suite;
  const sent = async (order) => /^250/.test(await mail({ subject: `<b>${'Receipt'.repeat(9)}</b> ${order}` }));
  const begun = new Set();
  const cases = {
    '? Inconclusive': {
      verdict: 'inconclusive',
      cell: 'unclear',
      text: /--assume '[a-z-]+=POST \/unknown'/,
      work: async ({ order }) => (await post('/unknown', { order }), await sent(order), 200),
    },
    '! Lost work': {
      verdict: 'lost',
      cell: 'lost',
      text: '"<b>Receipt',
      work: async ({ order }) => (await sent(order), 200),
    },
    '✓ Safe, with review by a person': {
      verdict: 'safe',
      cell: 'once a person takes over',
      text: 'a person takes over',
      work: async ({ order }) => (!begun.has(order) && begun.add(order) && (await sent(order)) ? 200 : 500),
    },
  };
  for (const [label, { verdict, cell, text, work }] of Object.entries(cases)) {
    const request = { url: await workflow(work), body: { order: '{run}' }, only: ['never-arrived', 'no-answer'] };
    const { id } = await (await post('/_drills', { ...request, quiet: '300ms', hold_limit: '300ms' })).json();
    await page.goto(`${url}/#drills/${id}`);
    await page.locator('.first').getByText(label, { exact: true }).waitFor({ timeout: 60_000 });
    const { result } = await get(`/_drills/${id}`);
    assert.equal(result.verdict, verdict);
    assert.equal(await page.locator('h1').innerText(), result.sentence);
    assert.equal((await page.locator('main').innerText()).includes('✓'), verdict === 'safe');
    await page.getByRole('link', { name: cell }).waitFor();
    await see(page, text);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${verdict} is too wide`);
  }
});

check('a drill in a scope counts there alone, and is stopped', { waits: true }, async ({ page, url, post, get }) => {
  await page.goto(`${url}/~alice/#drills`);
  let lost = 0;
  const never = new Promise(() => {});
  const slow = await workflow(async ({ order }) => {
    const { ok } = await post('/~alice/hooks/paid', { order }).catch(() => ({}));
    return ok ? 200 : ++lost > 1 ? never : 500;
  });
  await drill(page, slow, { jobs: 1 });
  while (lost < 2) await page.waitForTimeout(50);
  await page.locator('#stop:focus').waitFor();
  await page.keyboard.press('Enter');
  await see(page, 'the drill ended early');
  await see(page, '? Inconclusive', '.first');
  assert.deepEqual((await get('/_faults')).faults, []);
  assert.match((await get('/_drills')).drills[0].result.cells[0].repeat, / --scope alice /);
  assert.deepEqual((await get('/~bob/_drills')).drills, []);
});

check('what keeps a drill from running stands beside its field', { waits: true }, async ({ page, post, problems }) => {
  await page.getByRole('link', { name: 'Drills', exact: true }).click();
  const beside = (label, text) => page.locator('form > div', { has: page.getByLabel(label) }).getByRole('alert').getByText(text).waitFor();
  await drill(page, 'order');
  await beside('The URL that starts your workflow', '`url`');
  const closed = net.createServer();
  await once(closed.listen(0, '127.0.0.1'), 'listening');
  const { port } = closed.address();
  await once(closed.close(), 'close');
  await drill(page, `http://127.0.0.1:${port}/order`);
  await beside('The URL that starts your workflow', 'nothing responds at its URL');
  const known = await workflow(async ({ order }) => (await post('/orders', { reference: order }), 200));
  await drill(page, known, { body: '{"order": "17"}' });
  await beside('The event that it gets', '"order": "{run}"');
  await drill(page, await workflow(async () => 200));
  await see(page, 'ackdrop saw nothing of it');
  // The browser reports the 400.
  problems.length = 0;
});

check('hostile HTML runs nothing and fetches nothing', {}, async ({ page, mail, get, url, problems }) => {
  const reached = [];
  const other = net.createServer(
    (socket) => (
      reached.push('connection'),
      socket.on('error', () => {}).on('data', (data) => reached.push(String(data).split('\r\n')[0]))
    ),
  );
  await new Promise((resolve) => other.listen(0, '127.0.0.1', resolve));
  const traps = [`http://127.0.0.1:${other.address().port}`, `${url}/hooks`].map(
    (to) => `
      <meta http-equiv="refresh" content="0;url=${to}/refresh"><base href="${to}/base/">
      <link rel="stylesheet" href="${to}/sheet"><link rel="preconnect" href="${to}"><link rel="prefetch" href="${to}/prefetch"><link rel="icon" href="${to}/icon">
      <style>@import url(${to}/import); @font-face { font-family: f; src: url(${to}/font) } body { font-family: f; background: url(${to}/background) }</style>
      <script>parent.parent.document.title = 'broken'; fetch('${to}/script')</script><script src="${to}/source"></script>
      <img src="${to}/image" onerror="parent.parent.document.title = 'broken'"><img srcset="${to}/set 2x"><svg><image href="${to}/svg"/><script>alert(1)</script></svg>
      <iframe src="${to}/frame"></iframe><iframe srcdoc="<img src='${to}/inner'>"></iframe><object data="${to}/object"></object><embed src="${to}/embed">
      <video src="${to}/video" poster="${to}/poster" autoplay></video><audio src="${to}/audio" autoplay></audio><body background="${to}/body" onload="alert(2)">
      <form action="${to}/form" method="post"><input name="a" autofocus onfocus="alert(3)"><button>Send</button></form><details open ontoggle="alert(4)"></details>
      <template><img src="${to}/template"></template><math><mtext><style><img src="${to}/nested" onerror="alert(5)"></style></mtext></math>`,
  );
  await mail({ headers: ['Content-Type: text/html'], body: `<p>Read me</p>${traps.join('')}` });
  await page.getByRole('link', { name: 'Emails', exact: true }).click();
  await page.getByText('Receipt 17').click();
  const inner = page.frameLocator('.html').frameLocator('iframe');
  await inner.getByText('Read me').waitFor();
  await inner.getByRole('button', { name: 'Send' }).first().click();
  await page.waitForTimeout(1000);
  assert.deepEqual(reached, []);
  assert.equal((await get('/_stats')).providers.webhook.received, 0);
  assert.equal(await page.title(), 'ackdrop');
  await inner.getByText('Read me').waitFor();
  other.close();
  // The browser says what the policy has blocked. What counts is what arrived.
  problems.length = 0;
});

check('the keyboard is enough', {}, async ({ page, charge, get }) => {
  await charge('order-1');
  await charge('order-2');
  const focused = () =>
    page.evaluate(() => document.activeElement.getAttribute('aria-label') ?? document.activeElement.textContent);
  const tabTo = async (wanted) => {
    for (let n = 0; n < 60; n++) {
      if (wanted.test(await focused())) return;
      await page.keyboard.press('Tab');
    }
    assert.fail(`Tab never reaches ${wanted}`);
  };
  await see(page, 'Last calls');
  await tabTo(/^Lose the next response from Stripe$/);
  await page.keyboard.press('Space');
  await page.getByRole('switch', { name: 'Lose the next response from Stripe', exact: true, checked: true }).waitFor();
  assert.match(await focused(), /^Lose the next response from Stripe$/, 'the focus stays');
  assert.equal((await get('/_faults')).faults[0].provider, 'stripe');
  await page.evaluate(() => document.activeElement.blur());
  await tabTo(/^Calls$/);
  await page.keyboard.press('Enter');
  await see(page, /order-2/);
  await tabTo(/order-2/);
  await page.keyboard.press('ArrowDown');
  assert.match(await focused(), /order-1/);
  await page.keyboard.press('Enter');
  await see(page, 'idempotency-key: order-1', 'article');
});

for (const [name, context] of [
  ['wide and light', {}],
  ['at 375 px and dark', { viewport: { width: 375, height: 800 }, colorScheme: 'dark' }],
]) {
  check(
    `${name}: nothing stands out, and axe finds nothing serious`,
    { context: { ...context, bypassCSP: true } },
    async ({ page, charge, mail, post, get }) => {
      const scan = async (view) => {
        await page.waitForTimeout(400);
        const { width, inner } = await page.evaluate(() => ({ width: document.documentElement.scrollWidth, inner: innerWidth }));
        assert.ok(width <= inner, `${view} is ${width} px wide`);
        const { violations } = await page.evaluate(() => window.axe.run(document, { iframes: false }));
        const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
        assert.deepEqual(
          serious.map(({ id, nodes }) => [view, id, nodes[0].html]),
          [],
        );
      };
      await page.evaluate(axe);
      await scan('empty');
      const twice = await workflow(async (event) => {
        while (!(await post('/hooks/paid', event).catch(() => ({}))).ok);
        return 200;
      });
      await post('/_drills', { url: twice, body: { order: '{run}' }, quiet: '300ms', hold_limit: '300ms', skip: ['redelivered-later'] });
      while ((await get('/_drills')).drills[0].state === 'running') await page.waitForTimeout(100);
      await post('/_faults', { mode: 'hold-after-commit', provider: 'orders' });
      const held = post('/orders', { reference: 'order-17' }).catch(() => {});
      await charge('order-17');
      await mail();
      await mail();
      for (const view of VIEWS) {
        await page.evaluate((hash) => (location.hash = hash), view);
        await scan(view);
      }
      for (const view of ['calls', 'mail']) {
        await page.evaluate((hash) => (location.hash = hash), view);
        await page.locator('.list a').first().click();
        await scan(`${view}, opened`);
      }
      await post('/_holds/release', {});
      await held;
    },
  );
}

check('with an admin token the page asks for it', { flags: ['--admin-token', 't0k'] }, async ({ page, post, problems }) => {
  await page.getByRole('textbox', { name: 'admin token' }).fill('t0k');
  await page.keyboard.press('Enter');
  await see(page, 'Nothing has arrived yet.');
  const hook = await workflow(async (event) => ((await post('/hooks/paid', event).catch(() => ({}))).ok ? 200 : 500));
  const drill = { url: hook, body: { order: '{run}' }, quiet: '300ms', hold_limit: '300ms', only: ['1:no-answer'] };
  await post('/_drills', drill, { authorization: 'Bearer t0k' });
  await page.getByRole('link', { name: 'Drills', exact: true }).click();
  // A new tab would have no token.
  const saved = page.waitForEvent('download');
  await page.getByRole('link', { name: 'Open the report' }).click();
  assert.equal((await saved).suggestedFilename(), 'drill.html');
  // The browser reports each 401.
  problems.length = 0;
});

const needsToken = (page) => page.getByRole('region', { name: 'Starting a drill from the web UI needs an admin token' });

check('on all interfaces without a token, the drill view says so before its form', { listen: '0.0.0.0' }, async ({ page, post }) => {
  await page.getByRole('link', { name: 'Drills', exact: true }).click();
  const notice = needsToken(page);
  for (const text of ['-e ACKDROP_ADMIN_TOKEN=', '--admin-token', 'ackdrop drill in a terminal works without a token'])
    await notice.getByText(text).waitFor();
  const [above, below] = [await notice.boundingBox(), await page.locator('main form').boundingBox()];
  assert.ok(above.y + above.height <= below.y, 'the notice comes first');
  assert.ok(await page.getByRole('button', { name: 'Start the drill' }).isDisabled());
  assert.equal((await post('/_drills', { url: await workflow(async () => 200) })).status, 401, 'the notice is true');
});

/** Asserts that the drill view, once it has loaded, offers its form without the notice. */
async function offersDrill(page) {
  await page.getByRole('link', { name: 'Drills', exact: true }).click();
  await see(page, 'Does your workflow do anything twice?');
  assert.equal(await needsToken(page).count(), 0);
  assert.ok(await page.getByRole('button', { name: 'Start the drill' }).isEnabled());
}

check('on loopback a drill needs no token', {}, ({ page }) => offersDrill(page));

check('on all interfaces with a token, a drill can be started', { listen: '0.0.0.0', flags: ['--admin-token', 't0k'] }, async ({ page, problems }) => {
  await page.getByRole('textbox', { name: 'admin token' }).fill('t0k');
  await page.keyboard.press('Enter');
  await offersDrill(page);
  await drill(page, await workflow(() => new Promise(() => {})));
  await see(page, 'First your workflow runs twice without faults.');
  // The browser reports each 401.
  problems.length = 0;
});

for (const proxyHost of ['localhost', 'devbox']) {
  check(`all views work behind nginx at ${proxyHost}, under a path prefix`, { proxyHost, waits: true }, async (suite) => {
    const { page, url, http, mail, post } = suite;
    await see(page, `curl ${url}/v1/charges`);
    await see(page, new RegExp(`HTTPS_PROXY=http://${proxyHost}:${http.split(':').pop()}\\s`));
    // The stream of events is not held back.
    const heard = page.evaluate(async () => {
      const { follow } = await import('./_page/api.js');
      let changes = 0;
      await new Promise((resolve) => follow(() => ++changes > 1 && resolve(), () => (document.title = 'following')));
    });
    await page.waitForFunction(() => document.title === 'following');
    const lose = { name: 'Lose the next response from Email', exact: true };
    await page.getByRole('switch', lose).click();
    await page.getByRole('switch', { ...lose, checked: true }).waitFor();
    const html = { headers: ['Content-Type: text/html'], body: '<h1>Paid</h1>' };
    assert.equal(await mail(html), '');
    await mail(html);
    await heard;
    await see(page, 'The second repeats the first.');
    await page.getByRole('link', { name: 'Calls', exact: true }).click();
    await page.locator('.list a').first().click();
    await page.getByRole('link', { name: 'Read the email' }).click();
    await page.frameLocator('.html').frameLocator('iframe').getByRole('heading', { name: 'Paid' }).waitFor();

    await post('/~alice/hooks/paid', {});
    await page.getByRole('link', { name: 'Drills', exact: true }).click();
    await page.locator('.scope select').selectOption('alice');
    await page.waitForURL(`${url}/~alice/#drills`);
    const hook = await workflow(async (event) => ((await post('/~alice/hooks/paid', event).catch(() => ({}))).ok ? 200 : 500));
    await drill(page, hook, { only: ['no-answer'] });
    const report = page.getByRole('link', { name: 'Open the report' });
    await report.waitFor({ timeout: 60_000 });
    const opened = page.waitForEvent('popup');
    await report.click();
    await (await opened).getByRole('heading', { name: /twice/ }).first().waitFor();
    await page.locator('.scope select').selectOption('');
    await page.waitForURL(`${url}/#drills`);
  });
}

check('a page on another loopback origin calls Stripe, and not the admin API', {}, async ({ page, url, get }) => {
  const app = await page.context().newPage();
  await app.goto(await site());
  const seen = await app.evaluate(async (url) => {
    const headers = { authorization: 'Bearer sk_test_123', 'idempotency-key': 'k' };
    const customer = await fetch(`${url}/v1/customers`, { method: 'POST', headers, body: new URLSearchParams({ name: 'Ida' }) });
    const refused = (path, options) => fetch(url + path, options).then(() => 'allowed', () => 'refused');
    return [
      (await customer.json()).name,
      customer.headers.get('idempotency-key'),
      await refused('/_stats'),
      await refused('/_reset', { method: 'POST', headers: { 'x-ackdrop-page': '1' } }),
    ];
  }, url);
  assert.deepEqual(seen, ['Ida', 'k', 'refused', 'refused']);
  const { total } = await get('/_stats');
  assert.deepEqual([total.received, total.accepted], [1, 1]);
});

check('100,000 calls scroll smoothly', {}, async ({ page, smtp, url }) => {
  await page.goto('about:blank');
  await many(smtp, 100_000);
  await page.goto(url);
  await page.getByRole('link', { name: 'Calls', exact: true }).click();
  // Until the list appears, the overview shows the same number twice.
  const list = page.locator('.list');
  await list.waitFor();
  await page.getByText('100,000').first().waitFor();
  // The most rows that exist at once, while the whole list passes by.
  const most = await list.evaluate(async (element) => {
    let most = 0;
    for (let step = 0; step <= 60; step++) {
      element.scrollTop = (element.scrollHeight * step) / 60;
      await new Promise(requestAnimationFrame);
      most = Math.max(most, element.querySelectorAll('li').length);
    }
    return most;
  });
  assert.ok(most < 60, `a frame had ${most} rows`);
  const last = list.getByRole('listitem').last();
  await last.getByText('first@example.com').waitFor();
  assert.equal(await last.getAttribute('aria-posinset'), '100000');
  assert.ok((await list.getByRole('listitem').count()) < 60, 'only the rows in sight exist');
});

/** Begins many mails and takes each back, which is the quickest call there is. The first is from first@example.com. */
function many(smtp, number) {
  return new Promise((resolve, reject) => {
    const socket = net.connect(Number(smtp.split(':').pop()), '127.0.0.1');
    const call = (name) => `MAIL FROM:<${name}@example.com>\r\nRSET\r\n`;
    // The greeting and HELO have a reply each, too.
    let [lines, expected, begun] = [0, 4, 1];
    socket.on('error', reject).on('close', resolve);
    socket.on('data', (data) => {
      lines += data.reduce((sum, byte) => sum + (byte === 10), 0);
      if (lines < expected) return;
      if (begun === number) return void socket.destroy();
      const next = Math.min(500, number - begun);
      begun += next;
      expected += next * 2;
      socket.write(call('other').repeat(next));
    });
    socket.write(`HELO test\r\n${call('first')}`);
  });
}

await finish();
