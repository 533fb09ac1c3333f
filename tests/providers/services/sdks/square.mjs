import { randomUUID } from 'node:crypto'
import { SquareClient } from 'square'

// Without its own retries, a failure reaches the job's guard.
const square = new SquareClient({ token: 'test', maxRetries: 0 })
const amountMoney = { amount: 1099n, currency: 'USD' }

const payWith = (idempotencyKey, run, more) =>
  square.payments.create({ idempotencyKey, sourceId: 'cnon:card-nonce-ok', amountMoney, referenceId: run, ...more })

export const pay = (run) => payWith(`pay-${run}`, run)

export const payWithFreshKey = (run) => payWith(randomUUID(), run)

export async function listThenPay(run) {
  const beginTime = new Date(Date.now() - 3_600_000).toISOString()
  for await (const payment of await square.payments.list({ beginTime, total: amountMoney.amount })) {
    if (payment.referenceId === run) return
  }
  await payWithFreshKey(run)
}

export async function refund(run) {
  await square.refunds.refundPayment({ idempotencyKey: `refund-${run}`, paymentId: `payment-${run}`, amountMoney })
}

export async function orderAndPay(run) {
  const { locations } = await square.locations.list()
  const lineItems = [{ name: 'Tea', quantity: '1', basePriceMoney: amountMoney }]
  const { order } = await square.orders.create({
    idempotencyKey: `order-${run}`,
    order: { locationId: locations[0].id, referenceId: run, lineItems },
  })
  await payWith(`pay-${run}`, run, { orderId: order.id, amountMoney: order.totalMoney })
}

export async function searchThenCreate(run) {
  const emailAddress = `buyer-${run}@example.com`
  const { customers } = await square.customers.search({ query: { filter: { emailAddress: { exact: emailAddress } } } })
  if (!customers?.length) await square.customers.create({ emailAddress })
}
