// The Code nodes of the claim logic. Each gets the body of an exported function, and the functions that follow it.
// `{…}` stands for the name of a node.

/** @typedef {any} Json */
/** @typedef {{ json: Json, binary?: object, index?: number | string, pairedItem?: number | { item: number } }} Item */
/** @typedef {{ all: (output?: number) => Item[], isExecuted: boolean }} Node */
/** @typedef {(name: string) => Node} Nodes */

/** @type {($: Nodes, $input: Node) => Item[]} */
export function plan($, $input) {
  // Says how the row of each job changes. The input has the rows that are pending or in review.
  const calls = $('{calls}').isExecuted ? $('{calls}').all(0).map(({ json }) => json.ackdrop) : [{ step: 'sweep' }];
  const open = $input.all().map(({ json }) => json).filter(row => row.job);
  const { step, stuckMinutes } = calls[0];
  if (step === 'sweep') return [{ json: { next: 'sweep' }, pairedItem: 0 }];
  const jobs = step === 'claim' ? listJobs(calls, open) : decideOutcomes(calls, open);
  const isStuck = step === 'claim' && open.some(row => !row.reported && minutesSince(row) > stuckMinutes);
  return [...(isStuck ? [{ next: 'stuck' }] : []), ...jobs].map(json => ({ json: { next: 'job', ...json }, pairedItem: 0 }));
}

/** @type {(row: Json) => number} */
function minutesSince(row) {
  return (Date.now() - new Date(row.claimedAt).getTime()) / 60000;
}

/** @type {(calls: Json[], open: Json[]) => Json[]} */
function listJobs(calls, open) {
  // A job is all that one node writes for one event. `items` are the positions of its items.
  /** @type {Map<string, { job: string, items: number[], isHeld: boolean }>} */
  const jobs = new Map();
  calls.forEach((call, index) => {
    // A trigger for which no id was chosen runs without a claim.
    if (call.id === false) return;
    const id = typeof call.id === 'object' && call.id ? JSON.stringify(call.id) : String(call.id ?? '');
    if (id === '' || /\bundefined\b/.test(id)) {
      throw new Error(`This event has no id, so "${call.write}" was not run`);
    }
    // A tool waits for a person once one of its calls may have taken effect.
    const values = call.digest ? ` (values ${call.digest})` : '';
    const isHeld = Boolean(call.isTool) && open.some(row => {
      if (!row.job.startsWith(`${call.write}: call `) || !row.job.endsWith(` of ${call.from}`)) return false;
      if (values && row.job.includes(values)) return true;
      return row.state === 'review' && (!call.holdMinutes || minutesSince(row) < call.holdMinutes);
    });
    const job = `${call.write}${isHeld ? ' (not run)' : ''}: ${id}${values}` + (call.from ? ` of ${call.from}` : '')
      + (call.round ? ` (round ${call.round + 1})` : '');
    const known = jobs.get(job) ?? { job, items: [], isHeld };
    known.items.push(index);
    jobs.set(job, known);
  });
  const { execution, write, run, keyMinutes } = calls[0];
  return [...jobs.values()].map(job => {
    const values = { state: 'pending', holder: [execution, write, run].join('/'), items: JSON.stringify(job.items) };
    // While the service still knows its key, a job in review can safely be tried again.
    const row = open.find(row => row.job === job.job && row.state === 'review' && minutesSince(row) < keyMinutes);
    if (!row) return { ...job, values: { ...values, claimedAt: new Date().toISOString(), reported: false } };
    const known = JSON.parse(row.results || '[]');
    /** @type {(at: number) => Json} */
    const entryAt = at => (Array.isArray(known[at]) ? known[at] : { ...known[at], isUnsure: true });
    const results = Array.from({ length: known.some(Array.isArray) ? known.length : job.items.length }, (_, at) => entryAt(at));
    return { ...job, row, values: { ...values, results: JSON.stringify(results) } };
  });
}

/** @type {(call: Json) => 'declined' | 'refused' | undefined} */
function refusalOf({ failed, isDeclined, error, status }) {
  // Says whether a write has certainly had no effect. Most nodes give only the message of their error.
  if (!failed) return isDeclined ? 'declined' : undefined;
  const code = Number(status) || Number(/^(?:request failed with status code )?([45]\d\d)\b/i.exec(error)?.[1]);
  if (code === 402 || (!code && /^payment required/i.test(error))) return 'declined';
  // After a 408 or a 409, an earlier request may still be at work.
  if (code >= 400) return code < 500 && code !== 408 && code !== 409 ? 'refused' : undefined;
  const refused = [
    /too many requests|try spacing your requests/i,
    /refused the connection|ECONNREFUSED|connection cannot be established|ENOTFOUND|EAI_AGAIN/i,
    /needs to be reconnected|unable to sign without access token|OAuth credentials not connected/i,
    /^(bad request|authorization failed|unauthorized|forbidden|not found|method not allowed|your request is invalid)/i,
    /^(invalid email address|the resource you are requesting could not|slack error response(?!.*(internal|fatal|timeout)))/i,
    /recipients were rejected|^(invalid login|mail command failed|data command failed|no recipients defined)/i,
  ];
  return refused.some(pattern => pattern.test(error)) ? 'refused' : undefined;
}

/** @type {(calls: Json[], open: Json[]) => Json[]} */
function decideOutcomes(calls, open) {
  // A job is done once each of its items has a result, and free again if the others were refused. Otherwise it needs a review.
  const { sent, onError, item, execution, write, run, isAlone, kept, retries, comesOnce } = calls[0];
  if (item.ackdrop) {
    // These items were not written, so their rows are only read.
    const jobs = new Set(calls.map(call => call.item.ackdrop.job).filter(Boolean));
    return [...jobs].map(job => ({ job, row: { id: 0, state: 'none' }, values: {} }));
  }
  const isClean = !calls.some(call => call.failed) && (onError !== 'continueErrorOutput' || calls.length >= sent.length);
  const sources = calls.map((call, index) => {
    if (isClean && calls.length === sent.length) return sent[index];
    return call.from ?? (isClean ? sent[0] : undefined);
  });
  // A node that sends all items in one request gives one error for them all.
  const isAllRefused = isAlone && calls.every(call => call.failed && refusalOf(call));
  /** @type {(call: Json) => Json} */
  const stored = ({ item }) => (kept ? Object.fromEntries(Object.entries(item).filter(([name]) => kept.includes(name))) : item);

  return open.filter(row => row.holder === [execution, write, run].join('/')).flatMap(row => {
    /** @type {number[]} */
    const items = JSON.parse(row.items ?? '[]');
    if (!items.some(index => sent.includes(index))) return [];
    const known = JSON.parse(row.results || '[]');
    // The entry of an item is the list of its results, or else says how its last attempt ended.
    const results = items.map((index, position) => {
      const before = known[position] ?? null;
      const own = calls.filter((_, at) => sources[at] === index);
      if (!sent.includes(index) || (own.length === 0 && !isClean && !isAllRefused)) return before;
      const failure = own.find(call => call.failed || call.isDeclined) ?? (isAllRefused ? calls[0] : undefined);
      if (!failure) return own.map(stored);
      const refusal = own.length > 1 && !isAllRefused ? undefined : refusalOf(failure);
      const [attempt, error] = [before?.attempt ?? 0, String(failure.error ?? '').slice(0, 200)];
      // Only a decline shows that an earlier try with the same key has had no effect either.
      const isDefinite = refusal === 'declined' || (refusal && !retries && !before?.isUnsure);
      // A key replays its refusal, so the next attempt needs another. A job that never comes again needs a person.
      return isDefinite && !comesOnce ? { attempt: attempt + 1, error, refusedBy: row.holder } : { attempt, error };
    });
    const isFree = results.every(entry => Array.isArray(entry) || entry?.refusedBy === row.holder);
    const state = results.every(Array.isArray) ? 'done' : isFree ? 'retry' : 'review';
    return [{ job: row.job, row, values: { state, results: JSON.stringify(results) } }];
  });
}

/** @type {($: Nodes, $input: Node) => Item[]} */
export function reply($, $input) {
  // Gives the caller its items back. One that must not be written again carries `ackdrop` in place of its fields.
  const inputs = $input.all();
  const calls = inputs.filter(({ json }) => json.ackdrop).map(({ json, binary }) => ({ ...json.ackdrop, binary }));
  const jobs = $('{plan}').all().map(({ json }) => json).filter(job => job.job);
  const found = jobs.length ? $('{find}').all().map(({ json }) => json) : [];
  if (calls[0].step === 'sweep') return [];
  if (calls[0].step === 'record') return replyToRecord(calls, jobs, found);
  return replyToClaim(calls, jobs, found, inputs.map(({ json }) => json).filter(row => row.job && row.state));
}

/** @type {(json: Json, item: number, binary?: object) => Item} */
function paired(json, item, binary) {
  // The caller takes a bare 0 for an item that is not paired.
  return { json, pairedItem: { item }, ...(binary && { binary }) };
}

/** @type {(calls: Json[], jobs: Json[], found: Json[]) => Item[]} */
function replyToRecord(calls, jobs, found) {
  const { write, onError, isAwaited } = calls[0];
  const failed = calls.find(call => call.failed && !call.item.ackdrop);
  if (failed && onError === 'stopWorkflow') {
    // This item takes the caller's error output, which ends the execution.
    const unsure = jobs.filter(job => job.values.state === 'review').map(job => job.job).join('; ');
    const error = failed.error || `"${write}" failed`;
    const message = unsure ? `"${write}" may have taken effect (${error}). In review: ${unsure}` : error;
    return [paired({ error: message }, calls.indexOf(failed))];
  }
  /** @type {(stored: Json) => Json[]} */
  const resultsOf = ({ results, job, position }) => {
    if (!job) return results;
    if (!isAwaited) return [];
    const row = found.find(row => row.job === job);
    const entry = JSON.parse(row.results || '[]')[position];
    if (Array.isArray(entry)) return entry;
    if (row.state === 'pending') throw new Error(`"${write}" must run first, so keep it above its Record node`);
    // A failed item goes on as it would without the others.
    return onError === 'continueRegularOutput' ? [{ error: entry?.error || 'In review' }] : [];
  };
  return calls.flatMap((call, index) => {
    const { item, failed, error, binary } = call;
    if (item.ackdrop) return resultsOf(item.ackdrop).map(json => paired(json, index));
    if (isAwaited || (failed && onError === 'continueErrorOutput')) return [];
    // JSON has no place for the message of an Error.
    const isError = failed && error && item.error && typeof item.error === 'object';
    return [paired(isError ? { ...item, error: { message: error, ...item.error } } : item, index, binary)];
  });
}

/** @type {(calls: Json[], jobs: Json[], found: Json[], rows: Json[]) => Item[]} */
function replyToClaim(calls, jobs, found, rows) {
  const { write, onError, execution, canWait } = calls[0];
  // Its job stays pending, so that a person learns of it.
  if (jobs.some(job => job.isHeld)) {
    throw new Error('Not run, because an earlier call of this tool may have taken effect. Do not repeat it. It is in review');
  }
  // `index` is the only place for a value beside an item's fields. A key is made of it, and by it Record knows that a failed
  // node has passed its input on.
  /** @type {Item[]} */
  const replies = calls.map(({ item, binary }, index) => ({ ...paired(item, index, binary), index }));
  const awaited = new Map();
  for (const { job, items, values: { holder } } of jobs) {
    const claims = rows.filter(row => row.job === job && row.state !== 'retry');
    const isWon = claims.length > 0 && claims.every(row => row.holder === holder);
    const row = isWon ? claims[0] : found.find(row => row.job === job);
    if (!isWon && row.holder?.startsWith(`${execution}/${write}/`)) {
      throw new Error(`"${job}" came twice in one execution, so its id does not tell the items apart`.replaceAll(':', ''));
    }
    const results = JSON.parse(row.results || '[]');
    /** @type {number[]} */
    const positions = items;
    if (isWon && results.some(Array.isArray) && results.length !== positions.length) {
      // Its job stays pending, so that a person learns of it.
      throw new Error(`"${job}" is partly done and now has other items, so it is unclear which are left`.replaceAll(':', ''));
    }
    const isRepeat = positions.every((_, position) => Array.isArray(results[position]));
    // The owner lets the workflow go on after any error of this write, so also while a person looks into it.
    const goesOn = row.state === 'review' && onError === 'continueRegularOutput';
    positions.forEach((index, position) => {
      const entry = results[position];
      if (isWon && (isRepeat || !Array.isArray(entry))) {
        replies[index].index = `${job}/${position}/${entry?.attempt ?? 0}`;
        awaited.set(index, paired({ ackdrop: { state: 'done', job, position } }, index));
        return;
      }
      const stored = Array.isArray(entry) ? entry : [goesOn ? { error: entry?.error || 'In review' } : {}];
      const hasResult = isWon || goesOn || row.state === 'done';
      replies[index] = paired({ ackdrop: hasResult ? { state: 'done', results: stored } : { state: 'unfinished', job } }, index);
    });
  }
  /** @type {(reply: Item) => boolean} */
  const isDone = ({ json }) => json.ackdrop?.state === 'done';
  if (!canWait || awaited.size === 0 || !replies.some(isDone)) return replies;
  // Some items are done and some new. The new ones are written first, and then all go on together and in their order.
  const first = replies.map((reply, index) => (isDone(reply) ? paired({ ackdrop: { state: 'held' } }, index) : reply));
  return [...first, ...replies.map((reply, index) => awaited.get(index) ?? reply).filter(isDone)];
}
