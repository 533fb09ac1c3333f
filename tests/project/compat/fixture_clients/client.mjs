// Uses the Node package as a test does, and prints its public names. `vitest` is a stub whose `extend` returns the fixtures.
import assert from 'node:assert/strict'
import * as main from 'ackdrop'
import * as vitest from 'ackdrop/vitest'

for (const name of Object.keys(main)) console.log('export ackdrop', name)
for (const name of Object.keys(vitest)) console.log('export ackdrop/vitest', name)
for (const name of Object.keys(vitest.test)) console.log('vitest fixture', name)

const scope = await main.useAckdrop({ after() {}, passed: true })
for (let object = scope; object !== Object.prototype; object = Object.getPrototypeOf(object)) {
  for (const name of Object.getOwnPropertyNames(object).filter((name) => name !== 'constructor')) {
    console.log(typeof scope[name] === 'function' ? 'method' : 'attribute', name)
  }
}
for (const name of Object.keys(scope.env)) console.log('env', name)

await scope.lose('smtp', { how: 'reset' })
await scope.fault({ mode: 'refuse', provider: 'stripe' })
assert.equal(await scope.count('faults.armed'), 2)
await scope.reset()
await scope.expect(['faults.armed == 0', 'smtp.message == 0'], { timeout: '30s', settle: '0s', watch: '0s' })
await assert.rejects(scope.expect('smtp.message == 1', { timeout: '10ms', settle: '0s' }))
