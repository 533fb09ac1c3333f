// What a call was, in the words of a person who is no programmer.

import { describeDelivery } from './deliveries.js';
import { excerpt } from './excerpt.js';
import { capital, effectName, isEmail, isRead, mainEffect, providerName } from './names.js';
import { isolated, isolatedNames, percentDecoded, shortened } from './text.js';

/** Returns a number and its noun. */
export const count = (number, one, many = `${one}s`) => `${number.toLocaleString('en')} ${number === 1 ? one : many}`;

/** Returns `a, b and c`. */
export const list = (parts) => (parts.length > 1 ? `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}` : (parts[0] ?? ''));

/** Returns how often something happened. */
export const times = (number) => ['never', 'once', 'twice'][number] ?? `${number} times`;

/** Returns a time of day. */
export const clock = (time) => new Date(time).toLocaleTimeString('en-GB');

/** Returns a date with its time of day. The year is left out unless it is asked for. */
export const dateAndTime = (time, year) =>
  `${new Date(time).toLocaleDateString('en-GB', { day: 'numeric', month: 'short', year })} ${clock(time)}`;

/** Returns the time between two moments, as people say it. */
export function between(from, to) {
  const ms = new Date(to) - new Date(from);
  if (ms < 1000) return `${Math.max(ms, 0)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} minutes` : `${Math.round(ms / 3_600_000)} hours`;
}

/** Returns a size in bytes, as people say it. */
export const size = (bytes) =>
  bytes < 1024 ? `${bytes} B` : bytes < 1 << 20 ? `${(bytes / 1024).toFixed(1)} KB` : `${(bytes / (1 << 20)).toFixed(1)} MB`;

/** Reads recorded headers: a list of names and values, with continued lines joined. */
export const headersOf = (text) =>
  (text ?? '')
    .replace(/\r?\n[ \t]+/g, ' ')
    .split(/\r?\n/)
    .filter((line) => line.includes(':'))
    .map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]);

/** Returns a header's value, with encoded words decoded. */
export function header(call, name) {
  const found = headersOf(call.request?.headers).find(([given]) => given.toLowerCase() === name);
  return found && decodeWords(found[1]);
}

/** Decodes `=?utf-8?Q?…?=` (RFC 2047). */
export function decodeWords(text) {
  const word = /=\?([^?*]+)(?:\*[^?]*)?\?([bq])\?([^?]*)\?=(?:\s+(?==\?))?/gi;
  return text.replace(word, (whole, charset, encoding, content) => {
    try {
      const raw = /b/i.test(encoding)
        ? atob(content)
        : content.replace(/_/g, ' ').replace(/=([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
      return new TextDecoder(charset).decode(Uint8Array.from(raw, (char) => char.charCodeAt(0)));
    } catch {
      return whole;
    }
  });
}

/** The method, host and path of an HTTP request's line. */
const HTTP_LINE = /^([A-Z-]+) (?:https?:\/\/([^/?]+)|(?=\/))([^?]*)/;

const WITHOUT_CENTS = /^(bif|clp|djf|gnf|jpy|kmf|krw|mga|pyg|rwf|ugx|vnd|vuv|xaf|xof|xpf)$/i;

function money(call) {
  const form = new URLSearchParams(call.request?.body ?? '');
  const [amount, currency] = [form.get('amount'), form.get('currency')];
  if (!/^\d+$/.test(amount ?? '') || !/^[a-z]{3}$/i.test(currency ?? '')) return undefined;
  return `${WITHOUT_CENTS.test(currency) ? amount : (amount / 100).toFixed(2)} ${currency.toUpperCase()}`;
}

/** Returns whether a call came by SMTP. Mailpit's API has an operation of the same name. */
export const isSmtp = (call) => call.operation === 'messages.send' && !HTTP_LINE.test(call.line);

/** Returns why the provider refused a call, if it did. */
export function refusal(call) {
  if (call.outcome !== 'refused' || !call.answer || call.delivery) return '';
  const body = call.answer.body ?? '';
  let reason = isSmtp(call) ? body : '';
  try {
    const answer = JSON.parse(body);
    reason = answer.error?.message ?? answer.detail ?? answer.title ?? answer.message ?? '';
  } catch {
    // Not every provider answers JSON, and a long answer is cut.
  }
  return `${call.answer.status} ${isolated(String(reason))}`.trim();
}

/** Returns the subject of an email. An HTTP API has it in a field, which may be in a body that was cut. */
function subjectOf(call) {
  if (isSmtp(call)) return header(call, 'subject');
  const body = call.request?.body ?? '';
  try {
    const [, json] = body.match(/"subject"\s*:\s*(?:\{[^{}]*?"Data"\s*:\s*)?("(?:[^"\\]|\\.)*")/i) ?? [];
    if (json) return JSON.parse(json);
    // Gmail takes the whole email, in base64.
    const [, raw] = body.match(/"raw"\s*:\s*"((?:[\w+/-]{4})+)/) ?? [];
    const source = raw && atob(raw.replaceAll('-', '+').replaceAll('_', '/'));
    const text = source && new TextDecoder().decode(Uint8Array.from(source, (char) => char.charCodeAt(0)));
    if (text) return header({ request: { headers: text.split(/\r?\n\r?\n/)[0] } }, 'subject');
  } catch {
    return undefined;
  }
  const form = new URLSearchParams(body);
  return form.get('subject') ?? form.get('Message.Subject.Data') ?? body.match(/name="subject"\r\n\r\n(.*)/)?.[1];
}

/** Returns a webhook's name in quotes, after a space; empty if it has none. */
function hookName(call) {
  const target = call.line.match(/\/hooks\/([^?]*)/)?.[1];
  return target ? ` “${shortened(percentDecoded(target))}”` : '';
}

/** Returns the name of a call's provider. That of the catch-all is its host, with dashes for dots. */
function serviceName(call) {
  const host = call.line.match(HTTP_LINE)?.[2] ?? header(call, 'host');
  const name = host?.toLowerCase().replace(/:\d+$/, '');
  return name?.includes('.') && name.replace(/[^a-z\d]/g, '-') === call.provider ? name : providerName(call.provider);
}

/** Names a call of which ackdrop knows only the method and the path. */
function unmodelled(call) {
  const [, method, , path] = call.line.match(HTTP_LINE) ?? [];
  const name = serviceName(call);
  return method ? `${name} ${method} ${shortened(path.replace(/^\/~[^/]*/, '') || '/', 36)}` : `${name} call`;
}

/** Returns what a call was, and the details that tell it from others. */
export function describe(call) {
  if (call.delivery) return describeDelivery(call);
  const kind = mainEffect(call);
  const service = serviceName(call);
  const line = shortened(call.line, 200);
  const key = call.key && `key ${shortened(call.key, 200)}`;
  if (isSmtp(call)) {
    const [subject, to] = [subjectOf(call), header(call, 'to')];
    return { title: subject ? `Email “${shortened(subject, 200)}”` : 'Email without a subject', detail: to ? `to ${isolatedNames(to.slice(0, 200))}` : line };
  }
  // The search of `/_events` decodes the same bodies: those of HTTP requests that came to ackdrop.
  const body = /^\S+ \//.test(call.line) ? (call.request?.body ?? '') : '';
  const detail = (omitted) => [key, excerpt(body, omitted)].filter(Boolean).join(' · ') || line;
  if (isEmail(call.provider, kind)) {
    const subject = subjectOf(call);
    const parts = [excerpt(body, /^(subject|raw|from|html)$/i), service, key];
    return { title: subject ? `Email “${shortened(subject, 200)}”` : 'Email', detail: parts.filter(Boolean).join(' · ') };
  }
  if (call.provider === 'webhook') return { title: `Webhook${hookName(call)}`, detail: detail() };
  if (isRead(call)) return { title: `Read from ${service}`, detail: line };
  if (!kind || kind === 'request') return { title: unmodelled(call), detail: detail() };
  if (call.provider === 'orders') return { title: `Order${call.key ? ` “${shortened(call.key)}”` : ''}`, detail: line };
  const amount = call.provider === 'stripe' && money(call);
  const title = [capital(effectName(call.provider, kind)), amount].filter(Boolean).join(', ');
  return { title, detail: detail(amount ? /^(amount|currency|source)$/ : undefined) };
}

/** Returns how often something was done, as one sentence in two parts. The first part is what must be seen. */
export function repeated(first, number) {
  const kind = mainEffect(first);
  if (isSmtp(first) || isEmail(first.provider, kind)) {
    const subject = subjectOf(first);
    return [count(number, 'email'), ` went out${subject ? ` for “${shortened(subject)}”` : ''}.`];
  }
  if (kind === 'charge' && money(first)) return [`${money(first)} was charged ${times(number)}`, '.'];
  if (first.provider === 'webhook') return [count(number, 'webhook'), ` arrived${hookName(first) && ` for${hookName(first)}`}.`];
  return [`${describe(first).title} happened ${times(number)}`, '.'];
}

const plural = (noun) => (/(s|x|ch|sh)$/.test(noun) ? `${noun}es` : `${noun.replace(/([^aeiou])y$/, '$1ie')}s`);

/** Returns everything that the providers did: `2 emails, 1 Stripe charge and 1 Slack message`. */
export function everything(providers) {
  const numbers = new Map();
  for (const [provider, { effects }] of Object.entries(providers)) {
    for (const [kind, number] of Object.entries(effects)) {
      const name = effectName(provider, kind);
      if (kind !== 'recipient' && number > 0) numbers.set(name, (numbers.get(name) ?? 0) + number);
    }
  }
  const shown = [...numbers].sort(([, a], [, b]) => b - a);
  const parts = shown.slice(0, 4).map(([name, number]) => count(number, name, plural(name)));
  return list(shown.length > 4 ? [...parts, 'more'] : parts);
}
