/** Whose the entry `exported-services` is, and the lists of exports and imports. `cluster-sim/roles.test.ts` has whole procedures. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { createRegistryApi } from '../../../src/api/registry-api.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { giveUpOwnEntries, markOwnEntries } from '../../../src/features/mesh/config-api/own-entries.ts'
import { entryHandlers } from '../../../src/features/mesh/config-api/server.ts'
import { decodeEntry } from '../../../src/features/mesh/entries/decode.ts'
import { claimedExports, storedExports } from '../../../src/features/mesh/entries/exports-claim.ts'
import { hasOwnEntries, switchOrigin } from '../../../src/features/mesh/entries/origin.ts'
import { changeEntries } from '../../../src/features/mesh/writes/apply.ts'
import { claimInPrimary, claimInSecondary } from '../../../src/features/peering/claim.ts'
import { open } from '../../../src/features/peering/server.ts'
import type { LeaderTask } from '../../../src/server/leader/task-loop.ts'
import { omissionsHeader, socketHeader } from '../../../src/ports/route.ts'
import { aNode, aService } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { apiConfig } from '../../support/api-config.ts'
import { ask } from '../../support/api-world.ts'
import { classified, routes } from '../../support/routes.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

const id = { Kind: 'exported-services', Name: 'default' }
const entryOf = (...names: string[]) => ({
  ...id,
  Services: names.map((Name) => ({ Name, Consumers: [{ Peer: 'east' }] })),
})
const runOnce = (task: LeaderTask) => task.run(new Cancellation())

function store({ registry }: Leader, ...names: string[]): void {
  registry.apply(changeEntries([{ put: decodeEntry(entryOf(...names)) }]))
}

async function world({ primary = 'dc1', rules }: { primary?: string; rules?: string } = {}) {
  const leader = new Leader(`-hcl=primary_datacenter = "${primary}"`)
  const { registry, ports, hub } = leader
  const forwarded: string[] = []
  registry.others.set(primary, async ({ path }) => {
    forwarded.push(path)
    return { status: 200, headers: {}, body: Buffer.from('true') }
  })
  const { handlers = () => [] } = await open(ports, hub)
  const parts = {
    ...ports.tools,
    registry,
    namespaces: registry.namespaces,
    addressOwnerAt: () => undefined,
    access: rules === undefined ? undefined : tokens({ '': rules }).access,
    routes,
    defaultPolicy: 'deny',
    features: [handlers, entryHandlers({ primaryDatacenter: primary })],
  } as const
  const api = classified(createRegistryApi(parts, apiConfig))
  const headers = { [socketHeader]: '::1', [omissionsHeader]: '1' }
  return { leader, forwarded, send: (line: string, body: object = {}) => ask(api, line, { body, headers }) }
}

describe('in a secondary datacenter', () => {
  const other = { Kind: 'service-defaults', Name: 'web' }
  const remove = 'DELETE /v1/config/exported-services/default'
  type Stored = 'none' | 'leftover' | 'own'

  async function secondary(stored: Stored, names = ['a', 'b']) {
    const all = await world({ primary: 'main' })
    const { registry } = all.leader
    if (stored !== 'none') store(all.leader, ...names)
    await runOnce(stored === 'own' ? claimInPrimary(registry, silentLogger) : claimInSecondary(registry))
    return { ...all, entry: () => storedExports(registry.state) }
  }

  test.each<readonly [Stored, string, object, string]>([
    ['none', 'PUT /v1/config', entryOf('a'), 'does not forward'],
    ['none', 'PUT /v1/config?dc=dc1', { kind: id.Kind, name: id.Name }, 'does not forward'],
    ['none', remove, {}, 'does not forward'],
    ['none', 'PUT /v1/config-batch', [{ Set: other }, { Set: entryOf('a') }], 'does not forward'],
    ['none', 'PUT /v1/config-batch', [{ Delete: id }], 'does not forward'],
    ['leftover', 'PUT /v1/config', entryOf('a'), 'does not forward'],
    ['leftover', remove, {}, 'does not forward'],
    ['own', 'PUT /v1/config', entryOf('a', 'c'), 'not add c for east'],
    ['own', 'PUT /v1/config', entryOf('*'), 'not add * for east'],
    ['own', 'PUT /v1/config', { ...id, Services: [{ Name: 'a', Consumers: [{ Peer: 'x' }] }] }, 'a for x'],
    ['own', 'PUT /v1/config-batch', [{ Delete: id }, { Set: other }], 'in one batch'],
  ])(
    'with the entry %s, %s with case %# is refused, and names the way round',
    async (stored, line, body, reason) => {
      const { send, forwarded, entry } = await secondary(stored)
      const before = entry()
      const { status, text } = await send(line, body)
      expect([status, text, forwarded, entry()]).toEqual([400, expect.stringContaining(reason), [], before])
      expect(text).toMatch(/services export.*-datacenter=main/)
    },
  )

  test.each<readonly [string[], string, object, string[] | undefined]>([
    [['a', 'b'], 'PUT /v1/config', entryOf('B'), ['B']],
    [['*'], 'PUT /v1/config', entryOf('c'), ['c']],
    [['a', 'b'], 'PUT /v1/config-batch', [{ Set: entryOf('a') }], ['a']],
    [['a'], remove, {}, undefined],
  ])('its own entry of %j can be withdrawn with %s', async (names, line, body, left) => {
    const { leader, send, forwarded } = await secondary('own', names)
    expect([(await send(line, body)).status, forwarded]).toEqual([200, []])
    expect(claimedExports(leader.registry.state)?.services.map(({ name }) => name)).toEqual(left)
  })

  test('other kinds are forwarded', async () => {
    const { send, forwarded } = await secondary('own')
    await send('PUT /v1/config', other)
    await send('DELETE /v1/config/service-defaults/web')
    await send('PUT /v1/config-batch', [{ Set: other }])
    expect(forwarded).toHaveLength(3)
  })

  test.each([
    ['leftover', 0, undefined],
    ['own', 2, 'true'],
  ] as const)('the list of exports tells whether the entry applies: %s', async (stored, count, header) => {
    const { json, headers } = await (await secondary(stored)).send('GET /v1/exported-services')
    expect(json).toHaveLength(count)
    expect([headers['X-Proconsul-Primary-Datacenter'], headers['X-Proconsul-Own-Exports']]).toEqual([
      'main',
      header,
    ])
  })

  test('the request for consent says what a leftover lists, and not to copy it', async () => {
    const { leader, entry } = await secondary('leftover')
    const removed = [entry()].flatMap((each) => each ?? [])
    await expect(giveUpOwnEntries(leader.registry, { changed: [], removed })).rejects.toThrow(
      'lists a to east, b to east. Do not copy it',
    )
  })
})

describe('a primary whose entries are not yet recorded as its own', () => {
  async function unrecorded(): Promise<Leader> {
    const leader = new Leader()
    await switchOrigin(leader.registry, 'copied')
    return leader
  }

  test('neither exports nor adopts a replica, but drops it and logs what it listed', async () => {
    const leader = (await unrecorded()).accept()
    store(leader, 'a')
    await runOnce(markOwnEntries(leader.registry))
    expect(leader.namespace.peerings.exportsOf('east').names).toEqual([])
    await runOnce(claimInPrimary(leader.registry, leader.ports.tools.log))
    expect(storedExports(leader.registry.state)).toBeUndefined()
    expect(leader.logged).toEqual([['warn', expect.stringContaining('dropped'), { listed: 'a to east' }]])
  })

  test('keeps a first entry that arrives together with the first peering, and sends it', async () => {
    const leader = await unrecorded()
    const task = claimInPrimary(leader.registry, silentLogger)
    store(leader.accept(), 'a')
    let wakes = 0
    const { topics } = leader.namespace.peerings.exportsOf('east')
    onTestFinished(leader.registry.state.watch(topics, () => wakes++))
    await runOnce(task)
    await leader.pass()
    expect([wakes, leader.namespace.peerings.exportsOf('east').names]).toEqual([1, ['a']])
  })

  test('keeps the entry of a restored backup, whose peerings have no secrets', async () => {
    const leader = (await unrecorded()).accept('east', { privateKey: '' })
    store(leader, 'a')
    await runOnce(claimInPrimary(leader.registry, silentLogger))
    expect(claimedExports(leader.registry.state)).toBeDefined()
  })

  test('records them with its first peering', async () => {
    const { registry } = (await unrecorded()).accept()
    await runOnce(claimInPrimary(registry, silentLogger))
    expect(hasOwnEntries(registry.state)).toBe(true)
  })
})

function register({ registry }: Leader, name: string): void {
  const service = aService({ id: name, name })
  registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [] })
}

function importFrom(leader: Leader, peer: string, ...names: string[]): void {
  const put = names.flatMap((name) => [1, 2].map((number) => imported(name, number, { peer })))
  const rows = { put, removed: [], isReplacement: false, arrived: [] }
  leader.registry.apply({ type: 'change-imports', name: peer, id: leader.peering(peer).id, ...rows })
}

const exported = (Service: string, ...Peers: string[]) => ({ Service, Consumers: { Peers } })
const isFiltered = ({ headers }: { headers: object }): boolean =>
  'X-Consul-Results-Filtered-By-Acls' in headers
const seesA = 'service "a" { policy = "read" }'

describe('/v1/exported-services', () => {
  test("unites the entry with the peerings' lists, and resolves *", async () => {
    const { leader, send } = await world()
    leader.accept('east', { exports: ['a', 'b'] }).accept('west', { exports: ['*'] })
    store(leader, 'a', 'c')
    register(leader, 'd')
    expect((await send('GET /v1/exported-services')).json).toEqual([
      exported('a', 'east'),
      exported('b', 'east'),
      exported('c', 'east'),
      exported('d', 'west'),
    ])
  })

  test.each([
    ['', [], true],
    [`mesh = "read" ${seesA}`, [], true],
    [`peering = "read" ${seesA}`, ['a'], true],
    ['peering = "write"', ['a', 'b'], false],
  ])("with the rules '%s', it lists %j of a peering's list", async (rules, names, lacksSome) => {
    const { leader, send } = await world({ rules })
    leader.accept('east', { exports: ['a', 'b'] })
    const reply = await send('GET /v1/exported-services')
    expect([reply.json, isFiltered(reply)]).toEqual([names.map((name) => exported(name, 'east')), lacksSome])
  })

  test('needs mesh:read for the entry', async () => {
    const { leader, send } = await world({ rules: 'peering = "write"' })
    store(leader, 'a')
    expect((await send('GET /v1/exported-services')).status).toBe(403)
  })
})

describe('/v1/imported-services', () => {
  async function importing(rules?: string) {
    const { leader, send } = await world({ ...(rules !== undefined && { rules }) })
    for (const peer of ['east', 'west', 'ended']) leader.accept(peer, { isListAwaited: false })
    importFrom(leader, 'east', 'b')
    importFrom(leader, 'west', 'a', 'b')
    importFrom(leader, 'ended', 'a')
    leader.update({ isListAwaited: true }, 'ended')
    return send('GET /v1/imported-services')
  }

  test('lists each service once for each peer, without the rows of an ended link', async () => {
    expect((await importing()).json).toEqual([
      { Service: 'a', SourcePeer: 'west' },
      { Service: 'b', SourcePeer: 'east' },
      { Service: 'b', SourcePeer: 'west' },
    ])
  })

  test.each(['peering', 'mesh'])(
    'with %s:read, it lists the services that the token may read',
    async (right) => {
      const reply = await importing(`${right} = "read" ${seesA}`)
      expect([reply.json, isFiltered(reply)]).toEqual([[{ Service: 'a', SourcePeer: 'west' }], true])
    },
  )

  test('needs rights only once there is a peering', async () => {
    expect((await (await world({ rules: '' })).send('GET /v1/imported-services')).json).toEqual([])
    expect((await importing(seesA)).status).toBe(403)
  })
})

test.each<readonly [string, string, (leader: Leader) => void]>([
  ['exported', 'a list changes', (leader) => leader.update({ exports: ['*', 'a'] })],
  ['exported', 'the entry changes', (leader) => store(leader, 'a')],
  ['exported', '* covers a new service', (leader) => register(leader, 'a')],
  ['imported', 'a service arrives', (leader) => importFrom(leader, 'east', 'a')],
])('a blocking query for %s services returns when %s', async (list, _, change) => {
  const { leader, send } = await world()
  leader.accept('east', { exports: ['*'], isListAwaited: false })
  const { headers } = await send(`GET /v1/${list}-services`)
  const waiting = send(`GET /v1/${list}-services?index=${headers['X-Consul-Index']}`)
  await leader.pass()
  change(leader)
  await leader.pass()
  expect((await waiting).json).toMatchObject([{ Service: 'a' }])
})
