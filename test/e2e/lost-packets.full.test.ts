/** A leader whose heartbeats arrive and whose entries do not. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-packets-'))
const seenAs = (number: number): string => `${net}.${10 + number}`
const servers = [1, 2, 3].map(
  (number) =>
    new AgentProcess(`${net}.${number}`, `server-${number}`, [
      '-server',
      '-bootstrap-expect=3',
      `-data-dir=${join(folder, String(number))}`,
      ...['advertise', 'serf-lan-bind', 'serf-wan-bind'].map((flag) => `-${flag}=${seenAs(number)}`),
      '-hcl=performance { raft_multiplier = 5, rpc_hold_timeout = "60s" }',
      `-retry-join=${seenAs(1)}`,
    ]),
)
const sockets = new Set<Socket>()
const stuck = new Set<Socket>()
/** Each test has its own, because an agent goes on trying the write of the last one. */
let tooLarge = randomUUID()
const dataFrame = 0

/** Splits what a client of HTTP/2 sends into its preface and its frames. */
function onFrames(socket: Socket, take: (frame: Buffer) => void): void {
  let rest = Buffer.alloc(0)
  let isFirst = true
  const nextBytes = (): number => (isFirst ? 24 : rest.length < 3 ? Infinity : 9 + rest.readUIntBE(0, 3))
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk])
    for (let bytes = nextBytes(); rest.length >= bytes; bytes = nextBytes()) {
      take(rest.subarray(0, bytes))
      rest = rest.subarray(bytes)
      isFirst = false
    }
  })
}

/**
 * As behind a wrong MTU, a connection carries no more data from the first packet with this value on. Pings pass, since a
 * connection that breaks after some seconds would cause an election by chance.
 */
const proxies = servers.map(({ host }) =>
  createServer({ noDelay: true }, (near) => {
    const far = connect({ host, port: 8300, noDelay: true })
    for (const socket of [near, far]) {
      sockets.add(socket)
      socket.on('error', () => {}).on('close', () => [near, far].map((each) => each.destroy()))
    }
    onFrames(near, (frame) => {
      if (frame.includes(tooLarge)) stuck.add(near)
      if (!stuck.has(near) || frame[3] !== dataFrame) far.write(frame)
    })
    far.pipe(near)
  }),
)

beforeAll(async () => {
  await Promise.all(proxies.map((proxy, at) => once(proxy.listen(8300, seenAs(at + 1)), 'listening')))
  await Promise.all(servers.map((server) => server.start()))
})

afterAll(async () => {
  await Promise.all(servers.map((server) => server.kill()))
  for (const proxy of proxies) proxy.close()
  for (const socket of sockets) socket.destroy()
  rmSync(folder, { recursive: true, force: true })
})

const health = async (server: AgentProcess): Promise<number> =>
  (await server.api.request('GET', '/v1/operator/autopilot/health')).status

/** Resolves with the leader, once the streams with its entries are stuck. */
async function blockedLeader(): Promise<AgentProcess> {
  onTestFailed(() => console.log(servers.map(({ output }) => output).join('\n---\n')))
  tooLarge = randomUUID()
  for (const socket of stuck) socket.destroy()
  stuck.clear()
  const leader = await eventually('three healthy voters', async () => {
    const { Servers } = await (servers[0] as AgentProcess).get<{
      Servers: { Name: string; Leader: boolean; Voter: boolean }[]
    }>('/v1/operator/autopilot/health')
    const name =
      Servers.filter(({ Voter }) => Voter).length === 3 && Servers.find(({ Leader }) => Leader)?.Name
    return servers.find((server) => server.name === name)
  })
  await leader.put('/v1/kv/small', 'passes')
  const [client, body] = [connect(8500, leader.host), tooLarge.repeat(120)]
  sockets.add(client.on('error', () => {}))
  client.write(
    `PUT /v1/kv/large HTTP/1.1\r\nHost: ${leader.host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  )
  await eventually('both streams are stuck', async () => stuck.size >= 2)
  client.resetAndDestroy()
  return leader
}

const others = (leader: AgentProcess): AgentProcess =>
  servers.find((server) => server !== leader) as AgentProcess

test('autopilot reports it, and another server takes over', async () => {
  const leader = await blockedLeader()
  const written = others(leader).put('/v1/kv/after', 'small')
  written.catch(() => {})
  await eventually('autopilot reports it', async () => (await health(leader)) === 429)
  expect(await written).toContain('true')
  expect(leader.output).toMatch(/asks one of them to take over; check the network/)
}, 120_000)

test('transfer-leader helps at once', async () => {
  const leader = await blockedLeader()
  const from = leader.output.length
  const { body } = await leader.api.request('POST', '/v1/operator/raft/transfer-leader')
  expect(body.toString()).toContain('true')
  expect(await others(leader).put('/v1/kv/after', 'transfer')).toContain('true')
  expect(leader.output.slice(from)).not.toContain('asks one of them to take over')
}, 120_000)
