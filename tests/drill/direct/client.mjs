// Makes one call for each argument CLIENT[@URL], and prints a line for each: `ok`, or the error.
//
// ORDER is the order's number, TRIES the most tries of a call, and FAULT a fault rule that is sent as a header.
// CHILD_CA is a certificate for children to trust.
// It never calls `process.exit`, so an idle socket that keeps it alive fails the test.
import assert from 'node:assert';
import { exec, execFileSync, execSync, fork, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import { connect as connectTls, rootCertificates } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const { ORDER = '17', TRIES = '1', FAULT, CHILD_CA } = process.env;
const body = JSON.stringify({ order: ORDER });
const headers = { 'content-type': 'application/json', ...(FAULT && { 'x-ackdrop-fault': FAULT }) };
const timeout = FAULT?.includes('hang') ? 500 : 20000;
const post = (more) => ({ method: 'POST', body, headers, signal: AbortSignal.timeout(timeout), ...more });
const file = fileURLToPath(import.meta.url);
const clean = { env: { ORDER, NODE_EXTRA_CA_CERTS: CHILD_CA } };

async function fetched(promise) {
  const response = await promise;
  await (response.text ? response : response.body).text();
  assert.equal(response.statusCode ?? response.status, 200);
}

async function sent(outgoing) {
  outgoing.setTimeout(timeout, () => outgoing.destroy(new Error('timeout')));
  const [response] = await once(outgoing, 'response');
  await once(response.resume(), 'end');
  assert.equal(response.statusCode, 200);
}

async function http2(url, options) {
  const session = (await import('node:http2')).connect(url, options);
  await once(session, 'connect');
  session.destroy();
}

const exited = async (child) => assert.equal((await once(child, 'exit'))[0], 0);
const https = (url, agent) => sent(request(url, { method: 'POST', headers, agent }).end(body));

const clients = {
  fetch: (url) => fetched(fetch(url, post())),
  fetch_parallel: (url) => Promise.all([1, 2, 3].map(() => clients.fetch(url))),
  async fetch_dispatcher(url, options) {
    const dispatcher = new (await import('undici6')).Agent(options);
    await fetched(fetch(url, post({ dispatcher })));
  },
  http_get: (url) => sent(http.get(url.replace('https:', 'http:'), { method: 'POST', headers })),
  https: (url) => https(url),
  https_keep_alive: (url) => https(url, new Agent({ keepAlive: true })),
  https_own_ca: (url) => https(url, new Agent({ ca: CHILD_CA ? readFileSync(CHILD_CA) : rootCertificates[0] })),
  https_own_connection: (url) => https(url, Object.assign(new Agent(), { createConnection: (options) => connectTls(options) })),
  https_over_socket(url) {
    const createConnection = ({ host, port }) => connectTls({ socket: connect(port, host) });
    return https(url, Object.assign(new Agent(), { createConnection }));
  },
  async https_proxy_agent(url) {
    const { HttpsProxyAgent } = await import('https-proxy-agent');
    await https(url, process.env.HTTPS_PROXY && new HttpsProxyAgent(process.env.HTTPS_PROXY));
  },
  undici_allow_h2: (url) => clients.fetch_dispatcher(url, { allowH2: true }),
  http2: (url) => http2(url),
  http2_allow_http1: (url) => http2(url, { allowHTTP1: true }),

  spawn: (url) => exited(spawn(process.execPath, [file, `https@${url}`], clean)),
  fork: (url) => exited(fork(file, [`https@${url}`], { ...clean, silent: true })),
  exec: (url) => promisify(exec)(`"${process.execPath}" "${file}" https@${url}`, clean),
  spawn_sync: (url) => assert.equal(spawnSync(process.execPath, [file, `https@${url}`], clean).status, 0),
  exec_sync: (url) => execSync(`"${process.execPath}" "${file}" https@${url}`, clean),
  exec_file_sync: (url) => execFileSync(process.execPath, [file, `https@${url}`], clean),

  async mcp(url) {
    const { Client } = await import('@modelcontextprotocol/sdk/client/index.js');
    const { StdioClientTransport } = await import('@modelcontextprotocol/sdk/client/stdio.js');
    const client = new Client({ name: 'agent', version: '1' });
    await client.connect(new StdioClientTransport({ command: process.execPath, args: [file, `mcp_server@${url}`], ...clean }));
    const result = await client.callTool({ name: 'post' });
    await client.close();
    assert(!result.isError, JSON.stringify(result.content));
  },
  async mcp_server(url) {
    const { McpServer } = await import('@modelcontextprotocol/sdk/server/mcp.js');
    const { StdioServerTransport } = await import('@modelcontextprotocol/sdk/server/stdio.js');
    const server = new McpServer({ name: 'shop', version: '1' });
    server.registerTool('post', {}, () => clients.fetch(url).then(() => ({ content: [] })));
    await server.connect(new StdioServerTransport());
    await once(process.stdin, 'end');
  },

  async nodemailer(url) {
    const { hostname, port } = new URL(url);
    const { createTransport } = (await import('nodemailer')).default;
    await createTransport({ host: hostname, port, name: 'shop' }).verify();
  },
  async tcp(url) {
    const { hostname, port } = new URL(url);
    const socket = connect(port, hostname);
    await once(socket, 'connect');
    socket.destroy();
  },
};
for (const name of ['undici5', 'undici6', 'undici7']) {
  clients[`${name}_request`] = async (url) => fetched((await import(name)).request(url, post()));
  clients[`${name}_fetch`] = async (url) => fetched((await import(name)).fetch(url, post()));
}

async function call(name, url = 'https://api.shop.example/orders') {
  let failure;
  for (let tries = 0; tries < TRIES; tries++) {
    try {
      await clients[name](url);
      return 'ok';
    } catch (error) {
      const { code, name, message } = error.cause ?? error;
      failure = `${code ?? name}: ${message}`.replaceAll('\n', ' ');
    }
  }
  process.exitCode = 1;
  return failure;
}

for (const argument of process.argv.slice(2)) console.log(await call(...argument.split('@')));
