// Run without a suite, several files at a time, each in a process of its own. The first one starts the suite, and one dies in the middle.
import { useAckdrop } from 'ackdrop'
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'

const PROGRAM = "fetch('https://slack.com/api/chat.postMessage', { method: 'POST', body: '{\"channel\": \"C1\", \"text\": \"paid\"}' })"

test('workers share a suite', async (t) => {
  const ackdrop = await useAckdrop(t)
  appendFileSync(process.env.SEEN, `${ackdrop.url}\n`)
  if (import.meta.url.includes('workers-2')) process.kill(process.pid, 'SIGKILL')
  await setTimeout(Number(process.env.PAUSE ?? 0.1) * 1000)
})

test('a program is led to the scope of its test', { skip: !import.meta.url.includes('workers-1') }, async (t) => {
  const ackdrop = await useAckdrop(t)
  execFileSync(process.execPath, ['-e', PROGRAM], { env: { ...process.env, ...ackdrop.env } })
  await ackdrop.expect(['slack.message == 1', 'accepted == 1'])
  await assert.rejects(ackdrop.expect('slack.message == 2', { timeout: '1ms' }), /expected exactly 2, counted 1/)
  await assert.rejects(ackdrop.count('slack.mesage'), /did you mean `slack.message`/)
})
