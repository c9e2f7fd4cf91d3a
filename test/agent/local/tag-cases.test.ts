/** Which tags win with `EnableTagOverride`, against the leader's real handlers. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { withToken } from '../../../src/api/with-token.ts'
import { newestLevel } from '../../../src/domain/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { aNode } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { registryWorld } from '../../support/api-world.ts'
import { aCheck, aDefinition, aService, aWorld, ttl, usualChecks, type World } from './builders.ts'
import { aDataDir, started } from './lifecycle.ts'

const [name, firstId, secondId] = [
  'web-1',
  '5f0c0000-0000-0000-0000-000000000001',
  '5f0c0000-0000-0000-0000-000000000002',
]
const ofNode = `node "${name}" { policy = "write" }`
const rules = {
  wide: `${ofNode} service_prefix "" { policy = "read" }`,
  narrow: ofNode,
  db: 'service "db" { policy = "write" }',
}
const db = (tag: string) => aService('db', { tags: [tag], enableTagOverride: true })

/** Runs steps such as `register standby`, and returns the catalog's tags and the agent's warnings about them. */
async function play(story: string): Promise<{ tags: unknown; warnings: string[] }> {
  const { registry, api } = registryWorld({}, tokens(rules).access)
  registry.apply({ type: 'raise-format-level', level: newestLevel })
  const warnings: string[] = []
  const log = {
    ...silentLogger,
    child: () => log,
    warn: (text: string) => void warnings.push(text),
  }
  let [dataDir, nodeId, token, inFile] = [await aDataDir(), firstId, 'wide', '']
  let [world, backup] = [undefined as unknown as World, [] as Buffer[]]
  const definitions = () => ({
    services: inFile ? [{ service: db(inFile), checks: [], token: 'db' }] : [],
    checks: [],
  })
  const write = (fields: object) =>
    registry.apply({
      type: 'register',
      node: aNode({ id: nodeId, name }),
      skipNodeUpdate: true,
      service: undefined,
      checks: [],
      ...fields,
    })
  const open = async () =>
    (world = await aWorld(dataDir, {
      catalog: withToken(api, () => token),
      nodeId,
      log,
      definitions: definitions(),
    }))
  const steps: Record<string, (word: string) => unknown> = {
    open,
    connect: () => started(world),
    start: () => started(open()),
    stop: () => world.agent.stop(),
    sync: () => world.agent.syncAll(),
    token: (word) => (token = word),
    file: (tag) => (inFile = tag),
    reload: () => world.agent.reconfigure({ nodeMeta: {}, checks: usualChecks, definitions: definitions() }),
    register: (tag) => world.agent.registerService(db(tag), [], false, 'db'),
    override: (tag) => write({ service: db(tag) }),
    'add-neighbour': () => write({ service: aService('other') }),
    'drop-entry': () => registry.apply({ type: 'deregister', node: name, serviceId: 'db', checkId: '' }),
    leave: () => registry.apply({ type: 'deregister', node: name, serviceId: '', checkId: '' }),
    backup: () => (backup = [...registry.snapshot().content]),
    restore: () => registry.restore(Readable.from(backup)),
    wipe: async () => (dataDir = await aDataDir()),
    'new-id': () => (write({ checks: [aCheck('serfHealth', { status: 'critical' })] }), (nodeId = secondId)),
    'leader-stores-id': () => (registry.agentSync.noteNodeId(name, nodeId), write({ skipNodeUpdate: false })),
    'as-0.7.0': () => forgetRegisteredTags(join(dataDir, 'services')),
    expire: async () => {
      const beat = aDefinition(ttl(1_000), { id: 'beat', serviceId: 'db', deregisterCriticalAfterMs: 60_000 })
      await world.agent.registerCheck(beat, 'db')
      await world.clock.advanceUntil(() => !registry.state.catalog.service(name, 'db'), 10_000)
    },
    heartbeat: () => world.agent.restorable('check', 'beat')[0]?.restore(undefined),
  }
  for (const step of `${story}, sync, stop`.split(', ')) {
    const [verb = '', word = ''] = step.split(' ')
    await steps[verb]!(word)
  }
  return {
    tags: registry.state.catalog.service(name, 'db')?.tags,
    warnings: warnings.filter((text) => text.includes('tags')),
  }
}

function forgetRegisteredTags(folder: string): void {
  for (const file of readdirSync(folder).map((each) => join(folder, each)))
    writeFileSync(
      file,
      JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), RegisteredTags: undefined }),
    )
}

const promoted = 'start, register standby, override primary, sync'
const promotedFile = 'file standby, start, override primary, sync'
const wiped = 'file v1, start, stop, wipe, file v2'
const reinstalled = `${wiped}, new-id, leader-stores-id`

// prettier-ignore
test.each([
  ['a tool overrides twice quickly', `${promoted}, override standby, override last`, 'last'],
  ["the agent's token cannot read an override", `token narrow, ${promoted}`, 'primary'],
  ['a new role is registered', 'start, register replica, register primary', 'primary'],
  ['a promoted instance registers its first role again', `${promoted}, register standby`, 'standby'],
  ['a new role is registered before the first read', `${promoted}, stop, open, register new, connect`, 'new'],
  ['the adopted role is registered before the first read', `${promoted}, stop, leave, open, register primary, connect`, 'primary'],
  ['an unchanged file is reloaded', `${promotedFile}, reload`, 'primary'],
  ['edited tags are reloaded', `${promotedFile}, file edited, reload`, 'edited'],
  ['edited tags arrive with a restart', `${promotedFile}, stop, file edited, start`, 'edited'],
  ['a restart without a leave, API', `${promoted}, stop, start`, 'primary'],
  ['a restart without a leave, file', `${promotedFile}, stop, start, reload`, 'primary'],
  ['a partial read proves no absence', `${promoted}, stop, token narrow, start, drop-entry`, 'primary'],
  ['leave and return, file', `${promotedFile}, stop, leave, start`, 'standby'],
  ['leave and return, API', `${promoted}, stop, leave, start`, 'standby'],
  ['leave and return, API, after an earlier restart', `${promoted}, stop, start, stop, leave, start`, 'standby'],
  ['leave and return, API, with a narrow token', `${promoted}, stop, leave, token narrow, start`, 'standby'],
  ['leave and return, API, beside a foreign entry', `${promoted}, stop, leave, add-neighbour, start`, 'standby'],
  ['a copy of 0.7.0 is not taken for the registration', `${promoted}, stop, as-0.7.0, start, override demoted, sync, stop, leave, start`, 'demoted'],
  ["the catalog loses a running agent's entry", `${promoted}, drop-entry`, 'primary'],
  ['a heartbeat restores an expired instance', `${promoted}, expire, heartbeat`, 'standby'],
  ['a heartbeat restores it after a restart', `${promoted}, expire, stop, start, heartbeat`, 'standby'],
  ['a heartbeat restores an instance from a file', `${promotedFile}, expire, heartbeat`, 'standby'],
  ['a restored instance is promoted again', `${promoted}, expire, heartbeat, sync, override again`, 'again'],
  ['a backup is restored', `${promoted}, backup, override later, sync, restore`, 'primary'],
  ['a reinstall', `${reinstalled}, start`, 'v2'],
  ['a reinstall of a promoted host', `${promotedFile}, stop, wipe, new-id, leader-stores-id, start`, 'standby'],
  ['a reinstall, with a narrow token', `${reinstalled}, token narrow, start`, 'v2'],
  ['a reinstall, ahead of the leader', `${wiped}, new-id, start`, 'v2'],
  ['an override after a reinstall', `${reinstalled}, start, override primary, sync, reload, stop, start`, 'primary'],
  ['a reinstall that inherited nothing', `${reinstalled}, file v1, start, override primary, sync, reload`, 'primary'],
  ['new tags, the same node ID and no record', `${wiped}, start, reload`, 'v1'],
])('%s', async (_, story, tag) => {
  expect((await play(story)).tags).toEqual([tag])
})

test.each([
  [`${wiped}, start`, ['/v1/catalog/register']],
  [`${reinstalled}, start`, []],
  [`${wiped}, file v1, start`, []],
  [`${promotedFile}, stop, start`, []],
])('after "%s", the warnings advise %j', async (story, remedies) => {
  expect((await play(story)).warnings).toEqual(remedies.map((each) => expect.stringContaining(each)))
})
