/** Three servers of ours and three of Consul, peered in both roles. `consul-messages.test.ts` replays Consul in CI. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { send } from '../e2e/namespaces/world.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { ConsulProcess } from './consul-process.ts'
import { outputOf } from './program.ts'

const isCurrent = (await outputOf('consul', ['version'])).startsWith('Consul v1.22.')
const services = 500
/** Consul waits up to 64 s before it dials again, and may first dial the dead server. */
const patienceMs = 240_000

describe.runIf(isCurrent)('peering with Consul', { timeout: 2 * patienceMs }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-interop-'))
  let cluster: TestCluster
  const sides = { ours: [] as AgentProcess[], consul: [] as AgentProcess[] }
  const ask = (side: keyof typeof sides, line: string, body?: object) =>
    eventually(line, async () => {
      const reply = await send(sides[side][0] as AgentProcess, line, body)
      return reply.status === 200 && reply
    })
  const directions = [
    ['ours', 'consul'],
    ['consul', 'ours'],
  ] as const

  /** Each side exports its services over both peerings, with `Port` as their version. */
  async function exchange(Port: number): Promise<void> {
    const operations = Array.from({ length: services }, (_, at) => ({
      Service: { Verb: 'set', Node: 'host', Service: { ID: `s${at}`, Service: `s${at}`, Port } },
    }))
    for (const [side] of directions)
      for (let at = 0; at < services; at += 50) await ask(side, 'PUT /v1/txn', operations.slice(at, at + 50))
    for (const [side] of directions)
      for (const peer of ['we-dial', 'we-accept'])
        for (let at = 0; at < services; at++) {
          const target = `/v1/health/service/s${at}?peer=${peer}`
          const hasArrived = async () => (await ask(side, `GET ${target}`)).json[0]?.Service.Port === Port
          await eventually(`${side} has ${target}`, hasArrived, patienceMs)
        }
  }

  beforeAll(async () => {
    const net = await claimNet()
    cluster = new TestCluster(net)
    sides.ours = [...cluster.servers]
    sides.consul = [11, 12, 13].map((number) => {
      const flags = [
        '-server',
        '-bootstrap-expect=3',
        `-retry-join=${net}.11`,
        '-retry-interval=1s',
        '-datacenter=far',
      ]
      return new ConsulProcess(`${net}.${number}`, `far-${number}`, [
        ...flags,
        `-data-dir=${join(folder, String(number))}`,
      ])
    })
    await Promise.all([cluster.start(), ...sides.consul.map((server) => server.start())])
  }, patienceMs)

  afterAll(async () => {
    await Promise.all([cluster.stop(), ...sides.consul.map((server) => server.kill())])
    rmSync(folder, { recursive: true, force: true })
  })

  test('500 services pass each way, whoever dials', async () => {
    for (const [dialer, acceptor] of directions) {
      const PeerName = dialer === 'ours' ? 'we-dial' : 'we-accept'
      const { json } = await ask(acceptor, 'POST /v1/peering/token', { PeerName })
      await ask(dialer, 'POST /v1/peering/establish', { PeerName, ...json })
      await ask(dialer, 'PUT /v1/catalog/register', { Node: 'host', Address: '10.0.0.1' })
      const Services = [{ Name: '*', Consumers: [{ Peer: 'we-dial' }, { Peer: 'we-accept' }] }]
      await ask(dialer, 'PUT /v1/config', { Kind: 'exported-services', Name: 'default', Services })
    }
    await exchange(1)
    expect((await ask('ours', 'GET /v1/internal/conditions')).text).not.toContain('peering-')
  })

  test.each(['ours', 'consul'] as const)('they flow again after the leader of %s is killed', async (side) => {
    const address = (await ask(side, 'GET /v1/status/leader')).json as string
    await sides[side].find(({ host }) => address === `${host}:8300`)?.kill()
    sides[side] = sides[side].filter(({ host }) => address !== `${host}:8300`)
    expect(sides[side]).toHaveLength(2)
    await exchange(side === 'ours' ? 2 : 3)
  })
})
