// All calls, newest first, with filters. One opened shows its way, its request, and what the client got.

import { get, scope, send, withQuery } from './api.js';
import { sideBySide } from './compare.js';
import { deliveryResult, isOwnDuplicate } from './deliveries.js';
import { code, h, paint } from './dom.js';
import { filterForm, virtualList } from './list.js';
import { isEmail, providerName } from './names.js';
import { originalOf } from './repeats.js';
import { isolated } from './text.js';
import { countUnmatched } from './unmatched.js';
import { steps, way } from './way.js';
import { between, clock, count, describe, headersOf, refusal, size } from './words.js';

/** What became of a call, as a person asks for it, and the query for it. */
const RESULTS = [
  ['all results', {}],
  ['done', { outcome: 'accepted' }],
  ['duplicates', { repeats: true }],
  ['response lost', { fate: 'withheld' }],
  ['client disconnected', { fate: 'lost' }],
  ['replayed, not done again', { outcome: 'replayed' }],
  ['rejected', { outcome: 'refused' }],
  ['read', { outcome: 'read' }],
  ['never arrived', { outcome: 'failed' }],
];

/** Shows a call in a list. */
export function row(call) {
  const { title, detail } = describe(call);
  const unmodelled = call.unmodelled.length > 0 ? 'not modelled · ' : '';
  const unchanged = call.notes.includes('changed nothing') ? 'changed nothing · ' : '';
  const refused = refusal(call);
  return [
    h('time', { datetime: call.arrived }, clock(call.arrived)),
    h(
      'span',
      { class: 'what' },
      h('strong', {}, title),
      isOwnDuplicate(call) && h('em', {}, ' again'),
      h('small', {}, refused || unmodelled + unchanged + detail),
    ),
    way(call, true),
  ];
}

/** Makes the view. */
export function calls() {
  const search = h('input', { type: 'search', placeholder: 'Subject, recipient, amount, key or id', 'aria-label': 'Search calls' });
  const provider = h('select', { 'aria-label': 'Provider' }, h('option', { value: '' }, 'all providers'));
  const result = h(
    'select',
    { 'aria-label': 'Result' },
    RESULTS.map(([text], index) => h('option', { value: index }, text)),
  );
  const total = h('output', { class: 'soft' });
  const list = virtualList({
    label: 'Calls, newest first',
    empty: 'No such call.',
    counter: total,
    id: (call) => call.id,
    href: (call) => `#calls/${call.id}`,
    draw: row,
    async load(skip, limit) {
      const query = { ...RESULTS[result.value][1], provider: provider.value, text: search.value.trim() };
      const page = await get('/_events', { ...query, order: 'newest', skip, limit, body_bytes: 2000 });
      return { total: page.total, rows: page.events };
    },
  });
  const detail = h('article', { 'aria-live': 'polite' });
  const missed = h('p', { class: 'missed', hidden: true });
  const form = filterForm(list, search, provider, result, total, missed);
  let [opened, known] = ['', ''];

  async function showOpened() {
    if (!opened) return paint(detail, '', () => h('p', { class: 'soft nothing' }, 'Choose a call to see all of it.'));
    try {
      const call = await get(`/_events/${opened}`);
      const original = isOwnDuplicate(call) && (await originalOf(call));
      if (String(call.id) === opened) paint(detail, [call, original], () => whole(call, original));
    } catch (error) {
      paint(detail, error.message, () => [
        h('a', { class: 'back', href: '#calls' }, '← Calls'),
        h('p', { class: 'soft' }, `Call ${opened} is not here: ${error.message}`),
      ]);
    }
  }

  return {
    elements: [
      h('h1', { class: 'unseen' }, 'Calls'),
      h('div', { class: 'panes' }, h('div', { class: 'pane' }, form, list.element), detail),
    ],
    /** `#calls/17` opens a call, and `#calls/duplicates` lists all duplicates. */
    open(id) {
      if (id === 'duplicates') [result.value, known] = [RESULTS.findIndex(([name]) => name === id), ''];
      opened = id === 'duplicates' ? '' : id;
      detail.parentElement.classList.toggle('opened', Boolean(opened));
      list.mark(opened);
    },
    async refresh({ stats }) {
      const chosen = provider.value;
      const called = Object.keys(stats.providers).filter((name) => stats.providers[name].received || name === chosen);
      paint(provider, called, () => {
        const names = called.map((name) => h('option', { value: name, selected: name === chosen }, providerName(name)));
        return [h('option', { value: '' }, 'all providers'), names];
      });
      const number = countUnmatched(stats);
      missed.hidden = number === 0;
      paint(missed, number, () => [`Not listed: ${count(number, 'request')} that reached no mock. `, h('a', { href: '#' }, 'See why')]);
      // A search reads the whole journal, so it is repeated only after a change.
      const version = JSON.stringify([stats.generation, stats.total]);
      await Promise.all([(!search.value || version !== known) && list.refresh(), showOpened()]);
      known = version;
    },
  };
}

function whole(call, original) {
  const { title, detail } = describe(call);
  const facts = [
    ['Provider', call.provider],
    ['Operation', call.operation],
    ['Key', call.key],
    [
      'Made',
      call.effects
        .filter((effect) => effect.kind !== 'recipient')
        .map((effect) => `${effect.kind.replaceAll('_', ' ')} ${isolated(effect.id)}`)
        .join(', '),
    ],
    ['Faults', call.faults.map((fault) => [fault.rule, fault.mode, fault.how].filter(Boolean).join(' ')).join(', ')],
    ['Scope', call.scope],
    ['Client', !call.delivery && call.client],
    ['Notes', call.notes.map(isolated).join('; ')],
  ].filter(([, value]) => value);
  const mail = call.effects.find(({ kind }) => isEmail(call.provider, kind));
  return [
    h('a', { class: 'back', href: '#calls' }, '← Calls'),
    h('h2', { class: 'title' }, title, isOwnDuplicate(call) && h('em', {}, ' again')),
    h('p', { class: 'soft' }, detail),
    isOwnDuplicate(call) && repeats(call, original),
    h('div', { class: 'journey' }, !original && way(call), moments(call)),
    mail && h('p', {}, h('a', { href: `#mail/${mail.id}` }, 'Read the email')),
    call.provider === 'stripe-webhooks' && call.key && sendAgain(call),
    h('h3', {}, call.delivery ? 'Result' : 'What the client got'),
    h('p', {}, call.delivery ? deliveryResult(call) : got(call)),
    h(
      'dl',
      { class: 'facts' },
      facts.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
    ),
    h('h3', {}, 'Request'),
    recorded(call.line, call.request),
    h('h3', {}, call.fate === 'answered' || !call.answer ? 'Response' : `Response, which the ${call.delivery ? 'sender' : 'client'} never got`),
    call.answer ? recorded(String(call.answer.status), call.answer) : h('p', { class: 'soft' }, 'None.'),
  ];
}

/** Makes the button that sends a Stripe event to its endpoints once more. */
function sendAgain(call) {
  const status = h('span', { class: 'soft', role: 'status' });
  async function onclick() {
    try {
      const path = withQuery(`/_stripe/events/${encodeURIComponent(call.key)}/retry`, { scope: scope ? '' : call.scope });
      const { endpoints } = await send('POST', path);
      status.textContent = endpoints ? `Sent again to ${count(endpoints, 'endpoint')}.` : 'No endpoint wants this event any more.';
    } catch (error) {
      status.textContent = `Not sent: ${error.message}`;
    }
  }
  return h('p', {}, h('button', { type: 'button', onclick }, 'Send this event again'), ' ', status);
}

/** Says which call a duplicate repeats, and shows both. */
function repeats(call, original) {
  const reason = `It has the same ${call.duplicate.replaceAll('_', ' ')}`;
  if (!original) return h('p', { class: 'repeats' }, `${reason} as an earlier call, which is no longer in the journal.`);
  const link = h('a', { href: `#calls/${original.id}` }, `the original, call ${original.id}`);
  return [h('p', { class: 'repeats' }, `${reason} as `, link, '.'), sideBySide(original, call)];
}

function moments(call) {
  const { start, done, end } = steps(call);
  const after = (time) => time && `+${between(call.arrived, time)}`;
  const all = [
    [start, `${clock(call.arrived)}.${call.arrived.slice(20, 23)}`],
    [done, after(call.committed)],
    [end, after(call.ended)],
  ];
  return h(
    'p',
    { class: 'soft' },
    all
      .filter(([name, time]) => name && time)
      .map(([name, time]) => `${name} ${time}`)
      .join(' · '),
  );
}

function got(call) {
  const fault = call.fault ?? {};
  const sent = call.bytes.sent;
  if (!call.fate) return 'Nothing yet: it waits.';
  if (call.fate === 'lost') return 'Nothing: it disconnected before the response was sent.';
  if (call.fate === 'answered') return `The whole response${call.answer ? `, ${call.answer.status}` : ''} (${size(sent)}).`;
  if (fault.mode === 'error-after-commit') return `An error that hides what was done (${size(sent)}).`;
  const how = {
    close: 'its connection was closed',
    reset: 'its connection was reset',
    hang: 'it waits in vain',
    truncate: 'the rest was cut off',
  }[fault.how];
  return `${sent ? `The first ${size(sent)}` : 'Nothing'}${how ? `: ${how}` : ''}.`;
}

function recorded(line, message) {
  if (!message) return h('p', { class: 'soft' }, 'Not recorded.');
  const headers = headersOf(message.headers).map(([name, value]) => `${name}: ${value}`);
  // The body of a mail begins with its headers.
  const isMail = message.headers && message.body?.startsWith(message.headers);
  const body = isMail ? message.body.slice(message.headers.length) : message.body;
  const cut = message.body_cut ? '\n… (cut)' : '';
  return code([line, ...headers, '', message.body == null ? '(no longer kept)' : pretty(body) + cut].join('\n').trim());
}

function pretty(text) {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
}
