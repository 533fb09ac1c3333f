// What a call was, in the words of a person who is no programmer.

const PROVIDERS = {
  smtp: 'Email',
  stripe: 'Stripe',
  orders: 'Orders',
  webhook: 'Webhooks',
  'stripe-webhooks': 'Stripe’s webhooks',
  deliveries: 'Events sent from here',
};

/** Returns the name of a provider. A relay has the name that its user gave it. */
export const providerName = (name) => PROVIDERS[name] ?? name;

/** Returns a number and its noun. */
export const count = (number, one, many = `${one}s`) => `${number.toLocaleString('en')} ${number === 1 ? one : many}`;

/** Returns `a, b and c`. */
export const list = (parts) => (parts.length > 1 ? `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}` : (parts[0] ?? ''));

/** Returns how often something happened. */
export const times = (number) => ['never', 'once', 'twice'][number] ?? `${number} times`;

/** Returns a time of day. */
export const clock = (time) => new Date(time).toLocaleTimeString('en-GB');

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

const WITHOUT_CENTS = /^(bif|clp|djf|gnf|jpy|kmf|krw|mga|pyg|rwf|ugx|vnd|vuv|xaf|xof|xpf)$/i;

function money(call) {
  const form = new URLSearchParams(call.request?.body ?? '');
  const [amount, currency] = [form.get('amount'), form.get('currency')];
  if (!/^\d+$/.test(amount ?? '') || !/^[a-z]{3}$/i.test(currency ?? '')) return undefined;
  return `${WITHOUT_CENTS.test(currency) ? amount : (amount / 100).toFixed(2)} ${currency.toUpperCase()}`;
}

const capital = (text) => text[0].toUpperCase() + text.slice(1);
const noun = (resource) => resource.replace(/_/g, ' ').replace(/ies$/, 'y').replace(/s$/, '');

/** Returns why the provider refused a call, if it did. */
export function refusal(call) {
  if (call.outcome !== 'refused' || !call.answer) return '';
  const body = call.answer.body ?? '';
  let reason = call.operation === 'messages.send' ? body : '';
  try {
    const answer = JSON.parse(body);
    reason = answer.error?.message ?? answer.detail ?? answer.title ?? answer.message ?? '';
  } catch {
    // Not every provider answers JSON, and a long answer is cut.
  }
  return `${call.answer.status} ${reason}`.trim();
}

/** Returns what a call was, and the details that tell it from others. */
export function describe(call) {
  const [resource, action] = call.operation.split('.');
  const key = call.key && `key ${call.key}`;
  if (call.operation === 'messages.send') {
    const subject = header(call, 'subject');
    const to = header(call, 'to');
    return { title: subject ? `Email “${subject}”` : 'Email without a subject', detail: to ? `to ${to}` : call.line };
  }
  if (call.provider === 'stripe' && action) {
    const what = /^(list|retrieve|search)/.test(action)
      ? `Read ${resource.replace(/_/g, ' ')}`
      : `${capital(noun(resource))}${action === 'create' ? '' : ` ${action.replace(/_/g, ' ')}`}`;
    return { title: [what, money(call)].filter(Boolean).join(', '), detail: `Stripe · ${key ?? call.line}` };
  }
  if (resource === 'orders') {
    const name = call.key ? ` “${call.key}”` : '';
    return {
      title: `${{ create: 'Order', retrieve: 'Read order', list: 'Read orders' }[action] ?? 'Orders'}${name}`,
      detail: call.line,
    };
  }
  if (call.provider === 'webhook') {
    const target = call.line.match(/\/hooks\/([^?]*)/)?.[1];
    return { title: `Webhook${target ? ` “${decodeURIComponent(target)}”` : ''}`, detail: key ?? call.line };
  }
  return { title: `${providerName(call.provider)}, ${call.operation.replace(/[._]/g, ' ')}`, detail: call.line };
}

const short = (text = '') => (text.length > 80 ? `${text.slice(0, 79)}…` : text);

/** Returns how often something was done, as one sentence in two parts. The first part is what must be seen. */
export function repeated(first, number) {
  const { title } = describe(first);
  const [subject, amount] = [short(header(first, 'subject')), money(first)];
  if (first.operation === 'messages.send') return [count(number, 'email'), ` went out${subject ? ` for “${subject}”` : ''}.`];
  if (first.operation === 'charges.create' && amount) return [`${amount} was charged ${times(number)}`, '.'];
  if (first.provider === 'webhook')
    return [count(number, 'webhook'), ` arrived${title.slice('Webhook'.length) && ` for${title.slice('Webhook'.length)}`}.`];
  return [`${title} was done ${times(number)}`, '.'];
}

const EFFECTS = { message: 'email', email: 'email', delivery: 'webhook', recipient: '' };

/** Returns everything that was done: `2 mails, 1 charge and 1 order`. */
export function everything(effects) {
  const named = Object.entries(effects).map(([kind, number]) => [EFFECTS[kind] ?? noun(kind), number]);
  const shown = named.filter(([name, number]) => name && number > 0).sort(([, a], [, b]) => b - a);
  const parts = shown.slice(0, 4).map(([name, number]) => count(number, name, name.replace(/y$/, 'ie').concat('s')));
  return list(shown.length > 4 ? [...parts, 'more'] : parts);
}
