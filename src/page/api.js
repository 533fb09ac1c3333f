// Calls of the admin API. A page at /~alice/ speaks for the scope `alice` alone.

const [, before, named] = location.pathname.match(/^(.*?)(?:\/~([^/]+))?\/*$/);

/** The path that a reverse proxy has put in front of ackdrop's own, such as `/mocks`; empty without one. */
export const root = before.replace(/^\/+/, '/');

/** The scope that the page shows, or an empty text for all. */
export const scope = named ?? '';

const prefix = root + (scope && `/~${scope}`);

/** Returns whether calls carry the admin token. */
export const hasToken = () => Boolean(sessionStorage.getItem('token'));

const headers = () => ({ 'x-ackdrop-page': '1', ...(hasToken() && { authorization: `Bearer ${sessionStorage.getItem('token')}` }) });

async function request(path, options = {}) {
  const response = await fetch(prefix + path, { ...options, headers: headers() });
  if (response.status === 401 && (options.method ?? 'GET') === 'GET') {
    await askForToken();
    return request(path, options);
  }
  if (response.ok) return response;
  const text = await response.text();
  let [message, field] = [text];
  try {
    const { error } = JSON.parse(text);
    [message, field] = [error.message, error.problems?.[0]?.field];
  } catch {
    // Not every error is JSON.
  }
  throw Object.assign(new Error(message || `${response.status} ${response.statusText}`), { field, status: response.status });
}

/** Makes a path with a query. Values that are empty are left out. */
export function withQuery(path, query) {
  const given = Object.entries(query).filter(([, value]) => value !== '' && value != null);
  return `${path}?${new URLSearchParams(given)}`;
}

/** Gets JSON. */
export const get = async (path, query) => (await request(query ? withQuery(path, query) : path)).json();

/** Gets bytes, as a blob. */
export const getBlob = async (path) => (await request(path)).blob();

/** Saves what is at a path as a file. */
export async function save(path, name) {
  const url = URL.createObjectURL(await getBlob(path));
  Object.assign(document.createElement('a'), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/** Sends JSON, and returns the answer. */
export const send = async (method, path, body) =>
  (await request(path, { method, body: body === undefined ? undefined : JSON.stringify(body) })).json();

/** Calls `changed` whenever an attempt or a hold changes, for as long as the page is open. */
export async function follow(changed, connected) {
  for (;;) {
    try {
      // EventSource cannot send the token.
      const response = await request('/_events/stream?body_bytes=0');
      const reader = response.body.getReader();
      connected(true);
      changed();
      for (let chunk; !(chunk = await reader.read()).done;) {
        changed();
        // Whoever reads a flood slowly lets the suite leave out what has changed again meanwhile.
        if (chunk.value.length > 10_000) await pause(100);
      }
    } catch {
      // The suite was stopped, or the connection broke.
    }
    connected(false);
    await pause(1000);
  }
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let asking;

/** Asks for the admin token, once for all calls that wait for it. */
function askForToken() {
  asking ??= new Promise((resolve) => {
    const dialog = document.getElementById('token');
    dialog.addEventListener(
      'close',
      () => {
        sessionStorage.setItem('token', dialog.querySelector('input').value);
        asking = undefined;
        resolve();
      },
      { once: true },
    );
    dialog.showModal();
  });
  return asking;
}
