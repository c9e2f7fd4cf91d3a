/** The commands and fields of format level 11 for `record-log.ts`. */
import { adoptionTable } from '../../src/features/adoptions/table.ts'
import { securityTable, type Change } from '../../src/features/enrolment/tables.ts'
import { changeOverrides } from '../../src/features/overrides/table.ts'
import { serfHealth } from '../../src/state/catalog/serf-health.ts'
import { changeTable, type Command } from '../../src/state/index.ts'
import { aCheck, aNode, aPolicy, aService, aToken } from '../state/builders.ts'
import { nowMs, type Planned } from './level-4-commands.ts'
import { put } from './level-8-commands.ts'

const written = (key: string) => ({ key, value: Buffer.from(key), flags: 0, cas: undefined })
const set = (key: string): Command => ({ type: 'kv-set', ...written(key) })
const deleteUpTo = (upTo: number): Command => ({
  type: 'kv-delete',
  key: 'purged/',
  recurse: true,
  cas: undefined,
  upTo,
})

/** The version of a deleted key remembers its expiry. A purge erases keys that exist, and those that do not. */
export const keysStory: readonly Planned[] = [
  { type: 'kv-set-expiring', ...written('expiring'), expireMs: 60_000 },
  { type: 'kv-delete', key: 'expiring', recurse: false, cas: undefined },
  ...['purged/a', 'purged/b'].map(set),
  deleteUpTo(1),
  (store) => deleteUpTo(store.applied),
  set('purged/a'),
  { type: 'kv-purge', key: 'purged/a', recurse: false },
  { type: 'kv-purge', key: 'purged/', recurse: true },
]

export const conditionalNamespaceStory: readonly Command[] = [0, 0].map((cas) => ({ ...put('staging'), cas }))

const canary = (host: object): Command => ({
  type: 'register',
  node: aNode({ name: 'returning' }),
  skipNodeUpdate: false,
  service: aService({ id: 'search-1', name: 'search', tags: ['canary'] }),
  checks: [aCheck({ id: serfHealth, serviceId: '', ...host })],
})

const origin = { accessorId: 'id-1', description: 'd', reason: 'r', setAt: nowMs, expiresAt: nowMs + 1 }
const zero = { parts: { weights: { passing: 0, warning: 0 } }, origin }

/** The weight is kept for the instance and for its tag. Then the host fails, which starts an incident. */
export const canaryStory: readonly Command[] = [
  canary({ status: 'passing' }),
  changeOverrides(
    [
      {
        node: 'returning',
        serviceId: 'search-1',
        serviceName: 'search',
        set: { ...zero, withTag: 'canary' },
      },
      { node: '', serviceId: '', serviceName: 'search', withTag: 'canary', set: zero },
    ],
    100,
  ),
  canary({ status: 'critical', process: 'first' }),
]

export const adoptionStory: readonly Command[] = [
  ...['0a1b2c3d', '4e5f6a7b'].map((cluster) =>
    changeTable(adoptionTable, [{ put: { cluster, setAt: nowMs, expiresAt: nowMs + 1 } }]),
  ),
  changeTable(adoptionTable, [{ delete: '4e5f6a7b' }]),
]

const enrol =
  (change: Change): Planned =>
  (store) => ({
    type: 'change-enrolment',
    revision: store.table(securityTable).rows().get('')?.modifyIndex ?? 0,
    ...change,
  })

const tokenOf = (name: string) => aToken({ accessorId: `token-of-${name}`, secretId: `secret-of-${name}` })

const invitation = (id: string) => ({
  id,
  secretHash: 'hash',
  uses: 3,
  used: 2,
  createdAt: nowMs,
  expiresAt: nowMs + 1,
  closedAt: 0,
  isRevoked: false,
  node: '',
  nodePrefix: 'web-',
  isEphemeral: true,
  policies: ['policy-of-hosts'],
})

const host = (name: string, removedAt = 0) => ({
  key: `key-of-${name}`,
  name,
  nodeId: `id-of-${name}`,
  invitation: 'fleet',
  enrolledAt: nowMs,
  isEphemeral: true,
  policies: ['policy-of-hosts'],
  token: tokenOf(name).accessorId,
  clusterKey: 'old',
  removedAt,
})

const hosts = ['web-1', 'web-2', 'web-3']

/** The cluster is in the middle of replacing its key. One host is removed, and another forgotten. */
export const enrolmentStory: readonly Planned[] = [
  enrol({
    security: {
      clusterKey: 'old',
      gossipKeys: ['old', 'new'].map((clusterKey) => ({ clusterKey, salt: 'salt' })),
      step: 'adding',
      generation: 2,
      serverToken: tokenOf('servers').accessorId,
      succession: [{ from: 'old', certificate: 'certificate' }],
    },
    tokens: [tokenOf('servers')],
    policies: [aPolicy({ id: 'policy-of-hosts', name: 'hosts' })],
    bootstraps: true,
  }),
  enrol({ invitations: ['fleet', 'unused'].map(invitation) }),
  enrol({ hosts: hosts.map((name) => host(name)), tokens: hosts.map(tokenOf) }),
  { type: 'change-enrolment', revision: 0, remove: { invitations: ['fleet'] } },
  enrol({
    hosts: [host('web-2', nowMs)],
    remove: {
      invitations: ['unused'],
      hosts: [host('web-3').key],
      tokens: ['web-2', 'web-3'].map((name) => tokenOf(name).accessorId),
    },
  }),
]
