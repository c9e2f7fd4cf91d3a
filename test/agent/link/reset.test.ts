/** Only a reset keeps the kernel from delivering a write that has already failed. This depends on Node.js and grpc-js. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { AgentLink, LinkLost, LinkService } from '../../../src/agent/link/index.ts'
import { linkLimits } from '../../../src/agent/link/limits.ts'
import { emptyReply } from '../../../src/api/replies.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { credentialsOf, TestAuthority, TestCertificates } from '../../rpc/secured.ts'
import { eventually } from '../../support/eventually.ts'

const host = '127.0.11.10'
const settings = new TestAuthority('ca').settingsFor('server.dc1.consul')

/** A server behind a relay that can fall silent, and that tells how the caller ended its connection. */
async function relayedServer(hasTls: boolean) {
  const server = new Server()
  new LinkService(async () => emptyReply, 'dc1').addTo(server)
  const pair = {
    private_key: Buffer.from(settings.key ?? ''),
    cert_chain: Buffer.from(settings.certificate ?? ''),
  }
  const security = hasTls ? ServerCredentials.createSsl(null, [pair]) : ServerCredentials.createInsecure()
  const port = await promisify(server.bindAsync.bind(server))(`${host}:0`, security)
  const state = { isSilent: false, droppedBytes: 0, ending: '' }
  const relay = createServer((near) => {
    const far = connect(port, host).on('error', () => {})
    near.on('data', (bytes: Buffer) =>
      state.isSilent ? (state.droppedBytes += bytes.length) : far.write(bytes),
    )
    far.on('data', (bytes) => state.isSilent || near.write(bytes))
    near.on('end', () => (state.ending ||= 'FIN')).on('error', () => (state.ending ||= 'RST'))
    near.on('close', () => far.destroy())
  })
  await once(relay.listen(0, host), 'listening')
  onTestFinished(() => {
    server.forceShutdown()
    relay.close()
  })
  return { address: `${host}:${(relay.address() as AddressInfo).port}`, state }
}

test.each([
  { cause: 'hangUp', hasTls: false, ending: 'RST' },
  { cause: 'hangUp', hasTls: true, ending: 'RST' },
  { cause: 'keepalive', hasTls: false, ending: 'RST' },
  { cause: 'keepalive', hasTls: true, ending: 'RST' },
  { cause: 'close', hasTls: false, ending: 'FIN' },
  { cause: 'close', hasTls: true, ending: 'FIN' },
])('$cause ends a connection with $ending; TLS: $hasTls', async ({ cause, hasTls, ending }) => {
  const { address, state } = await relayedServer(hasTls)
  const credentials = credentialsOf({ tls: new TestCertificates(hasTls ? settings : undefined) })
  const quick = cause === 'keepalive' && { pingMs: 50, pingTimeoutMs: 1_000 }
  const link = new AgentLink(
    { log: silentLogger, datacenter: 'dc1', credentials },
    { ...linkLimits, ...quick },
  )
  onTestFinished(() => link.close())
  await eventually('the link is open', () => link.request(address, apiRequest('GET', '/a')))
  Object.assign(state, { isSilent: true, ending: '' })
  const request = { ...apiRequest('PUT', '/a'), body: Buffer.alloc(1_000) }
  const outcome = link.request(address, request).catch((error: unknown) => error)
  await eventually('the write is on its way', () => state.droppedBytes > 1_000)
  if (cause === 'hangUp') link.hangUp(address, 'dc1')
  if (cause === 'close') link.close()
  expect(await outcome).toBeInstanceOf(LinkLost)
  await eventually('the connection ends', () => state.ending !== '')
  expect(state.ending).toBe(ending)
})
