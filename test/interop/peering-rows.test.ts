/** Holds generated instances against a real Consul peer. `test/features/peering/consul-rules.test.ts` has each rule for CI. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { becomes, send } from '../e2e/namespaces/world.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { outputOf } from './program.ts'

const isCurrent = (await outputOf('consul', ['version'])).startsWith('Consul v1.22.')

const names = ['mail', 'shop', 'web']
const nodeIds = ['', '0123ABCD-0000-0000-0000-00000000000f', '01234567-0000-0000-0000-0000000000--']
const metadata: readonly Record<string, string>[] = [
  {},
  { ['k'.repeat(128)]: 'é'.repeat(256) },
  { 'app.version': '2' },
  { 'consul-role': 'x' },
  { '': 'x' },
  { ['k'.repeat(129)]: 'x' },
  { wide: 'é'.repeat(257) },
  { half: '\uD800' },
  Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`k${at}`, 'x'])),
]

interface Row {
  readonly Node: { readonly Node: string }
  readonly Service: {
    readonly ID: string
    readonly Port: number
    readonly Meta: Record<string, string> | null
  }
  readonly Checks: readonly { readonly Status: string }[]
}

describe.runIf(isCurrent)('what a Consul peer stores', { timeout: 240_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-interop-'))
  let [ours, consul] = [] as unknown as [AgentProcess, AgentProcess]

  async function ask(agent: AgentProcess, line: string, body?: object) {
    const { status, text, json } = await send(agent, line, body)
    expect(status, `${line}: ${text}`).toBe(200)
    return json
  }

  async function peer(PeerName: string, dialer: AgentProcess, Exports: readonly string[]): Promise<void> {
    const acceptor = dialer === ours ? consul : ours
    const token = await eventually('a token', () => ask(acceptor, 'POST /v1/peering/token', { PeerName }))
    // A new Consul server issues tokens before it has its own certificate.
    await eventually('a peering', () => ask(dialer, 'POST /v1/peering/establish', { PeerName, ...token }))
    await ask(ours, `PUT /v1/peering/${PeerName}`, { Exports })
  }

  const rowsAt = (agent: AgentProcess, target: string): Promise<Row[]> =>
    ask(agent, `GET /v1/health/service/${target}`)

  async function summary(agent: AgentProcess, query = ''): Promise<string[]> {
    const rows = (await Promise.all(names.map((name) => rowsAt(agent, name + query)))).flat()
    const lines = rows.map(({ Node, Service: { ID, Port, Meta }, Checks }) =>
      [Node.Node.toLowerCase(), ID, Port, Meta?.['round'], Checks[0]?.Status].join(' '),
    )
    return lines.toSorted()
  }

  beforeAll(async () => {
    const net = await claimNet()
    const flags = ['-server', '-bootstrap-expect=1', '-datacenter=far', `-data-dir=${folder}`]
    ours = new AgentProcess(`${net}.1`, 'near', ['-dev'])
    consul = new ConsulProcess(`${net}.2`, 'far', flags)
    await Promise.all([ours.start(), consul.start()])
  }, 120_000)

  afterAll(async () => {
    await Promise.all([ours.kill(), consul.kill()])
    rmSync(folder, { recursive: true, force: true })
  })

  test('it follows every change, whatever the metadata, the node IDs and the spellings are', async () => {
    const random = seededRandom(1)
    const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T
    const spelled = (name: string): string => pick([name, name, name.toUpperCase()])
    await peer('rows', ours, names)
    for (let round = 1; round <= 300; round++) {
      const [name, host] = [pick(names), random.below(nodeIds.length)]
      const [Node, ID] = [spelled(`host-${host}`), spelled(`${name}-${random.below(2)}`)]
      const isRemoval = random.below(4) === 0
      const other = ID === ID.toLowerCase() ? ID.toUpperCase() : ID.toLowerCase()
      for (const ServiceID of isRemoval ? [ID, other] : [other])
        await ask(ours, 'PUT /v1/catalog/deregister', { Node, ServiceID })
      const Meta = { round: String(round), ...pick(metadata) }
      if (!isRemoval)
        await ask(ours, 'PUT /v1/catalog/register', {
          ID: nodeIds[host],
          Node,
          Address: `192.0.2.${host}`,
          NodeMeta: metadata[host + 1],
          Service: { ID, Service: spelled(name), Port: round, Meta, Tags: [pick(['', 'a b', '\uDC00'])] },
          Check: { CheckID: ID, Name: ID, ServiceID: ID, Status: pick(['passing', 'warning', 'critical']) },
        })
      if (round % 5 === 0)
        await ask(ours, 'PUT /v1/peering/rows', { Exports: [...names.map(spelled), `s${round}`] })
      await becomes(() => summary(consul, '?peer=rows'), await summary(ours))
    }
  })

  test('weight 0 becomes 1', async () => {
    const Service = { Service: 'canary', Weights: { Passing: 0, Warning: 5 } }
    await ask(ours, 'PUT /v1/catalog/register', { Node: 'canary', Address: '192.0.2.9', Service })
    await peer('weights', ours, ['canary'])
    const weights = async (agent: AgentProcess, query = '') =>
      (await ask(agent, `GET /v1/health/service/canary${query}`))[0]?.Service.Weights
    expect(await weights(ours)).toEqual(Service.Weights)
    await becomes(() => weights(consul, '?peer=weights'), { Passing: 1, Warning: 1 })
  })

  test('an instance that an override sets to weight 0 is not passing there, until it is the last', async () => {
    for (const Node of ['stable', 'trial'])
      await ask(ours, 'PUT /v1/catalog/register', {
        Node,
        Address: '192.0.2.9',
        Service: { Service: 'shop' },
      })
    await ask(ours, 'PUT /v1/catalog/override', { Node: 'trial', ServiceID: 'shop', Weights: { Passing: 0 } })
    await peer('rollback', ours, ['shop'])
    const passing = async () =>
      (await ask(consul, 'GET /v1/health/service/shop?passing&peer=rollback')).map(
        ({ Node }: { Node: { Node: string } }) => Node.Node,
      )
    await becomes(passing, ['stable'])
    await ask(ours, 'PUT /v1/catalog/deregister', { Node: 'stable' })
    await becomes(passing, ['trial'])
  })

  test.each(['we-dial', 'we-accept'])('a deletion reaches it during a large import: %s', async (name) => {
    await ask(ours, 'PUT /v1/catalog/register', { Node: 'large', Address: '192.0.2.10' })
    const services = Array.from({ length: 60 }, (_, at) => `large-${at}`)
    for (const Service of services) {
      const operations = Array.from({ length: 50 }, (_, at) => ({
        Service: { Verb: 'set', Node: 'large', Service: { ID: `${Service}-${at}`, Service } },
      }))
      await ask(ours, 'PUT /v1/txn', operations)
    }
    await peer(name, name === 'we-dial' ? ours : consul, services)
    await eventually(
      'the import begins',
      async () => (await rowsAt(consul, `large-0?peer=${name}`)).length > 0,
    )
    await ask(ours, `DELETE /v1/peering/${name}`)
    await becomes(async () => (await ask(consul, `GET /v1/peering/${name}`)).State, 'TERMINATED')
    await becomes(() => rowsAt(consul, `large-0?peer=${name}`), [])
  })
})
