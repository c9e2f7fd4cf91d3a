/** On a slow link, a part of a message must count as a sign of life. This depends on Node.js and grpc-js. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { promisify } from 'node:util'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AcknowledgingSink } from '../../../src/agent/link/acknowledgements.ts'
import { AgentLink, LinkService } from '../../../src/agent/link/index.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { agentMessages, serverOptions } from '../../../src/rpc/incoming/server-options.ts'
import { eventually } from '../../support/eventually.ts'

const host = '127.0.11.9'
const large = Buffer.alloc(500_000)

function manualTime() {
  const now = performance.now.bind(performance)
  const time = { aheadMs: 0 }
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + time.aheadMs)
  onTestFinished(() => spy.mockRestore())
  return time
}

/** A server behind a relay that passes only the first 20 kB in each direction. */
async function stallingServer(): Promise<string> {
  const server = new Server(serverOptions(agentMessages))
  new LinkService(
    async ({ path, body }) => ({ status: 200, headers: {}, body: path === '/large' ? large : body }),
    'dc1',
  ).addTo(server)
  const port = await promisify(server.bindAsync.bind(server))(`${host}:0`, ServerCredentials.createInsecure())
  const sockets: Socket[] = []
  const carry = (from: Socket, to: Socket) => {
    let leftBytes = 20_000
    sockets.push(from.on('error', () => {}))
    from.on('data', (chunk: Buffer) => {
      if (leftBytes > 0) to.write(chunk.subarray(0, leftBytes))
      leftBytes -= chunk.length
    })
  }
  const relay = createServer((near) => {
    const far = connect(port, host)
    carry(near, far)
    carry(far, near)
  })
  await once(relay.listen(0, host), 'listening')
  onTestFinished(() => {
    server.forceShutdown()
    relay.close()
    for (const socket of sockets) socket.destroy()
  })
  return `${host}:${(relay.address() as AddressInfo).port}`
}

test.each([
  ['download', apiRequest('GET', '/large')],
  ['upload', { ...apiRequest('PUT', '/a'), body: large }],
])('the start of a large %s is a sign of life', async (_, request) => {
  const [address, time] = [await stallingServer(), manualTime()]
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: plainText })
  onTestFinished(() => link.close())
  await eventually('the link is open', () => link.request(address, apiRequest('GET', '/a')))
  const before = link.arrivalsFrom(address)
  time.aheadMs += 100
  link.request(address, request).catch(() => {})
  await eventually('something arrives', async () => link.arrivalsFrom(address) > before)
})

test('acknowledgements are rare, and do not pile up for an agent that does not read', () => {
  const now = vi.spyOn(performance, 'now')
  onTestFinished(() => now.mockRestore())
  const written: ((() => void) | undefined)[] = []
  const sink = new AcknowledgingSink({ write: (_, done) => written.push(done) > 0, once() {} })
  const sentAfter = (atMs: number, bytes: number) => {
    now.mockReturnValue(atMs)
    sink.noteReceived(bytes)
    return written.length
  }
  expect([sentAfter(0, 3_000), sentAfter(0, 3_000)]).toEqual([0, 1])
  written[0]?.()
  expect([sentAfter(99, 9_000), sentAfter(100, 1), sentAfter(900, 9_000)]).toEqual([1, 2, 2])
})
