// Calls a tool of an MCP server with the SDK that n8n has installed, in a session of its own, and prints the result.
//
//   node mcp-client.mjs N8N URL TOOL ARGUMENTS

import { createRequire } from 'node:module'

const [n8n, url, name, values] = process.argv.slice(2)
const require = createRequire(n8n)
const { Client } = require('@modelcontextprotocol/sdk/client/index.js')
const { StreamableHTTPClientTransport } = require('@modelcontextprotocol/sdk/client/streamableHttp.js')

const client = new Client({ name: 'test', version: '1' })
await client.connect(new StreamableHTTPClientTransport(new URL(url)))
console.log(JSON.stringify(await client.callTool({ name, arguments: JSON.parse(values) })))
await client.close()
