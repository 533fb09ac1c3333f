// What cypress-mailpit uses of Cypress, without a browser. The package is bundled, as Cypress does with a test.

import { build } from 'esbuild';

/** Loads the package, and returns its commands. A child command takes the previous result first. */
export async function load(mailpitUrl) {
  const commands = {};
  globalThis.Cypress = {
    expose: (name) => ({ MAILPIT_URL: mailpitUrl })[name],
    config: (name) => ({ defaultCommandTimeout: 1000 })[name],
    Commands: { add: (name, options, command) => (commands[name] = command) },
  };
  globalThis.cy = {
    env: async () => ({ MAILPIT_USERNAME: 'ann', MAILPIT_PASSWORD: 'secret' }),
    wrap: async (value) => value,
    wait: (time) => new Promise((resolve) => setTimeout(resolve, time)),
    request,
  };
  const bundle = await build({
    stdin: { contents: 'import "cypress-mailpit"', resolveDir: new URL('.', import.meta.url).pathname },
    bundle: true,
    write: false,
  });
  (0, eval)(bundle.outputFiles[0].text);
  return commands;
}

async function request({ method, url, qs, body, auth }) {
  const query = qs ? `?${new URLSearchParams(qs)}` : '';
  const headers = { authorization: `Basic ${btoa(`${auth.user}:${auth.pass}`)}` };
  if (body) headers['content-type'] = 'application/json';
  const response = await fetch(url + query, { method, headers, body: body && JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status}: ${text}`);
  const isJson = response.headers.get('content-type')?.includes('json');
  return { status: response.status, body: isJson ? JSON.parse(text) : text };
}
