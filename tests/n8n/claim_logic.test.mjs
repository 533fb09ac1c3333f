// The scripts of the claim logic, on a table in memory: node --test claim_logic.test.mjs

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { DECLINED, LOST, Table, alone, failure } from './claim_table.mjs'

function stateAfter(outcome) {
  const table = new Table()
  table.attempt(outcome)
  return table.states[0]
}

test('only a status, an SMTP code or a message for one cause frees the job, and any other failure goes to review', () => {
  for (const outcome of [
    DECLINED,
    failure('The service is receiving too many requests from you'),
    failure('Bad request - please check your parameters (item 0)'),
    failure('The service refused the connection - perhaps it is offline'),
    failure('The DNS server returned an error, perhaps the server is offline'),
    failure('422 - {"error": "no such table"}'),
    failure("Can't send mail - all recipients were rejected: 450 Try later"),
    failure('Invalid greeting. response=421 Busy: 421 Busy'),
    failure('Message failed: 550 Spam'),
    failure('The credential "Gmail" needs to be reconnected.'),
    failure('Anything', 404),
  ]) {
    assert.equal(stateAfter(outcome), 'retry', JSON.stringify(outcome))
  }
  for (const outcome of [
    LOST,
    failure(''),
    failure('502 - too many requests upstream'),
    failure('Not found', 504),
    failure('Anything', 409),
    // n8n says this for a 408 and a 409, too.
    failure('Your request is invalid or could not be processed by the service'),
    failure('Not found in the response: id'),
    failure('404 rows were written before the connection closed'),
    failure('Bad request from the upstream, ECONNREFUSED'),
    failure('Message failed: 451 Local error'),
  ]) {
    assert.equal(stateAfter(outcome), 'review', JSON.stringify(outcome))
  }
})

test('a decline with a success status frees the job, also deep in the response', () => {
  const captures = (...all) => ({ purchase_units: all.map((status) => ({ payments: { captures: [{ status }] } })) })
  const paypal = (item) => stateAfter({ item, declineField: ['purchase_units.payments.captures.status', 'DECLINED', 'FAILED'] })
  const items = [captures('DECLINED'), { body: captures('FAILED') }, captures('COMPLETED'), captures('DECLINED', 'COMPLETED'), {}]
  assert.deepEqual(items.map(paypal), ['retry', 'retry', 'done', 'done', 'done'])
  const adyen = (resultCode) => stateAfter({ item: { resultCode }, declineField: ['resultCode', 'Refused', 'Error'] })
  assert.deepEqual(['Error', 'Authorised'].map(adyen), ['retry', 'done'])
})

test('a known id with other values fails, unless its write was refused', () => {
  const table = new Table()
  table.attempt(DECLINED, { card: 'bad', amount: 10 })
  assert.equal(table.attempt({}, { card: 'good', amount: 10 }), 'Charge: a/0/1')
  assert.equal(table.attempt({}, { card: 'good', amount: '10' }), 'done')
  assert.equal(table.attempt({}, { card: 'good', amount: 11 }), 'failed')
  assert.match(table.last.ackdrop.error, /another amount\b/)
  assert.equal(table.attempt({}, { card: 'good', amount: 10, added: 'by an edit' }), 'done')
  assert.doesNotMatch(JSON.stringify(table.rows), /good/)
  const keyed = new Table({ keyMinutes: 60 })
  keyed.attempt(LOST, { amount: 10 })
  assert.equal(keyed.attempt({}, { amount: 11 }), 'failed')
})

test('of a whole item, neither the order of its fields counts nor what differs between deliveries', () => {
  const table = new Table({ ignored: ['headers'] })
  table.attempt({}, { '*': { headers: { try: 1 }, body: { a: 1, b: [1, 2] } } })
  assert.equal(table.attempt({}, { '*': { body: { b: [1, 2], a: 1 }, headers: { try: 2 } } }), 'done')
  assert.equal(table.attempt({}, { '*': { body: { b: [2, 1], a: 1 } } }), 'failed')
})

test('only a definite refusal raises the attempt of a key', () => {
  const table = new Table({ keyMinutes: 60 })
  const outcomes = [DECLINED, LOST, failure('Keys can only be used with the same parameters', 400), DECLINED, {}, {}]
  const keys = outcomes.map((outcome) => table.attempt(outcome))
  assert.deepEqual(keys, [0, 1, 1, 1, 2].map((attempt) => `Charge: a/0/${attempt}`).concat('done'))
})

test('after Retry On Fail only a decline is definite, because an earlier try may have taken effect', () => {
  const table = new Table({ retries: true, keyMinutes: 60 })
  const keys = [failure('', 429), failure('', 401), DECLINED, {}].map((outcome) => table.attempt(outcome))
  assert.deepEqual(keys, [0, 0, 0, 1].map((attempt) => `Charge: a/0/${attempt}`))
  const weekly = new Table({ retries: true })
  weekly.attempt(failure('connect ECONNREFUSED 127.0.0.1:1'))
  assert.deepEqual(weekly.states, ['review'])
})

test('an unknown outcome is tried again only within the life of its first key', () => {
  const table = new Table({ keyMinutes: 60 })
  table.attempt(LOST)
  const first = (table.rows[0].claimedAt = new Date(Date.now() - 59 * 60_000).toISOString())
  assert.equal(table.attempt(LOST), 'Charge: a/0/0')
  assert.equal(table.rows[0].claimedAt, first)
  table.rows[0].claimedAt = new Date(Date.now() - 61 * 60_000).toISOString()
  assert.equal(table.attempt({}), 'unfinished')
  const withoutKey = new Table()
  assert.deepEqual([withoutKey.attempt(LOST), withoutKey.attempt({})], ['Charge: a/0/0', 'unfinished'])
  assert.equal(withoutKey.attempt({}, {}, { isRetry: true }), 'failed')
})

test('a list goes on after a refusal and stops at an unknown outcome, and only the named fields are stored', () => {
  const table = new Table({ list: 'rows', kept: ['id'] })
  const outcomes = { a: DECLINED, b: { item: { id: 'ch_1', address: 'Main Street' } }, c: LOST, d: {} }
  const run = () => alone(table.list([...'abcd'].map((id) => ({ id })), ({ id }) => outcomes[id]))
  assert.match(run().error, /In review: Charge: c$/)
  assert.deepEqual(table.states, ['retry', 'done', 'review'])
  assert.equal(table.rows[1].results, '[[{"id":"ch_1"}]]')
  const { done, retried } = run()
  assert.deepEqual([done.map(({ item }) => item.id), retried], [['b', 'd'], [{ id: 'a' }]])
})

test('the items of one event go on only together, and Retry takes them all', () => {
  const items = [{ id: 'a' }, { id: 'b' }]
  const { done, retried } = alone(new Table({ list: 'items' }).list(items, ({ id }) => (id === 'a' ? DECLINED : {})))
  assert.deepEqual([done, retried], [[], items])
})

test('items that share an id, or have none, are not written and do not pass for done', () => {
  const table = new Table({ list: 'rows' })
  const run = (...ids) => alone(table.list(ids.map((id) => ({ id })), () => ({})))
  assert.match(run('a', 'a').error, /came twice/)
  assert.deepEqual([run('a').done, table.states], [[], ['review']])
  assert.match(run(undefined, 'b').error, /no id/)
  const both = alone(new Table().call(...[1, 2].map((item) => ({ step: 'claim', id: 'a', item }))))
  assert.deepEqual(both.map(({ json }) => json.ackdrop.state), ['failed', 'failed'])
})

test('an error branch may lead back to the write after a refusal, and not after a success', () => {
  const table = new Table({ onError: 'continueRegularOutput' })
  const ends = [failure('', 429), {}, {}].map((outcome) => alone(table.item('1', { id: 'a' }, () => outcome)).ackdrop?.state)
  assert.deepEqual(ends, [undefined, undefined, 'failed'])
})

test('the rows of earlier releases hold, and one for several items is not matched by position', () => {
  const after = (row) => {
    const table = new Table({ keyMinutes: 60 })
    table.rows.push({ id: 1, job: 'Charge: a', holder: '0/Charge/0', items: '[0]', claimedAt: new Date().toISOString(), ...row })
    return table.attempt({}, { amount: 10 })
  }
  assert.equal(after({ state: 'done', results: '[[{"id":"ch_1"}]]' }), 'done')
  assert.equal(after({ state: 'retry', results: '[{"attempt":1}]' }), 'Charge: a/0/1')
  // Its key may have been another, and so may its values.
  assert.equal(after({ state: 'review', results: '[{"attempt":0}]' }), 'unfinished')
  assert.equal(after({ state: 'retry', items: '[0,1]', results: '[[{}],{"attempt":1}]' }), 'failed')
})

test('a write whose errors the owner ignores does not hold up a repeated event', () => {
  const table = new Table({ onError: 'continueRegularOutput' })
  table.attempt(LOST)
  assert.equal(table.attempt({}), 'done')
  assert.deepEqual(table.last.ackdrop.results, [{ error: 'socket hang up' }])
})

test('an event starts a sweep if another job is stuck and nobody was told', () => {
  const table = new Table()
  const claim = (id) => alone(table.call({ step: 'claim', id, execution: id }))
  const sweeps = (row, at) => {
    Object.assign(table.rows[0], row)
    claim(`event ${at}`)
    return table.planned.some(({ next }) => next === 'stuck')
  }
  claim('a')
  assert.deepEqual([{}, { claimedAt: '2020-01-01T00:00:00Z' }, { reported: true }].map(sweeps), [false, true, false])
})
