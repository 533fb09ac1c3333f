// What a person can do to the providers: lose an answer, let another fault happen, release what is held. And the counts.

import { scope, send } from './api.js';
import { SENDERS } from './deliveries.js';
import { doing, h, paint, say } from './dom.js';
import { providerName } from './names.js';
import { isolated, shortened } from './text.js';
import { countUnmatched } from './unmatched.js';
import { count, times } from './words.js';

const LOSE = { mode: 'drop-after-commit' };

/** The faults that a person chooses from: what happens, and the rule for it. */
const FAULTS = [
  ['it is done, and the client waits in vain', { mode: 'drop-after-commit', how: 'hang' }],
  ['it is done, but the response is an error', { mode: 'error-after-commit' }],
  ['it is done, and the response comes 10 s late', { mode: 'delay', delay: '10s' }],
  ['it is done, and the response waits until I decide', { mode: 'hold-after-commit' }],
  ['it waits until I decide, and is not done before', { mode: 'hold-before-commit' }],
  ['it never arrives', { mode: 'fail-before-commit' }],
  ['the provider rejects it', { mode: 'refuse' }],
];

const WORDS = {
  'drop-after-commit': 'done, but response lost',
  'error-after-commit': 'done, but the response is an error',
  delay: 'the response comes late',
  'hold-after-commit': 'done, and the response waits for you',
  'hold-before-commit': 'waits for you before it is done',
  'fail-before-commit': 'never arrives',
  refuse: 'rejected by the provider',
  pass: 'goes through',
};

/** The conditions of a rule that a person tells rules apart by. */
const CONDITIONS = ['scope', 'operation', 'key', 'path', 'recipient', 'subject', 'step'];

/** Returns a listener that changes something and then shows it. */
const changing = (action) =>
  doing(async () => {
    await action();
    document.dispatchEvent(new Event('changed'));
  });

/** The providers that are shown first, also before anybody called them. */
const FIRST = ['smtp', 'stripe', 'webhook', 'orders'];

/** Lists the providers that are called: what ackdrop sends by itself has other faults. */
const called = (stats) => {
  const names = Object.keys(stats.providers).filter((name) => !['deliveries', 'stripe-webhooks'].includes(name));
  return names.sort((a, b) => (FIRST.indexOf(a) + 1 || 9) - (FIRST.indexOf(b) + 1 || 9));
};

/** Returns whether a rule is the one that the switch of this provider sets. */
const isSwitch = (rule, provider) =>
  rule.provider === provider &&
  rule.mode === LOSE.mode &&
  rule.source === 'api' &&
  rule.armed &&
  rule.on === 1 &&
  !rule.how &&
  (rule.scope ?? '') === scope &&
  CONDITIONS.every((name) => name === 'scope' || !rule[name]);

/** Shows the switches, the other faults, and the rules. */
export function faults(container, { stats, faults: rules }) {
  if (!container.firstChild)
    container.append(
      h('section', { 'aria-label': 'Lose the next response' }),
      otherFaults(called(stats)),
      h('section', { 'aria-label': 'Faults' }),
    );
  const [switches, , list] = container.children;
  // There are many, and few matter to one person.
  const matters = (name) => FIRST.includes(name) || stats.providers[name].received || rules.some((rule) => rule.provider === name);
  const providers = called(stats).filter(matters);
  const lost = Object.fromEntries(providers.map((name) => [name, stats.providers[name].withheld]));
  paint(switches, [rules.map(({ near_miss, matched, ...rule }) => rule), lost], () => [
    h('h2', {}, 'Lose the next response'),
    providers.map((provider) => {
      const rule = rules.find((each) => isSwitch(each, provider));
      const name = providerName(provider);
      const turn = () => (rule ? send('DELETE', `/_faults/${rule.id}`) : send('POST', '/_faults', { ...LOSE, provider, on: 1 }));
      const state = rule
        ? 'the next response will be lost'
        : lost[provider]
          ? `${count(lost[provider], 'response')} lost so far`
          : '';
      return h(
        'div',
        { class: 'lose' },
        h('span', { id: `of-${provider}` }, name, state && h('small', {}, state)),
        h('button', {
          id: `lose-${provider}`,
          role: 'switch',
          'aria-checked': String(Boolean(rule)),
          'aria-label': `Lose the next response from ${name}`,
          onclick: changing(turn),
        }),
      );
    }),
  ]);
  paint(
    list,
    rules,
    () => rules.length > 0 && [h('h2', {}, 'Fault rules'), h('ul', { class: 'rules' }, rules.slice(-12).reverse().map(ruleRow))],
  );
}

function ruleRow(rule) {
  const state = rule.fired ? `happened ${times(rule.fired)}` : rule.expired ? 'expired' : 'waits for its call';
  const only = CONDITIONS.filter((name) => rule[name]).map((name) => `${name} ${isolated(String(rule[name]))}`);
  const miss = rule.armed && !rule.fired && rule.near_miss?.field !== 'provider' && rule.near_miss;
  const missed = miss && `the closest call had ${miss.field} ${isolated(miss.got ?? 'none')}, not ${isolated(miss.wanted)}`;
  const what = rule.how === 'hang' ? 'done, and the client waits in vain' : (WORDS[rule.mode] ?? rule.mode);
  return h(
    'li',
    {},
    h(
      'span',
      {},
      `${rule.provider ? providerName(rule.provider) : 'Anything'}: ${what}`,
      h(
        'small',
        {},
        [...only, `${state}${rule.armed && rule.fired ? ', and waits for more' : ''}`, missed, rule.id]
          .filter(Boolean)
          .join(' · '),
      ),
    ),
    rule.source === 'api' &&
      h(
        'button',
        {
          class: 'quiet',
          id: `remove-${rule.id}`,
          'aria-label': `${rule.armed ? 'undo' : 'clear'} fault ${rule.id}`,
          onclick: changing(() => send('DELETE', `/_faults/${rule.id}`)),
        },
        rule.armed ? 'undo' : 'clear',
      ),
  );
}

function otherFaults(providers) {
  const who = h(
    'select',
    { 'aria-label': 'Provider' },
    providers.map((name) => h('option', { value: name }, providerName(name))),
  );
  const what = h(
    'select',
    { 'aria-label': 'What happens' },
    FAULTS.map(([text], index) => h('option', { value: index }, text)),
  );
  const set = async () => {
    await send('POST', '/_faults', { ...FAULTS[what.value][1], provider: who.value, on: 1 });
    say(`The next call to ${providerName(who.value)}: ${FAULTS[what.value][0]}.`);
  };
  return h(
    'details',
    {},
    h('summary', {}, 'Something else goes wrong'),
    h(
      'form',
      { onsubmit: changing(set) },
      h('label', {}, 'The next call to ', who),
      h('label', {}, 'what happens ', what),
      h('button', {}, 'Set'),
    ),
  );
}

/** Shows what is held, with both ways to let it go. */
export function holds(container, { holds: held }) {
  container.hidden = held.length === 0;
  paint(container, held, () =>
    held.slice(0, 20).map((hold) => {
      const release = (then) => changing(() => send('POST', `/_holds/${hold.id}/release`, { then }));
      const done = hold.point === 'after';
      const name = providerName(hold.provider);
      return h(
        'div',
        {},
        h(
          'p',
          {},
          h('strong', {}, `${name} holds a call${hold.key ? ` (${shortened(hold.key)})` : ''}. `),
          done ? 'It is done, and the client waits for the response.' : 'Nothing is done yet, and the client waits.',
          hold.barrier && ` ${hold.barrier.gathered} of ${hold.barrier.of} are here.`,
        ),
        h('button', { id: `answer-${hold.id}`, onclick: release('answer') }, 'Respond'),
        h('button', { id: `drop-${hold.id}`, onclick: release('drop') }, 'Drop'),
        hold.attempt && h('a', { href: `#calls/${hold.attempt}` }, 'Look at it'),
      );
    }),
  );
}

/** Says what leaves, or soon will, if the memory is nearly full. */
function full({ limit, used, evicted, refused }) {
  if (refused) return 'The memory is full, and new calls are rejected. Reset, or start ackdrop with a larger --memory.';
  if (evicted) return 'The memory is full: the oldest objects and emails were evicted. All counts are still exact.';
  return limit && used > 0.8 * limit && 'The memory is nearly full: the oldest objects and emails will soon be evicted. Counts stay exact.';
}

/** Shows the counts of the providers that were called: what each was asked, what it did, what repeats something. */
export function counts(container, stats) {
  const number = (value, twice) => h('td', twice && value ? { class: 'twice' } : {}, value ? value.toLocaleString('en') : '–');
  const names = [...called(stats), ...SENDERS].filter((name) => stats.providers[name]?.received);
  const memory = full(stats.memory);
  const missed = countUnmatched(stats);
  container.hidden = names.length === 0 && !memory && !missed;
  paint(container, [stats.providers, memory, missed], () => [
    h('h2', {}, 'Counted at the provider'),
    memory && h('p', { class: 'memory' }, memory),
    names.length > 0 && h(
      'table',
      {},
      h(
        'thead',
        {},
        h(
          'tr',
          {},
          h('td'),
          ['received', 'done', 'duplicates'].map((title) => h('th', { scope: 'col' }, title)),
        ),
      ),
      h(
        'tbody',
        {},
        names.map((name) => {
          const counted = stats.providers[name];
          // A repeated delivery is ackdrop's own doing, so it is not marked.
          const isSender = SENDERS.includes(name);
          const others = [
            isSender && 'sent by ackdrop',
            counted.replayed && `${counted.replayed} replayed`,
            counted.refused && `${counted.refused} rejected`,
            counted.read && count(counted.read, 'read'),
            counted.failed && `${counted.failed} never arrived`,
            counted.incomplete && `${counted.incomplete} incomplete`,
          ].filter(Boolean);
          return h(
            'tr',
            {},
            h('th', { scope: 'row' }, providerName(name), others.length > 0 && h('small', {}, others.join(', '))),
            number(counted.received),
            number(counted.accepted, counted.duplicates && !isSender),
            number(counted.duplicates, !isSender),
          );
        }),
      ),
    ),
    missed > 0 && h('p', { class: 'soft' }, `${count(missed, 'request')} reached no mock.`),
    stats.total.received + missed > 0 &&
      h(
        'button',
        {
          id: 'reset',
          class: 'reset',
          title: 'Forgets all calls, emails and objects, and removes the faults that were set here',
          onclick: changing(() => send('POST', '/_reset')),
        },
        'Reset',
      ),
  ]);
}
