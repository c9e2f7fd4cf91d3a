/** Older and newer releases read the same logs and snapshots, so these numbers and names never change. */
import { expect, test } from 'vitest'
import { gates } from '../../src/base/format-level.ts'
import { encodeCommand, type Command } from '../../src/state/index.ts'
import { blockKind, kinds } from '../../src/state/snapshot/snapshot-format.ts'
import * as topics from '../../src/state/topics.ts'
import { recordTopic, tableTopic } from '../../src/state/schema/table-topics.ts'
import { newStore } from '../support/new-store.ts'

const { schema } = newStore()

/** The first byte of each command, and the format level that it requires. */
const commands: Readonly<Record<Command['type'], readonly [byte: number, level: number]>> = {
  'kv-set': [1, 1],
  register: [2, 1],
  deregister: [3, 1],
  'kv-delete': [4, 1],
  'reap-tombstones': [5, 1],
  'set-metadata': [6, 1],
  'set-autopilot': [7, 1],
  'raise-format-level': [8, 2],
  'register-as-sent': [9, 3],
  'limit-key-versions': [10, 3],
  'create-session': [20, 1],
  'end-sessions': [21, 1],
  'end-lock-delays': [22, 1],
  'kv-lock': [23, 1],
  'kv-unlock': [24, 1],
  transaction: [25, 1],
  'kv-set-expiring': [80, 4],
  'expire-keys': [81, 4],
  'set-coordinates': [40, 1],
  'set-prepared-query': [41, 1],
  'set-connect-query': [122, 4],
  'change-overrides': [73, 4],
  'change-entries': [100, 4],
  'change-intention': [105, 4],
  'change-gateway-entries': [170, 5],
  'change-cluster-services': [76, 4],
  'tidy-cluster-services': [77, 4],
  'expire-cluster-service': [192, 6],
  'restore-cluster-service': [193, 6],
  'forget-expired-services': [194, 6],
  'change-access': [60, 2],
  'bootstrap-access': [61, 2],
  'set-protection': [70, 4],
  'advance-protection': [71, 4],
  'protect-service': [72, 5],
  'age-instances': [130, 5],
  'limit-health-history': [86, 4],
  'deregister-with-cause': [140, 5],
  'review-health': [141, 5],
  'dismiss-gone-services': [142, 5],
  'queue-notification': [90, 4],
  'edit-notifications': [91, 4],
  'change silence': [92, 5],
  'record-leader': [87, 4],
  'set-authority': [110, 4],
  'count-leaf': [111, 4],
  'change pause of mesh gateways': [175, 5],
  'claim-entries': [191, 6],
  'put-namespace': [195, 8],
  'delete-namespace': [196, 8],
  'change-peering': [200, 9],
  'change-imports': [201, 9],
  'sweep-imports': [202, 9],
  'change claim of exports': [203, 10],
}

test.each(Object.entries(commands))(
  'the number and level of the command %s never change: %j',
  (name, numbers) => {
    const type = name as Command['type']
    expect([
      encodeCommand({ type, operations: [] } as Command, undefined, 1, schema)[0],
      schema.levelOf(type),
    ]).toEqual(numbers)
  },
)

test('the numbers of snapshot record kinds never change', () => {
  expect(kinds).toEqual({
    head: 1,
    key: 2,
    endedKey: 3,
    node: 4,
    service: 5,
    check: 6,
    scope: 7,
    endedScope: 8,
    autopilot: 9,
    end: 10,
    endedPrefix: 11,
    indexOffset: 12,
    versionLimits: 13,
    keyVersion: 14,
    session: 20,
    lockDelay: 21,
    coordinate: 40,
  })
  expect([blockKind, gates.snapshotBlocks]).toEqual([15, 5])
  expect(schema.kinds.map(({ kind, table, mark }) => [(mark ?? table).name, kind, table.level])).toEqual([
    ['prepared query', 41, 1],
    ['policy', 60, 2],
    ['role', 61, 2],
    ['token', 62, 2],
    ['auth method', 63, 2],
    ['binding rule', 64, 2],
    ['access-bootstrap', 65, 2],
    ['protection', 70, 4],
    ['recent instance', 71, 4],
    ['override', 73, 4],
    ['cluster service', 76, 4],
    ['cluster check', 77, 4],
    ['former owner of an ID', 78, 5],
    ['health change', 86, 4],
    ['health timeline', 87, 4],
    ['health history limit', 88, 4],
    ['election', 89, 4],
    ['announced failure', 90, 4],
    ['queued notification', 91, 4],
    ['silence', 92, 5],
    ['announced outage', 93, 6],
    ['config entry', 100, 4],
    ['CA root', 110, 4],
    ['CA key', 111, 4],
    ['CA configuration', 112, 4],
    ['virtual IP', 120, 4],
    ['free virtual IP', 121, 4],
    ['traffic change', 150, 5],
    ['pause of mesh gateways', 175, 5],
    ['expired cluster service', 192, 6],
    ['namespace', 195, 8],
    ['peering', 200, 9],
    ['imported instance', 201, 9],
    ['claim of exports', 203, 10],
  ])
})

test('every command of a table is listed here', () => {
  for (const { type } of schema.commands) expect(Object.keys(commands)).toContain(type)
})

test('the names of topics in a snapshot never change', () => {
  expect(schema.permanentTopics).toEqual([
    'nodes',
    'nodes-with-services',
    'services',
    'coordinates',
    'sessions',
    'lock-delays',
    'prepared-queries',
    'checks:any',
    'checks:passing',
    'checks:warning',
    'checks:critical',
  ])
  expect([
    topics.nodeTopic('A'),
    topics.nodeChecksTopic('A'),
    topics.instancesTopic('A'),
    topics.serviceChecksTopic('A'),
    topics.sessionTopic('a'),
    topics.nodeSessionsTopic('A'),
    recordTopic(schema.table('prepared query'), 'a'),
    tableTopic(schema.table('auth method')),
  ]).toEqual([
    'node:a',
    'node-checks:a',
    'instances:a',
    'service-checks:a',
    'session:a',
    'node-sessions:a',
    'prepared-query:a',
    'access:authMethods',
  ])
})
