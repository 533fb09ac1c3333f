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
