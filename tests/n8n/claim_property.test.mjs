// Random lists through the scripts of the claim logic: node --test claim_property.test.mjs. SEED=17 repeats one case.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { DECLINED, LOST, Table, alone, failure } from './claim_table.mjs'

const SEEDS = process.env.SEED ? [Number(process.env.SEED)] : Array.from({ length: 1500 }, (_, seed) => seed)
const REFUSALS = [DECLINED, failure('The service is receiving too many requests from you')]
const UNKNOWNS = [LOST, failure('Your request is invalid or could not be processed by the service'), failure('', 503)]

/** Gives a function that picks whole numbers below its argument (Mulberry32). */
function generator(seed) {
  return (limit) => {
    seed = (seed + 0x6d2b79f5) | 0
    let bits = Math.imul(seed ^ (seed >>> 15), 1 | seed)
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits
    return ((bits ^ (bits >>> 14)) >>> 0) % limit
  }
}

/** Is a provider that refuses some writes, and loses some requests and responses. */
class Provider {
  writes = []
  byKey = new Map()
  isFaulty = true

  constructor(below, hasKeys) {
    Object.assign(this, { below, hasKeys })
  }

  write({ id, values: { amount } }, key) {
    const fault = this.isFaulty ? ['refusal', 'lost request', 'lost response'][this.below(8)] : undefined
    if (fault === 'lost request') return UNKNOWNS[this.below(UNKNOWNS.length)]
    let response = this.hasKeys ? this.byKey.get(key) : undefined
    if (!response) {
      response = fault === 'refusal' ? REFUSALS[this.below(2)] : { item: { id, amount } }
      if (!response.failed) this.writes.push(response.item)
      this.byKey.set(key, response)
    }
    return fault === 'lost response' ? UNKNOWNS[this.below(UNKNOWNS.length)] : response
  }

  of(id) {
    return this.writes.filter((write) => write.id === id)
  }
}

function play(seed, seen) {
  const below = generator(seed)
  const provider = new Provider(below, below(2) === 0)
  const table = new Table({ list: ['rows', 'items'][below(2)], keyMinutes: provider.hasKeys ? 60 : undefined })
  const randomList = () => {
    const ids = [...'abcde'].filter(() => below(3) > 0)
    if (below(12) === 0 || ids.length === 0) ids.push('a')
    const items = ids.map((id) => ({ id, values: { amount: below(10) === 0 ? 20 : 10 }, place: below(1000) }))
    return items.sort((one, other) => one.place - other.place)
  }
  function* execution(items, more) {
    let unknowns = 0
    const write = (item, key) => {
      assert.equal(unknowns, 0, 'a list goes on after an unknown outcome')
      const response = provider.write(item, key)
      unknowns += UNKNOWNS.includes(response)
      return response
    }
    const end = yield* table.list(items, write, more)
    for (const { item, json } of end.done) {
      const own = { id: item.id, amount: item.values.amount }
      assert.deepEqual(provider.of(item.id), [own], 'an item is done without its own write')
      // A person who sets a job to done gives it no result.
      if (json.id) assert.deepEqual(json, own, 'an item has the result of another')
    }
    assert.equal(new Set(end.done.map(({ item }) => item.id)).size, end.done.length, 'two items are done by one write')
    if (!end.error && table.settings.list === 'items') assert.equal(end.done.length, items.length, 'a success lacks an item')
    for (const kind of ['another amount', 'came twice', 'may have taken effect']) seen[kind] ||= end.error?.includes(kind)
    seen.done ||= end.done.length > 0
    return end
  }
  const review = () => {
    for (const row of table.rows.filter(({ state }) => ['pending', 'review'].includes(state))) {
      row.state = provider.of(row.job.slice(-1)).length > 0 ? 'done' : 'retry'
    }
  }

  for (let round = 0, retried = []; round < 6; round++) {
    const running = [...retried, ...Array.from({ length: 1 + below(3) }, () => execution(randomList()))]
    retried = []
    while (running.length > 0) {
      const at = below(running.length)
      const isKilled = below(150) === 0
      const { done, value } = isKilled ? { done: true } : running[at].next()
      if (done) running.splice(at, 1)
      if (value?.retried && below(2) === 0) retried.push(execution(value.retried, { isRetry: true }))
    }
    if (below(3) === 0) review()
  }
  // Without faults, all gets finished. A key may first replay a refusal whose response was lost.
  provider.isFaulty = false
  const all = [...'abcde'].map((id) => ({ id, values: { amount: provider.of(id)[0]?.amount ?? 10 } }))
  for (let tries = 0; tries <= all.length; tries++) {
    review()
    if (!alone(execution(all)).error) break
  }
  assert.equal(alone(execution(all)).done.length, all.length, 'an item stays unfinished')
  assert.equal(provider.writes.length, all.length, 'an item is written twice')
}

test('no item is written twice, and none is done without its own write, whatever the order, the faults and the overlap', () => {
  const seen = {}
  for (const seed of SEEDS) {
    try {
      play(seed, seen)
    } catch (error) {
      throw new Error(`SEED=${seed}: ${error.message}`, { cause: error })
    }
  }
  if (SEEDS.length > 1) assert.deepEqual(Object.values(seen), [true, true, true, true], 'the cases are too tame')
})
