// Loses the responses that your program waits for, and counts what really happened.
import { execFile, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { hostname } from 'node:os'
import { fileURLToPath } from 'node:url'
import { binary } from './binary.js'
import { explain, failedHandshakes, findUnfired, parseStrict } from './unfired.js'

const HOST = '127.0.0.1'
// Both as they are before a test changes them. ACKDROP_STRICT is a setting of the fixture, not of the server.
const { ACKDROP_STRICT, ...environment } = process.env
const { fetch } = globalThis
// The scopes that this worker has, and no test uses. One whose test failed does not come back: after a time-out it may still go on.
const free = []

/**
 * Returns a scope of its own for one test, with new counts: what other tests do meanwhile is not counted there, and faults do not hit them.
 *
 * `t` is the context of node:test, or whatever has an `after` that runs a function when the test has ended, and then says if it `passed`.
 * A fault rule that never fired is a warning then, or the test's failure if `strict`.
 */
export async function useAckdrop(t, { strict = parseStrict(ACKDROP_STRICT) } = {}) {
  const ackdrop = free.pop() ?? new Ackdrop(await join())
  await Ackdrop.takeUnfired(ackdrop) // What an earlier test added after its end is not this one's.
  const isSkipped = watchSkip(t)
  afterOtherHooks(t, async () => {
    const unfired = await Ackdrop.takeUnfired(ackdrop)
    if (unfired.length > 0 && !isSkipped()) {
      const message = unfired.map(explain).join('\n')
      // A test that has failed keeps its own failure, which the warning may explain.
      if (strict && t.passed) throw Object.assign(new Error(message), { stack: `Error: ${message}\n${unfired[0].rule.frames}` })
      console.warn(`ackdrop: ${t.name ? `in the test "${t.name}", ` : ''}${message}`)
    }
    if (t.passed) free.push(ackdrop)
  })
  await ackdrop.reset()
  return ackdrop
}

/** Returns a function that says whether the test was skipped. The context of node:test does not tell. */
function watchSkip(t) {
  let hasSkipped = false
  const skip = t.skip?.bind(t)
  if (skip) Reflect.set(t, 'skip', (...reason) => ((hasSkipped = true), skip(...reason)))
  return () => hasSkipped || t.skipped
}

/** Runs a hook after those that the test adds later. node:test skips all hooks after one that throws, which would leave servers open. */
function afterOtherHooks(t, hook) {
  const after = t.after.bind(t)
  let last = 0
  const add = () => {
    const number = ++last
    after(async () => void (number === last && (await hook())))
  }
  add()
  Reflect.set(t, 'after', (...hooks) => {
    after(...hooks)
    add()
  })
}

class Ackdrop {
  #scope
  #root
  // The rules that are still to be checked, and those that a reset removed before they fired.
  #rules = []
  #unfired = []

  constructor(env) {
    this.env = env
    this.url = env.ACKDROP_URL
    this.#scope = env.ACKDROP_SCOPE
    this.#root = this.url.slice(0, this.url.lastIndexOf('/~'))
    const { protocol, hostname, port } = new URL(this.url)
    const secure = protocol === 'https:'
    // The key names the scope, because Stripe's SDK takes no path.
    this.stripeConfig = { protocol: secure ? 'https' : 'http', host: hostname, port: Number(port) || (secure ? 443 : 80) }
  }

  /** Returns the rules that never fired, each only once. */
  static async takeUnfired(ackdrop) {
    return [...ackdrop.#unfired.splice(0), ...(await ackdrop.#check())]
  }

  /** Loses the next response of this provider after the work is done. More of the rule can be given, as in `{ how: 'reset' }`. */
  async lose(provider, rule) {
    await this.#add({ mode: 'drop-after-commit', provider, on: 1, ...rule }, written('lose', provider, rule))
  }

  /** Adds a fault rule, with the fields of `ackdrop faults add`. With `optional: true` it need not fire. */
  async fault(rule) {
    await this.#add(rule, written('fault', rule))
  }

  /** Triggers a Stripe event as `ackdrop stripe trigger` does, and returns it. Takes fields such as `customer` and `metadata`. */
  async trigger(event, fields) {
    return (await this.#call('/_stripe/trigger', { event, ...fields })).event
  }

  /** Returns a count by its name in `ackdrop assert`, such as `smtp.message`, once no request is in flight. */
  async count(name) {
    return (await this.#call('/_expect', { expect: `${name} >= 0`, settle: '0s' })).expectations[0].counted
  }

  /** Waits until all hold, as `ackdrop assert` does, or fails with its words. */
  async expect(expectations, times = {}) {
    const options = Object.entries(times).map(([name, time]) => `--${name}=${time}`)
    const env = { ...environment, ...this.env }
    await new Promise((resolve, reject) => {
      const end = (error, stdout, stderr) => (error ? reject(new Error(stderr || stdout)) : resolve())
      execFile(binary, ['assert', ...options, ...[expectations].flat()], { env }, end)
    })
  }

  /** Starts again from zero, without faults. */
  async reset() {
    // A reset removes the rules and the evidence.
    for (const each of await this.#check()) this.#unfired.push({ ...each, reasons: [...each.reasons, 'Then reset() removed it.'] })
    await this.#call('/_reset', {})
  }

  /** Adds a rule or a list of rules. */
  async #add(given, call) {
    // Without the lines of the error, of this method and of its caller.
    const frames = new Error().stack.split('\n').slice(3).join('\n')
    const rules = [given].flat()
    const sent = rules.map((rule) => (rule?.optional === undefined ? rule : { ...rule, optional: undefined }))
    const handshakes = await failedHandshakes((path) => this.#get(path), this.#scope)
    const added = await this.#call('/_faults', Array.isArray(given) ? sent : sent[0])
    const lastAttempt = (await this.#get('/_events?order=newest&limit=1&body_bytes=0')).events[0]?.id ?? 0
    for (const [index, { id, mode }] of (added.faults ?? [added]).entries()) {
      if (rules[index].optional || mode === 'pass') continue
      this.#rules.push({ id, call: rules.length > 1 ? written('fault', rules[index]) : call, frames, lastAttempt, handshakes })
    }
  }

  async #check() {
    const rules = this.#rules.splice(0)
    const failed = (error) => rules.map((rule) => ({ rule, reasons: [`ackdrop could not be asked: ${error.message}`], isCertain: false }))
    return findUnfired((path) => this.#get(path), this.#scope, rules).catch(failed)
  }

  #get(path) {
    return this.#send(this.#root + path, {})
  }

  #call(path, body) {
    return this.#send(this.url + path, { method: 'POST', body: JSON.stringify(body) })
  }

  async #send(url, request) {
    const token = environment.ACKDROP_ADMIN_TOKEN
    const headers = token ? { Authorization: `Bearer ${token}` } : {}
    const answer = await (await fetch(url, { ...request, headers })).json()
    if (answer.error) throw new Error(answer.error.message)
    return answer
  }
}

/** Returns a call as a test writes it. */
function written(method, ...values) {
  return `${method}(${values.filter((value) => value !== undefined).map((value) => JSON.stringify(value)).join(', ')})`
}

/** Returns the variables that lead a program to a new scope. The suite is there as long as this worker, and longer if others use it. */
async function join() {
  // Workers share a suite if they want the same one: the same binary with the same settings.
  const settings = Object.entries(environment).filter(([name]) => name.startsWith('ACKDROP_'))
  const wanted = createHash('sha256').update(JSON.stringify([binary, hostname(), process.cwd(), settings.sort()])).digest()
  const port = 20000 + (wanted.readUInt32BE() % 10000)
  for (let tries = 0; tries < 10; tries++) {
    const variables = await ask(port)
    if (variables?.error) throw new Error(variables.error)
    if (variables) return variables
    // Nobody is there. The keeper disconnects as soon as somebody is, be it itself or that of a faster worker.
    const command = [fileURLToPath(new URL('keeper.js', import.meta.url)), port]
    const keeper = spawn(process.execPath, command, { detached: true, env: environment, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
    keeper.unref()
    await once(keeper, 'disconnect')
  }
  throw new Error(`another program holds ${HOST}:${port}, where the test workers of this folder meet`)
}

function ask(port) {
  return new Promise((resolve) => {
    const connection = connect(port, HOST).setEncoding('utf8')
    let line = ''
    connection.on('data', (text) => {
      line += text
      if (!line.endsWith('\n')) return
      connection.unref()
      resolve(line.startsWith('{') ? JSON.parse(line) : undefined)
    })
    connection.on('error', () => {}).on('close', () => resolve())
  })
}
