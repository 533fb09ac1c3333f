// A BullMQ worker that charges orders.
import { Worker } from 'bullmq'
import Stripe from 'stripe'
import { workerOptions } from './queue.js'

const stripe = new Stripe('sk_test_123')

/** @param {{ data: { order: string } }} job */
async function charge({ data: { order } }) {
  const payment = { amount: 1099, currency: 'usd', source: 'tok_visa', metadata: { order } }
  await stripe.charges.create(payment, { idempotencyKey: `charge-${order}` })
}

new Worker('orders', charge, workerOptions)
