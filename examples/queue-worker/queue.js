// What the workers and enqueue.js share.
export const connection = { path: process.env.REDIS_SOCKET }

// BullMQ notices a dead worker after 30 seconds by default. A drill needs that sooner.
export const workerOptions = { connection, concurrency: 20, lockDuration: 2000, stalledInterval: 1000 }
