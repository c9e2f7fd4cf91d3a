/** A host that gets another address while the agent is running. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import type { NetworkInterfaceInfo } from 'node:os'
import { afterEach, expect, test, vi } from 'vitest'
import { systemClock } from '../../../src/agent/system-clock.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { openBatch, type Batch } from '../../../src/dns/sockets/batch.ts'
import { UdpHosts } from '../../../src/dns/sockets/udp-hosts.ts'
import { eventually } from '../../support/eventually.ts'

const own = vi.hoisted((): string[] => ['127.0.0.1'])
vi.mock('node:os', async (original) => ({
  ...(await original<object>()),
  networkInterfaces: () => ({
    lo: own.map((address) => ({ address, family: 'IPv4' }) as NetworkInterfaceInfo),
  }),
}))

const endings: (() => unknown)[] = []
afterEach(async () => {
  for (const end of endings.splice(0).toReversed()) await end()
})

type Found = (error: null, address: string, family: number) => void

let nowMs: number

async function serveEverywhere(batch: Batch | undefined): Promise<UdpHosts> {
  own.splice(1)
  nowMs = 0
  const clock = { ...systemClock, nowMs: () => nowMs }
  const responder = {
    answer: (packet: Buffer) => Buffer.from(packet),
    answerLater: () => expect.unreachable(),
  }
  const hosts = new UdpHosts({ responder, clock, log: silentLogger, batch }, { host: '0.0.0.0', port: 8688 })
  endings.push(() => hosts.stop())
  await hosts.open()
  return hosts
}

const ways = [
  ['one by one', () => Promise.resolve(undefined)],
  ['many at a time', () => openBatch(silentLogger)],
] as const

test.each(ways)('replies come from an address that the host got later, %s', async (_way, open) => {
  const batch = await open()
  await serveEverywhere(batch)
  const client = createSocket('udp4')
  endings.push(() => client.close())
  client.bind(0, '127.0.0.1')
  const senderOfReply = async (): Promise<string> => {
    client.send('?', 8688, '127.0.87.9')
    const [, from] = (await once(client, 'message')) as [Buffer, { address: string }]
    return from.address
  }
  own.push('127.0.87.9')
  nowMs = 1_000
  expect(await senderOfReply()).toBe(batch ? '127.0.87.9' : '127.0.0.1')
  await eventually('the new address responds', async () => (await senderOfReply()) === '127.0.87.9')
})

test.runIf(process.platform === 'linux').each(ways)(
  'no other program can share the port while the agent opens it on another address, %s',
  async (_way, open) => {
    const hosts = await serveEverywhere(await open())
    own.push('127.0.87.9')
    const opened = hosts.open()
    const atOnce = (address: string, _options: unknown, found: Found): void => found(null, address, 4)
    const other = createSocket({ type: 'udp4', reuseAddr: true, lookup: atOnce as never })
    endings.push(() => other.close())
    const taken = once(other, 'listening')
    other.bind(8688, '127.0.0.1')
    await expect(taken).rejects.toThrow('EADDRINUSE')
    await opened
  },
)
