// The tests of test_green.py, for node:test and vitest.
import { execFileSync } from 'node:child_process'

async function noDuplicates(ackdrop, env) {
  await ackdrop.lose('smtp')
  execFileSync(process.env.PYTHON, ['-S', 'send_receipts.py'], { env: { ...process.env, ...ackdrop.env, ...env } })
  await ackdrop.expect(['smtp.message <= 1', 'duplicates == 0'], { settle: '0s' })
}

/** Each test's name, the fixture's options, and its body. */
export const TESTS = [
  ['default', undefined, (ackdrop) => noDuplicates(ackdrop)],
  ['strict', { strict: true }, (ackdrop) => noDuplicates(ackdrop)],
  ['not_strict', { strict: false }, (ackdrop) => ackdrop.lose('smtp')],
  ['login', { strict: true }, (ackdrop) => noDuplicates(ackdrop, { LOGIN: '1' })],
  ['own_failure', { strict: true }, (ackdrop) => ackdrop.lose('smtp').then(() => Promise.reject(new Error('its own failure')))],
  ['skipped', { strict: true }, (ackdrop, t) => ackdrop.lose('smtp').then(() => t.skip())],
  ['next', { strict: true }, () => {}],
]
