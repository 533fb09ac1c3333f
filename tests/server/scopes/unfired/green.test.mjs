import { createTest, test } from 'ackdrop/vitest'
import { TESTS } from './green.mjs'

for (const [name, options, body] of TESTS) {
  const define = options ? createTest(options) : test
  define(name, ({ ackdrop, skip }) => body(ackdrop, { skip }))
}
