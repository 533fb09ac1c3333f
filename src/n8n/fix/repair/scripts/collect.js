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
  const own = state === 'done' ? results : [];
  return own.map((json, at) => ({ json, pairedItem: { item }, ...(files?.[at] && { binary: files[at] }) }));
});
