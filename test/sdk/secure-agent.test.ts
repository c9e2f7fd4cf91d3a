import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { createServer as createSecureServer, get } from 'node:https'
import { createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { secureServiceAgent } from '../../sdk/src/http/index.ts'
import { Client } from '../../sdk/src/index.ts'
import { cert, key } from '../agent/local/probes/certificate.ts'
import { aServer, hostA, listening } from '../net/http/servers.ts'
import { recordTypes, relayAhead } from '../support/fast-relay.ts'

const portOf = ({ address }: { readonly address: string }): number => Number(address.split(':')[1])

test('an instance may send its session tickets right after the handshake', async () => {
  const cart = await listening(createSecureServer({ cert, key }, (_, response) => response.end('well')))
  const relay = await listening(
    createServer((socket) => relayAhead(socket, hostA, portOf(cart), recordTypes.encrypted)),
  )
  const instance = {
    Node: { Node: 'a', Address: hostA },
    Service: { ID: 'x', Port: portOf(relay) },
    Checks: [],
  }
  const { url: address } = await aServer((response, { line }) => {
    if (line.includes('index=')) return
    response.writeHead(200, { 'X-Consul-Index': '5' })
    response.end(JSON.stringify(line.includes('/health/') ? [instance] : {}))
  })
  const client = new Client({ address, onProblem: () => {} })
  const agent = secureServiceAgent({ client, rejectUnauthorized: false })
  onTestFinished(() => agent.destroy())
  const [response] = (await once(get('https://cart.service.consul/', { agent }), 'response')) as [
    IncomingMessage,
  ]
  expect(await text(response)).toBe('well')
})
