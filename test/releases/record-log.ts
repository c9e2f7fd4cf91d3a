/**
 * Writes `VERSION/log.json.gz`: a seeded log with every command, and what the current code makes of it.
 * Run it for each release. The logs of older releases come from earlier versions of this script.
 *
 *     node test/releases/record-log.ts
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { version } from '../../src/base/version.ts'
import { endPause } from '../../src/features/mesh/mesh-gateways/pause.ts'
import { Stores } from '../../src/state/namespaces/stores.ts'
import {
  authorOf,
  decodeCommand,
  encodeCommand,
  withAuthor,
  type Command,
  type StateStore,
} from '../../src/state/index.ts'
import { anyAccessChange, anyCommand, anyToken, queryIds } from '../state/any-command.ts'
import { anAutopilot, aPreparedQuery, aSession, aNode } from '../state/builders.ts'
import { newStore } from '../support/new-store.ts'
import { anyLevel4Command, protectionStories, type Planned } from './level-4-commands.ts'
import { anyLevel5Command, atLevel5, followingStory, pausedMode, statesStory } from './level-5-commands.ts'
import { anyLevel6Command, expiryStory, outageStory } from './level-6-commands.ts'
import { anyLevel7Command, departureStory } from './level-7-commands.ts'
import { creationStory, deletionStory, hiddenTagStory, within, type Step } from './level-8-commands.ts'
import { externalNodeStory, hostAlert, peeringStory, productionStory } from './level-9-commands.ts'
import {
  countedAddressStory,
  curvesStory,
  hashedAddressStory,
  listingStory,
  ownExportsStory,
  peerSilenceStory,
} from './level-10-commands.ts'
import {
  adoptionStory,
  canaryStory,
  conditionalNamespaceStory,
  enrolmentStory,
  keysStory,
} from './level-11-commands.ts'
import { replay, type RecordedLog } from './replay.ts'

const sample = <T>(arbitrary: fc.Arbitrary<T>, seed: number, numRuns: number): Promise<T[]> =>
  fc.sample(fc.noBias(arbitrary), { seed, numRuns })

/** A query with every field, which ends with its session in one of three ways. */
async function boundQuery(round: number): Promise<readonly Command[]> {
  const [node, session] = [aNode({ name: 'bound' }), aSession({ node: 'bound', nodeChecks: [] })]
  const failover = { nearestN: 2, datacenters: ['dc2'], targets: round % 2 ? ['dc3'] : [] }
  const lists = { ignoreCheckIds: ['c1'], tags: ['!v1'], nodeMeta: { a: 'b' }, serviceMeta: {} }
  const search = { service: 'db', failover, onlyPassing: true, near: '_agent', ...lists }
  const endings: readonly Command[] = [
    { type: 'end-sessions', ids: [session.id] },
    { type: 'deregister', node: node.name, serviceId: '', checkId: '' },
    { type: 'transaction', operations: [{ on: 'session', verb: 'delete', id: session.id }] },
  ]
  return [
    { type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] },
    { type: 'create-session', session },
    ...queryIds.slice(0, 2).map((id, at): Command => {
      const fields = { name: `bound-${at}`, session: session.id.toUpperCase(), token: 't', ttl: '5s' }
      return { type: 'set-prepared-query', id, isNew: true, query: aPreparedQuery({ ...fields, search }) }
    }),
    ...[queryIds[0] as string, 'BOUND-1', '', ''].map((name, at): Command => {
      const query = aPreparedQuery({
        name,
        template: { type: 'name_prefix_match', regexp: '^a', removeEmptyTags: true },
      })
      return { type: 'set-prepared-query', id: `${at}`.repeat(36), isNew: true, query }
    }),
    ...(await sample(anyAccessChange, round, 25)),
    endings[round % endings.length] as Command,
  ]
}

const bootstrap = fc.record({
  type: fc.constant('bootstrap-access' as const),
  token: anyToken,
  resetIndex: fc.constantFrom(0, 0, 7),
})
const mixed = (newest: fc.Arbitrary<Planned>): fc.Arbitrary<Planned> =>
  fc.oneof(
    { weight: 60, arbitrary: newest },
    { weight: 20, arbitrary: anyCommand },
    { weight: 2, arbitrary: anyAccessChange },
    bootstrap,
  )
const historyLimits: readonly Command[] = [
  { type: 'limit-key-versions', limits: { perKey: 3, bytes: 8_192 } },
  { type: 'limit-health-history', bytesMax: 16_384 },
]
const stories: readonly Planned[] = [
  { type: 'limit-health-history', bytesMax: 16_384 },
  ...hiddenTagStory,
  ...departureStory,
  ...statesStory,
  ...followingStory,
  ...outageStory,
  ...expiryStory,
  ...protectionStories(0.5).map(atLevel5),
]
/** Earlier logs have more of levels 4 to 7. Here they only have to leave records of all kinds for the next level. */
const plan: readonly Step[] = [
  { type: 'set-metadata', key: 'cluster-id', value: 'first' },
  { type: 'set-autopilot', settings: anAutopilot(), cas: 0 },
  { type: 'raise-format-level', level: 4 },
  ...historyLimits,
  ...(await sample(mixed(anyLevel4Command), 1, 150)),
  pausedMode,
  { type: 'raise-format-level', level: 5 },
  // Until the leader converts them, services keep the protection of level 4.
  ...(await sample(anyLevel4Command, 2, 50)),
  endPause,
  ...(await sample(mixed(anyLevel5Command), 3, 150)),
  { type: 'raise-format-level', level: 6 },
  { type: 'limit-health-history', bytesMax: 16_384 },
  ...(await sample(mixed(anyLevel6Command), 6, 150)),
  { type: 'raise-format-level', level: 7 },
  { type: 'limit-health-history', bytesMax: 16_384 },
  ...hiddenTagStory,
  ...(await sample(mixed(anyLevel7Command), 7, 150)),
  { type: 'raise-format-level', level: 8 },
  ...stories,
  ...(await boundQuery(4)),
  ...(await sample(mixed(anyLevel7Command), 4, 500)),
  ...creationStory,
  ...within('dev', [...historyLimits, ...stories]),
  ...within('prod', await sample(anyCommand, 8, 100)),
  ...deletionStory,
  ...within('dev', await sample(anyCommand, 9, 100)),
  ...(await boundQuery(5)),
  { type: 'raise-format-level', level: 9 },
  hostAlert,
  ...productionStory,
  ...externalNodeStory,
  ...peeringStory,
  ...within('dev', peeringStory),
  { type: 'delete-namespace', name: 'dev', force: false },
  ...countedAddressStory,
  { type: 'raise-format-level', level: 10 },
  ...hashedAddressStory,
  ...listingStory,
  ...ownExportsStory,
  ...curvesStory,
  ...peerSilenceStory,
  // The replay restores a snapshot with these records, and then goes on.
  ...(await sample(mixed(anyLevel7Command), 10, 200)),
  ...peeringStory,
  ...hashedAddressStory,
  { type: 'raise-format-level', level: 11 },
  ...historyLimits,
  ...keysStory,
  ...conditionalNamespaceStory,
  ...canaryStory,
  ...adoptionStory,
  ...enrolmentStory,
  ...within('staging', [...historyLimits, ...keysStory, ...canaryStory]),
  ...(await sample(mixed(anyLevel7Command), 11, 200)),
  ...keysStory,
]

const stores = new Stores(newStore())
const firstStores = new Map<string, StateStore>()

function targetOf(step: Step): readonly [Planned, StateStore] {
  if (!('planned' in step)) return [step, stores.root]
  const store = (step.isLate ? firstStores : stores.others).get(step.namespace)
  if (!store) throw new Error(`the plan has not created the namespace ${step.namespace}`)
  if (!firstStores.has(step.namespace)) firstStores.set(step.namespace, store)
  return [step.planned, store]
}

const entries = plan.map((step, at) => {
  const [planned, store] = targetOf(step)
  const command = typeof planned === 'function' ? planned(store) : planned
  const writtenAt = store.formatLevel < 4 ? undefined : 1_700_000_000 + 7 * at
  const stamp = { key: `${at}`.padStart(16, '\u00FF'), recordId: at % 4 === 0 ? 'prüfer' : '' }
  const isStamped = store.formatLevel >= 6 && at % 2 === 0
  const plain = encodeCommand(command, writtenAt, store.schema, isStamped ? stamp : undefined)
  const entry: Buffer = writtenAt && at % 3 === 0 ? withAuthor(plain, 'id-1\nan operator') : plain
  const { envelope } = store
  stores.apply(at + 2, decodeCommand(entry, store.schema), writtenAt, authorOf(entry), envelope)
  return (envelope ? Buffer.concat([envelope, entry]) : entry).toString('base64')
})
const log: RecordedLog = { entries, observations: await replay(entries) }
const folder = join(import.meta.dirname, version)
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, 'log.json.gz'), gzipSync(JSON.stringify(log), { level: 9 }))
