/** Our records in the format of Consul, and back. */
import { hash } from 'node:crypto'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { Conversion, inConsulFormat, isConsulSnapshot } from '../../src/archive/consul/index.ts'
import { RecordStream } from '../../src/archive/consul/record-stream.ts'
import { types } from '../../src/archive/consul/record-types.ts'
import { fieldsOf, textOf as textIn, type Fields } from '../../src/formats/msgpack/value.ts'
import { readSnapshot, type Command, type ListedRecord } from '../../src/state/index.ts'
import { anyCommand } from '../state/any-command.ts'
import {
  aCheck,
  aCoordinate,
  aNode,
  anAutopilot,
  aPolicy,
  aPreparedQuery,
  aRole,
  aService,
  aSession,
  aToken,
  Registry,
} from '../state/builders.ts'
import { allTables } from '../support/new-store.ts'

const sha256 = (text: string): string => hash('sha256', text, 'base64')

/** Without the indexes of lists and the keys that were deleted, which Consul has in a form of its own. */
function recordsOf(snapshot: Iterable<Buffer>): readonly string[] {
  const found: string[] = []
  const reader = readSnapshot(allTables, ({ type, record }) => {
    if (!/^(?:index|deleted-key|lock-delay)$/.test(type)) found.push(textOf({ type, record } as ListedRecord))
  })
  for (const chunk of snapshot) reader.add(chunk)
  reader.end()
  return found.toSorted()
}

/** With the hashes of long texts and lists, for short messages. */
const textOf = (record: ListedRecord): string =>
  JSON.stringify(record, (name, value: unknown) => {
    // What concerns the agents of Consul, which register again.
    if (name === 'isFromConsul' || name === 'asSent') return undefined
    if (typeof value === 'bigint') return String(value)
    if (typeof value === 'string' || Array.isArray(value)) {
      return value.length > 100 ? sha256(JSON.stringify(value)) : value
    }
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  })

function* thereAndBack(snapshot: Iterable<Buffer>): Generator<Buffer> {
  const conversion = new Conversion(allTables, sha256, ({ type }) => expect.fail(`${type} is lost`))
  let isFirst = true
  for (const chunk of inConsulFormat(allTables, snapshot, 'dc1')) {
    if (isFirst) expect(isConsulSnapshot(chunk)).toBe(true)
    isFirst = false
    yield* conversion.add(chunk)
  }
  yield* conversion.end()
}

function survives(registry: Registry): void {
  const snapshot = registry.store.snapshot()
  expect(recordsOf(thereAndBack(snapshot))).toEqual(recordsOf(snapshot))
}

test('any state survives the way to Consul and back', async () => {
  await fc.assert(
    fc.property(fc.array(anyCommand, { maxLength: 40 }), (commands) => {
      const registry = new Registry()
      for (const command of commands) registry.write(command)
      survives(registry)
    }),
    { seed: 18, numRuns: 50 },
  )
})

test('every field survives, with unusual values too', () => {
  const registry = new Registry()
  const labels = { größe: '日本', empty: '' }
  const service = aService({
    kind: 'mesh-gateway',
    tags: ['', 'a'],
    address: '::1',
    taggedAddresses: { lan: { address: '10.0.0.1', port: 65_535 } },
    meta: labels,
    weights: { passing: 0, warning: 65_535 },
    enableTagOverride: true,
    socketPath: '/run/a.sock',
    locality: { region: 'r', zone: '' },
  })
  const definition = {
    HTTP: 'http://a/',
    Header: { A: ['b', 'c'] },
    TLSSkipVerify: true,
    Interval: '2400h0m0s',
    Timeout: '1.5ms',
  }
  const checks = [
    aCheck({ id: 'a', serviceId: service.id, status: 'warning', output: 'x'.repeat(70_000), definition }),
    aCheck({ id: 'b', status: 'critical', notes: '\u0000', type: 'http', interval: '10s', timeout: '1s' }),
    aCheck({ id: 'serfHealth' }),
  ]
  registry.register({ node: aNode({ id: 'i', taggedAddresses: {}, meta: labels }), service, checks })
  registry.createSession({
    ttl: '10s',
    name: 'n',
    lockDelayMs: 1,
    behavior: 'delete',
    serviceChecks: [{ id: 'a', namespace: '' }],
  })
  registry.lock('locked', '\ud83d\ude00')
  registry.set('flags', '', { flags: 2n ** 64n - 1n })
  registry.set('\ud83d\ude00/\u0000', 'x'.repeat(500_000))
  const search = {
    service: 'web',
    failover: { nearestN: 3, datacenters: ['dc2'], targets: ['dc3'] },
    onlyPassing: true,
    ignoreCheckIds: ['a'],
    near: '_agent',
    tags: ['!a'],
    nodeMeta: labels,
    serviceMeta: {},
  }
  const template = { type: 'name_prefix_match', regexp: '^(.*)$', removeEmptyTags: true } as const
  const query = aPreparedQuery({ token: 't', session: aSession().id, template, search, ttl: '1s' })
  const grants = {
    policies: ['p'],
    serviceIdentities: [{ serviceName: 'a', datacenters: ['dc1'] }],
    nodeIdentities: [{ nodeName: 'a', datacenter: 'dc1' }],
    templatedPolicies: [
      { templateName: 'builtin/service', name: 'a', datacenters: ['dc1'] },
      { templateName: 'builtin/dns', name: '', datacenters: [] },
    ],
  }
  const fields = { ...grants, hash: 'aGFzaA==', description: 'ä' }
  const token = aToken({
    ...fields,
    roles: ['r'],
    isLocal: true,
    authMethod: 'm',
    createdAtMs: 1_700_000_000_123,
  })
  const rest: readonly Command[] = [
    { type: 'raise-format-level', level: newestLevel },
    { type: 'set-prepared-query', id: 'q'.repeat(36), isNew: true, query },
    { type: 'set-coordinates', coordinates: [{ node: 'host-1', coordinate: aCoordinate(-0.25) }] },
    {
      type: 'set-autopilot',
      settings: anAutopilot({ minQuorum: 3, redundancyZoneTag: 'z' }),
      cas: undefined,
    },
    {
      type: 'change-access',
      remove: {},
      set: {
        policies: [aPolicy({ id: 'p', datacenters: ['dc1'] })],
        roles: [aRole({ id: 'r', ...fields })],
        authMethods: [
          {
            name: 'm',
            type: 'jwt',
            displayName: 'd',
            description: '',
            maxTokenTtlMs: 366 * 86_400_000,
            tokenLocality: 'global',
            config: { BoundAudiences: ['a'], ClockSkewLeeway: 3e10, Half: 0.5, Deep: { a: [null, true] } },
          },
        ],
        tokens: [{ ...token, secretHash: sha256(token.secretId), expiresAtMs: 4_000_000_000_001 }],
        bindingRules: [
          {
            id: 'b',
            description: '',
            authMethod: 'm',
            selector: 'value.a == "b"',
            bindType: 'templated-policy',
            bindName: 'builtin/service',
            bindVariable: '${value.a}',
          },
        ],
      },
    },
  ]
  for (const command of rest) expect(registry.write(command)).not.toHaveProperty('refused')
  survives(registry)
})

test('servers lose their node IDs, so that new servers of Consul can take their names', () => {
  const registry = new Registry()
  const checks = [aCheck({ id: 'serfHealth' })]
  const consul = aService({ id: 'consul', name: 'consul' })
  registry.register({ node: aNode({ id: 'id-1', name: 'a-server' }), service: consul, checks })
  registry.register({ node: aNode({ id: 'id-2', name: 'b-client' }), service: aService(), checks })
  const nodes: Fields[] = []
  const stream = new RecordStream((type, value) => {
    if (type === types.registration) nodes.push(fieldsOf(value))
  })
  for (const chunk of inConsulFormat(allTables, registry.store.snapshot(), 'dc1')) stream.add(chunk)
  // Consul applies each registration to the node, so the last one counts.
  expect(Object.fromEntries(nodes.map(({ Node, ID }) => [textIn(Node), textIn(ID)]))).toEqual({
    'a-server': '',
    'b-client': 'id-2',
  })
})
