/** The server port, with its real TLS gate and link. */
import { Server } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { AgentLink } from '../../src/agent/link/index.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import { Shutdown } from '../../src/base/shutdown.ts'
import { streamOptions } from '../../src/rpc/outgoing-stream.ts'
import { openServerPort } from '../../src/server/port.ts'
import { ask, reply, requestFor } from '../agent/link/link-world.ts'
import { configOf } from '../features/docker/world.ts'
import { credentialsOf, TestAuthority, TestCertificates } from '../rpc/secured.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { newStore } from '../support/new-store.ts'
import { settle } from '../support/settle.ts'

const authority = new TestAuthority('agents')
const newCertificate = () => authority.settingsFor('server.dc1.consul')

async function connectedAgent(bindHost: string) {
  const [clock, shutdown, tls] = [new ManualClock(), new Shutdown(), new TestCertificates(newCertificate())]
  const certificates = { expiresMs: Infinity }
  const config = { ...configOf(''), bindHost }
  const parts = {
    config,
    tools: { clock, log },
    network: { credentials: credentialsOf({ tls }), certificates, servers: { all: () => [] } },
    grpc: new Server(streamOptions),
    raft: { status: () => ({ configuration: { servers: [] } }) },
    registry: { state: newStore() },
    answer: async () => reply('ok'),
  }
  onTestFinished(() => shutdown.run())
  await openServerPort(parts as never, shutdown)
  const credentials = credentialsOf({ tls: new TestCertificates(authority.settingsFor('client.dc1.consul')) })
  const link = new AgentLink({ log, datacenter: 'dc1', credentials })
  onTestFinished(() => link.close())
  const address = `${bindHost}:${config.ports.server}`
  /** The server's wish arrives with a reply, and the agent follows it at its next review. */
  const reconnects = async (): Promise<boolean> => {
    await ask(link, address, requestFor('/'))
    const before = link.connectionId(address)
    await link.reconnectIfAsked(address)
    return link.connectionId(address) !== before
  }
  expect(await reconnects()).toBe(false)
  return { tls, certificates, clock, reconnects }
}

test('new certificates make a server ask for new connections', async () => {
  const { tls, reconnects } = await connectedAgent('127.0.89.21')
  tls.set(newCertificate())
  expect([await reconnects(), await reconnects()]).toEqual([true, false])
})

test('a server asks once for new connections when its certificate has expired', async () => {
  const { certificates, clock, reconnects } = await connectedAgent('127.0.89.22')
  const reconnectsLater = async () => {
    clock.advance(10_000)
    await settle()
    return reconnects()
  }
  expect(await reconnectsLater()).toBe(false)
  certificates.expiresMs = 0
  expect([await reconnectsLater(), await reconnectsLater()]).toEqual([true, false])
})
