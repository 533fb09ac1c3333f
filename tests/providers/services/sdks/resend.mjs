import { Resend } from 'resend'

const resend = new Resend('re_test')
const email = (run) => ({ from: 'shop@example.com', to: 'b@example.com', subject: `Receipt ${run}`, text: 'Thank you.' })

// The SDK returns its errors.
async function checked(call) {
  const { data, error } = await call
  if (error) throw new Error(error.message)
  return data
}

export async function send_with_key(run) {
  await checked(resend.emails.send(email(run), { idempotencyKey: `receipt-${run}` }))
}

export async function list_then_send(run) {
  let page = { has_more: true, data: [] }
  while (page.has_more) {
    page = await checked(resend.emails.list({ limit: 1, after: page.data.at(-1)?.id }))
    if (page.data.some((sent) => sent.subject === email(run).subject)) return
  }
  await checked(resend.emails.send(email(run)))
}
