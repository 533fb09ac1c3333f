// The Code nodes of a repair. Each gets the body of an exported function, and the functions that follow it.
// `{…}` stands for the name of a node.
//
// A job is one write of one item. Its row has two JSON columns. `items` has the hashes of its values and the latest executions.
// `results` has one entry: the list of the write's results, or else how its last attempt ended.

/** @typedef {any} Json */
/** @typedef {{ json: Json, binary?: object, index?: Json, pairedItem?: number | { item: number } }} Item */
/** @typedef {{ all: () => Item[], itemMatching: (index: number) => Item, isExecuted: boolean }} Node */
/** @typedef {(name: string) => Node} Nodes */

/** @type {($: Nodes, $input: Node) => Item[]} */
export function plan($, $input) {
  // Names the job of a call. The input has the rows that are pending or in review.
  const calls = $('{calls}').all().map(({ json }) => json.ackdrop ?? { step: 'sweep' });
  const open = $input.all().map(({ json }) => json).filter(row => row.job);
  const { step, claim, stuckMinutes } = calls[0];
  if (step === 'sweep') return [{ json: { next: 'sweep' }, pairedItem: 0 }];
  const isOwn = (/** @type {Json} */ row) => row.job === claim?.job && row.holder === claim.holder;
  const planned = step === 'claim' ? nameJob(calls, open) : { job: claim?.job, own: open.find(isOwn) };
  const isStuck = step === 'claim' && open.some(row => !row.reported && minutesSince(row) > stuckMinutes);
  const next = [...(isStuck ? [{ next: 'stuck' }] : []), { next: planned.job ? 'job' : 'no job', ...planned }];
  return next.map(json => ({ json, pairedItem: 0 }));
}

/** @type {(row: Json) => number} */
function minutesSince(row) {
  return (Date.now() - new Date(row.claimedAt).getTime()) / 60000;
}

/** @type {(calls: Json[], open: Json[]) => Json} */
function nameJob(calls, open) {
  const { write, id: given, from, round, digest, isTool, holdMinutes, keyMinutes, comesOnce } = calls[0];
  // A trigger for which no id was chosen runs without a claim.
  if (given === false) return {};
  const id = typeof given === 'object' && given ? JSON.stringify(given) : String(given ?? '');
  if (id === '' || /\bundefined\b/.test(id)) return { error: `This event has no id, so "${write}" was not run` };
  if (calls.length > 1 && !comesOnce) {
    return { error: `"${write}" was not run, because it got ${calls.length} items for one id. Each needs an --id of its own` };
  }
  // A tool waits for a person once one of its calls may have taken effect.
  const values = digest ? ` (values ${digest})` : '';
  const isHeld = Boolean(isTool) && open.some(row => {
    if (!row.job.startsWith(`${write}: call `) || !row.job.endsWith(` of ${from}`)) return false;
    if (values && row.job.includes(values)) return true;
    return row.state === 'review' && (!holdMinutes || minutesSince(row) < holdMinutes);
  });
  const job = `${write}${isHeld ? ' (not run)' : ''}: ${id}${values}${from ? ` of ${from}` : ''}`
    + `${round ? ` (round ${round + 1})` : ''}`;
  return { job, isHeld, hasLiveKey: open.some(row => row.job === job && minutesSince(row) < keyMinutes) };
}

/** @type {($: Nodes, $input: Node) => Item[]} */
export function decide($, $input) {
  // Says how the job's row changes. The update holds only if nobody has changed that row since.
  const calls = $('{calls}').all().map(({ json }) => json.ackdrop);
  const planned = $('{plan}').all().map(({ json }) => json).find(one => one.job);
  const row = planned.own ?? $input.all()[0].json;
  const { change, ...decision } = calls[0].step === 'claim' ? decideClaim(calls[0], row, planned) : decideRecord(calls, row);
  const seen = change ? row : { id: 0, state: 'none' };
  return [{ json: { job: planned.job, seen, values: { ...row, ...change }, ...decision }, pairedItem: 0 }];
}

/** @type {(value: Json, ignored?: string[]) => string} */
function canonical(value, ignored = []) {
  // The order of fields does not count, nor whether a number comes as a text.
  if (typeof value !== 'object' || value === null) return JSON.stringify(String(value ?? ''));
  const names = Object.keys(value).filter(name => !ignored.includes(name)).sort();
  return `{${names.map(name => `${JSON.stringify(name)}:${canonical(value[name])}`)}}`;
}

/** @type {(text: string) => string} */
function hash(text) {
  // FNV-1a, because a Code node may not load `crypto`.
  let sum = 0xcbf29ce484222325n;
  for (let at = 0; at < text.length; at++) sum = BigInt.asUintN(64, (sum ^ BigInt(text.charCodeAt(at))) * 0x100000001b3n);
  return sum.toString(16);
}

/** @type {(call: Json, row: Json, planned: Json) => Json} */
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

/** @type {(call: Json) => boolean} */
function isDeclined({ item, declineField: [path, ...declines] = [] }) {
  if (!path) return false;
  const body = item.body ?? item;
  /** @type {(values: Json[], name: string) => Json[]} */
  const follow = (values, name) => values.flatMap(value => value?.[name] ?? []);
  /** @type {Json[]} */
  const found = (body[path] === undefined ? path.split('.') : [path]).reduce(follow, [body]);
  return found.length > 0 && found.every(value => declines.includes(value));
}

/** @type {(message: string) => number | undefined} */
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

/** @type {(call: Json) => 'declined' | 'refused' | undefined} */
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

/** @type {(calls: Json[], row: Json) => Json} */
function decideRecord(calls, row) {
  // A job is done if it has a result, and free again if it was refused. Otherwise it needs a review.
  const { claim, kept, retries, comesOnce, isEmpty } = calls[0];
  const failure = calls.find(call => call.failed || isDeclined(call));
  const before = JSON.parse(row.results || '[]')[0];
  /** @type {(state: string, entry: Json) => Json} */
  const ending = (state, entry) => {
    const isOwn = row.holder === claim.holder && row.state !== 'done';
    return { outcome: state, change: isOwn ? { state, results: JSON.stringify([entry]) } : undefined };
  };
  /** @type {(call: Json) => Json} */
  const stored = ({ item }) => (kept ? Object.fromEntries(Object.entries(item).filter(([name]) => kept.includes(name))) : item);
  if (!failure) return ending('done', isEmpty ? [] : calls.map(stored));
  const refusal = calls.length === 1 ? refusalOf(failure) : undefined;
  const [attempt, error] = [before?.attempt ?? 0, String(failure.error ?? '').slice(0, 200)];
  // Only a decline shows that an earlier try with the same key has had no effect either.
  const isDefinite = refusal === 'declined' || (refusal && !retries && !before?.isUnsure);
  // A key replays its refusal, so the next attempt needs another. A job that never comes again needs a person.
  return isDefinite && !comesOnce ? ending('retry', { attempt: attempt + 1, error }) : ending('review', { attempt, error });
}

/** @type {($: Nodes, $input: Node) => Item[]} */
export function reply($, $input) {
  // Gives the caller its items back. One that must not be written carries `ackdrop` in place of its fields.
  const inputs = $input.all();
  const calls = inputs.filter(({ json }) => json.ackdrop).map(({ json, binary }) => ({ ...json.ackdrop, binary }));
  if (!['claim', 'record'].includes(calls[0]?.step)) return [];
  const planned = $('{plan}').all().map(({ json }) => json).find(one => one.next !== 'stuck');
  const decision = { ...planned, ...(planned.job && $('{decide}').all()[0].json) };
  if (calls[0].step === 'record') return replyToRecord(calls, decision);
  return replyToClaim(calls, decision, inputs.map(({ json }) => json).filter(row => row.job && row.state));
}

/** @type {(json: Json, item: number, binary?: object) => Item} */
function paired(json, item, binary) {
  // The caller takes a bare 0 for an item that is not paired.
  return { json, pairedItem: { item }, ...(binary && { binary }) };
}

/** @type {(calls: Json[], decision: Json, rows: Json[]) => Item[]} */
function replyToClaim(calls, { job, isHeld, outcome, values, key, results, error }, rows) {
  const { execution, list, isRetry } = calls[0];
  // Its job stays pending, so that a person learns of it.
  if (isHeld) {
    throw new Error('Not run, because an earlier call of this tool may have taken effect. Do not repeat it. It is in review');
  }
  /** @type {(state: string, more: Json) => Item[]} */
  const skipped = (state, more) => calls.map(({ item, binary }, index) => {
    return paired({ ackdrop: { state, job, execution, list, item, ...more } }, index, binary);
  });
  if (error) return skipped('failed', { error });
  if (outcome === 'done') return skipped('done', { results });
  const claims = rows.filter(row => row.job === job && row.state !== 'retry');
  if (job && !(outcome === 'new' && claims.length > 0 && claims.every(row => row.holder === values.holder))) {
    // The other items of an event go on past one in review. They stop at one that another execution is writing.
    const fails = isRetry || (list === 'items' && outcome === 'review');
    return skipped(fails ? 'failed' : 'unfinished', { error: `Under way or in review: ${job}` });
  }
  // `index` is the only place for a value beside an item's fields. By it, Record sees a failed node pass its input on.
  const index = { job, holder: values?.holder, key };
  return calls.map(({ item, binary }, at) => ({ ...paired(item, at, binary), index }));
}

/** @type {(calls: Json[], decision: Json) => Item[]} */
function replyToRecord(calls, { job, outcome }) {
  const { write, onError, execution, list, item, isEmpty, comesOnce } = calls[0];
  if (item.ackdrop?.state === 'done') return item.ackdrop.results.map((/** @type {Json} */ json) => paired(json, 0));
  const failures = calls.filter(call => call.failed && !comesOnce);
  const stops = onError === 'stopWorkflow';
  /** @type {(call: Json) => string} */
  const message = ({ error }) => {
    const text = error || `"${write}" failed`;
    return outcome === 'review' ? `"${write}" may have taken effect (${text}). In review: ${job}` : text;
  };
  // These items take the caller's error output, which ends the execution. A list goes on after a refusal, and fails at its end.
  if (failures.length > 0 && (list && job ? outcome === 'review' : stops)) {
    const ending = job ? failures.slice(0, 1) : failures;
    return ending.map(call => paired({ error: message(call), details: { execution } }, calls.indexOf(call)));
  }
  const results = calls.flatMap((call, index) => {
    const { item, failed, error, binary } = call;
    if (isEmpty || (failures.includes(call) && onError === 'continueErrorOutput')) return [];
    // JSON has no place for the message of an Error.
    const isError = failed && error && item.error && typeof item.error === 'object';
    return [paired(isError ? { ...item, error: { message: error, ...item.error } } : item, index, binary)];
  });
  if (!list) return results;
  if (failures.length > 0 && stops) {
    return [paired({ ackdrop: { state: 'failed', job, list, error: `${job ?? write}: ${message(failures[0])}` } }, 0)];
  }
  const [jsons, files] = [results.map(({ json }) => json), results.map(({ binary }) => binary ?? null)];
  return [paired({ ackdrop: { state: 'done', job, list, results: jsons, files } }, 0)];
}

/** @type {($: Nodes, $input: Node, $execution: { id: string }) => Item[]} */
export function collect($, $input, $execution) {
  // Added by ackdrop fix. Gives the results of a list. Rows go on one by one, and the items of one event only together.
  const jobs = new Set();
  const outcomes = $input.all().map(({ json: { ackdrop: own } }) => {
    const isSecond = own.state !== 'failed' && own.job && jobs.has(own.job);
    jobs.add(own.job);
    const error = `"${own.job}" came twice, so its id does not tell the items apart`;
    return isSecond ? { ...own, state: 'failed', error } : own;
  });
  const goesOn = outcomes[0].list === 'rows' || outcomes.every(({ state }) => state === 'done');
  return outcomes.flatMap(({ state, error, results, files }, item) => {
    // After a Retry, some outcomes are those of the execution before.
    const failure = { ackdrop: { state: 'failed', error, execution: $execution.id } };
    if (state === 'failed' || !goesOn) return [{ json: failure, pairedItem: { item } }];
    /** @type {Json[]} */
    const own = state === 'done' ? results : [];
    return own.map((json, at) => ({ json, pairedItem: { item }, ...(files?.[at] && { binary: files[at] }) }));
  });
}

/** @type {($: Nodes, $input: Node, $execution: { id: string }) => Item[]} */
export function stop($, $input, $execution) {
  // Added by ackdrop fix. Fails the execution. n8n's Retry button starts here with a new one, which takes the claim again.
  const failures = $input.all().map(({ json }) => json.ackdrop ?? { error: json.error, execution: json.details?.execution });
  if ((failures[0].execution ?? $execution.id) === $execution.id) {
    const errors = [...new Set(failures.map(({ error }) => error).filter(Boolean))];
    const more = errors.length > 10 ? `; and ${errors.length - 10} more` : '';
    throw new Error((errors.slice(0, 10).join('; ') + more).replace(/\s+/g, ' '));
  }
  return failures.map((_, item) => {
    const { json, binary } = $('{claim}').itemMatching(item);
    return { json: json.ackdrop?.item ?? json, pairedItem: { item }, ...(binary && { binary }) };
  });
}
