// Charges an order in a BullMQ job.
//
//   node worker.cjs work             runs the worker
//   node worker.cjs enqueue ORDER    adds the job and exits
//
// QUEUE_PORT is Redis's port. KEYED=1 sends an idempotency key, and SHORT_TIMERS=1 sets the timers for a drill.
const { Queue, Worker } = require('bullmq')

const { env } = process
const connection = { host: '127.0.0.1', port: Number(env.QUEUE_PORT) }
// By default, both are 30 seconds.
const timers = env.SHORT_TIMERS ? { lockDuration: 2000, stalledInterval: 1000 } : {}

function work() {
  // Stripe's SDK ignores HTTPS_PROXY, so the script in NODE_OPTIONS is needed too.
  if (!env.ACKDROP_URL || env.HTTPS_PROXY !== env.ACKDROP_URL || !env.NODE_OPTIONS?.includes('node.cjs')) {
    console.error("ackdrop's variables are missing: start this worker with `ackdrop env`")
    process.exit(1)
  }
  const stripe = require('stripe')('sk_test_queues')
  const charge = async ({ data: { order } }) => {
    const key = env.KEYED ? { idempotencyKey: `charge-${order}` } : undefined
    await stripe.charges.create({ amount: 1099, currency: 'usd', source: 'tok_visa', metadata: { order } }, key)
  }
  new Worker('orders', charge, { connection, concurrency: 20, ...timers })
}

async function enqueue(order) {
  const queue = new Queue('orders', { connection })
  // The job id drops a second event of this order, as long as the finished job is kept.
  await queue.add('charge', { order }, { jobId: `order-${order}`, attempts: 5, backoff: { type: 'fixed', delay: 500 } })
  await queue.close()
}

const [command, order] = process.argv.slice(2)
const commands = { work, enqueue }
commands[command](order)
