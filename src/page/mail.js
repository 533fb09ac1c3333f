// The inbox. A mail is shown as its reader would see it, in a frame where nothing runs and nothing is fetched.

import { get, getBlob, root, save } from './api.js';
import { code, doing, h, paint } from './dom.js';
import { filterForm, virtualList } from './list.js';
import { isEmail } from './names.js';
import { duplicateThatSent, originalOf } from './repeats.js';
import { isolated, isolatedNames, percentDecoded, printable } from './text.js';
import { count, dateAndTime, size } from './words.js';

const CONTENT = 'HTML';
const TABS = [CONTENT, 'Text', 'Headers', 'Source'];

/** Makes the view. */
export function mail() {
  const search = h('input', { type: 'search', placeholder: 'Words, to:, from: or subject:', 'aria-label': 'Search emails' });
  const total = h('output', { class: 'soft' });
  const wrong = h('p', { class: 'wrong', role: 'alert' });
  let repeats = new Set();
  const list = virtualList({
    label: 'Emails, newest first',
    empty: 'No emails.',
    id: (mail) => mail.id,
    href: (mail) => `#mail/${mail.id}`,
    counter: total,
    draw: row,
    async load(skip, limit) {
      try {
        const page = await get('/_mail', { query: search.value.trim(), preview: true, skip, limit });
        wrong.textContent = '';
        return { total: page.total, rows: page.mails.map((mail) => ({ ...mail, again: repeats.has(mail.id) })) };
      } catch (error) {
        // The search has a date or a size that cannot be read.
        if (error.status !== 400) throw error;
        wrong.textContent = printable(error.message);
        return { total: 0, rows: [] };
      }
    },
  });
  const detail = h('article');
  const form = filterForm(list, search, total, wrong);
  let [opened, tab] = ['', CONTENT];

  async function showOpened() {
    if (!opened) return paint(detail, '', () => h('p', { class: 'soft nothing' }, 'Choose an email to read it.'));
    if (detail.signature === JSON.stringify([opened, tab])) return;
    const id = opened;
    try {
      const mail = await get(`/_mail/${id}`);
      const duplicate = await duplicateThatSent(mail);
      const note = duplicate && repeatNote(await originalOf(duplicate));
      const choose = (name) => () => ((tab = name), showOpened());
      if (id === opened) paint(detail, [id, tab], () => whole(mail, tab, choose, note));
    } catch (error) {
      paint(detail, [id, error.message], () => [
        h('a', { class: 'back', href: '#mail' }, '← Emails'),
        h('p', { class: 'soft' }, `The email is not here: ${error.message}`),
      ]);
    }
  }

  return {
    elements: [
      h('h1', { class: 'unseen' }, 'Emails'),
      h('div', { class: 'panes' }, h('div', { class: 'pane' }, form, list.element), detail),
    ],
    open(id) {
      opened = id;
      detail.parentElement.classList.toggle('opened', Boolean(id));
      list.mark(id);
    },
    async refresh({ stats }) {
      if (stats.total.duplicates) {
        const { events } = await get('/_events', {
          repeats: true,
          order: 'newest',
          limit: 1000,
          body_bytes: 0,
        });
        repeats = new Set(events.flatMap((call) => call.effects.map((effect) => effect.id)));
      }
      await Promise.all([list.refresh(), showOpened()]);
    },
  };
}

const sender = (mail) => isolatedNames(mail.headers.find(({ name }) => /^from$/i.test(name))?.value ?? mail.envelope?.sender ?? '');
const recipients = (mail) => mail.envelope?.recipients.map(isolated).join(', ') ?? '';
const person = ({ name, address }) => (name ? `${isolated(name)} <${isolated(address ?? '')}>` : isolated(address ?? ''));
const people = (addresses) => addresses?.map(person).join(', ');

/** Shows an email in the list. */
function row(mail) {
  const { snippet = '', attachments = 0 } = mail.preview ?? {};
  const parties = [recipients(mail) && `to ${recipients(mail)}`, sender(mail) && `from ${sender(mail)}`];
  return [
    h('span', { class: 'what' }, h('strong', {}, isolated(mail.subject || '(no subject)')), mail.again && h('em', {}, ' again')),
    h('time', { datetime: mail.accepted }, dateAndTime(mail.accepted)),
    h('small', { class: 'parties' }, parties.filter(Boolean).join(' · ')),
    h('small', { class: 'snippet' }, isolated(snippet)),
    attachments > 0 && h('small', { class: 'attached' }, count(attachments, 'attachment')),
  ];
}

/** Says what a duplicate repeats: an email, or else the call that sent a batch of them. */
function repeatNote(original) {
  if (!original) return h('p', { class: 'repeats' }, 'It repeats an earlier email, whose call is no longer in the journal.');
  const emails = original.effects.filter(({ kind }) => isEmail(original.provider, kind));
  const [href, name] =
    emails.length === 1 ? [`#mail/${emails[0].id}`, 'the original email'] : [`#calls/${original.id}`, `the original, call ${original.id}`];
  return h('p', { class: 'repeats' }, 'It repeats ', h('a', { href }, name), '.');
}

function whole(mail, chosen, choose, note) {
  const shown = chosen === CONTENT && !mail.html ? 'Text' : chosen;
  const facts = [
    ['From', people(mail.from) || mail.envelope?.sender],
    ['To', people(mail.to) || recipients(mail)],
    ['Cc', people(mail.cc)],
    ['Reply to', people(mail.reply_to)],
    ['Delivered to', recipients(mail)],
    ['Date', mail.date && isolated(mail.date)],
    ['Received', dateAndTime(mail.accepted, 'numeric')],
    ['Size', size(mail.size)],
  ].filter(([, value]) => value);
  const tabs = TABS.filter((name) => name !== CONTENT || mail.html);
  return [
    h('a', { class: 'back', href: '#mail' }, '← Emails'),
    h('h2', { class: 'title' }, isolated(mail.subject || '(no subject)'), note && h('em', {}, ' again')),
    note,
    h(
      'dl',
      { class: 'facts' },
      facts.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
    ),
    mail.attachments?.length > 0 &&
      h(
        'ul',
        { class: 'attachments', 'aria-label': 'Attachments' },
        mail.attachments.map((attachment, number) => h('li', {}, attachmentButton(mail, attachment, number))),
      ),
    h(
      'div',
      { class: 'tabs', role: 'group', 'aria-label': 'Show as' },
      tabs.map((name) =>
        h('button', { id: `show-${name}`, 'aria-pressed': String(name === shown), onclick: choose(name) }, name),
      ),
      !mail.body_let_go &&
        h('button', { class: 'download', onclick: doing(() => save(`/_mail/${mail.id}/raw`, `${mail.id}.eml`)) }, 'Download .eml'),
    ),
    content(mail, shown),
  ];
}

/** Makes the button that saves a part. A part without a file name is called by what it is. */
function attachmentButton(mail, attachment, number) {
  const { name, type, content_id: id } = attachment;
  const isInline = Boolean(id) && type.startsWith('image/') && [id, encodeURIComponent(id)].some((form) => mail.html?.includes(`cid:${form}`));
  const label = isInline ? `Inline image ${isolated(name ?? id)}` : isolated(name ?? `Unnamed ${type}`);
  const path = `/_mail/${mail.id}/attachments/${number}`;
  const extension = type.match(/^image\/(png|gif|jpeg|webp)$/)?.[1];
  const file = name ?? (extension ? `image-${number + 1}.${extension}` : `part-${number + 1}`);
  return h('button', { onclick: doing(() => save(path, file)) }, label, h('small', {}, ` ${size(attachment.size)}`));
}

function content(mail, shown) {
  if (mail.body_let_go) return h('p', { class: 'soft' }, 'The body of this email was evicted to stay within the memory limit.');
  if (shown === 'Headers')
    return h(
      'dl',
      { class: 'headers' },
      mail.headers.map(({ name, value }) => [h('dt', {}, name), h('dd', {}, isolatedNames(value))]),
    );
  // As a node, the text keeps the direction marks that its reader would get. Nothing follows it.
  if (shown === 'Text') return h('pre', { class: 'text', tabindex: 0 }, new Text(mail.text ?? '(no text)'));
  if (shown === CONTENT) return frame(mail);
  const source = h('div', {}, h('p', { class: 'soft' }, 'Loading …'));
  getBlob(`/_mail/${mail.id}/raw`)
    .then((blob) => blob.slice(0, 1 << 20).text())
    .then((text) => source.replaceChildren(code(text)))
    .catch((error) => source.replaceChildren(h('p', {}, error.message)));
  return source;
}

/**
 * Shows a mail's HTML. The frame's file has a policy that allows inline styles and nothing else, and the frame inside it inherits that
 * policy and is sandboxed. What would reach out without asking the policy, such as `<link rel="preconnect">`, is taken out before.
 */
function frame(mail) {
  const fill = async ({ target }) => {
    const parsed = new target.contentWindow.DOMParser().parseFromString(mail.html, 'text/html');
    for (const element of parsed.querySelectorAll('script, link, meta, base, iframe, frame, object, embed')) element.remove();
    const base = parsed.createElement('base');
    base.target = '_blank';
    parsed.head.prepend(base);
    await Promise.all([...parsed.querySelectorAll('img[src^="cid:"]')].slice(0, 100).map((image) => embed(mail, image)));
    const inner = target.contentDocument?.querySelector('iframe');
    if (inner) inner.srcdoc = `<!doctype html>${parsed.documentElement.outerHTML}`;
  };
  return h('iframe', { class: 'html', src: `${root}/_page/mail-frame.html`, title: 'Email', onload: fill });
}

/** Puts an image that came with the mail into its HTML, which can load nothing. */
async function embed(mail, image) {
  const id = percentDecoded(image.getAttribute('src').slice('cid:'.length));
  const number = mail.attachments.findIndex((attachment) => attachment.content_id === id);
  if (number < 0) return;
  const content = await getBlob(`/_mail/${mail.id}/attachments/${number}`);
  const reader = new FileReader();
  await new Promise((resolve) => {
    reader.onloadend = resolve;
    reader.readAsDataURL(new Blob([content], { type: mail.attachments[number].type }));
  });
  image.src = reader.result;
}
