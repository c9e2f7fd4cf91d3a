import type { Coordinate } from '../../src/domain/coordinate.ts'
import {
  type AutopilotData,
  type ChangeAccessCommand,
  type CheckData,
  type Command,
  type CommandResult,
  type NodeData,
  type RegisterCommand,
  type PolicyData,
  type RoleData,
  type ServiceData,
  type SessionData,
  type TokenData,
} from '../../src/state/index.ts'
import { newStore } from '../support/new-store.ts'
import type { PreparedQueryData } from '../../src/features/queries/record.ts'

export const aNode = (fields: Partial<NodeData> = {}): NodeData => ({
  id: '',
  name: 'host-1',
  address: '10.0.0.1',
  taggedAddresses: undefined,
  meta: undefined,
  ...fields,
})

/** Seconds from the origin, along the first dimension. */
export const aCoordinate = (seconds: number): Coordinate => ({
  vec: [seconds, 0, 0, 0, 0, 0, 0, 0],
  error: 1.5,
  adjustment: 0,
  height: 1e-5,
})

export const anAutopilot = (fields: Partial<AutopilotData> = {}): AutopilotData => ({
  cleanupDeadServers: true,
  lastContactThresholdMs: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationMs: 10_000,
  redundancyZoneTag: '',
  disableUpgradeMigration: false,
  upgradeVersionTag: '',
  ...fields,
})

export const aService = (fields: Partial<ServiceData> = {}): ServiceData => ({
  id: 'web-1',
  name: 'web',
  kind: '',
  tags: [],
  address: '',
  port: 80,
  taggedAddresses: undefined,
  meta: undefined,
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  ...fields,
})

export const aCheck = (fields: Partial<CheckData> = {}): CheckData => ({
  id: 'alive',
  name: 'is it alive',
  status: 'passing',
  notes: '',
  output: '',
  serviceId: '',
  type: '',
  interval: '',
  timeout: '',
  definition: {},
  ...fields,
})

export const aSession = (fields: Partial<SessionData> = {}): SessionData => ({
  id: '11111111-1111-1111-1111-111111111111',
  name: '',
  node: 'host-1',
  lockDelayMs: 15_000,
  behavior: 'release',
  ttl: '',
  nodeChecks: ['serfHealth'],
  serviceChecks: undefined,
  checks: [],
  ...fields,
})

export const aPreparedQuery = (fields: Partial<PreparedQueryData> = {}): PreparedQueryData => ({
  name: 'nearby',
  session: '',
  token: '',
  template: { type: '', regexp: '', removeEmptyTags: false },
  search: {
    service: 'web',
    failover: { nearestN: 0, datacenters: undefined, targets: undefined },
    onlyPassing: false,
    ignoreCheckIds: undefined,
    near: '',
    tags: undefined,
    nodeMeta: undefined,
    serviceMeta: undefined,
  },
  ttl: '',
  ...fields,
})

const noGrants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }

export const aPolicy = (fields: Partial<PolicyData> = {}): PolicyData => ({
  id: 'policy-1',
  name: 'shop',
  description: '',
  rules: 'key_prefix "shop/" { policy = "read" }',
  datacenters: [],
  hash: '',
  ...fields,
})

export const aRole = (fields: Partial<RoleData> = {}): RoleData => ({
  id: 'role-1',
  name: 'seller',
  description: '',
  ...noGrants,
  hash: '',
  ...fields,
})

/** The secret is `secret of` its accessor id. */
export const aToken = (fields: Partial<TokenData> = {}): TokenData => ({
  accessorId: 'token-1',
  secretId: `secret of ${fields.accessorId ?? 'token-1'}`,
  secretHash: `hash of ${fields.secretId ?? `secret of ${fields.accessorId ?? 'token-1'}`}`,
  description: '',
  roles: [],
  isLocal: false,
  authMethod: '',
  expiresAtMs: undefined,
  createdAtMs: 0,
  ...noGrants,
  hash: '',
  ...fields,
})

/** A store with a log: every write gets the next index and wakes the clients that wait for it. */
export class Registry {
  readonly store = newStore()
  /** Index of the last entry. The first entry belongs to Raft. */
  index = 1

  write(command: Command): CommandResult {
    this.index += 1
    const result = this.store.apply(this.index, command)
    this.store.flush()
    return result
  }

  set(key: string, value = 'x', options: { flags?: number | bigint; cas?: number } = {}): CommandResult {
    const { flags = 0, cas } = options
    return this.write({ type: 'kv-set', key, value: Buffer.from(value), flags, cas })
  }

  delete(key: string, options: { recurse?: boolean; cas?: number } = {}): CommandResult {
    const { recurse = false, cas } = options
    return this.write({ type: 'kv-delete', key, recurse, cas })
  }

  register(parts: Partial<Omit<RegisterCommand, 'type'>>): CommandResult {
    const { node = aNode(), skipNodeUpdate = false, service, checks = [] } = parts
    return this.write({ ...parts, type: 'register', node, skipNodeUpdate, service, checks })
  }

  deregister(node: string, what: { serviceId?: string; checkId?: string } = {}): CommandResult {
    return this.write({ type: 'deregister', node, serviceId: '', checkId: '', ...what })
  }

  createSession(fields: Partial<SessionData> = {}): CommandResult {
    return this.write({ type: 'create-session', session: aSession(fields) })
  }

  endSession(id = aSession().id): CommandResult {
    return this.write({ type: 'end-sessions', ids: [id] })
  }

  lock(key: string, value = 'x', { session = aSession().id, flags = 0 } = {}): CommandResult {
    return this.write({ type: 'kv-lock', key, value: Buffer.from(value), flags, session })
  }

  unlock(key: string, value = 'x', { session = aSession().id, flags = 0 } = {}): CommandResult {
    return this.write({ type: 'kv-unlock', key, value: Buffer.from(value), flags, session })
  }

  /** What the leader does when the lock delays are over. */
  endLockDelays(): CommandResult {
    return this.write({ type: 'end-lock-delays', delays: this.store.lockDelays().run().value })
  }

  setAccess(set: ChangeAccessCommand['set']): CommandResult {
    return this.write({ type: 'change-access', set, remove: {} })
  }

  removeAccess(remove: ChangeAccessCommand['remove']): CommandResult {
    return this.write({ type: 'change-access', set: {}, remove })
  }

  /** Replaces the state with its own snapshot. */
  restore(): void {
    const restoring = this.store.restore()
    for (const chunk of this.store.snapshot()) restoring.add(chunk)
    restoring.finish(this.index)
  }

  reap(upTo = this.index, atMost = 1_000): CommandResult {
    return this.write({ type: 'reap-tombstones', upTo, atMost })
  }
}
