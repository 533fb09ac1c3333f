// Removes two pauses that only a mock on the same machine causes. The n8n of a drill preloads it.
'use strict';
const { createRequire } = require('node:module');
const net = require('node:net');

// Without this, each email waits 40 ms for an acknowledgement.
/** @type {(this: net.Socket, ...args: any[]) => net.Socket} */
const connect = net.Socket.prototype.connect;
/** @type {typeof connect} */
net.Socket.prototype.connect = function (...args) {
  this.setNoDelay(true);
  return connect.apply(this, args);
};

// Node 24.24 drops a socket that has unread bytes when it gets its request, although they may be the reply to its TLS handshake.
// With this, the proxy need not hold that reply back.
try {
  /** @type {{hasPendingRead?: (socket: {secureConnecting?: boolean}) => boolean}} */
  const agent = createRequire(__filename)('_http_agent');
  const { hasPendingRead } = agent;
  if (hasPendingRead) agent.hasPendingRead = (socket) => !socket.secureConnecting && hasPendingRead(socket);
} catch {
  // A Node without this module has no such check.
}
