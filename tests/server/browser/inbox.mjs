// The inbox: its rows, its search, the download of an email, and the way from a duplicate to its original.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { check, open, overflowing, see } from './suite.mjs';

const GIF = 'R0lGODlhAQABAAAAACw=';
const IMAGE = ['Content-Type: image/gif', 'Content-ID: <logo@shop>', 'Content-Transfer-Encoding: base64', '', GIF];
const HTML = ['Content-Type: text/html', '', '<p>Paid &lt;img src=x onerror=alert(1)&gt;</p><img src="cid:logo@shop" alt="">'];
const PDF = ['Content-Type: application/pdf; name=invoice.pdf', 'Content-Disposition: attachment', '', 'PDF'];

/** Returns the headers and the body of an email with these parts. */
const multipart = (...parts) => ({
  headers: ['Content-Type: multipart/mixed; boundary=b', 'Date: Tue, 1 Dec 2026 08:00:00 +0100'],
  body: [...parts.flatMap((part) => ['--b', ...part]), '--b--'].join('\r\n'),
});

/** Clicks a button, and returns the file that it saves. */
async function download(page, name) {
  const saved = page.waitForEvent('download');
  await page.getByRole('button', { name }).click();
  const file = await saved;
  return { name: file.suggestedFilename(), content: await readFile(await file.path(), 'latin1') };
}

const PHONE = { viewport: { width: 390, height: 844 }, timezoneId: 'UTC' };

check('on a phone a row has date, recipient, snippet and attachment mark', { context: PHONE }, async ({ page, mail, get }) => {
  const from = 'The Customer Service of Example Shop Limited <service@shop.example.com>';
  await mail({ subject: 'Logo only', ...multipart(HTML, IMAGE) });
  await mail({ subject: '<script>alert(1)</script>', from, to: 'accounts@customer.example.com', ...multipart(HTML, IMAGE, PDF) });
  await open(page, 'mail', '.list li:nth-child(2) a');
  const [withFile, logoOnly] = await page.locator('.list a').allInnerTexts();
  const accepted = new Date((await get('/_mail')).mails[0].accepted);
  assert.match(withFile, new RegExp(`^<script>alert\\(1\\)</script>\\s+${accepted.getUTCDate()} [A-Z][a-z]+ \\d\\d:\\d\\d`));
  assert.match(withFile, /Paid <img src=x onerror=alert\(1\)>\s+1 attachment$/);
  assert.doesNotMatch(logoOnly, /attachment/);
  const isRecipientWhole = await page.locator('.parties').first().evaluate((line) => {
    const range = new Range();
    range.setStart(line.firstChild, 0);
    range.setEnd(line.firstChild, line.textContent.indexOf('customer.example.com') + 'customer.example.com'.length);
    return range.getBoundingClientRect().right < line.getBoundingClientRect().right - 12;
  });
  assert.ok(isRecipientWhole);
  assert.equal(await page.locator('main :is(script, img)').count(), 0);
  assert.deepEqual(await page.evaluate(overflowing), []);

  await page.locator('.list a').first().click();
  await see(page, 'Tue, 1 Dec 2026 08:00:00 +0100', 'article');
  const parts = await page.getByRole('list', { name: 'Attachments' }).getByRole('button').allInnerTexts();
  assert.deepEqual(parts, ['Inline image logo@shop 14 B', 'invoice.pdf 3 B']);
  assert.equal((await download(page, 'Inline image')).name, 'image-1.gif');
});

check('the inbox is searched by to:, from:, subject: and has:', {}, async ({ page, mail, problems }) => {
  await mail({ subject: 'Order 17 shipped', to: 'bob@example.com', body: 'Ann packed it.' });
  await mail({ subject: 'Shipped: 17, your order', from: 'Bob <bob@example.com>' });
  await mail({ subject: 'Invoice', ...multipart(HTML, IMAGE, PDF) });
  await open(page, 'mail', '.list a');
  for (const [text, subjects] of [
    ['to:bob', ['Order 17 shipped']],
    ['from:bob', ['Shipped: 17, your order']],
    ['subject:"order 17"', ['Order 17 shipped']],
    ['subject:order subject:17', ['Shipped: 17, your order', 'Order 17 shipped']],
    ['has:attachment', ['Invoice']],
    ['to:ann packed', []],
  ]) {
    await page.getByLabel('Search emails').fill(text);
    const isListed = (wanted) => [...document.querySelectorAll('.list strong')].map((each) => each.textContent).join() === wanted;
    await page.waitForFunction(isListed, subjects.join());
  }
  await page.getByLabel('Search emails').fill('after:<b>soon');
  await page.getByRole('alert').getByText('is no date').waitFor();
  await page.getByLabel('Search emails').fill('');
  await see(page, 'Invoice', '.list');
  assert.equal(await page.getByText('is no date').count(), 0);
  // The browser reports the 400.
  problems.splice(0, Infinity, ...problems.filter((problem) => !problem.includes('status of 400')));
});

check('an email is saved as .eml, with a token and in a scope', { flags: ['--admin-token', 't0k'] }, async (suite) => {
  const { page, url, mail, problems } = suite;
  await page.getByRole('textbox', { name: 'admin token' }).fill('t0k');
  await page.keyboard.press('Enter');
  await see(page, 'Nothing has arrived yet.');
  await mail({ scope: 'alice', subject: '../../For Alice', ...multipart(HTML, IMAGE, PDF) });
  await mail({ subject: 'For another' });
  for (const path of ['/', '/~alice/']) {
    await page.goto(`${url}${path}#mail`);
    await page.getByText('For Alice').click();
    const { name, content } = await download(page, 'Download .eml');
    const [, id] = page.url().split('#mail/');
    const raw = await fetch(`${url}/~alice/_mail/${id}/raw`, { headers: { authorization: 'Bearer t0k' } });
    assert.deepEqual([name, content], [`${id}.eml`, await raw.text()]);
    assert.match(content, /^From: .*Subject: \.\.\/\.\.\/For Alice.*invoice\.pdf/s);
  }
  // The browser reports each 401.
  problems.splice(0, Infinity, ...problems.filter((problem) => !problem.includes('status of 401')));
});

check('a repeated email links to the original email', {}, async ({ page, mail, get }) => {
  for (const subject of ['Receipt 17', 'Other', 'Receipt 17', 'Receipt 17']) await mail({ subject });
  const { mails } = await get('/_mail');
  await open(page, 'mail', '.list em');
  await page.locator('.list a').first().click();
  await page.getByRole('link', { name: 'the original email' }).click();
  await page.locator('.repeats').waitFor({ state: 'detached' });
  assert.equal(new URL(page.url()).hash, `#mail/${mails.at(-1).id}`);
  assert.equal(await page.locator('article .title').innerText(), 'Receipt 17');
});
