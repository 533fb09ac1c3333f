// A running ackdrop, what is sent to it, and the browser that looks at it.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

const [binary, browserPath] = process.argv.slice(2);
const DISABLED_FEATURES = [
  // Chromium renders two popups of its address bar for each context, which doubles the CPU time of a short test.
  'WebUIOmniboxPopup,WebUIOmniboxAimPopup',
  // The flag replaces Playwright's own, so these repeat what it disables on Linux.
  'AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,HttpsUpgrades,HttpsFirstBalancedModeAutoEnable,LensOverlay',
  'MediaRouter,PaintHolding,SuppressFullscreenFromUnfocusedView,ThirdPartyStoragePartitioning,AvoidCorsURLLoaderRestartOnRedirect',
  'OptimizationHints,NetworkTimeServiceQuerying,AimEnabled,PreconnectToSearch',
];
const browser = await chromium.launch({
  executablePath: browserPath,
  // `devbox` is a name for this machine that is not `localhost`: a browser sends it no `Sec-Fetch-Site`.
  args: ['--no-sandbox', '--host-resolver-rules=MAP devbox 127.0.0.1', `--disable-features=${DISABLED_FEATURES.join()}`],
});

/** Starts ackdrop on free ports. Returns its addresses on loopback, also if it listens on all interfaces. */
async function start({ flags = [], listen = '127.0.0.1' }) {
  const listeners = ['--http', `${listen}:0`, '--smtp', '127.0.0.1:0', '--https', 'off', '--smtps', 'off', '--log', 'off'];
  const child = spawn(binary, [...listeners, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  const found = {};
  for await (const line of createInterface(child.stdout)) {
    const [, name, address] = line.match(/^\s+(http|smtp)\s+\w+:\/\/(\S+)/) ?? [];
    if (name) found[name] = `127.0.0.1:${address.split(':').pop()}`;
    if (found.http && found.smtp) return { child, ...found };
  }
  throw new Error('ackdrop did not start');
}

/** Starts nginx with its default settings in front of an address, under /mocks/. */
async function reverseProxy(upstream) {
  const probe = net.createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  const folder = mkdtempSync(`${tmpdir()}/ackdrop-nginx.`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${folder};`).join(' ');
  const server = `server { listen 127.0.0.1:${port}; location /mocks/ { proxy_pass http://${upstream}/; } }`;
  writeFileSync(`${folder}/nginx.conf`, `daemon off; master_process off; pid ${folder}/pid; events {} http { access_log off; ${paths} ${server} }`);
  const child = spawn('nginx', ['-e', 'stderr', '-c', `${folder}/nginx.conf`], { stdio: ['ignore', 'ignore', 'inherit'] });
  child.on('close', () => rmSync(folder, { recursive: true }));
  while (!(await fetch(`http://127.0.0.1:${port}/mocks/_ready`).catch(() => ({}))).ok) {
    assert.equal(child.exitCode, null, 'nginx ended');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return { child, port };
}

/** Runs a test with an ackdrop and a page of its own. The page may ask this ackdrop alone, and nothing on it may fail. */
export async function withPage(options, test) {
  const { child, http, smtp } = await start(options);
  const proxy = options.proxyHost && (await reverseProxy(http));
  const url = proxy ? `http://${options.proxyHost}:${proxy.port}/mocks` : `http://${http}`;
  const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, ...options.context });
  const problems = [];
  try {
    const page = await context.newPage();
    // A dozen tabs open at once, beside another suite.
    page.setDefaultTimeout(60_000);
    page.on(
      'request',
      (request) =>
        `${request.url()}/`.startsWith(`${url}/`) ||
        /^(blob|about):/.test(request.url()) ||
        problems.push(`asked for ${request.url()}`),
    );
    page.on('pageerror', (error) => problems.push(error.stack));
    page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    page.on('dialog', (dialog) => (problems.push(`dialog ${dialog.message()}`), dialog.dismiss()));
    const suite = {
      page,
      http,
      smtp,
      problems,
      url,
      post: (path, body, headers = {}) =>
        fetch(`http://${http}${path}`, {
          method: 'POST',
          body: body instanceof URLSearchParams ? body : JSON.stringify(body),
          headers,
        }),
      get: async (path) => (await fetch(`http://${http}${path}`)).json(),
      charge: (key, amount = 1099) =>
        suite.post('/v1/charges', new URLSearchParams({ amount, currency: 'usd', source: 'tok_visa' }), {
          authorization: 'Bearer sk_test_123',
          'idempotency-key': key,
        }),
      mail: (lines) => mail(smtp, lines),
    };
    await page.goto(suite.url);
    await test(suite);
    assert.deepEqual(problems, []);
  } catch (error) {
    error.stack += `\non the page: ${problems.join('\n') || 'nothing wrong'}`;
    throw error;
  } finally {
    proxy?.child.kill();
    child.kill();
    await context.close();
  }
}

/** Starts a workflow that does this with each event and answers with the status that it returns. Returns its URL. */
export async function workflow(work) {
  const server = http.createServer(async (request, response) => {
    const body = (await request.toArray()).join('');
    response.writeHead(await work(JSON.parse(body))).end();
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${server.address().port}/order`;
}

/** Serves an empty page on loopback, and returns its URL. */
export async function site() {
  const server = http.createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<title>Shop</title>'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://localhost:${server.address().port}/`;
}

/** Runs a command line, as a person would who has installed ackdrop. */
export async function shell(line) {
  const env = { ...process.env, PATH: `${dirname(binary)}:${process.env.PATH}` };
  const child = spawn('sh', ['-c', line], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const out = (await child.stdout.toArray()).join('');
  return { code: child.exitCode ?? (await new Promise((resolve) => child.on('close', resolve))), out };
}

/** Waits until an element with this text is there. */
export const see = (page, text, within = 'main') => page.locator(within).getByText(text).first().waitFor();

/** Opens a view, and waits for an element of it. */
export async function open(page, hash, selector) {
  await page.evaluate((hash) => (location.hash = hash), hash);
  await page.locator(`.in-${hash || 'happened'} ${selector}`).first().waitFor();
}

/** Posts to another host through the forward proxy. */
export function postByProxy(proxy, url) {
  const [host, port] = proxy.split(':');
  return new Promise((resolve, reject) => {
    const options = { host, port, method: 'POST', path: url, headers: { host: new URL(url).host } };
    http.request(options, (response) => response.resume().on('end', resolve)).on('error', reject).end('{}');
  });
}

/** Returns the elements that reach past the window, and are not cut off with an ellipsis. */
export function overflowing() {
  const isCut = (element) => getComputedStyle(element).textOverflow === 'ellipsis';
  const isWide = (element) =>
    element.getBoundingClientRect().right > innerWidth + 1 ||
    (element.clientWidth > 1 && element.scrollWidth > element.clientWidth + 8 && !isCut(element));
  const elements = [...document.querySelectorAll('html, body *:not(option, select, input, svg *)')];
  return elements.filter((element) => element.checkVisibility() && isWide(element)).map((each) => each.outerHTML.slice(0, 80));
}

let mails = 0;

/** Sends a mail, and returns the last reply, which is empty if the answer was lost. */
function mail(smtp, options = {}) {
  const { from = 'Shop <shop@example.com>', to = 'ann@example.com', subject = 'Receipt 17' } = options;
  const { headers = [], body = 'Thank you.', scope } = options;
  const content = [
    `From: ${from}`,
    `To: ${to}`,
    `Subject: ${subject}`,
    `Message-ID: <${++mails}@example.com>`,
    ...headers,
    '',
    body,
  ];
  const commands = [
    'EHLO test',
    ...(scope ? [`AUTH PLAIN ${btoa(`\0~${scope}\0any`)}`] : []),
    'MAIL FROM:<shop@example.com>',
    `RCPT TO:<${to}>`,
    'DATA',
    `${content.join('\r\n')}\r\n.`,
  ];
  return new Promise((resolve, reject) => {
    const socket = net.connect(Number(smtp.split(':').pop()), '127.0.0.1');
    let last = '';
    socket.on('error', reject);
    socket.on('close', () => resolve(last));
    createInterface(socket).on('line', (line) => {
      if (/^\d+-/.test(line)) return;
      if (commands.length) return void socket.write(`${commands.shift()}\r\n`);
      last = line;
      socket.end();
    });
  });
}

let [passed, failed] = [0, 0];

const checks = [];

/** Adds a test. One with `waits: true` spends most of its time idle, in the quiet periods of a drill. */
export function check(name, options, test) {
  checks.push({ name, options, test });
}

/** Runs one test, and says how it went. */
async function run({ name, options, test }) {
  const begun = Date.now();
  try {
    await withPage(options, test);
    passed++;
    console.log(`ok   ${name} (${((Date.now() - begun) / 1000).toFixed(1)} s)`);
  } catch (error) {
    failed++;
    console.log(`FAIL ${name}: ${error.stack}`);
  }
}

/** How many of the tests that keep a core busy run at once. */
const WORKERS = 2;

/** Runs the tests, prints the closing line and ends. Those that wait all run at once, beside the others. */
export async function finish() {
  const busy = checks.filter(({ options }) => !options.waits);
  const worker = async () => {
    while (busy.length) await run(busy.shift());
  };
  await Promise.all([...checks.filter(({ options }) => options.waits).map(run), ...Array.from({ length: WORKERS }, worker)]);
  await browser.close();
  console.log(`${passed} passed, ${failed} failed`);
  process.exit(failed ? 1 : 0);
}
