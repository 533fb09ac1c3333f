import { createClient } from '@supabase/supabase-js'

// Node 20 has no WebSocket, and the client wants one even if nothing subscribes.
const supabase = createClient('https://project.supabase.co', 'key', { realtime: { transport: class {} } })
const jobs = () => supabase.from('jobs')

async function send(run) {
  const body = JSON.stringify({ from: 'shop@example.com', to: 'ann@example.com', subject: `Order ${run}`, text: 'Thanks' })
  const headers = { authorization: 'Bearer re_1', 'content-type': 'application/json' }
  const response = await fetch('https://api.resend.com/emails', { method: 'POST', headers, body })
  if (!response.ok) throw new Error(await response.text())
}

export const insert = async (run) => await jobs().insert({ event: run }).throwOnError()

export async function insertUnique(run) {
  const { error } = await jobs().insert({ event: run })
  if (error && error.code !== '23505') throw new Error(error.message)
}

export async function searchThenInsert(run) {
  const { data } = await jobs().select('id').eq('event', run).maybeSingle().throwOnError()
  if (!data) await insert(run)
}

export async function countThenInsert(run) {
  const { count } = await jobs().select('*', { count: 'exact', head: true }).eq('event', run).throwOnError()
  if (count === 0) await insert(run)
}

export async function upsert(run) {
  const { data } = await jobs().upsert({ event: run, paid: true }, { onConflict: 'event' }).select().single().throwOnError()
  if (data.event !== run) throw new Error('The row has another event.')
}

export async function claimThenSend(run) {
  await jobs().upsert([{ event: run, status: 'pending' }], { onConflict: 'event', ignoreDuplicates: true }).throwOnError()
  const { data } = await jobs().update({ status: 'taken' }).match({ event: run, status: 'pending' }).select().throwOnError()
  if (data.length) await send(run)
}
