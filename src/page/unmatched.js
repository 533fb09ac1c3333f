// Requests that reached no mock, and what to change: a wrong path, a host without a mock, a certificate that is not trusted.

import { root, scope } from './api.js';
import { code, h, paint } from './dom.js';
import { shortened } from './text.js';
import { count } from './words.js';

/**
 * @typedef {Record<string, number>} Counts
 * @typedef {{ unmatched: number, unmatched_last: string[], refused_hosts: Counts, failed_handshakes: Counts }} Stats
 */

const MOST_LINES = 5;

/** @param {Counts} counts */
const sum = (counts) => Object.values(counts).reduce((total, number) => total + number, 0);

/**
 * A failed handshake belongs to no scope, so only the page for all scopes shows it.
 * @param {Stats} stats
 */
const handshakes = (stats) => (scope ? {} : stats.failed_handshakes);

/**
 * Returns the number of requests that reached no mock.
 * @param {Stats} stats
 */
export const countUnmatched = (stats) => stats.unmatched + sum(stats.refused_hosts) + sum(handshakes(stats));

/**
 * Shows the requests that reached no mock, by cause, each cause with its remedy.
 * @param {HTMLElement} container
 * @param {Stats} stats
 */
export function unmatched(container, stats) {
  const [hosts, addresses] = [stats.refused_hosts, handshakes(stats)];
  container.hidden = countUnmatched(stats) === 0;
  paint(container, [stats.unmatched, stats.unmatched_last, hosts, addresses], () => [
    stats.unmatched > 0 && wrongPaths(stats),
    sum(hosts) > 0 && refusedHosts(hosts),
    sum(addresses) > 0 && failedHandshakes(addresses),
  ]);
}

/** @param {string} text */
const literal = (text) => h('code', {}, text);

/**
 * Makes a cause: its title, the first of the names that were counted, and the remedy.
 * @param {string} title
 * @param {[name: string, number: number][]} counted
 * @param {Element[]} remedy
 */
function cause(title, counted, ...remedy) {
  const line = (/** @type {[string, number]} */ [name, number]) =>
    h('li', {}, literal(shortened(name, 160)), number > 1 && h('small', {}, ` ${count(number, 'time')}`));
  const more = counted.length > MOST_LINES && h('li', {}, h('small', {}, `and ${counted.length - MOST_LINES} more`));
  return h('div', {}, h('h2', {}, title), h('ul', {}, counted.slice(0, MOST_LINES).map(line), more), remedy);
}

/** @param {Counts} counts */
const commonestFirst = (counts) => Object.entries(counts).sort(([, one], [, other]) => other - one);

/** @param {Stats} stats */
function wrongPaths({ unmatched: total, unmatched_last: lines }) {
  /** @type {Map<string, number>} */
  const newestFirst = new Map();
  for (const line of lines.toReversed()) newestFirst.set(line, (newestFirst.get(line) ?? 0) + 1);
  const which = total > lines.length ? `. Among the last ${lines.length}:` : '';
  return cause(
    `${count(total, 'request')} went to a path that no mock serves${which}`,
    [...newestFirst],
    h(
      'p',
      {},
      ['Correct the client’s base URL. Stripe is at ', literal('/v1/…'), ' and webhooks at ', literal('/hooks/NAME'), '. '],
      ['Most other mocks are under their name, as in ', literal('/slack/api/chat.postMessage'), '. '],
      'The 404 response lists all paths.',
    ),
  );
}

/** @param {Counts} hosts */
function refusedHosts(hosts) {
  return cause(
    `The proxy rejected ${count(sum(hosts), 'request')} to a host that has no mock`,
    commonestFirst(hosts),
    h(
      'p',
      {},
      ['Restart ackdrop with ', literal('--stand-in'), ' to mock every unknown host and count its writes. '],
      [literal('--allow-host HOST'), ' lets the requests reach the real service instead.'],
    ),
  );
}

/** @param {Counts} addresses */
function failedHandshakes(addresses) {
  return cause(
    `${count(sum(addresses), 'TLS handshake')} failed`,
    commonestFirst(addresses),
    h('p', {}, 'The client must trust ackdrop’s certificate. Save it, and name the file in ', [
      literal('NODE_EXTRA_CA_CERTS'),
      ' for Node and n8n, or in your client’s own setting:',
    ]),
    code(`curl ${location.origin}${root}/_ca.pem > ca.pem`),
  );
}
