function canonical(value, ignored = []) {
  // The order of fields does not count, nor whether a number comes as a text.
  if (typeof value !== 'object' || value === null) return JSON.stringify(String(value ?? ''));
  const names = Object.keys(value).filter(name => !ignored.includes(name)).sort();
  return `{${names.map(name => `${JSON.stringify(name)}:${canonical(value[name])}`)}}`;
}

function hash(text) {
  // FNV-1a, because a Code node may not load `crypto`.
  let sum = 0xcbf29ce484222325n;
  for (let at = 0; at < text.length; at++) sum = BigInt.asUintN(64, (sum ^ BigInt(text.charCodeAt(at))) * 0x100000001b3n);
  return sum.toString(16);
}

function decideClaim({ write, execution, run, values, ignored, onError }, row, { job, hasLiveKey }) {
  const [stored, results] = [JSON.parse(row.items || '{}'), JSON.parse(row.results || '[]')];
  const [entry, holder] = [results[0], [execution, write, run].join('/')];
  const hashOf = (/** @type {string} */ name) => hash(canonical(values[name], name.endsWith('*') ? ignored : []));
  const hashes = Object.fromEntries(Object.keys(values ?? {}).map(name => [name, hashOf(name)]));
  const executions = [...(stored.executions ?? []).slice(-19), execution];
  const taken = { state: 'pending', holder, items: JSON.stringify({ hashes, executions }) };
  const key = `${job}/0/${entry?.attempt ?? 0}`;

  if (stored.executions?.includes(execution) && row.state !== 'retry') {
    // The second item must not pass for the first when it comes alone.
    const change = row.state === 'done' ? { state: 'review', reported: false } : undefined;
    return { change, outcome: 'failed', error: `"${job}" came twice in one execution, so its id does not tell the items apart` };
  }
  if ((stored.length > 1 || results.length > 1) && (row.state !== 'retry' || results.some(Array.isArray))) {
    return { outcome: 'failed', error: `An earlier repair has kept several items under "${job}". Finish them by hand` };
  }
  // After a refusal, the values may be others.
  if (!row.state || row.state === 'retry') {
    return { change: { ...taken, claimedAt: new Date().toISOString(), reported: false }, outcome: 'new', key };
  }
  // An edited workflow may write further values, and the rows of earlier repairs have no hashes.
  const changed = Object.keys(hashes).filter(name => (stored.hashes?.[name] ?? hashes[name]) !== hashes[name]);
  if (changed.length > 0) {
    const advice = 'If it is a new job, it needs another id. To write it anyway, set its state to retry';
    const error = `"${job}" was not run, because it came before with another ${changed.join(', ')}. ${advice}`;
    return { outcome: 'failed', error };
  }
  if (row.state === 'done') {
    const change = { holder, items: JSON.stringify({ hashes: stored.hashes, executions }) };
    return { change, outcome: 'done', results: Array.isArray(entry) ? entry : [{}] };
  }
  if (row.state === 'pending') return { outcome: 'unfinished' };
  // While the service still knows its key, a job in review can safely be tried again.
  if (hasLiveKey && stored.hashes && !Array.isArray(entry)) {
    return { change: { ...taken, results: JSON.stringify([{ ...entry, isUnsure: true }]) }, outcome: 'new', key };
  }
  // The owner lets the workflow go on after any error of this write, so also while a person looks into it.
  if (onError === 'continueRegularOutput') return { outcome: 'done', results: [{ error: entry?.error || 'In review' }] };
  return { outcome: 'review' };
}

function isDeclined({ item, declineField: [path, ...declines] = [] }) {
  if (!path) return false;
  const body = item.body ?? item;
  const follow = (values, name) => values.flatMap(value => value?.[name] ?? []);
  const found = (body[path] === undefined ? path.split('.') : [path]).reduce(follow, [body]);
  return found.length > 0 && found.every(value => declines.includes(value));
}

function statusOf(message) {
  // Most nodes give only a message. n8n has one of its own for each of these statuses, and a single one for all other 4xx.
  const statuses = new Map([
    ['Bad request - please check your parameters', 400],
    ['Authorization failed - please check your credentials', 401],
    ['Payment required - perhaps check your payment details?', 402],
    ['Forbidden - perhaps check your credentials?', 403],
    ['The resource you are requesting could not be found', 404],
    ['Method not allowed - please check you are using the right HTTP method', 405],
    ['The service is receiving too many requests from you', 429],
    ["Try spacing your requests out using the batching settings under 'Options'", 429],
    ['Slack error response: "ratelimited"', 429],
  ]);
  const [, first, last] = /^(?:(\d{3}) - |Request failed with status code (\d{3})$)/.exec(message) ?? [];
  return statuses.get(message) ?? (Number(first ?? last) || undefined);
}

function refusalOf(call) {
  // Says whether a write has certainly had no effect.
  if (!call.failed) return isDeclined(call) ? 'declined' : undefined;
  // Gmail's node adds the number of the item.
  const message = String(call.error).replace(/ \(item \d+\)$/, '');
  const status = Number(call.status) || statusOf(message);
  if (status === 402) return 'declined';
  // After a 408, a 409 or a proxy's 499, a request may still be at work.
  if (status) return status >= 400 && status < 499 && status !== 408 && status !== 409 ? 'refused' : undefined;
  const refusals = [
    // An SMTP reply before the message was sent.
    /^(Invalid greeting|Invalid HELO|Server terminates connection)\. response=[45]\d\d\b/,
    /^(Invalid login|Mail command failed|Data command failed|Can't send mail - all recipients were rejected): [45]\d\d\b/,
    // One after it. A 421 or a 451 may come from a gateway that has passed the message on.
    /^Message failed: (450|452|5\d\d)\b/,
    // Nothing was sent, for want of a connection, a token or a recipient.
    /^(connect ECONNREFUSED|getaddrinfo (ENOTFOUND|EAI_AGAIN)) /,
    /^(The service refused the connection - |The connection cannot be established, |The DNS server returned an error, )/,
    /^(The credential .* needs to be reconnected\.|OAuth credentials not connected|No recipients defined|Invalid email address)$/,
  ];
  return refusals.some(pattern => pattern.test(message)) ? 'refused' : undefined;
}

function decideRecord(calls, row) {
  // A job is done if it has a result, and free again if it was refused. Otherwise it needs a review.
  const { claim, kept, retries, comesOnce, isEmpty } = calls[0];
  const failure = calls.find(call => call.failed || isDeclined(call));
  const before = JSON.parse(row.results || '[]')[0];
  const ending = (state, entry) => {
    const isOwn = row.holder === claim.holder && row.state !== 'done';
    return { outcome: state, change: isOwn ? { state, results: JSON.stringify([entry]) } : undefined };
  };
  const stored = ({ item }) => (kept ? Object.fromEntries(Object.entries(item).filter(([name]) => kept.includes(name))) : item);
  if (!failure) return ending('done', isEmpty ? [] : calls.map(stored));
  const refusal = calls.length === 1 ? refusalOf(failure) : undefined;
  const [attempt, error] = [before?.attempt ?? 0, String(failure.error ?? '').slice(0, 200)];
  // Only a decline shows that an earlier try with the same key has had no effect either.
  const isDefinite = refusal === 'declined' || (refusal && !retries && !before?.isUnsure);
  // A key replays its refusal, so the next attempt needs another. A job that never comes again needs a person.
  return isDefinite && !comesOnce ? ending('retry', { attempt: attempt + 1, error }) : ending('review', { attempt, error });
}

// Says how the job's row changes. The update holds only if nobody has changed that row since.
const calls = $('{calls}').all().map(({ json }) => json.ackdrop);
const planned = $('{plan}').all().map(({ json }) => json).find(one => one.job);
const row = planned.own ?? $input.all()[0].json;
const { change, ...decision } = calls[0].step === 'claim' ? decideClaim(calls[0], row, planned) : decideRecord(calls, row);
const seen = change ? row : { id: 0, state: 'none' };
return [{ json: { job: planned.job, seen, values: { ...row, ...change }, ...decision }, pairedItem: 0 }];
