// Without arguments, prints the SDK's API version. With FOLDER SECRET URL, verifies each saved event.
const assert = require('node:assert/strict');
const { readdirSync, readFileSync } = require('node:fs');
const Stripe = require('stripe');

const [folder, secret] = process.argv.slice(2);
if (!folder) console.log(Stripe.API_VERSION);
for (const file of folder ? readdirSync(folder).filter((name) => name.endsWith('.json')) : []) {
  const name = file.slice(0, -'.json'.length);
  const [body, signature] = ['json', 'signature'].map((end) => readFileSync(`${folder}/${name}.${end}`, 'utf8'));
  const event = Stripe.webhooks.constructEvent(body, signature, secret);
  assert.deepEqual([event.type, event.data.object.metadata], [name, { order: '17' }]);
  console.log(`ok   node event ${name}`);
}
