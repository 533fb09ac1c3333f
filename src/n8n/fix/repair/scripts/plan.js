function minutesSince(row) {
  return (Date.now() - new Date(row.claimedAt).getTime()) / 60000;
}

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
