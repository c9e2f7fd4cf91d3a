/** Data directories that older releases wrote, as `record.ts` made them: everything in them is still there. */
import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { openHomeFile } from '../../src/agent/membership/belonging/home-file.ts'
import { RegistrationFiles } from '../../src/agent/local/files/registration-files.ts'
import { newestLevel } from '../../src/domain/format-level.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { EntryType } from '../../src/raft/core/types.ts'
import { authorOf, type StateStore, timeOf } from '../../src/state/index.ts'
import { BlockReader } from '../../src/state/snapshot/blocks.ts'
import { FrameReader } from '../../src/state/snapshot/frames.ts'
import { blockKind, kinds } from '../../src/state/snapshot/snapshot-format.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { ifFull } from '../support/full.ts'
import { memoryFolder } from '../support/memory-folder.ts'
import { claimNet } from '../support/loopback-net.ts'
import { newStore } from '../support/new-store.ts'
import { lastRelease, lastReleaseLevel } from '../support/old-release.ts'
import { SimulatedEnvoy } from '../support/simulated-envoy.ts'
import { rootTable } from '../../src/features/mesh/ca/tables.ts'
import { definitionOf } from '../../src/features/cluster-services/expired-instances.ts'
import { expiredTable } from '../../src/features/cluster-services/expired-table.ts'
import { historyEntries, historyTimelines } from '../../src/features/history/tables.ts'
import { outageTable } from '../../src/features/notifications/tables.ts'
import { instanceTable } from '../../src/features/cluster-services/tables.ts'
import { overrideTable } from '../../src/features/overrides/table.ts'
import { silenceTable } from '../../src/features/notifications/silences/table.ts'
import { preparedQueries } from '../../src/features/queries/table.ts'
import { adoptionTable } from '../../src/features/adoptions/table.ts'
import { openYieldFile } from '../../src/server/raft-group/agreement/yield-file.ts'
import { adoptedCluster } from './record-level-11.ts'
import { portsOf, sidecarFlags } from './record-ports.ts'
import { bytesOf, expectAnswers, jsonOf, releasesSince, replay, saved, unpackInto } from './recorded.ts'

const net = await claimNet()

let folder: string
beforeEach(() => {
  folder = memoryFolder('old-data-')
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const unpack = (release: string, name: string): string => unpackInto(folder, release, name)

const releases = releasesSince('0.1.0')

/** Starting an agent is what costs time, so CI does it only for the first and the last release that has a kind of data. */
function startedSince(first: string): readonly string[] {
  return releasesSince(first).flatMap((release) =>
    release === first || release.startsWith(lastRelease) ? [release] : ifFull(release),
  )
}

const servers = releases.flatMap((release) => [
  { release, name: 'killed' },
  { release, name: 'stopped' },
])

describe.each(servers)('the data of a server of $release that was $name', ({ release, name }) => {
  test('leads to the same state, bit for bit', async () => {
    const { index, state: expected } = await saved(release, name)
    let compared = 0
    await replay(unpack(release, name), (entry, state) => {
      if (entry.index !== index) return
      compared++
      expect(bytesOf(state).equals(expected)).toBe(true)
    })
    expect(compared).toBe(1)
  })

  const tags = name === 'stopped' && startedSince('0.1.0').includes(release) ? [] : ['full']
  test('is taken over by a server of this release, and reaches the newest level', { tags }, async () => {
    const dataDir = unpack(release, name)
    const server = new AgentProcess(`${net}.1`, name, [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${dataDir}`,
    ])
    await server.start()
    try {
      await eventually('the level rises', async () => {
        const { Stats } = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
        return Stats.raft['format_level'] === String(newestLevel)
      })
      const read = async (key: string): Promise<string> =>
        (await server.api.request('GET', `/v1/kv/${key}`, { query: 'raw' })).body.toString()
      expect([await read('plain'), await read('restored'), await read('locked')]).toEqual([
        'value',
        'yes',
        'mine',
      ])
    } finally {
      await server.kill()
    }
  })
})

// All but 5: traces of what was deleted are forgotten after a quarter of an hour.
const written = [
  {
    release: '0.1.0',
    codes: [1, 2, 3, 4, 6, 7, 20, 21, 22, 23, 24, 25, 40, 41],
  },
  {
    release: '0.2.0',
    codes: [1, 2, 3, 4, 6, 7, 8, 20, 21, 22, 23, 24, 25, 40, 41, 60, 61],
  },
  {
    release: '0.3.0',
    // Registrations are rows (12) instead of 2.
    codes: [1, 3, 4, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23, 24, 25, 40, 41, 60, 61],
  },
  {
    release: '0.4.0',
    codes: [1, 3, 4, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23, 24, 25, 40, 41, 60, 61].concat([
      2, 70, 71, 73, 76, 77, 80, 81, 83, 84, 86, 87, 90, 91, 93, 100, 105, 110, 111, 122,
    ]),
  },
  ...['0.5.0', '0.6.0'].map((release) => ({
    release,
    // Protection begins with 72 instead of 70.
    codes: [1, 3, 4, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23, 24, 25, 40, 41, 60, 61].concat(
      [2, 71, 73, 76, 77, 80, 81, 83, 84, 86, 87, 90, 91, 93, 100, 105, 110, 111, 122],
      [72, 92, 130, 140, 141, 142, 170, 175],
    ),
  })),
  ...[
    // These began at level 4, so they have ended the pause of mesh gateways, and claimed older entries.
    ...['0.7.0', '0.8.0', '0.9.0', '0.10.0'].map((release) => ({ release, own: [122, 175, 191] })),
    { release: '0.11.0-level-9', own: [122] },
    { release: '0.11.0', own: [122, 203] },
    // A prepared query with `Connect` is written as 41, like any other.
    { release: '0.12.0-level-10', own: [203] },
    { release: '0.12.0', own: [203, 13, 210] },
  ].map(({ release, own }) => ({
    release,
    codes: [1, 3, 4, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23, 24, 25, 40, 41, 60, 61].concat(
      [2, 71, 73, 76, 77, 80, 81, 83, 84, 86, 87, 90, 91, 93, 100, 105, 110, 111],
      [72, 92, 130, 140, 141, 142, 170],
      [94, 190, 192, 193, 194],
      own,
    ),
  })),
]

test.each(written)('every kind of entry and command of $release is there', async ({ release, codes }) => {
  const entries = new Set<number>()
  const commands = new Set<number>()
  let before: number | undefined
  await replay(unpack(release, 'killed'), ({ type, data }) => {
    // The end of a large command begins with anything.
    if (type === EntryType.command && before !== EntryType.part) {
      commands.add(data.readUInt8())
      // The command follows the time and the author.
      if (timeOf(data) !== undefined) commands.add(data.readUInt8(5))
      if (authorOf(data) !== undefined) commands.add(data.readUInt8(8 + data.readUInt16BE(6)))
    }
    entries.add(type)
    before = type
  })
  expect(entries).toEqual(new Set(Object.values(EntryType)))
  expect(commands).toEqual(new Set(codes))
})

test('between them, the backups have every kind of record that a release could write', async () => {
  const records = new Set<number>()
  for (const release of releases) {
    const blocks = new BlockReader()
    new FrameReader((kind, body) => {
      records.add(kind)
      if (kind === blockKind) for (const [inBlock] of blocks.unpack(body)) records.add(inBlock)
    }).add((await saved(release, 'killed')).state)
  }
  const { schema } = newStore()
  const known = [blockKind, ...Object.values(kinds), ...schema.kinds.map(({ kind }) => kind)]
  const released = known.filter((kind) => (schema.levelOfKind(kind) ?? 0) <= lastReleaseLevel)
  // The server of `namespaces.test.ts` has the list of namespaces, and those of `peering.test.ts` have peerings and imports.
  // That of `secured.test.ts` has the tables of enrolment.
  const elsewhere = [kinds.indexOffset, 195, 200, 201, 211, 212, 213]
  expect(new Set(released).symmetricDifference(records)).toEqual(new Set(elsewhere))
})

test.each(releases)('a backup of %s can be restored', async (release) => {
  const { state: backup, index } = await saved(release, 'killed')
  const state = newStore()
  state.apply(1, { type: 'raise-format-level', level: newestLevel })
  const adoption = state.adoption(index)
  const restore = state.restore('log')
  for (const chunk of adoption.add(backup)) restore.add(chunk)
  adoption.end()
  restore.finish(index)
  expect(String(state.kv('plain').run().value?.value)).toBe('value')
  expect(state.table(preparedQueries).all().run().value).toContainEqual(
    expect.objectContaining({ name: 'find-db' }),
  )
})

interface Check {
  readonly Type: string
  readonly Status?: string
  readonly Output?: string
}

test.each(releases)('the files of a client of %s have all its services and checks', async (release) => {
  const expected = jsonOf<{ services: object; checks: object }>(release, 'client')
  const { services, checks, states } = await new RegistrationFiles(
    unpack(release, 'client'),
    silentLogger,
  ).load()
  expect(new Set(services.map(({ id }) => id))).toEqual(new Set(Object.keys(expected.services)))
  expect(new Set(checks.map(({ data }) => data.id))).toEqual(new Set(Object.keys(expected.checks)))
  expect(states.find(({ id }) => id === 'ttl')).toMatchObject({ status: 'warning', output: 'so so' })
})

test.each(startedSince('0.1.0'))(
  'a client of %s keeps its services and checks, with their results',
  async (release) => {
    const expected = jsonOf<{ services: object; checks: Record<string, Check> }>(release, 'client')
    const client = new AgentProcess(`${net}.2`, 'client', [
      `-data-dir=${unpack(release, 'client')}`,
      '-enable-script-checks',
    ])
    // Its check of a container must not reach an engine of this machine.
    client.environment = { DOCKER_HOST: `unix://${join(folder, 'no-engine.sock')}` }
    await client.start()
    try {
      // `SyncError` says how far this run has come in reaching a server.
      const stored = (services: object): unknown =>
        Object.entries(services).map(([id, service]) => [id, { ...service, SyncError: undefined }])
      expect(stored(await client.get('/v1/agent/services'))).toEqual(stored(expected.services))
      const checks = await client.get<Record<string, Check>>('/v1/agent/checks')
      // The others are run at the start, and say something new.
      const lasting = ([id, { Status, Output, ...check }]: [string, Check]): unknown =>
        check.Type === 'ttl' || check.Type === 'maintenance' ? [id, check, Status, Output] : [id, check]
      expect(Object.entries(checks).map(lasting)).toEqual(Object.entries(expected.checks).map(lasting))
    } finally {
      await client.kill()
    }
  },
)

async function stateIn(release: string): Promise<StateStore> {
  const { state, index } = await saved(release, 'killed')
  const store = newStore()
  const restore = store.restore()
  restore.add(state)
  restore.finish(index)
  return store
}

describe.each(startedSince('0.4.0'))('the records of the features of %s', (release) => {
  const clusterServices = '-hcl=cluster_services { enabled = true allowed_cidrs = ["127.0.44.128/25"] }'

  test('of a server give the same answers, and its authority goes on signing', async () => {
    const dataDir = unpack(release, 'killed')
    expect(['raft/metadata', 'raft-owner'].filter((file) => !existsSync(join(dataDir, file)))).toEqual([])
    const flags = ['-server', '-bootstrap-expect=1', `-data-dir=${dataDir}`, clusterServices]
    const server = new AgentProcess(`${net}.1`, 'killed', flags)
    const backup = await stateIn(release)
    await server.start()
    try {
      await eventually('it leads', () => server.put('/v1/kv/first', '2'))
      await expectAnswers(server, jsonOf(release, 'answers'))
      expect(JSON.stringify(await server.get('/v1/health/history?service=shop&since=87600h'))).toContain(
        'down',
      )
      await server.put('/v1/agent/check/pass/service:shop-1')
      const { CertPEM } = await eventually('it signs', () =>
        server.get<{ CertPEM: string }>('/v1/agent/connect/ca/leaf/api'),
      )
      const [root] = backup.table(rootTable).rows().all()
      expect(new X509Certificate(CertPEM).verify(new X509Certificate(root?.rootCert ?? '').publicKey)).toBe(
        true,
      )
    } finally {
      await server.kill()
    }
  })

  test('in the cache of a client are answered without servers', async () => {
    const flags = [`-data-dir=${unpack(release, 'cached')}`]
    const client = new AgentProcess(`${net}.2`, 'cached', flags)
    await client.start()
    try {
      await expectAnswers(client, jsonOf(release, 'cached'))
    } finally {
      await client.kill()
    }
  })
})

test.each(releasesSince('0.5.0'))(
  'a server of %s has silences, logins of people, callers and the IDs of overridden nodes',
  async (release) => {
    const state = await stateIn(release)
    const having = (fields: object): unknown => expect.arrayContaining([expect.objectContaining(fields)])
    expect(state.table(silenceTable).rows().all()).toEqual(having({ service: 'db', reason: 'migration' }))
    expect(state.access.all('authMethods').run().value).toEqual(
      having({ type: 'oidc', salt: expect.any(String) }),
    )
    expect(state.access.all('tokens').run().value).toEqual(having({ person: 'mei@example.com' }))
    expect(state.table(instanceTable).rows().all()).toEqual(
      having({ id: 'moved', caller: expect.any(String) }),
    )
    expect(state.table(overrideTable).rows().all()).toEqual(
      having({ node: 'named', nodeId: expect.any(String) }),
    )
  },
)

test('a client of 0.5.0 still knows why its container has ended', async () => {
  const files = new RegistrationFiles(unpack('0.5.0', 'client'), silentLogger)
  await files.load()
  expect(files.removals.takeLoaded()).toMatchObject([
    { id: 'client:a:80', ending: { cause: 'crashed', exitCode: 3 } },
  ])
})

describe.each(releasesSince('0.6.0'))('the local files of %s', (release) => {
  async function load(name: string) {
    const files = new RegistrationFiles(unpack(release, name), silentLogger)
    const registered = await files.load()
    return {
      ...registered,
      removals: files.removals.takeLoaded().toSorted((a, b) => a.id.localeCompare(b.id)),
    }
  }

  test('have the removals that no server has confirmed', async () => {
    expect((await load('client')).removals).toMatchObject([
      { kind: 'service', id: 'client:a:80', ending: { cause: 'crashed', exitCode: 3 } },
      { kind: 'check', id: 'dropped', serviceId: 'web-1' },
      { kind: 'service', id: 'removed', ending: { cause: 'failing' } },
    ])
  })

  test('need no confirmed removals, but have the boot of each result, and which token was the default', async () => {
    const { removals, states, tokens } = await load('local-files')
    expect(removals).toEqual([])
    expect(states).toMatchObject([{ id: 'probe', status: 'passing', bootId: expect.stringMatching(/./) }])
    for (const key of ['service proxy', 'check probe']) expect(tokens?.get(key)?.isDefault, key).toBe(true)
  })

  const tags = release === lastRelease ? [] : ['full']
  test('keep an unreachable datacenter known, and a route held back', { tags }, async () => {
    const flags = [
      '-server',
      '-bootstrap-expect=1',
      '-grpc-port=8502',
      `-data-dir=${unpack(release, 'local-files')}`,
    ]
    const server = new AgentProcess(`${net}.1`, 'local-files', flags)
    await server.start()
    try {
      await eventually('it signs', () => server.get('/v1/agent/connect/ca/leaf/web'))
      const answerOf = async (datacenter: string): Promise<string> =>
        JSON.stringify(
          (await server.api.request('GET', '/v1/catalog/nodes', { query: `dc=${datacenter}` })).headers,
        )
      expect(await answerOf('dc2')).toContain('dc.unreachable')
      expect(await answerOf('dc3')).not.toContain('dc.unreachable')
      const envoy = new SimulatedEnvoy(`http://${server.host}:8502`, 'proxy')
      onTestFinished(() => envoy.close())
      await eventually('the proxy has its configuration', () => envoy.isComplete)
      expect(['dc1', 'nowhere'].map((name) => envoy.has('cluster', `db.default.${name}`))).toEqual([
        true,
        false,
      ])
    } finally {
      await server.kill()
    }
  })
})

// These tests start no agent, which would drop the expired instances a day after they were recorded.
describe.each(releasesSince('0.7.0'))('the data of %s', (release) => {
  test('has the owners of entries, announced outages and expired cluster services', async () => {
    const state = await stateIn(release)
    // Up to 0.10.0, the recorded servers also claimed an entry that they had written below level 6.
    const owned = releasesSince('0.11.0-level-9').includes(release) ? ['owned'] : ['claimed', 'owned']
    for (const id of owned) expect(state.catalog.service('killed', id)?.isOwned, id).toBe(true)
    expect(state.table(outageTable).rows().where('watch', 'pager')).toMatchObject([
      { serviceName: 'sleeper' },
    ])
    expect(state.table(expiredTable).rows().all().map(definitionOf)).toMatchObject([
      { service: { id: 'expired', port: 80 }, checks: [{ data: { id: 'service:expired' } }] },
    ])
  })

  test('has the tags from the files of an agent, and its expired instances', async () => {
    expect(await new RegistrationFiles(unpack(release, 'local-files'), silentLogger).load()).toMatchObject({
      definedTags: [{ id: 'tagged', inFile: ['standby'], isPending: false }],
      expired: [{ checkId: 'service:sleeper', services: [{ id: 'sleeper', port: 80 }] }],
    })
  })

  test('has the cluster that a client uses', () => {
    const dataDir = unpack(release, 'cached')
    const { cluster } = JSON.parse(readFileSync(join(dataDir, 'serf/cluster.json'), 'utf8')) as Record<
      string,
      string
    >
    expect(cluster).toMatch(/./)
    const node = readFileSync(join(dataDir, 'node-id'), 'utf8').trim()
    const { loaded } = openHomeFile({ dataDir, retryJoin: [] } as never, node, silentLogger)
    expect(loaded).toMatchObject({ cluster })
  })
})

describe.each(releasesSince('0.8.0'))('the data of %s', (release) => {
  test('has the labels of lost instances, and which departures were unplanned', async () => {
    const state = await stateIn(release)
    expect(state.store(historyEntries).current().copy()).toContainEqual(
      expect.objectContaining({ labels: expect.objectContaining({ tags: ['basket-1'] }) }),
    )
    expect(state.store(historyTimelines).current().copy()).toContainEqual(
      expect.objectContaining({ isUnplanned: true }),
    )
  })

  test('has the tags with which an instance was registered', async () => {
    const { services } = await new RegistrationFiles(unpack(release, 'client'), silentLogger).load()
    expect(services.find(({ id }) => id === 'web-1')?.registeredTags).toEqual(['a', 'b'])
  })
})

test.each(releasesSince('0.12.0'))('a server of %s has what format level 11 adds', async (release) => {
  const state = await stateIn(release)
  expect(state.table(adoptionTable).rows().all()).toMatchObject([{ cluster: adoptedCluster }])
  expect(state.table(overrideTable).rows().all()).toContainEqual(
    expect.objectContaining({ serviceName: 'search', withTag: 'canary' }),
  )
  expect(state.kvVersions('purged').run().value).toEqual([])
  expect(state.kvVersions('folder/leased').run().value[0]).toMatchObject({ wasHeld: true })
  expect(state.store(historyTimelines).current().copy()).toContainEqual(
    expect.objectContaining({ incidentSince: expect.any(Number) }),
  )
})

test.each(releasesSince('0.12.0-level-10'))('a wiped server of %s knows to whom it yields', (release) => {
  const { loaded } = openYieldFile(unpack(release, 'yielding'), silentLogger)
  expect(loaded).toContainEqual(expect.objectContaining({ node: expect.stringMatching(/^voter-1[56]$/) }))
})

test.each(releasesSince('0.10.0'))(
  'the sidecars and exposed checks of %s keep their automatic ports',
  async (release) => {
    const host = `${net}.1`
    const flags = ['-server', '-bootstrap-expect=1', `-data-dir=${unpack(release, 'ports')}`]
    // The new service comes first, so it would take the lowest ports.
    const server = new AgentProcess(host, 'ports', [
      ...flags,
      ...sidecarFlags(host, ['added', 'shop', 'cart']),
    ])
    await server.start()
    try {
      expect(await portsOf(server, ['cart', 'shop'])).toEqual(jsonOf(release, 'ports'))
    } finally {
      await server.kill()
    }
  },
)
