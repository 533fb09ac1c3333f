import { useAckdrop } from 'ackdrop'
import { test } from 'node:test'
import { TESTS } from './green.mjs'

for (const [name, options, body] of TESTS) {
  test(name, async (t) => {
    const ackdrop = await useAckdrop(t, options)
    t.after(() => console.log(`the cleanup of ${name} ran`))
    await body(ackdrop, t)
  })
}
