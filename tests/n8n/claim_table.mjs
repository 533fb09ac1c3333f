// What n8n does around the scripts of a repair, with a table in memory. Each `yield` lets another execution run.

import { readFileSync } from 'node:fs'

/** Makes a function of a script, as a Code node does. */
function script(name) {
  const code = readFileSync(new URL(`../../src/n8n/fix/repair/scripts/${name}.js`, import.meta.url), 'utf8')
  return new Function('$', '$input', '$execution', code)
}

const [plan, decide, reply, collect, stop] = ['plan', 'decide', 'reply', 'collect', 'stop'].map(script)

const copy = (value) => JSON.parse(JSON.stringify(value))
const node = (all) => ({ all: () => copy(all).map((json) => ({ json })), itemMatching: (at) => ({ json: all[at] }) })

export const failure = (error, status) => ({ failed: true, error, status })
export const LOST = failure('socket hang up')
export const DECLINED = failure('Payment required - perhaps check your payment details?')

/** Runs steps to their end, with nothing in between. */
export function alone(steps) {
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}

/** Is the table of one write. */
export class Table {
  rows = []
  executions = 0

  constructor(settings = {}) {
    this.settings = { write: 'Charge', run: 0, onError: 'stopWorkflow', stuckMinutes: 45, ...settings }
  }

  /** Does what the nodes of the claim logic do for one call. */
  *call(...calls) {
    const items = calls.map((call) => ({ ackdrop: { ...this.settings, item: {}, ...call } }))
    const outputs = { '{calls}': items }
    const $ = (name) => node(outputs[name])
    const open = this.rows.filter((row) => ['pending', 'review'].includes(row.state))
    outputs['{plan}'] = this.planned = plan($, node(open)).map(({ json }) => json)
    const { job } = outputs['{plan}'].at(-1)
    let changed = []
    if (job) {
      yield
      const row = this.rows.find((one) => one.job === job) ?? this.rows[this.rows.push({ id: this.rows.length + 1, job }) - 1]
      outputs['{decide}'] = decide($, node([row])).map(({ json }) => json)
      const [{ seen, values }] = outputs['{decide}']
      yield
      if (['id', 'state', 'holder'].every((column) => row[column] === seen[column])) changed = [Object.assign(row, values)]
      yield
    }
    return reply($, node([...items, ...changed]))
  }

  /** Takes one item through Claim, the write and Record. `write` gets the key, and gives what Record sees. */
  *item(execution, item, write, more = {}) {
    const [claimed] = yield* this.call({ step: 'claim', execution, id: item.id, values: item.values ?? {}, item, ...more })
    if (!claimed.index) return claimed.json
    const outcome = write(item, claimed.index.key)
    yield
    return (yield* this.call({ step: 'record', execution, claim: claimed.index, ...outcome }))[0].json
  }

  /** Runs a list in one execution. Gives the results that go on, its error, and the items that the Retry button would take. */
  *list(items, write, more) {
    const [execution, outcomes] = [String(++this.executions), []]
    const fail = (inputs, sources) => {
      const retried = stop(() => node(sources), node(inputs), { id: 'a retry' }).map(({ json }) => json)
      try {
        stop(() => node(sources), node(inputs), { id: execution })
      } catch ({ message }) {
        return { error: message, retried }
      }
    }
    for (const item of items) {
      const json = yield* this.item(execution, item, write, more)
      if (!json.ackdrop) return { done: [], ...fail([json], [item]) }
      if (json.ackdrop.state === 'unfinished' && this.settings.list === 'items') return { done: [], error: '503' }
      outcomes.push(json)
    }
    const collected = collect(undefined, node(outcomes), { id: execution })
    const all = collected.map(({ json, pairedItem }) => ({ json, item: items[pairedItem.item] }))
    const [failed, done] = [true, false].map((wanted) => all.filter(({ json }) => Boolean(json.ackdrop) === wanted))
    return { done, ...(failed.length > 0 && fail(failed.map(({ json }) => json), failed.map(({ item }) => item))) }
  }

  /** Runs the job `a` in an execution of its own. Gives its key, or the state that has stopped it. */
  attempt(outcome, values = {}, more = {}) {
    let key
    this.last = alone(this.item(String(++this.executions), { id: 'a', values }, (_, own) => ((key = own), outcome), more))
    return key ?? this.last.ackdrop.state
  }

  get states() {
    return this.rows.map((row) => row.state)
  }
}
