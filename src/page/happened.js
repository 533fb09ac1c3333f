// The first view: what happened, in one sentence; what repeats what; the last calls. Beside it, the counts and the faults.

import { get } from './api.js';
import { h, paint } from './dom.js';
import { compare } from './compare.js';
import { counts, faults, holds } from './control.js';
import { start } from './connect.js';
import { countDeliveries, SENDERS } from './deliveries.js';
import { between, count, everything, headersOf, isSmtp, list, repeated, times } from './words.js';
import { row } from './calls.js';
import { worstGroups } from './repeats.js';
import { countUnmatched, unmatched } from './unmatched.js';

/** Makes the view. */
export function happened() {
  const head = h('div', { class: 'first', 'aria-live': 'polite' });
  const held = h('section', { class: 'held', 'aria-label': 'Held responses' });
  const [pairs, last] = [h('div', { class: 'pairs' }), h('div', { class: 'last' })];
  const side = h('aside');
  const missed = h('section', { class: 'unmatched', 'aria-label': 'Requests that reached no mock', hidden: true });
  const control = h('div', { class: 'control' });
  const numbers = h('section', { class: 'counts', 'aria-label': 'Counts', hidden: true });
  side.append(numbers, control);
  let [known, groups] = ['', []];

  return {
    elements: [head, held, h('div', { class: 'columns' }, pairs, missed, side, last)],
    async refresh(state) {
      const { stats } = state;
      const asked = stats.total.received > 0;
      const version = [stats.generation, stats.total.duplicates, stats.total.open].join();
      if (version !== known) {
        groups = stats.total.duplicates ? await worstGroups(stats.providers) : [];
        known = version;
      }
      const calls = asked ? (await get('/_events', { order: 'newest', limit: 8, body_bytes: 2000 })).events : [];
      paint(head, [stats.total, stats.effects, groups, countUnmatched(stats)], () => sentence(stats, groups));
      holds(held, state);
      unmatched(missed, stats);
      const { duplicates } = stats.total;
      const hasMore = ownCount(stats, 'duplicates') > groups.length;
      paint(pairs, [groups, duplicates, hasMore], () => [
        groups.map((group, index) => compare(group, index === 0)),
        hasMore && h('a', { class: 'more', href: '#calls/duplicates' }, `All ${count(duplicates, 'duplicate')}`),
      ]);
      paint(last, [asked || state.addresses, calls, stats.total.received], () =>
        asked
          ? [
              h('h2', {}, 'Last calls'),
              h(
                'ol',
                { class: 'calls' },
                calls.map((call) => h('li', {}, h('a', { href: `#calls/${call.id}` }, row(call)))),
              ),
              stats.total.received > calls.length &&
                h('a', { class: 'more', href: '#calls' }, `All ${count(stats.total.received, 'call')}`),
            ]
          : start(state.addresses),
      );
      faults(control, state);
      counts(numbers, stats);
    },
  };
}

/** Returns a total without the deliveries, which ackdrop itself sends. */
const ownCount = ({ total, providers }, name) => total[name] - countDeliveries(providers, name);

/** Says what came of the deliveries; empty if there are none. */
function deliveries(providers) {
  const number = (...names) => names.reduce((sum, name) => sum + countDeliveries(providers, name), 0);
  if (!number('received')) return '';
  const results = { accepted: number('accepted'), rejected: number('refused'), failed: number('failed', 'unknown'), waiting: number('in_flight') };
  const parts = Object.entries(results).flatMap(([result, some]) => (some ? `${some.toLocaleString('en')} ${result}` : []));
  const repeats = number('duplicates') ? ` It repeated an event ${times(number('duplicates'))}.` : '';
  return `ackdrop sent ${count(number('received'), 'delivery', 'deliveries')}: ${list(parts)}.${repeats}`;
}

function sentence(stats, groups) {
  const { total, providers, faults: rules } = stats;
  if (!total.received && countUnmatched(stats)) {
    const number = countUnmatched(stats);
    return [
      h('h1', {}, `${count(number, 'request')} arrived, but ${number === 1 ? 'it reached no' : 'none reached a'} mock.`),
      h('p', { class: 'why' }, 'Your client can reach ackdrop, but nothing has been counted yet. Here is what to change.'),
    ];
  }
  if (!total.received) {
    return [
      h('h1', {}, 'Nothing has arrived yet.'),
      h(
        'p',
        { class: 'why' },
        'Point your workflow here as below, and begin with a ',
        h('a', { href: '#drills' }, 'drill'),
        ': it finds out what your workflow does twice. Or let it run as always, and see here what really happened: never, once, or twice.',
      ),
    ];
  }
  const [duplicates, delivered] = [ownCount(stats, 'duplicates'), deliveries(providers)];
  const others = duplicates - groups.slice(0, 1).reduce((sum, group) => sum + group.number - 1, 0);
  if (groups.length) {
    const [group] = groups;
    const [again, rest] = repeated(group.calls[0], group.number);
    const also = others > 0 && ` There ${others === 1 ? 'is' : 'are'} ${count(others, 'other duplicate')}.`;
    return [
      h(
        'h1',
        {},
        h('em', {}, again),
        rest,
        ' ',
        h('span', {}, group.number === 2 ? 'The second repeats the first.' : 'All the others repeat the first.'),
      ),
      h('p', { class: 'why' }, why(group), also, delivered && ` ${delivered}`),
    ];
  }
  if (duplicates) {
    return [
      h('h1', {}, h('em', {}, count(duplicates, 'thing')), ' happened again.'),
      h('p', { class: 'why' }, 'The calls themselves are no longer in the journal.'),
    ];
  }
  const done = everything(Object.fromEntries(Object.entries(providers).filter(([name]) => !SENDERS.includes(name))));
  const lost = ownCount(stats, 'withheld') + ownCount(stats, 'lost');
  const notes = [
    done && `${done}; none repeats another.`,
    total.replayed > 0 && `${count(total.replayed, 'retry', 'retries')} came with a known key and got the saved response.`,
    lost > 0 && `${count(lost, 'response')} never reached the client.`,
    delivered,
    !done && rules.armed > 0 && 'A fault waits for the next call.',
  ];
  return [
    h('h1', {}, calmHeadline(providers, done)),
    h('p', { class: 'why' }, notes.filter(Boolean).join(' ')),
  ];
}

/** Returns the headline for an application that has repeated nothing. */
function calmHeadline(providers, done) {
  const number = (name) => countDeliveries(providers, name);
  if (!number('accepted') && number('received') > number('in_flight')) return 'No delivery was accepted.';
  if (number('duplicates')) return 'Your application did nothing twice.';
  return done || number('accepted') ? 'Everything happened once.' : 'Nothing was done yet.';
}

/** Says why a thing happened again. */
function why({ calls }) {
  const [first, second] = calls;
  const later = `${between(first.arrived, second.arrived)} later`;
  const wasMail = isSmtp(first);
  const done = wasMail ? 'sent' : 'done';
  const response = wasMail ? 'the mail server’s reply' : 'its response';
  const begin =
    {
      withheld: `The first was ${done}, but ${response} was lost${first.fault ? ', as you asked' : ''}. ${later} the same came again.`,
      lost: `The first was ${done}, but the client disconnected before ${response} came. ${later} the same came again.`,
      answered: `The first was ${done}, and the client got ${response}. ${later} the same came again.`,
    }[first.fate] ?? `${later} the same came again.`;
  if (wasMail) return `${begin} No mail server can tell that it is the same.`;
  if (first.provider !== 'stripe') return begin;
  const key = (call) => headersOf(call.request?.headers).some(([name]) => name.toLowerCase() === 'idempotency-key');
  if (key(second)) return `${begin} It had another key, so Stripe could not tell that it is the same.`;
  return `${begin} It had no Idempotency-Key, so Stripe could not tell that it is the same.`;
}
