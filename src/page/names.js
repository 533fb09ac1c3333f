// What people call providers and their effects. A drill has the same words: see src/drill/outcome/names.rs.

/**
 * @typedef {{ name: string, kind: string, effects: string[] }} Operation
 * @typedef {{ provider: string, operation: string, effects: { kind: string, id: string }[] }} Call
 */

/** The names that are not the provider's own with a capital. */
const PROVIDERS = new Map([
  ['smtp', 'Email'],
  ['webhook', 'Webhooks'],
  ['stripe-webhooks', 'Stripe’s webhooks'],
  ['deliveries', 'Events sent from here'],
  ['hubspot', 'HubSpot'],
  ['openai', 'OpenAI'],
  ['paypal', 'PayPal'],
  ['sendgrid', 'SendGrid'],
  ['ses', 'SES'],
  ['sqs', 'SQS'],
  ['whatsapp', 'WhatsApp'],
]);

/** The providers whose effect needs no provider's name before it, or another one. */
const EFFECTS = new Map([
  ['smtp', 'email'],
  ['webhook', 'webhook'],
  ['stripe-webhooks', 'Stripe webhook'],
  ['deliveries', 'sent event'],
  ['orders', 'order'],
]);

/** The effects that name a call before any other that it has. */
const MONEY = ['charge', 'payment', 'capture', 'refund', 'payout', 'transfer', 'payout_reversal', 'transfer_reversal'];

/** @type {Map<string, Operation[]>} */
const catalog = new Map();

/**
 * Keeps the providers of `/_providers`, to name the calls that had no effect.
 * @param {{ name: string, operations: Operation[] }[]} providers
 */
export function learnProviders(providers) {
  for (const { name, operations } of providers) catalog.set(name, operations);
}

/** @param {string} name */
export const isKnownProvider = (name) => catalog.has(name);

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * Returns the name of a provider. One that only counts requests or connections keeps the name of its relay or host.
 * @param {string} name
 */
export function providerName(name) {
  const isKnownWrite = (/** @type {Operation} */ { effects }) =>
    effects.length > 0 && !effects.includes('request') && !effects.includes('connection');
  const isModelled = catalog.get(name)?.some(isKnownWrite);
  return PROVIDERS.get(name) ?? (isModelled ? capital(name) : name);
}

/** @param {{ provider: string, operation: string }} call */
const operationOf = (call) => catalog.get(call.provider)?.find(({ name }) => name === call.operation);

/**
 * Returns whether a call can only read.
 * @param {Call} call
 */
export const isRead = (call) => operationOf(call)?.kind === 'read';

/**
 * Returns whether a call moved money.
 * @param {Call} call
 */
export const movesMoney = (call) => call.effects.some(({ kind }) => MONEY.includes(kind));

/**
 * Returns whether an operation can move money.
 * @param {string} provider
 * @param {string} operation
 */
export const canMoveMoney = (provider, operation) =>
  operationOf({ provider, operation })?.effects.some((kind) => MONEY.includes(kind)) ?? false;

/**
 * Returns the kind of effect that names a call: the main one that it had, or else the one that it would have had.
 * @param {Call} call
 * @returns {string | undefined}
 */
export function mainEffect(call) {
  const kinds = call.effects.map(({ kind }) => kind).filter((kind) => kind !== 'recipient');
  return kinds.find((kind) => MONEY.includes(kind)) ?? kinds[0] ?? operationOf(call)?.effects[0];
}

/**
 * Returns whether an effect is an email. A `message` is one only where recipients are counted with it.
 * @param {string} provider
 * @param {string | undefined} kind
 */
export function isEmail(provider, kind) {
  const countsRecipients = () => catalog.get(provider)?.some(({ effects }) => effects.includes('recipient')) ?? false;
  return kind === 'email' || (kind === 'message' && countsRecipients());
}

/**
 * Returns what people call an effect: `Google row`, `Slack message`, `email`.
 * @param {string} provider
 * @param {string} kind
 */
export function effectName(provider, kind) {
  if (isEmail(provider, kind)) return 'email';
  return EFFECTS.get(provider) ?? `${providerName(provider)} ${kind.replaceAll('_', ' ')}`;
}
