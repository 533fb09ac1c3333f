// Calls a function of a program in sdks/: the one in the arguments, or else one for each line of input.
//
//   launch.mjs PROGRAM [FUNCTION RUN]
import { createInterface } from 'node:readline'
import { inspect } from 'node:util'

const [program, ...call] = process.argv.slice(2)
const functions = await import(program)
if (call.length) {
  await functions[call[0]](call[1])
  process.exit()
}
for await (const line of createInterface({ input: process.stdin })) {
  const [name, run] = line.split(' ')
  let error = null
  try {
    await functions[name](run)
  } catch (thrown) {
    error = `${thrown?.constructor.name}\n${inspect(thrown).slice(0, 1500)}`
  }
  console.log(`\nended ${JSON.stringify(error)}`)
}
