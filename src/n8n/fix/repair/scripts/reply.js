function paired(json, item, binary) {
  // The caller takes a bare 0 for an item that is not paired.
  return { json, pairedItem: { item }, ...(binary && { binary }) };
}

function replyToClaim(calls, { job, isHeld, outcome, values, key, results, error }, rows) {
  const { execution, list, isRetry } = calls[0];
  // Its job stays pending, so that a person learns of it.
  if (isHeld) {
    throw new Error('Not run, because an earlier call of this tool may have taken effect. Do not repeat it. It is in review');
  }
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

function replyToRecord(calls, { job, outcome }) {
  const { write, onError, execution, list, item, isEmpty, comesOnce } = calls[0];
  if (item.ackdrop?.state === 'done') return item.ackdrop.results.map((/** @type {Json} */ json) => paired(json, 0));
  const failures = calls.filter(call => call.failed && !comesOnce);
  const stops = onError === 'stopWorkflow';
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

// Gives the caller its items back. One that must not be written carries `ackdrop` in place of its fields.
const inputs = $input.all();
const calls = inputs.filter(({ json }) => json.ackdrop).map(({ json, binary }) => ({ ...json.ackdrop, binary }));
if (!['claim', 'record'].includes(calls[0]?.step)) return [];
const planned = $('{plan}').all().map(({ json }) => json).find(one => one.next !== 'stuck');
const decision = { ...planned, ...(planned.job && $('{decide}').all()[0].json) };
if (calls[0].step === 'record') return replyToRecord(calls, decision);
return replyToClaim(calls, decision, inputs.map(({ json }) => json).filter(row => row.job && row.state));
