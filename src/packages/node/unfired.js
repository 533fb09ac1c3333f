// Finds the fault rules that never fired, and says why. `unfired.py` in the Python package says the same.

/**
 * @typedef {object} AddedRule A rule that a test added.
 * @property {string} id
 * @property {string} call The call as the test wrote it, such as `lose("smtp")`.
 * @property {string} frames The stack of that call.
 * @property {number} lastAttempt The id of the newest attempt in any scope when the rule was added.
 * @property {Record<string, number>} handshakes How often a TLS handshake had failed by then, for each address.
 *
 * @typedef {object} UnfiredRule A rule that never fired.
 * @property {AddedRule} rule
 * @property {string[]} reasons
 * @property {boolean} isCertain False if the evidence is gone.
 *
 * @typedef {object} Call An attempt in `/_events`.
 * @property {number} id
 * @property {string} scope
 * @property {string} provider
 * @property {string} operation
 * @property {string} line
 * @property {string | null} outcome
 * @property {{ status: number } | null} answer
 * @property {{ rule: string }[]} faults
 *
 * @typedef {object} RuleState A rule in `/_faults`.
 * @property {string} id
 * @property {string} mode
 * @property {string} scope
 * @property {string} [provider]
 * @property {string} [outcome]
 * @property {string} [blind]
 * @property {number | number[] | string | { probability: number }} [on]
 * @property {number} matched
 * @property {number} fired
 * @property {boolean} expired
 * @property {{ field: string, wanted: string, got: string | null } | null} near_miss
 *
 * @typedef {(path: string) => Promise<any>} Get Calls the admin API. The path names no scope by itself.
 */

// The scopes that the keeper hands out. What arrives there belongs to other tests.
const WORKER_SCOPE = /^w\d+(-\d+)?$/
const LONGEST_LINE = 120
const LOGIN = 'log in with SMTP_USER and SMTP_PASSWORD, or use SMTP_URL, from ackdrop.env'
const REMOVED = 'It was removed through the admin API or a command, and the journal does not show that it fired.'
const IN_PROCESS = "In the test's own process, give a client ackdrop.url, and Stripe's SDK ackdrop.stripeConfig."
const TRUST = `Its client does not trust ackdrop's CA: Node reads NODE_EXTRA_CA_CERTS only when it starts. ${IN_PROCESS}`
const NO_CALL = `No call arrived. Give the program ackdrop.env, and wait for it before the test ends. ${IN_PROCESS}`
/** @type {Record<string, string>} */
const NOT_COMMITTED = {
  refused: 'was rejected',
  read: 'only read',
  failed: 'failed before its commit',
  incomplete: 'broke off',
  replayed: 'repeated a rejected call',
}

/**
 * Returns those of the rules that have not fired. Makes one admin call if all have.
 * @param {Get} get
 * @param {string} scope
 * @param {AddedRule[]} added
 * @returns {Promise<UnfiredRule[]>}
 */
export async function findUnfired(get, scope, added) {
  if (added.length === 0) return []
  /** @type {{ faults: RuleState[], unmatched_last: string[] }} */
  const { faults, unmatched_last: unmatched } = await get(`/_faults?scope=${scope}`)
  const listed = new Map(faults.map((state) => [state.id, state]))
  const rules = added.filter((rule) => !listed.get(rule.id)?.fired)
  if (rules.length === 0) return []
  const own = await journal(get, scope)
  // Busy workers can push the calls of `default` out of the newest ones.
  const pages = await Promise.all(['&scope=default', ''].map((query) => get(`/_events?order=newest&body_bytes=0${query}`)))
  const elsewhere = pages.flatMap((page) => page.events).filter((call) => !WORKER_SCOPE.test(call.scope))
  // The journal still knows of a rule that fired and was then removed.
  const fired = new Set(own.flatMap((call) => call.faults.map((fault) => fault.rule)))
  const handshakes = await failedHandshakes(get, scope)
  return rules
    .filter((rule) => !fired.has(rule.id))
    .map((rule) => {
      const state = listed.get(rule.id)
      const reasons = state ? reasonsFor(rule, state, own, elsewhere, unmatched, handshakes) : [REMOVED]
      return { rule, reasons, isCertain: Boolean(state) }
    })
}

/**
 * Returns how often a TLS handshake has failed, for each address. The server cannot tell in which scope.
 * @param {Get} get
 * @param {string} scope
 * @returns {Promise<Record<string, number>>}
 */
export async function failedHandshakes(get, scope) {
  return (await get(`/_stats?scope=${scope}`)).failed_handshakes ?? {}
}

/**
 * Returns the text of a warning or failure.
 * @param {UnfiredRule} unfired
 */
export function explain({ rule, reasons, isCertain }) {
  const verdict = isCertain ? 'never fired, so the test did not try this failure' : 'may never have fired'
  return [`${rule.call} ${verdict}.`, ...reasons].join('\n- ')
}

/**
 * Returns what ACKDROP_STRICT says; false if it is not set.
 * @param {string} value
 */
export function parseStrict(value = '') {
  if (/^(1|true)$/i.test(value)) return true
  if (/^(0|false|)$/i.test(value)) return false
  throw new Error(`ACKDROP_STRICT is ${JSON.stringify(value)}; set it to 1 or 0`)
}

/**
 * Returns all attempts of a scope, newest first.
 * @param {Get} get
 * @param {string} scope
 */
async function journal(get, scope) {
  /** @type {Call[]} */
  const calls = []
  for (;;) {
    const before = calls.length > 0 ? `&before=${calls.at(-1)?.id}` : ''
    const page = await get(`/_events?scope=${scope}&order=newest&limit=1000&body_bytes=0${before}`)
    calls.push(...page.events)
    if (!page.has_more) return calls
  }
}

/**
 * @param {AddedRule} rule
 * @param {RuleState} state
 * @param {Call[]} own
 * @param {Call[]} elsewhere
 * @param {string[]} unmatched
 * @param {Record<string, number>} handshakes
 */
function reasonsFor(rule, state, own, elsewhere, unmatched, handshakes) {
  const provider = state.provider ?? '*'
  const pattern = new RegExp(`^${provider.replace(/[^\w*]/g, '\\$&').replaceAll('*', '.*')}$`)
  const later = own.filter((call) => call.id > rule.lastAttempt)
  const calls = later.filter((call) => pattern.test(call.provider))
  const early = own.filter((call) => call.id <= rule.lastAttempt && pattern.test(call.provider))
  const strays = elsewhere.filter((call) => call.id > rule.lastAttempt && pattern.test(call.provider))
  const reasons = [...ofState(state), ...ofCalls(state, calls), ...ofOtherScope(strays, state.scope)]
  if (early.length > 0) {
    reasons.push(`${count(early.length)} arrived before the rule was added: ${shown(early[0])}. Add the rule first.`)
  }
  if (later.length > 0 && calls.length === 0) {
    reasons.push(`No call to ${provider} arrived in this test's scope. The last call there was ${shown(later[0])}.`)
  }
  if (unmatched.length > 0 && calls.length === 0) {
    reasons.push(`No provider serves the path of ${printable(unmatched[unmatched.length - 1])}.`)
  }
  const untrusted = Object.keys(handshakes).find((address) => handshakes[address] > (rule.handshakes[address] ?? 0))
  if (untrusted && calls.length === 0) {
    reasons.push(`A TLS handshake for ${printable(untrusted)} failed, so that call never arrived. ${TRUST}`)
  }
  return reasons.length > 0 ? reasons : [NO_CALL]
}

/**
 * Says what the rule's own counts show.
 * @param {RuleState} state
 */
function ofState({ blind, expired, matched, on = 1 }) {
  const reasons = blind ? [`A relay could not apply it: ${blind}.`] : []
  if (expired) reasons.push('It expired.')
  if (!matched) return reasons
  if (typeof on === 'object' && !Array.isArray(on)) {
    return [...reasons, `${count(matched)} matched, and the probability picked none that another rule left.`]
  }
  const first = Math.min(...(String(on).match(/\d+/g) ?? []).map(Number))
  if (matched < first) return [...reasons, `Only ${count(matched)} matched, and the rule first fires at call ${first}.`]
  return [...reasons, "Another rule fired at the same call, and only the first one acts. For two calls in a row, use on: '1..2'."]
}

/**
 * Says why calls to the rule's provider, in its scope, did not match.
 * @param {RuleState} state
 * @param {Call[]} calls
 */
function ofCalls(state, calls) {
  if (calls.length <= state.matched) return []
  const reasons = []
  const waiting = calls.find((call) => call.outcome === null)
  if (waiting) reasons.push(`${shown(waiting)} was still in progress. Wait for the program before the test ends.`)
  // The replay of an accepted call matches.
  const call = calls.find((call) => (call.outcome ?? '') in NOT_COMMITTED && !isSuccessfulReplay(call))
  if (call?.outcome && state.mode.endsWith('after-commit') && !state.outcome) {
    const status = call.outcome === 'refused' && call.answer ? ` with ${call.answer.status}` : ''
    reasons.push(`${shown(call)} ${NOT_COMMITTED[call.outcome]}${status}. The rule acts only on calls that take effect.`)
  }
  // These fields are checked before the scope, so their near miss may be another test's call.
  const miss = state.near_miss
  if (miss && !['provider', 'operation', 'scope', 'outcome'].includes(miss.field)) {
    reasons.push(`The closest call had the ${miss.field} ${printable(miss.got ?? 'none')}, not ${printable(miss.wanted)}.`)
  }
  if (reasons.length === 0 && !state.matched) {
    reasons.push(`${count(calls.length)} did not match the rule's conditions, such as ${shown(calls[0])}.`)
  }
  return reasons
}

/** @param {Call} call */
const isSuccessfulReplay = (call) => call.outcome === 'replayed' && call.answer !== null && call.answer.status < 400

/**
 * Says what arrived in a scope that belongs to no test. Nothing shows who sent it.
 * @param {Call[]} calls
 * @param {string} scope
 */
function ofOtherScope([call], scope) {
  if (!call) return []
  const [what, remedy] = /^MAIL /i.test(call.line)
    ? [call.scope === 'default' ? 'An email without a login for a scope' : 'An email with the login of another scope', LOGIN]
    : ["A call without this test's scope", 'send it to ackdrop.url, or through HTTPS_PROXY from ackdrop.env']
  const arrived = `${what} arrived in the scope \`${call.scope}\`, not \`${scope}\`: ${shown(call)}.`
  return [`${arrived} If this test sent it, and not a parallel one, ${remedy}.`]
}

/** @param {number} calls */
const count = (calls) => (calls === 1 ? '1 call' : `${calls} calls`)

/** @param {Call} call */
const shown = (call) => `${printable(call.line)} (${call.provider} ${call.operation})`

/**
 * Shortens a client's text, and replaces the characters that would control a terminal.
 * @param {string} text
 */
function printable(text) {
  return (text.length > LONGEST_LINE ? `${text.slice(0, LONGEST_LINE - 1)}…` : text).replace(/\p{C}/gu, '\ufffd')
}
