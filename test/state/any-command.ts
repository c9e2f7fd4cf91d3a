/** Random log entries about a few names, so that they often affect the same records. */
import * as fc from 'fast-check'
import type { Command, Operation } from '../../src/state/index.ts'
import {
  aCheck,
  aCoordinate,
  aNode,
  aPolicy,
  aPreparedQuery,
  aRole,
  aService,
  aSession,
  aToken,
} from './builders.ts'

export const keys = ['a', 'a/', 'a/b', 'a/b/c', 'ab', '\uff5e', '\u{1f600}']
const hosts = ['one', 'ONE', 'two']
const names = ['web', 'Web', 'db']
export const statuses = ['passing', 'warning', 'critical'] as const

const rarely = { freq: 4, nil: undefined }
const anyNode = fc
  .record({
    id: fc.constantFrom('', 'id-1', 'id-2'),
    name: fc.constantFrom(...hosts),
    address: fc.constantFrom('10.0.0.1', '10.0.0.2'),
  })
  .map(aNode)
const anyService = fc
  .record(
    {
      id: fc.constantFrom('s1', 's2'),
      name: fc.constantFrom(...names),
      tags: fc.subarray(['v1', 'v2']),
      port: fc.constantFrom(80, 81),
      locality: fc.constant({ region: 'r', zone: 'z' }),
    },
    { requiredKeys: ['id', 'name', 'tags', 'port'] },
  )
  .map(aService)
const anyCheck = fc
  .record({
    id: fc.constantFrom('serfHealth', 'c1', 'c2'),
    status: fc.constantFrom(...statuses),
    serviceId: fc.constantFrom('', '', 's1', 's2'),
  })
  .map(aCheck)
/** Small numbers, so that many of them are the ModifyIndex of some record. */
const anyIndex = fc.integer({ min: 0, max: 12 })
const anyCas = fc.option(anyIndex, rarely)
export const sessionIds = [1, 2, 3].map((number) => `${number}`.repeat(36))
const anySessionId = fc.constantFrom(...sessionIds)
const anyValue = fc.constantFrom('', 'x', 'y').map((text) => Buffer.from(text))
const anyFlags = fc.constantFrom(0, 2n ** 63n)

const anyLocking: fc.Arbitrary<Command> = fc.oneof(
  fc.record({
    type: fc.constant('create-session' as const),
    session: fc
      .record({
        id: anySessionId,
        node: fc.constantFrom(...hosts),
        behavior: fc.constantFrom('release' as const, 'delete' as const),
        lockDelayMs: fc.constantFrom(0, 15_000),
        nodeChecks: fc.subarray(['serfHealth', 'c1'], { maxLength: 1 }),
      })
      .map(aSession),
  }),
  fc.record({ type: fc.constant('end-sessions' as const), ids: fc.subarray(sessionIds) }),
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constantFrom('kv-lock' as const, 'kv-lock' as const, 'kv-unlock' as const),
      key: fc.constantFrom(...keys),
      value: anyValue,
      flags: anyFlags,
      session: fc.constantFrom('', 'short', ...sessionIds, ...sessionIds, ...sessionIds),
    }),
  },
  fc
    .record({ key: fc.constantFrom(...keys), from: fc.integer({ min: 2, max: 30 }) })
    .map(({ key, from }): Command => {
      const delays = Array.from({ length: 15 }, (_, at) => ({ key, since: from + at }))
      return { type: 'end-lock-delays', delays }
    }),
)

const reading = ['get', 'get-or-empty', 'get-tree', 'check-index', 'check-session', 'check-not-exists']
const writing = ['set', 'set', 'cas', 'lock', 'unlock', 'delete', 'delete-tree', 'delete-cas', 'unheard-of']
const keyVerbs = [...reading, ...writing, ...writing]
const catalogVerbs = fc.constantFrom('get', 'set', 'set', 'cas', 'delete', 'delete-cas', 'unheard-of')
const anyOperation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      on: fc.constant('key' as const),
      verb: fc.constantFrom(...keyVerbs),
      key: fc.constantFrom(...keys),
      value: anyValue,
      flags: anyFlags,
      session: fc.constantFrom('', ...sessionIds),
      index: anyIndex,
    }),
  },
  fc.record({ on: fc.constant('node' as const), verb: catalogVerbs, node: anyNode, index: anyIndex }),
  fc.record({
    on: fc.constant('service' as const),
    verb: catalogVerbs,
    node: fc.constantFrom(...hosts),
    service: anyService,
    index: anyIndex,
  }),
  fc.record({
    on: fc.constant('check' as const),
    verb: catalogVerbs,
    node: fc.constantFrom(...hosts),
    check: anyCheck,
    index: anyIndex,
  }),
  fc.record({
    on: fc.constant('session' as const),
    verb: fc.constantFrom('delete', 'delete', 'create'),
    id: anySessionId,
  }),
)
const anyTransaction: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('transaction' as const),
  operations: fc.array(anyOperation, { maxLength: 4 }),
})

const queryNames = ['', 'web', 'WEB-', 'web-x', 'db']
export const queryIds = ['a', 'b', 'c'].map((letter) => letter.repeat(36))
const anyPreparedQuery: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('set-prepared-query' as const),
  id: fc.constantFrom(...queryIds),
  isNew: fc.boolean(),
  query: fc.option(
    fc
      .record({
        name: fc.constantFrom(...queryNames, ...queryIds),
        session: fc.constantFrom('', '', ...sessionIds),
        type: fc.constantFrom('' as const, 'name_prefix_match' as const),
      })
      .map(({ type, ...fields }) =>
        aPreparedQuery({ ...fields, template: { type, regexp: '', removeEmptyTags: false } }),
      ),
    rarely,
  ),
})

const few = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(arbitrary, { maxLength: 2 })
const accessIds = ['id-1', 'id-2', 'ID-2', 'id-3']
const [anyId, anyName] = [fc.constantFrom(...accessIds), fc.constantFrom('shop', 'Shop', 'ops', 'dev', 'qa')]
const anyDatacenters = fc.subarray(['dc1', 'dc2'])
const anyHash = fc.constantFrom('', 'aGFzaA==')
const grants = {
  policies: few(anyId),
  serviceIdentities: few(fc.record({ serviceName: anyName, datacenters: anyDatacenters })),
  nodeIdentities: few(fc.record({ nodeName: anyName, datacenter: fc.constant('dc1') })),
  templatedPolicies: few(
    fc.record({ templateName: anyName, name: fc.constantFrom('', 'web'), datacenters: anyDatacenters }),
  ),
}
export const anyToken = fc
  .record({
    accessorId: anyId,
    secretId: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'),
    roles: few(anyId),
    isLocal: fc.boolean(),
    authMethod: fc.constantFrom('', '', 'SHOP', 'ops'),
    expiresAtMs: fc.option(fc.constant(1_800_000_000_500), { freq: 2, nil: undefined }),
    createdAtMs: fc.constantFrom(0, 1_700_000_000_000),
    hash: anyHash,
    ...grants,
  })
  .map(aToken)
const anyAuthMethod = fc.record({
  name: anyName,
  type: fc.constantFrom('jwt', 'kubernetes'),
  displayName: fc.constantFrom('', 'Login'),
  description: fc.constantFrom('', 'text'),
  maxTokenTtlMs: fc.constantFrom(0, 90_000),
  tokenLocality: fc.constantFrom('' as const, 'global' as const),
  config: fc.constantFrom({}, { Host: 'h', Keys: ['k'], Leeway: 5 }),
})
const anyBindingRule = fc.record({
  id: anyId,
  description: fc.constant(''),
  authMethod: anyName,
  selector: fc.constantFrom('', 'value.a == b'),
  bindType: fc.constantFrom('service' as const, 'templated-policy' as const),
  bindName: anyName,
  bindVariable: fc.constantFrom(undefined, '', 'web'),
})
const anySet = {
  policies: few(
    fc.record({ id: anyId, name: anyName, datacenters: anyDatacenters, hash: anyHash }).map(aPolicy),
  ),
  roles: few(fc.record({ id: anyId, name: anyName, hash: anyHash, ...grants }).map(aRole)),
  tokens: few(anyToken),
  authMethods: few(anyAuthMethod),
  bindingRules: few(anyBindingRule),
}
const anyIds = few(anyId)
const anyRemoval = {
  policies: anyIds,
  roles: anyIds,
  tokens: anyIds,
  authMethods: few(anyName),
  bindingRules: anyIds,
}
export const anyAccessChange: fc.Arbitrary<Command> = fc.record({
  type: fc.constant('change-access' as const),
  set: fc.record(anySet, { requiredKeys: [] }),
  remove: fc.oneof(fc.constant({}), fc.record(anyRemoval, { requiredKeys: [] })),
})

const anyRegistration = fc.record({
  type: fc.constant('register' as const),
  node: anyNode,
  skipNodeUpdate: fc.boolean(),
  service: fc.option(anyService, rarely),
  checks: fc.uniqueArray(anyCheck, { maxLength: 2, selector: ({ id }) => id }),
})

export const anyCommand: fc.Arbitrary<Command> = fc.oneof(
  { weight: 6, arbitrary: anyLocking },
  { weight: 3, arbitrary: anyTransaction },
  { weight: 2, arbitrary: anyPreparedQuery },
  fc.record({
    type: fc.constant('kv-set' as const),
    key: fc.constantFrom(...keys),
    value: anyValue,
    flags: anyFlags,
    cas: anyCas,
  }),
  fc.record({
    type: fc.constant('kv-delete' as const),
    key: fc.constantFrom('', ...keys),
    recurse: fc.boolean(),
    cas: anyCas,
  }),
  { weight: 4, arbitrary: anyRegistration },
  anyRegistration.map((command): Command => {
    const { service, checks } = command
    return {
      ...command,
      type: 'register-as-sent',
      service: service && { ...service, asSent: '{"Tags":[]}' },
      checks: checks.map((check) => ({ ...check, asSent: '{"ServiceTags":[]}' })),
    }
  }),
  fc.record({
    type: fc.constant('deregister' as const),
    node: fc.constantFrom(...hosts),
    serviceId: fc.constantFrom('', '', 's1', 's2'),
    checkId: fc.constantFrom('', 'c1', 'serfHealth'),
  }),
  fc.record({
    type: fc.constant('set-coordinates' as const),
    coordinates: fc.uniqueArray(
      fc.record({ node: fc.constantFrom(...hosts, 'never'), coordinate: fc.nat(1).map(aCoordinate) }),
      { maxLength: 2, selector: ({ node }) => node.toLowerCase() },
    ),
  }),
  fc.record({
    type: fc.constant('reap-tombstones' as const),
    upTo: fc.integer({ min: 1, max: 40 }),
    atMost: fc.constantFrom(1, 3, 100),
  }),
)
