/** The data of older releases with peerings, shared names and a mark for production, as `record-peering.ts` wrote it. */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { importTable } from '../../src/features/peering/state/imports.ts'
import { isAcceptor, isDialer, peeringTable } from '../../src/features/peering/state/peerings.ts'
import { becomes, dig, send } from '../e2e/namespaces/world.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { memoryFolder } from '../support/memory-folder.ts'
import {
  claimPeeredNet,
  importingHost,
  peeredAgents,
  register,
  routesOf,
  untilImported,
} from './record-peering.ts'
import { bytesOf, expectAnswers, jsonOf, releasesSince, replay, saved, unpackInto } from './recorded.ts'

afterAll(await claimPeeredNet())

type Role = keyof typeof peeredAgents

function newFolder(): string {
  const folder = memoryFolder('old-peerings-')
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

async function start(agent: AgentProcess): Promise<AgentProcess> {
  onTestFailed(() => console.log(agent.output))
  onTestFinished(async () => {
    await agent.kill()
  })
  await agent.start()
  return agent
}

async function startServer(role: Role, dataDir: string): Promise<AgentProcess> {
  const { host, flags } = peeredAgents[role]
  const server = await start(new AgentProcess(host, role, [...flags, `-data-dir=${dataDir}`]))
  await eventually('it leads', () => server.put('/v1/kv/first', '1'))
  await eventually('it has the newest level', async () => {
    const { Stats } = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
    return Stats.raft['format_level'] === String(newestLevel)
  })
  return server
}

const stateOf = async (server: AgentProcess, peer: string): Promise<string> =>
  (await server.get<{ State: string }>(`/v1/peering/${peer}`)).State

async function expectProduction(acceptor: AgentProcess): Promise<void> {
  expect(await send(acceptor, 'DELETE /v1/namespace/prod?force')).toMatchObject({
    text: expect.stringContaining('production'),
  })
  expect(await acceptor.get('/v1/namespace/prod')).toMatchObject({ Production: true })
}

describe.each(releasesSince('0.10.0'))('the peerings of %s', (release) => {
  const unpack = (name: string): string => unpackInto(newFolder(), release, name)

  test.for([
    ['acceptor', 'far', { accepts: ['spare', 'west'], dials: [] }],
    ['dialer', 'dc1', { accepts: [], dials: ['east'] }],
  ] as const)('of the %s have the same state after a snapshot and the log, bit for bit', async (row) => {
    const [role, datacenter, roles] = row
    const { index, state: expected } = await saved(release, role)
    const dataDir = unpack(role)
    expect(readdirSync(join(dataDir, 'raft/snapshots'))).not.toEqual([])
    let found: object | undefined
    const compare: Parameters<typeof replay>[1] = (entry, state) => {
      if (entry.index !== index) return
      const peerings = state.root.table(peeringTable).rows().all()
      const names = (has: typeof isAcceptor | typeof isDialer): string[] =>
        peerings.flatMap((each) => (has(each) ? [each.name] : [])).toSorted()
      found = {
        accepts: names(isAcceptor),
        dials: names(isDialer),
        hasImports: state.root.table(importTable).rows().all().length > 0,
        isSame: bytesOf(state).equals(expected),
      }
    }
    await replay(dataDir, compare, datacenter)
    expect(found).toEqual({ ...roles, hasImports: true, isSame: true })
  })

  test('keep a shared name at a client without servers', async () => {
    const flags = [`-data-dir=${unpack('importing-host')}`]
    const client = await start(new AgentProcess(importingHost, 'importing-host', flags))
    await expectAnswers(client, jsonOf(release, 'importing-host'))
    expect(await dig(client, 'mail.service.consul')).toBe('10.0.0.1')
  })

  test('keep their imports, and resume with their secrets', async () => {
    // Without its peer, the dialer can only have these from its own data.
    const dialer = await startServer('dialer', unpack('dialer'))
    await expectAnswers(dialer, jsonOf(release, 'dialer'))
    const acceptor = await startServer('acceptor', unpack('acceptor'))
    await expectAnswers(acceptor, jsonOf(release, 'acceptor'))
    await expectProduction(acceptor)

    for (const route of routesOf({ acceptor, dialer })) {
      await register(route, 4)
      await untilImported(route, [1, 4])
    }
    await becomes(
      () => Promise.all([stateOf(acceptor, 'west'), stateOf(dialer, 'east')]),
      ['ACTIVE', 'ACTIVE'],
    )

    await dialer.put('/v1/namespace', { Name: 'late' })
    const body = { PeerName: 'east', ...jsonOf<object>(release, 'unused-token') }
    expect(await send(dialer, 'POST /ns/late/v1/peering/establish', body)).toMatchObject({ status: 200 })
    await becomes(() => stateOf(acceptor, 'spare'), 'ACTIVE')
  })

  test('return from backups with their imports and lists, and a new token reconnects them', async () => {
    const restored = async (role: Role): Promise<AgentProcess> => {
      const server = await startServer(role, newFolder())
      const backup = readFileSync(join(import.meta.dirname, release, `${role}.snap`))
      expect(await send(server, 'PUT /v1/snapshot', backup)).toMatchObject({ status: 200 })
      await expectAnswers(server, jsonOf(release, role))
      return server
    }
    const [acceptor, dialer] = [await restored('acceptor'), await restored('dialer')]
    await expectProduction(acceptor)
    expect([await stateOf(acceptor, 'west'), await stateOf(dialer, 'east')]).toEqual(['FAILING', 'FAILING'])

    const { json } = await send(acceptor, 'POST /v1/peering/token', { PeerName: 'west' })
    const established = await send(dialer, 'POST /v1/peering/establish', { PeerName: 'east', ...json })
    expect(established).toMatchObject({ status: 200 })
    for (const route of routesOf({ acceptor, dialer }).filter(({ from, to }) => from !== to)) {
      await register(route, 4)
      await untilImported(route, [1, 4])
    }
  })
})
