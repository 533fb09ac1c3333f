// The scripts of the claim logic, on a table in memory: node --test claim_logic.test.mjs

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { plan, reply } from '../../src/n8n/fix/repair/scripts.js'

const node = (all) => ({ all: () => all.map((json) => ({ json })), isExecuted: true })

/** Is the table of one write, whose executions have one item for each id. */
class Table {
  rows = []
  execution = 0

  constructor(settings = {}) {
    this.settings = { write: 'Charge', run: 0, onError: 'stopWorkflow', stuckMinutes: 45, isAlone: true, ...settings }
  }

  /** Does what the nodes between the two scripts do. */
  call(calls) {
    const items = calls.map((call) => ({ ackdrop: { ...this.settings, execution: this.execution, item: {}, ...call } }))
    const open = this.rows.filter((row) => ['pending', 'review'].includes(row.state)).map((row) => ({ ...row }))
    this.planned = plan(() => node(items), node(open)).map(({ json }) => json)
    const [found, changed] = [[], []]
    for (const { job, row: seen, values } of this.planned.filter((one) => one.job)) {
      const row = this.rows.find((one) => one.job === job) ?? this.rows[this.rows.push({ job }) - 1]
      found.push({ ...row })
      if (seen ? seen.state === row.state : [undefined, 'retry'].includes(row.state)) changed.push(Object.assign(row, values))
    }
    return reply((name) => node(name === '{plan}' ? this.planned : found), node([...items, ...changed]))
  }

  claim(...ids) {
    this.execution += 1
    return this.call(ids.map((id) => ({ step: 'claim', id })))
  }

  record(...outcomes) {
    return this.call(outcomes.map((outcome, from) => ({ step: 'record', sent: outcomes.map((_, at) => at), from, ...outcome })))
  }

  /** Runs the job `a`. Gives what its key is made of, or the state that has stopped it. */
  attempt(outcome) {
    const [{ index, json }] = this.claim('a')
    if (index) this.record(outcome)
    return index ?? json.ackdrop.state
  }

  get states() {
    return this.rows.map((row) => row.state)
  }
}

const failure = (error, status) => ({ failed: true, error, status })
const LOST = failure('socket hang up')
const DECLINED = failure('Payment required - perhaps check your payment details?')

test('a definite refusal frees the job, and any other failure goes to review', () => {
  const stateAfter = (outcome) => {
    const table = new Table()
    table.attempt(outcome)
    return table.states[0]
  }
  for (const outcome of [
    DECLINED,
    failure('The service is receiving too many requests from you'),
    failure('The service refused the connection - perhaps it is offline'),
    failure('422 - {"error": "no such table"}'),
    failure("Can't send mail - all recipients were rejected: 450 Try later"),
    failure('The credential "Gmail" needs to be reconnected.'),
    failure('Anything', 404),
    { isDeclined: true },
  ]) {
    assert.equal(stateAfter(outcome), 'retry', JSON.stringify(outcome))
  }
  for (const outcome of [
    LOST,
    failure(''),
    failure('502 - too many requests upstream'),
    failure('Not found', 504),
    failure('Your request is invalid or could not be processed by the service', 409),
    failure('Message failed: 451 Local error'),
  ]) {
    assert.equal(stateAfter(outcome), 'review', JSON.stringify(outcome))
  }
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
  weekly.attempt(failure('connect ECONNREFUSED'))
  assert.deepEqual(weekly.states, ['review'])
})

test('a job that is partly done and comes again with fewer items writes none of them', () => {
  const table = new Table()
  table.claim('a', 'a', 'a')
  table.record({}, DECLINED, DECLINED)
  assert.throws(() => table.claim('a', 'a'), /unclear which are left/)
  assert.deepEqual(table.states, ['pending'])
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
})

test('each row of a list has its own outcome, and only the named fields are stored', () => {
  const table = new Table({ kept: ['id'] })
  table.claim('a', 'b', 'c')
  const [{ json }] = table.record(DECLINED, { item: { id: 'ch_1', address: 'Main Street' } }, LOST)
  assert.deepEqual(table.states, ['retry', 'done', 'review'])
  assert.equal(table.rows[1].results, '[[{"id":"ch_1"}]]')
  assert.match(json.error, /In review: Charge: c$/)
})

test('a write whose errors the owner ignores does not hold up a repeated event', () => {
  const table = new Table({ onError: 'continueRegularOutput' })
  table.attempt(LOST)
  assert.deepEqual(table.claim('a')[0].json.ackdrop, { state: 'done', results: [{ error: 'socket hang up' }] })
})

test('an event starts a sweep if another job is stuck and nobody was told', () => {
  const table = new Table()
  const sweeps = (row) => {
    Object.assign(table.rows[0], row)
    table.claim(`event ${table.execution}`)
    return table.planned.some(({ next }) => next === 'stuck')
  }
  table.claim('a')
  assert.deepEqual([{}, { claimedAt: '2020-01-01T00:00:00Z' }, { reported: true }].map(sweeps), [false, true, false])
})
