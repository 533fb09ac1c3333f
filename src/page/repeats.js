// Finds duplicates in the journal, and the calls that they repeat.

import { get } from './api.js';
import { SENDERS } from './deliveries.js';
import { canMoveMoney, movesMoney } from './names.js';

/**
 * @typedef {{ id: number, scope: string, duplicate: string, correlation: Record<string, string> }} Identity
 * @typedef {import('./names.js').Call & Identity} Call
 * @typedef {{ number: number, calls: Call[] }} Group How often one thing happened, with its first two calls and its last.
 * @typedef {{ duplicates: number, operations: Record<string, { duplicates: number }> }} ProviderCounts
 */

/** How many groups the overview shows. */
const MOST_GROUPS = 3;

/**
 * @param {object} query
 * @returns {Promise<{ total: number, events: Call[] }>}
 */
const newest = (query) => get('/_events', { order: 'newest', body_bytes: 8000, ...query });

/**
 * Returns the query for a duplicate, its original and the other duplicates of that original.
 * @param {Call} call
 */
const equalTo = ({ scope, provider, correlation, duplicate }) => ({
  scope,
  provider,
  correlation: correlation[duplicate],
  outcome: 'accepted',
});

/**
 * Returns the call that a duplicate repeats, unless the journal has evicted it.
 * @param {Call} call
 * @returns {Promise<Call | undefined>}
 */
export async function originalOf(call) {
  const [original] = (await newest({ ...equalTo(call), repeats: false, limit: 1 })).events;
  // The first call with this content can itself be a duplicate, by its key.
  return original ?? (await newest({ ...equalTo(call), before: call.id, limit: 1 })).events[0];
}

/**
 * Returns the call that sent an email, if that call is a duplicate.
 * @param {{ id: string, scope: string }} mail
 */
export async function duplicateThatSent({ id, scope }) {
  const { events } = await newest({ scope, search: id, repeats: true, body_bytes: 0 });
  return events.find(({ effects }) => effects.some((effect) => effect.id === id));
}

/**
 * Returns the groups that matter most: those that moved money, however old they are, and then the newest.
 * Deliveries are left out.
 * @param {Record<string, ProviderCounts>} providers The counts of `/_stats`.
 * @returns {Promise<Group[]>}
 */
export async function worstGroups(providers) {
  const withMoney = Object.entries(providers).flatMap(([provider, { operations }]) =>
    Object.keys(operations)
      .filter((operation) => operations[operation].duplicates > 0 && canMoveMoney(provider, operation))
      .map((operation) => ({ provider, operation })),
  );
  const repeating = Object.keys(providers).filter((name) => providers[name].duplicates > 0 && !SENDERS.includes(name));
  const filters = [...repeating.map((provider) => ({ provider })), ...withMoney];
  const pages = await Promise.all(filters.map((only) => newest({ ...only, repeats: true, body_bytes: 0 })));
  const duplicates = pages.flatMap(({ events }) => events);
  duplicates.sort((one, other) => Number(movesMoney(other)) - Number(movesMoney(one)) || other.id - one.id);
  const queries = new Map(duplicates.map(equalTo).map((query) => [JSON.stringify(query), query]));
  const groups = await Promise.all([...queries.values()].slice(0, MOST_GROUPS).map(group));
  return groups.filter(({ calls }) => calls.length > 1);
}

/**
 * @param {object} query
 * @returns {Promise<Group>}
 */
async function group(query) {
  const { total, events } = await newest({ ...query, limit: 2 });
  const oldest = total > 2 ? (await newest({ ...query, skip: total - 2, limit: 2 })).events : [];
  const calls = total > 2 ? [events[0], ...oldest] : events;
  return { number: total, calls: calls.reverse() };
}
