// Adds the job for one order: node enqueue.js ORDER
import { Queue } from 'bullmq'
import { connection } from './queue.js'

const order = process.argv[2]
const queue = new Queue('orders', { connection })
// BullMQ drops a second job with the same id.
await queue.add('charge', { order }, { jobId: `order-${order}`, attempts: 5, backoff: { type: 'fixed', delay: 500 } })
await queue.close()
