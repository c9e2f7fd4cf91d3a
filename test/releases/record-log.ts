/**
 * Writes `0.3.0/log.json.gz`: a seeded log with every command of that release, and what its code makes of it.
 *
 *     mkdir -p node_modules/.cache/0.3.0 && git archive 45c6f9f4 src | tar -x -C node_modules/.cache/0.3.0
 *     node scripts/run.mjs test/releases/record-log.ts node_modules/.cache/0.3.0
 */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { gzipSync } from 'node:zlib'
import fc from 'fast-check'
import type { Command } from '../../src/state/index.ts'
import { anyAccessChange, anyCommand, anyToken, queryIds } from '../state/any-command.ts'
import { anAutopilot, aPreparedQuery, aSession, aNode } from '../state/builders.ts'
import { replay, type Formats, type RecordedLog } from './replay.ts'

const load = (file: string) => import(resolve(process.argv[2] as string, 'src', file))
const state = await load('state/index.ts')
const { inConsulFormat } = await load('consul-snapshot/index.ts')
const { inOurFormat } = await load('api/archive/consul-state.ts')
const { listRecords } = await load('api/archive/list-records.ts')
const formats: Formats = {
  newStore: () => new state.StateStore(),
  decode: state.decodeCommand,
  encode: state.encodeCommand,
  timeOf: state.timeOf,
  toConsul: (snapshot) => inConsulFormat(snapshot, 'dc1'),
  fromConsul: (stream) => inOurFormat(stream, () => {}),
  list: listRecords,
}

const sample = <T>(arbitrary: fc.Arbitrary<T>, seed: number, numRuns: number): T[] =>
  fc.sample(arbitrary, { seed, numRuns, unbiased: true })

/** A query with every field, which ends with its session in one of three ways. */
function boundQuery(round: number): readonly Command[] {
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
    ...sample(anyAccessChange, round, 25),
    endings[round % endings.length] as Command,
  ]
}

const bootstrap = fc.record({
  type: fc.constant('bootstrap-access' as const),
  token: anyToken,
  resetIndex: fc.constantFrom(0, 0, 7),
})
const mixed = fc.oneof(
  { weight: 30, arbitrary: anyCommand },
  { weight: 8, arbitrary: anyAccessChange },
  bootstrap,
)
const commands: readonly Command[] = [
  { type: 'set-metadata', key: 'cluster-id', value: 'first' },
  { type: 'set-metadata', key: 'cluster-id', value: 'second' },
  { type: 'set-autopilot', settings: anAutopilot(), cas: 0 },
  { type: 'set-autopilot', settings: anAutopilot(), cas: 0 },
  ...sample(anyCommand, 1, 200).filter(({ type }) => type !== 'register-as-sent'),
  { type: 'raise-format-level', level: 3 },
  { type: 'raise-format-level', level: 2 },
  { type: 'limit-key-versions', limits: { perKey: 3, bytes: 8_192 } },
  ...[2, 3, 4, 5, 6, 7].flatMap((round) => [...boundQuery(round), ...sample(mixed, round, 200)]),
]
const raisedAt = commands.findIndex(({ type }) => type === 'raise-format-level')
const entries = commands.map((command, at) => {
  const writtenAt = at > raisedAt + 2 ? 1_700_000_000 + at : undefined
  return formats.encode(command, writtenAt, at > raisedAt ? 3 : 1).toString('base64')
})
const log: RecordedLog = { entries, observations: await replay(entries, formats) }
writeFileSync(join(import.meta.dirname, '0.3.0/log.json.gz'), gzipSync(JSON.stringify(log), { level: 9 }))
