/** Older and newer releases read the same logs and snapshots, so these numbers and names never change. */
import { expect, test } from 'vitest'
import { encodeCommand, type Command } from '../../src/state/index.ts'
import { ruleLevels } from '../../src/state/rule-levels.ts'
import { blockKind, kinds } from '../../src/state/snapshot/snapshot-format.ts'
import * as topics from '../../src/state/topics.ts'
import { recordTopic, tableTopic } from '../../src/state/schema/table-topics.ts'
import { aCheck, aNode } from './builders.ts'
import { newStore } from '../support/new-store.ts'

const { schema } = newStore()

/** The first byte of each command. */
const commands: Readonly<Record<Command['type'], number>> = {
  'kv-set': 1,
  register: 2,
  deregister: 3,
  'kv-delete': 4,
  'reap-tombstones': 5,
  'set-metadata': 6,
  'set-autopilot': 7,
  'raise-format-level': 8,
  'register-as-sent': 9,
  'limit-key-versions': 10,
  'kv-purge': 13,
  'create-session': 20,
  'end-sessions': 21,
  'end-lock-delays': 22,
  'kv-lock': 23,
  'kv-unlock': 24,
  transaction: 25,
  'kv-set-expiring': 80,
  'expire-keys': 81,
  'set-coordinates': 40,
  'set-prepared-query': 41,
  'set-connect-query': 122,
  'change-overrides': 73,
  'change-entries': 100,
  'change-intention': 105,
  'change-gateway-entries': 170,
  'change-cluster-services': 76,
  'tidy-cluster-services': 77,
  'expire-cluster-service': 192,
  'restore-cluster-service': 193,
  'forget-expired-services': 194,
  'change-access': 60,
  'bootstrap-access': 61,
  'set-protection': 70,
  'advance-protection': 71,
  'protect-service': 72,
  'age-instances': 130,
  'limit-health-history': 86,
  'deregister-with-cause': 140,
  'review-health': 141,
  'dismiss-gone-services': 142,
  'queue-notification': 90,
  'edit-notifications': 91,
  'change silence': 92,
  'record-leader': 87,
  'set-authority': 110,
  'count-leaf': 111,
  'change pause of mesh gateways': 175,
  'claim-entries': 191,
  'put-namespace': 195,
  'delete-namespace': 196,
  'change-peering': 200,
  'change-imports': 201,
  'sweep-imports': 202,
  'change claim of exports': 203,
  'change adoption': 210,
  'change-enrolment': 211,
}

test.each(Object.entries(commands))('the number of the command %s never changes: %i', (type, number) => {
  expect(
    encodeCommand(
      { type, operations: [], node: aNode(), checks: [aCheck({ isFromConsul: true })] } as Command,
      undefined,
      schema,
    )[0],
  ).toBe(number)
})

test('the levels of the rules for old data never change', () => {
  expect(Object.groupBy(Object.entries(ruleLevels), ([, level]) => level)).toEqual({
    4: ['serviceNamesTopic'].map((name) => [name, 4]),
    5: [
      'snapshotBlocks',
      'comparableHash',
      'sidecarProtection',
      'meshGateways',
      'historyStates',
      'trafficHistory',
      'clusterServiceClaims',
      'overrideNodeIds',
    ].map((name) => [name, 5]),
    6: ['outages'].map((name) => [name, 6]),
    7: ['departures'].map((name) => [name, 7]),
    8: ['registeredLabels'].map((name) => [name, 8]),
    9: ['agentNodes'].map((name) => [name, 9]),
    10: ['transparentProxies'].map((name) => [name, 10]),
    11: ['keyHolders', 'incidents'].map((name) => [name, 11]),
  })
})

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
  expect(blockKind).toBe(15)
  expect(schema.kinds.map(({ kind, table, mark }) => [(mark ?? table).name, kind])).toEqual([
    ['prepared query', 41],
    ['policy', 60],
    ['role', 61],
    ['token', 62],
    ['auth method', 63],
    ['binding rule', 64],
    ['access-bootstrap', 65],
    ['protection', 70],
    ['recent instance', 71],
    ['override', 73],
    ['cluster service', 76],
    ['cluster check', 77],
    ['former owner of an ID', 78],
    ['health change', 86],
    ['health timeline', 87],
    ['health history limit', 88],
    ['election', 89],
    ['announced failure', 90],
    ['queued notification', 91],
    ['silence', 92],
    ['announced outage', 93],
    ['config entry', 100],
    ['CA root', 110],
    ['CA key', 111],
    ['CA configuration', 112],
    ['virtual IP', 120],
    ['free virtual IP', 121],
    ['traffic change', 150],
    ['pause of mesh gateways', 175],
    ['expired cluster service', 192],
    ['namespace', 195],
    ['peering', 200],
    ['imported instance', 201],
    ['claim of exports', 203],
    ['adoption', 210],
    ['cluster key', 211],
    ['invitation', 212],
    ['enrolled host', 213],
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
