// Deliveries: the calls that ackdrop sends to an application. Their repeats are its own doing, and no fault of that application.

import { isolated, shortened } from './text.js';

/**
 * @typedef {{ event_type: string | null, url: string, result: string, text: string }} Delivery
 * @typedef {{ provider: string, key: string | null, duplicate: string | null, fate: string | null, delivery: Delivery }} Call
 * @typedef {Record<string, number>} Counts
 */

/** The providers whose calls are deliveries. */
export const SENDERS = ['stripe-webhooks', 'deliveries'];

/** @type {Record<string, string | undefined>} */
const OUTCOMES = { accepted: 'accepted', refused: 'rejected', failed: 'not sent', unknown: 'no response' };

/**
 * Returns whether a call is a duplicate that the application made.
 * @param {{ duplicate: string | null, delivery?: Delivery }} call
 */
export const isOwnDuplicate = (call) => Boolean(call.duplicate) && !call.delivery;

/**
 * Returns a count of `/_stats` for the deliveries alone.
 * @param {Record<string, Counts>} providers
 * @param {string} name
 */
export const countDeliveries = (providers, name) => SENDERS.reduce((sum, sender) => sum + (providers[sender]?.[name] ?? 0), 0);

/**
 * Returns a delivery's event, and its result with what tells it from others.
 * @param {Call} call
 */
export function describeDelivery({ provider, key, duplicate, delivery }) {
  const name = provider === 'stripe-webhooks' ? 'Stripe webhook' : 'Sent event';
  const parts = [shortened(delivery.text, 200), duplicate && 'sent again', shortened(key ?? delivery.url, 200)];
  return {
    title: delivery.event_type ? `${name} ${shortened(delivery.event_type)}` : name,
    detail: parts.filter(Boolean).join(' · '),
  };
}

/**
 * Returns the three steps of a delivery in words. A step that was not reached is undefined.
 * @param {Call & { outcome: string | null }} call
 */
export function deliverySteps({ outcome, fate, delivery }) {
  const done = delivery.result === 'dropped' ? 'dropped' : OUTCOMES[outcome ?? ''];
  const hasResponse = outcome === 'accepted' || outcome === 'refused';
  const end = fate === 'answered' ? 'responded' : hasResponse ? 'response lost' : 'failed';
  return { start: 'began', done, end: fate ? end : undefined };
}

/**
 * Says where a delivery went, and what came of it.
 * @param {Call} call
 */
export const deliveryResult = ({ delivery }) => `To ${isolated(delivery.url)}: ${isolated(delivery.text)}.`;
