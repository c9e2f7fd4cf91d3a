import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { readChain } from '../../../../src/features/mesh/chain/chain.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { SidecarState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { SavedChains, savedChainsMax } from '../../../../src/features/mesh/xds/saved-chains.ts'
import { eventually } from '../../../support/eventually.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, idOf, rowJson, trustDomain } from '../watch/fake-agent.ts'

const chainTo = (datacenter: string): object => chainJson('db', { service: 'db', datacenter })
const token = 'the-secret'

let folder: string
let agent: FakeAgent
let last: object | undefined
let stop: () => Promise<void>

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-chains-'))
  stop = async () => {}
  agent = new FakeAgent()
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] })
  agent.set('/v1/agent/connect/ca/leaf/web', { Service: 'web', CertPEM: 'web' })
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  const headers = { [defaultPolicyHeader]: 'allow' }
  agent.set('/v1/connect/intentions/match?by=destination&name=web', { web: [] }, { headers })
  const Proxy = { DestinationServiceName: 'web', Upstreams: [{ DestinationName: 'db', LocalBindPort: 9000 }] }
  agent.set('/v1/agent/service/proxy', {
    ID: 'proxy',
    Service: 'proxy',
    Kind: 'connect-proxy',
    Datacenter: 'dc1',
    Port: 1,
    Proxy,
  })
  agent.set('/v1/discovery-chain/db', chainTo('dc1'))
  agent.set('/v1/health/connect/db', [rowJson(1)])
})

afterEach(async () => {
  await stop()
  rmSync(folder, { recursive: true })
})

const savedTexts = (): string[] =>
  readdirSync(join(folder, 'proxy-chains')).map((name) =>
    readFileSync(join(folder, 'proxy-chains', name), 'utf8'),
  )

describe.each(['a proxy', 'a gRPC channel'])('%s', (kind) => {
  /** Replaces the agent. The result waits until the upstream has these ports. */
  async function restart(): Promise<(ports: number[], heldBack: string[]) => Promise<unknown>> {
    await stop()
    const [saved, clock, cancellation] = [
      new SavedChains(folder, silentLogger),
      new ManualClock(),
      new Cancellation(),
    ]
    await saved.load()
    const watch = createMeshWatch({
      handler: agent.handler,
      log: silentLogger,
      clock,
      keptChainsOf: (owner) => saved.of(owner),
    })
    last = undefined
    const follow = async (): Promise<void> => {
      const states =
        kind === 'a proxy'
          ? watch.watchProxy({ proxy: 'proxy', token, cancellation })
          : watch.watchUpstream({ name: 'db', instances: 'connect', token, cancellation })
      for await (const state of states) {
        const upstream = 'targets' in state ? state : (state as SidecarState).upstreams[0]?.state
        const endpoints = [...(upstream?.targets.values() ?? [])].flatMap((each) => each.endpoints)
        last = {
          ports: endpoints.map(({ port }) => port),
          heldBack: (state.heldBack ?? []).map(({ service }) => service),
        }
      }
    }
    const following = follow()
    stop = async () => {
      cancellation.cancel()
      await following
      await saved.idle()
    }
    return (ports, heldBack) =>
      eventually('the upstream has these ports', () => {
        clock.advance(1_000)
        expect(last).toEqual({ ports, heldBack })
        return true
      })
  }

  async function holdBack(): Promise<void> {
    const has = await restart()
    await has([1], [])
    expect(savedTexts()).toEqual([])
    agent.set('/v1/discovery-chain/db', chainTo('dc2'))
    await has([1], ['db'])
  }

  test('follows its previous chain after a restart, until the new one can be read', async () => {
    await holdBack()
    const has = await restart()
    await has([1], ['db'])
    expect(savedTexts()).toEqual([expect.not.stringContaining(token)])
    agent.set('/v1/health/connect/db', [rowJson(2)])
    await has([2], ['db'])
    agent.set('/v1/health/connect/db?dc=dc2', [rowJson(3)])
    await has([3], [])
    await stop()
    expect(savedTexts()).toEqual([])
  })

  test('lets a route that its token may not read fail alone, but not replace all others', async () => {
    const has = await restart()
    await has([1], [])
    const [admin, next] = [{ service: 'admin' }, { service: 'next' }]
    agent.set('/v1/health/connect/admin', 'Permission denied', { status: 403 })
    agent.set('/v1/health/connect/next', [rowJson(2)])
    agent.set('/v1/discovery-chain/db', chainJson('db', admin))
    await has([1], ['db'])
    const { Chain } = chainJson('db', admin, next) as { Chain: object }
    const ids = [admin, next].map(idOf)
    const resolvers = Object.fromEntries(
      ids.map((Target) => [Target, { Type: 'resolver', Resolver: { Target } }]),
    )
    const start = { Type: 'splitter', Splits: ids.map((NextNode) => ({ Weight: 50, NextNode })) }
    agent.set('/v1/discovery-chain/db', { Chain: { ...Chain, Nodes: { start, ...resolvers } } })
    await has([2], [])
  })

  test('keeps it through a second chain that cannot be read', async () => {
    await holdBack()
    let has = await restart()
    await has([1], ['db'])
    const before = savedTexts()
    agent.set('/v1/discovery-chain/db', chainTo('dc3'))
    await eventually('it is saved', () => has([1], ['db']).then(() => savedTexts().join() !== before.join()))
    has = await restart()
    await has([1], ['db'])
  })

  test('does not get it while the new chain may still be read in time', async () => {
    await holdBack()
    await restart()
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate).then(untilTurn)
    expect(last).toBeUndefined()
  })

  test.each([
    { old: 'unreadable', near: [2], ports: [2], heldBack: [] },
    { old: 'empty', near: [2], ports: [2], heldBack: [] },
    { old: 'unreadable', near: [], ports: [], heldBack: ['db'] },
  ])('gives it up only for healthy instances: $old against $near', async ({ old, near, ports, heldBack }) => {
    const resolverFor = (name: string) => ({ Type: 'resolver', Resolver: { Target: name } })
    const { Chain } = chainJson('db', { service: 'near' }, { service: 'far' }) as { Chain: object }
    const Nodes = {
      start: resolverFor(idOf({ service: 'near' })),
      other: resolverFor(idOf({ service: 'far' })),
    }
    agent.set(
      '/v1/health/connect/near',
      near.map((port) => rowJson(port)),
    )
    let has = await restart()
    await has([1], [])
    agent.set('/v1/discovery-chain/db', { Chain: { ...Chain, Nodes } })
    await has([1], ['db'])
    await stop()
    agent.set('/v1/health/connect/db', [], { status: old === 'empty' ? 200 : 500 })
    has = await restart()
    await has(ports, heldBack)
  })

  test('does not use it in place of a chain that was written while it was away', async () => {
    await holdBack()
    await stop()
    agent.set('/v1/discovery-chain/db', chainTo('dc3'))
    const has = await restart()
    await has([], [])
    await stop()
    expect(savedTexts()).toEqual([])
  })
})

test('at the limit, only records that no watch has used are evicted', async () => {
  const [wanted, kept] = [readChain(chainTo('dc2')), readChain(chainTo('dc1'))]
  const before = new SavedChains(folder, silentLogger)
  await before.load()
  for (const owner of ['gone', 'back']) before.of(owner).set(wanted, kept)
  await before.idle()
  const saved = new SavedChains(folder, silentLogger)
  await saved.load()
  saved.of('back').get(wanted)
  const owners = Array.from({ length: savedChainsMax }, (_, at) => String(at))
  for (const owner of owners) saved.of(owner).set(wanted, kept)
  const lost = ['gone', 'back', ...owners].filter((owner) => !saved.of(owner).get(wanted))
  expect(lost).toEqual(['gone', owners.at(-1)])
  // They are deleted before they are written.
  for (const owner of owners) saved.of(owner).delete(wanted)
  await saved.idle()
  expect(savedTexts()).toHaveLength(1)
})

test('a record follows the chain in effect, if the same chain is held back again', () => {
  const [wanted, older, newer] = ['dc2', 'dc1', 'dc3'].map((each) => readChain(chainTo(each)))
  const chains = new SavedChains(undefined, silentLogger).of('proxy')
  for (const kept of [older, newer]) chains.set(wanted!, kept!)
  expect(chains.get(wanted!)).toBe(newer)
})

test('a directory that cannot be read is reported, and stops nothing', async () => {
  writeFileSync(join(folder, 'proxy-chains'), '')
  const warnings: string[] = []
  await new SavedChains(folder, { ...silentLogger, warn: (text) => void warnings.push(text) }).load()
  expect(warnings).toEqual([expect.stringContaining('cannot read the saved discovery chains')])
})
