// Two calls side by side: the first and its repeat, with what differs.

import { h } from './dom.js';
import { isolatedNames } from './text.js';
import { way } from './way.js';
import { between, clock, decodeWords, describe, headersOf, isSmtp, list, times } from './words.js';

// These differ between any two requests, and say nothing.
const USUAL = /^(date|content-length|connection|received|content-type|x-stripe-client-telemetry|traceparent)$/i;

/** Shows the first call of a group beside the last that repeats it. */
export function compare({ number, calls }, open) {
  const [first, last] = [calls[0], calls.at(-1)];
  const { title, detail } = describe(first);
  return h(
    'details',
    { class: 'pair', open },
    h('summary', {}, h('strong', {}, title), h('em', {}, ` ${times(number)}`), h('small', {}, detail)),
    sideBySide(first, last, number > 2 ? `Again, and ${number - 2} more between` : 'Again'),
  );
}

/** Shows a call beside one that repeats it, and what differs. */
export function sideBySide(first, last, lastName = 'Again') {
  const { different, same } = differences(first, last);
  const side = (call, name, again) =>
    h(
      'a',
      { class: again ? 'side again' : 'side', href: `#calls/${call.id}` },
      h('strong', {}, name),
      h(
        'time',
        { datetime: call.arrived },
        again ? `${clock(call.arrived)}, ${between(first.arrived, call.arrived)} later` : clock(call.arrived),
      ),
      way(call),
      h(
        'dl',
        {},
        different.map(([label, ...values]) => [h('dt', {}, label), h('dd', {}, isolatedNames(values[again ? 1 : 0] ?? 'none'))]),
      ),
    );
  return [
    h('div', { class: 'sides' }, side(first, 'First'), side(last, lastName, true)),
    h(
      'p',
      { class: 'soft same' },
      different.length ? same.length > 0 && `The same in both: ${list(same)}.` : 'Nothing differs but the time.',
    ),
  ];
}

function differences(first, last) {
  const [one, other] = [first, last].map(
    (call) => new Map(headersOf(call.request?.headers).map(([name, value]) => [name.toLowerCase(), [name, decodeWords(value)]])),
  );
  const [different, same] = [[], []];
  for (const name of new Set([...one.keys(), ...other.keys()])) {
    const [label] = one.get(name) ?? other.get(name);
    const values = [one.get(name)?.[1], other.get(name)?.[1]];
    if (values[0] !== values[1]) !USUAL.test(name) && different.push([label, ...values]);
    else if (/^(subject|from|to|idempotency-key|webhook-id)$/.test(name)) same.push(name);
  }
  const bodies = [first, last].map((call) => call.correlation.content ?? call.correlation.parameters ?? call.request?.sha256);
  if (bodies[0] && bodies[0] === bodies[1]) same.push(isSmtp(first) ? 'text' : 'all that was asked for');
  return { different: different.slice(0, 4), same };
}
