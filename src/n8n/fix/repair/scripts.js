// The Code nodes of the claim logic. Each gets the body of a function, with the names of nodes in the places of `{…}`.

/** @typedef {any} Json */
/** @typedef {{ json: Json, binary?: object, index?: number, pairedItem?: number | { item: number } }} Item */
/** @typedef {{ all: (output?: number) => Item[] }} Node */
/** @typedef {(name: string) => Node} Nodes */

/** @type {($: Nodes, $input: Node) => Item[]} */
export function listJobs($, $input) {
  // A job is all that one node writes for one event. `items` are the positions of its items.
  /** @type {Map<string, { job: string, holder: string, items: number[], isHeld: boolean }>} */
  const jobs = new Map();
  $('{calls}').all(0).forEach(({ json: { ackdrop: call } }, index) => {
    // A trigger for which no id was chosen runs without a claim.
    if (call.id === false) return;
    const id = typeof call.id === 'object' && call.id ? JSON.stringify(call.id) : String(call.id ?? '');
    if (id === '' || /\bundefined\b/.test(id)) {
      throw new Error(`This event has no id, so "${call.write}" was not run`);
    }
    // A tool waits for a person once one of its calls may have taken effect.
    const values = call.digest ? ` (values ${call.digest})` : '';
    const isHeld = Boolean(call.isTool) && $input.all().some(({ json: row }) => {
      if (values && row.job?.includes(values)) return ['pending', 'review'].includes(row.state);
      const minutes = (Date.now() - new Date(row.claimedAt ?? row.claimed_at).getTime()) / 60000;
      return row.state === 'review' && (!call.holdMinutes || minutes < call.holdMinutes);
    });
    const job = `${call.write}${isHeld ? ' (not run)' : ''}: ${id}${values}` + (call.from ? ` of ${call.from}` : '')
      + (call.round ? ` (round ${call.round + 1})` : '');
    const known = jobs.get(job) ?? { job, holder: `${call.execution}/${call.write}/${call.run}`, items: [], isHeld };
    known.items.push(index);
    jobs.set(job, known);
  });
  return [...jobs.values()].map(job => ({ json: job, pairedItem: 0 }));
}

/** @type {($: Nodes, $input: Node) => Item[]} */
export function decideOutcome($, $input) {
  // A job is done once each of its items has a result. Otherwise a person must review it.
  const calls = $('{calls}').all(1).map(({ json }) => json.ackdrop);
  const { sent, onError, item } = calls[0];
  if (item.ackdrop) return [];

  const isClean = !calls.some(call => call.failed) && (onError !== 'continueErrorOutput' || calls.length >= sent.length);
  const sources = calls.map((call, index) => {
    if (isClean && calls.length === sent.length) return sent[index];
    return call.from ?? (isClean ? sent[0] : undefined);
  });

  return $input.all().flatMap(({ json: row }, pairedItem) => {
    /** @type {number[]} */
    const items = JSON.parse(row.items ?? '[]');
    if (!items.some(index => sent.includes(index))) return [];
    const known = JSON.parse(row.results || '[]');
    const results = items.map((index, position) => {
      const own = calls.filter((_, at) => sources[at] === index);
      const hasResult = sent.includes(index) && (isClean || (own.length > 0 && !own.some(call => call.failed)));
      return hasResult ? own.filter(call => !call.isResent).map(call => call.item) : known[position] ?? null;
    });
    const state = results.every(Boolean) || calls.every(call => call.failed && call.isRefused) ? 'done' : 'review';
    return [{ json: { job: row.job, holder: row.holder, state, results: JSON.stringify(results) }, pairedItem }];
  });
}

/** @type {($: Nodes, $input: Node) => Item[]} */
export function reply($, $input) {
  // Gives the caller its items back. One that must not be written again carries `ackdrop` in place of its fields.
  const inputs = $input.all();
  const calls = inputs.filter(({ json }) => json.ackdrop).map(({ json, binary }) => ({ ...json.ackdrop, binary }));
  const rows = inputs.map(({ json }) => json).filter(row => row.job && row.state);
  // The caller takes a bare 0 for an item that is not paired.
  /** @type {(json: Json, item: number) => Item} */
  const paired = (json, item) => ({ json, pairedItem: { item } });
  /** @type {(call: Json, index: number) => Item} */
  const unchanged = ({ item, binary }, index) => ({ ...paired(item, index), ...(binary && { binary }) });
  const { step, write, onError, execution, canWait, isAwaited } = calls[0];

  if (step === 'record') {
    const failed = calls.find(call => call.failed && !call.item.ackdrop);
    if (failed && onError === 'stopWorkflow') {
      const jobs = rows.filter(row => row.state === 'review').map(row => row.job).join(', ');
      const error = failed.item.error?.message ?? failed.item.error ?? 'see its output';
      // n8n would cut the message at a colon.
      if (failed.isRefused) throw new Error(`${error}`.replaceAll(':', ''));
      throw new Error(`"${write}" failed (${error}), and may have taken effect. In review - ${jobs}`.replaceAll(':', ''));
    }
    /** @type {(stored: Json) => Json[]} */
    const resultsOf = ({ results, job, position }) => {
      if (!job) return results;
      if (!isAwaited) return [];
      const row = $('{own}').all().find(({ json }) => json.job === job)?.json;
      if (row?.state === 'pending') throw new Error(`"${write}" must run first, so keep it above its Record node`);
      // A failed item goes on as it would without the others.
      return JSON.parse(row?.results || '[]')[position] ?? (onError === 'continueRegularOutput' ? [{ error: 'In review' }] : []);
    };
    return calls.flatMap((call, index) => {
      if (call.item.ackdrop) return resultsOf(call.item.ackdrop).map(json => paired(json, index));
      return isAwaited || call.isResent || (call.failed && onError === 'continueErrorOutput') ? [] : [unchanged(call, index)];
    });
  }

  // Record knows by `index` that a failed node has passed its input on, although a result may have the same fields.
  /** @type {Item[]} */
  const replies = calls.map((call, index) => ({ ...unchanged(call, index), index }));
  const awaited = new Map();
  const jobs = $('{list}').all().map(({ json }) => json);
  // Its job stays pending, so that a person learns of it.
  if (jobs.some(job => job.isHeld)) {
    throw new Error('Not run, because an earlier call of this tool may have taken effect. Do not repeat it. It is in review');
  }
  const found = jobs.length ? $('{find}').all().map(({ json }) => json) : [];
  for (const { job, holder, items } of jobs) {
    const claims = rows.filter(row => row.job === job);
    const isWon = claims.length === 1 && claims[0].holder === holder;
    const row = isWon ? claims[0] : found.find(row => row.job === job);
    if (!isWon && row.holder?.startsWith(`${execution}/${write}/`)) {
      throw new Error(`"${job}" came twice in one execution, so its id does not tell the items apart`.replaceAll(':', ''));
    }
    const results = JSON.parse(row.results || '[]');
    /** @type {number[]} */
    const positions = items;
    const isRepeat = positions.every((_, position) => results[position]);
    positions.forEach((index, position) => {
      if (isWon && (isRepeat || !results[position])) {
        awaited.set(index, paired({ ackdrop: { state: 'done', job, position } }, index));
        return;
      }
      const hasResult = isWon || row.state === 'done';
      const ackdrop = hasResult ? { state: 'done', results: results[position] ?? [{}] } : { state: 'unfinished', job };
      replies[index] = paired({ ackdrop }, index);
    });
  }
  /** @type {(reply: Item) => boolean} */
  const isDone = ({ json }) => json.ackdrop?.state === 'done';
  if (!canWait || awaited.size === 0 || !replies.some(isDone)) return replies;
  // Some items are done and some new. The new ones are written first, and then all go on together and in their order.
  const first = replies.map((reply, index) => (isDone(reply) ? paired({ ackdrop: { state: 'held' } }, index) : reply));
  return [...first, ...replies.map((reply, index) => awaited.get(index) ?? reply).filter(isDone)];
}
