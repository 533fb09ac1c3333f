// Each method of mailpit-api and each command of cypress-mailpit, and a mail that was sent twice.
//
//   main.mjs HTTP_URL SMTP_PORT

import assert from 'node:assert/strict';
import { MailpitClient } from 'mailpit-api';
import nodemailer from 'nodemailer';
import { load } from './cypress.mjs';

const [url, port] = process.argv.slice(2);
const MAIL = {
  from: '"Shop" <shop@example.com>',
  to: '"Ann" <ann@example.com>',
  subject: 'Receipt 17',
  text: 'Thank you',
  html: '<p>Thank <b>you</b></p>',
  attachments: [{ filename: 'a.csv', content: 'a,b' }],
};

/** Sends a mail into a scope. After an error it sends the mail again, as a workflow does. */
async function send(scope, mail = MAIL) {
  const transport = nodemailer.createTransport({ port, auth: { user: `~${scope}`, pass: 'x' } });
  await transport.sendMail(mail).catch(() => transport.sendMail(mail));
}

/** Waits for exactly one mail. */
const one = (client, search = {}) => client.waitForMessages({ ...search, count: 1, exact: true }, { timeout: 600, interval: 100 });

const tests = {
  async 'mailpit-api, one mail and two'() {
    const client = new MailpitClient(`${url}/~twice`);
    await send('twice');
    assert.equal((await one(client)).messages_count, 1);
    await client.deleteMessages();
    await client.waitForMessages({ count: 0 });
    const fault = { provider: 'smtp', scope: 'twice', mode: 'drop-after-commit', on: 1 };
    await fetch(`${url}/_faults`, { method: 'POST', body: JSON.stringify(fault) });
    await send('twice');
    assert.equal((await client.waitForMessages({ count: 2, exact: true })).messages.length, 2);
    await assert.rejects(one(client), /Timeout/);
    await assert.rejects(one(client, { query: 'subject:"receipt 17"' }), /Timeout/);
    const stats = await (await fetch(`${url}/~twice/_stats`)).json();
    assert.deepEqual([stats.effects.message, stats.total.duplicates], [3, 2], 'the deleted mail counts');
  },

  async 'mailpit-api, every method'() {
    const called = new Set();
    const client = new Proxy(new MailpitClient(`${url}/~api`, { auth: { username: 'ann', password: 'secret' } }), {
      get(client, name) {
        called.add(name);
        return client[name].bind(client);
      },
    });
    await send('api');
    const mail = await client.waitForMessage({ query: 'to:ann@example.com has:attachment' });
    assert.deepEqual([mail.Subject, mail.From, mail.Text.trim()], [MAIL.subject, { Name: 'Shop', Address: 'shop@example.com' }, MAIL.text]);
    assert.equal((await client.getMessageSummary()).ID, mail.ID);
    const [file] = mail.Attachments;
    const blob = await client.getMessageAttachment(mail.ID, file.PartID);
    assert.deepEqual([file.FileName, blob.type, await blob.text()], ['a.csv', 'text/csv', 'a,b']);
    assert.equal((await client.getAttachmentThumbnail(mail.ID, file.PartID)).type, 'image/jpeg');
    assert.deepEqual((await client.getMessageHeaders()).Subject, [MAIL.subject]);
    assert.match(await client.getMessageSource(), /^Subject: Receipt 17\r$/m);
    assert.equal((await client.renderMessageHTML()).trim(), MAIL.html);
    assert.equal((await client.renderMessageText(mail.ID)).trim(), MAIL.text);

    const file2 = { Content: btoa('<b>'), Filename: 'b.html', ContentType: 'text/html' };
    const sent = { From: { Email: 'a@example.com' }, To: [{ Email: 'b@example.com' }], Subject: 'By API', Tags: ['x'], Attachments: [file2] };
    const { ID } = await client.sendMessage(sent);
    assert.deepEqual((await client.listMessages(0, 1)).messages.map((mail) => [mail.ID, mail.Attachments]), [[ID, 1]]);
    await client.setReadStatus({ IDs: [mail.ID], Read: false });
    assert.equal((await client.searchMessages({ query: 'is:unread' })).messages_count, 2);
    assert.equal((await client.getInfo()).Unread, 2);
    assert.equal((await client.getConfiguration()).ChaosEnabled, false);
    assert.deepEqual(await client.getTags(), ['x']);
    await client.setTags({ IDs: [mail.ID], Tags: ['y'] });
    await client.renameTag('y', 'z 1');
    await client.deleteTag('x');
    assert.deepEqual(await client.getTags(), ['z 1']);
    await client.deleteMessagesBySearch({ query: 'tag:"z 1"' });
    assert.equal((await one(client)).messages[0].ID, ID);
    await client.deleteMessages({ IDs: [ID] });
    await client.waitForMessages({ count: 0 });

    await send('api');
    for (const name of ['linkCheck', 'htmlCheck', 'spamAssassinCheck', 'releaseMessage', 'getChaosTriggers', 'setChaosTriggers']) {
      await assert.rejects(name === 'releaseMessage' ? client[name]('latest', ['a@example.com']) : client[name](), /400 .* is not enabled/s, name);
    }
    const methods = Object.getOwnPropertyNames(MailpitClient.prototype);
    assert.deepEqual(methods.filter((name) => !called.has(name)), ['constructor', 'request']);
  },

  async 'cypress-mailpit, every command'() {
    const called = new Set();
    const commands = await load(`${url}/~cypress`);
    const cy = new Proxy(commands, { get: (all, name) => (called.add(name), all[name]) });
    await send('cypress');
    const { messages } = await cy.mailpitHasEmailsBySubject('receipt');
    const mail = await cy.mailpitGetMail(messages[0].ID);
    assert.equal(await cy.mailpitGetSubject(mail), MAIL.subject);
    assert.equal(await cy.mailpitGetFromAddress(mail), 'shop@example.com');
    assert.deepEqual(await cy.mailpitGetRecipientAddress(mail), ['ann@example.com']);
    assert.deepEqual(await cy.mailpitGetAttachments(mail), ['a.csv']);
    assert.equal((await cy.mailpitGetMailHTMlBody(mail)).trim(), MAIL.html);
    assert.equal((await cy.mailpitGetMailTextBody(mail)).trim(), MAIL.text);
    await cy.mailpitSetStatusAsUnRead(mail);
    assert.equal((await cy.mailpitSearchEmails('is:unread')).messages_count, 1);
    await cy.mailpitSetStatusAsRead([mail]);
    await cy.mailpitNotHasEmailsBySearch('is:unread');
    await cy.mailpitSetAllEmailStatusAsUnRead();
    await cy.mailpitHasEmailsBySearch('is:unread');
    await cy.mailpitSetAllEmailStatusAsRead();
    assert.equal((await cy.mailpitGetAllMails()).unread, 0);

    const attachments = [{ Content: btoa('x'), FileName: 'x.txt' }];
    const { ID } = await cy.mailpitSendMail({ attachments });
    const sent = await cy.mailpitGetMail();
    assert.deepEqual([sent.ID, sent.Bcc[0].Address, await cy.mailpitGetAttachments(sent)], [ID, 'bcc@example.com', ['x.txt']]);
    assert.equal((await cy.mailpitGetEmailsBySubject('Hello')).messages_count, 1);
    assert.equal((await cy.mailpitGetEmailsByTo('jane@example.com')).messages_count, 1);
    await cy.mailpitHasEmailsByTo('jane@example.com');
    await cy.mailpitDeleteEmailsBySearch('to:jane@example.com');
    await cy.mailpitNotHasEmailsByTo('jane@example.com');
    await cy.mailpitNotHasEmailsBySubject('Hello');
    for (const name of ['mailpitGetMailSpamAssassinSummary', 'mailpitGetMailSpamAssainSummary']) {
      await assert.rejects(cy[name](mail), /400: sa-check is not enabled/);
    }
    await cy.mailpitDeleteAllEmails();
    assert.deepEqual((await cy.mailpitGetAllMails()).messages, []);
    assert.deepEqual(Object.keys(commands).filter((name) => !called.has(name)), []);
  },
};

for (const [name, test] of Object.entries(tests)) {
  try {
    await test();
    console.log(`ok   ${name}`);
  } catch (error) {
    console.log(`FAIL ${name}: ${error.stack}`);
    process.exitCode = 1;
  }
}
