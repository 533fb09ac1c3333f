// A BullMQ worker that charges orders.
import { Worker } from 'bullmq'
import Stripe from 'stripe'
import { workerOptions } from './queue.js'

const stripe = new Stripe('sk_test_123')

/** @param {{ data: { order: string } }} job */
async function charge({ data: { order } }) {
  // The flaw: the SDK makes a new idempotency key for each call, so a job that runs again charges again.
  await stripe.charges.create({ amount: 1099, currency: 'usd', source: 'tok_visa', metadata: { order } })
}

new Worker('orders', charge, workerOptions)
