// Each cause in causes.json gets its reasons, and no others. test_causes.py does the same in Python.
import { useAckdrop } from 'ackdrop'
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request } from 'node:http'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { connect } from 'node:tls'
import Stripe from 'stripe'

const CAUSES = JSON.parse(readFileSync(new URL('causes.json', import.meta.url), 'utf8'))

async function take(ackdrop, action, ...values) {
  if (action in ackdrop) return ackdrop[action](...values)
  const url = values[0].replace('URL', ackdrop.url).replace('ROOT', ackdrop.url.split('/~')[0])
  await fetch(url, { method: action, body: action === 'POST' ? '{}' : undefined }).then((answer) => answer.text(), () => {})
}

for (const [cause, { steps, reasons }] of Object.entries(CAUSES)) {
  test(`cause: ${cause}`, async () => {
    let end
    const ackdrop = await useAckdrop({ after: (hook) => (end = hook), passed: true }, { strict: true })
    for (const step of steps) await take(ackdrop, ...step)
    const message = await end().then(() => '', (error) => error.message)
    const given = message.match(/^- .*/gm) ?? []
    assert.equal(given.length, reasons.length, message)
    reasons.forEach((reason, index) => assert.match(given[index], new RegExp(reason)))
  })
}

test('a failed certificate', async () => {
  let end
  const ackdrop = await useAckdrop({ after: (hook) => (end = hook), passed: true }, { strict: true })
  await ackdrop.lose('stripe')
  const tunnel = request(ackdrop.url, { method: 'CONNECT', path: 'api.stripe.com:443' }).end()
  const [, socket] = await once(tunnel, 'connect')
  await once(connect({ socket, servername: 'api.stripe.com' }), 'error')
  const stats = async () => (await fetch(`${ackdrop.url}/_stats`)).json()
  while (!(await stats()).failed_handshakes?.['api.stripe.com:443']) await setTimeout(20)
  await assert.rejects(end(), /handshake for api.stripe.com:443 failed.*ackdrop.stripeConfig/)
})

test('a triggered event', async (t) => {
  const ackdrop = await useAckdrop(t)
  const event = await ackdrop.trigger('invoice.paid', { customer: 'cus_ann' })
  const invoice = await new Stripe(ackdrop.env.STRIPE_API_KEY, ackdrop.stripeConfig).invoices.retrieve(event.data.object.id)
  assert.deepEqual([invoice.customer, await ackdrop.count('stripe.charge')], ['cus_ann', 0])
})
