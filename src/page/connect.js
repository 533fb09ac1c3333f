// How to point n8n, an SDK, curl and a mailer here, with the real addresses.

import { root, scope } from './api.js';
import { code, h, paint } from './dom.js';

/** Makes the view. */
export function connect() {
  const body = h('div');
  return {
    elements: [h('h1', {}, 'Point your workflow here'), body],
    async refresh({ addresses }) {
      paint(body, addresses, () => start(addresses));
    },
  };
}

/** Returns the address of a listener as this browser would reach it: a listener on all interfaces has no name of its own. */
function reachable(address) {
  const first = String([address].flat()[0] ?? '');
  const [, host, port] = first.match(/^\[?(.*?)\]?:(\d+)$/) ?? [];
  if (!port) return undefined;
  return { host: /^(0\.0\.0\.0|::|127\.0\.0\.1|::1)$/.test(host) ? location.hostname : host, port };
}

/** Shows what to copy where. */
export function start(addresses) {
  const smtp = reachable(addresses.smtp);
  const base = location.origin + root;
  // A forward proxy and Stripe's SDK for Node take no path, so behind a prefix they need the listener itself.
  const http = root && reachable(addresses.http);
  const direct = http ? new URL(`http://${http.host.replace(/^[^[].*:.*/, '[$&]')}:${http.port}`) : location;
  const url = base + (scope && `/~${scope}`);
  const key = scope ? `sk_test_~${scope}` : 'sk_test_123';
  const user = scope ? `~${scope}` : 'any';
  const part = (title, ...children) => h('section', {}, h('h2', {}, title), children);
  return h(
    'div',
    { class: 'start' },
    part(
      'n8n',
      h(
        'p',
        { class: 'warning' },
        h('strong', {}, 'Never point an n8n that does real work at ackdrop.'),
        ' Its runs stay green, but no customer is charged or gets an email. Use a separate n8n for tests.',
      ),
      smtp && [
        h('p', {}, 'Send Email node: a new SMTP credential, with SSL/TLS off.'),
        code(`Host      ${smtp.host}\nPort      ${smtp.port}\nUser      ${user}\nPassword  any`),
      ],
      h('p', {}, 'HTTP Request node, instead of https://api.stripe.com:'),
      code(`${url}/v1/charges`),
      h('p', {}, 'Stripe node, whose host is fixed: start n8n with'),
      code(`HTTPS_PROXY=${direct.origin}\nNODE_EXTRA_CA_CERTS=ca.pem   # from ${base}/_ca.pem`),
      h('p', { class: 'soft' }, 'If n8n runs in Docker and this does not, write host.docker.internal instead of localhost.'),
    ),
    part(
      'curl',
      h('p', {}, 'A charge of 10.99 USD. Send it twice and see what happens:'),
      code(`curl ${url}/v1/charges -u ${key}: -d amount=1099 -d currency=usd -d source=tok_visa`),
      h('p', {}, 'A webhook; any path below /hooks/ takes it:'),
      code(`curl ${url}/hooks/paid -d '{"order": 17}'`),
    ),
    smtp &&
      part(
        'Email',
        h('p', {}, 'Any SMTP library or program, without TLS and without a login:'),
        code(`smtp://${scope ? `${user}:any@` : ''}${smtp.host}:${smtp.port}`),
        code(
          `curl smtp://${smtp.host}:${smtp.port} ${scope ? `-u ${user}:any ` : ''}--mail-from a@example.com --mail-rcpt b@example.com -T receipt.txt`,
        ),
      ),
    part(
      'Stripe’s SDK',
      h('p', {}, 'Node'),
      code(
        `new Stripe('${key}', {protocol: '${direct.protocol.slice(0, -1)}', host: '${direct.hostname}', port: ${direct.port || (direct.protocol === 'https:' ? 443 : 80)}})`,
      ),
      h('p', {}, 'Python'),
      code(`stripe.StripeClient('${key}', base_addresses={'api': '${base}'})`),
    ),
  );
}
