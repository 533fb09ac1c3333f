import { test } from 'ackdrop/vitest'
import nodemailer from 'nodemailer'
import { describe, expect } from 'vitest'

const orders = Array.from({ length: Number(process.env.ORDERS ?? 1) }, (_, order) => order)

describe.each(orders)('order %i', (order) => {
  test('a retry under its key charges once', async ({ ackdrop }) => {
    const charge = () =>
      fetch(`${ackdrop.url}/v1/charges`, {
        method: 'POST',
        headers: { Authorization: 'Bearer sk_test_123', 'Idempotency-Key': `order-${order}` },
        body: new URLSearchParams({ amount: '1099', currency: 'usd', source: 'tok_visa' }),
      })
    await ackdrop.lose('stripe')
    await expect(charge()).rejects.toThrow('fetch failed')
    expect(await (await charge()).json()).toMatchObject({ status: 'succeeded' })
    expect([await ackdrop.count('stripe.charge'), await ackdrop.count('accepted')]).toEqual([1, 1])
  })

  test('a mail whose answer is lost was sent', async ({ ackdrop }) => {
    const mail = { from: 'shop@example.com', to: 'b@example.com', subject: `Receipt ${order}`, text: 'Thank you.' }
    await ackdrop.lose('smtp')
    await expect(nodemailer.createTransport(ackdrop.env.SMTP_URL).sendMail(mail)).rejects.toThrow('closed')
    expect([await ackdrop.count('smtp.message'), await ackdrop.count('accepted')]).toEqual([1, 1])
  })
})
