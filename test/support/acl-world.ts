/** One server with access control and its tokens, without sockets. */
import { builtInPolicies, managementPolicyId } from '../../src/access/built-in.ts'
import { serverRowsMax } from '../../src/access/denial-table.ts'
import type { Usage } from '../../src/access/usage.ts'
import { Denials } from '../../src/features/acl/denials/recorder.ts'
import { StateCallers } from '../../src/features/acl/tokens/token-resolver.ts'
import type { AclSettings } from '../../src/ports/acl.ts'
import { anonymousAccessorId } from '../../src/base/failure.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import type { Callers } from '../../src/ports/access.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import { aPolicy, aToken } from '../state/builders.ts'
import { ask, registryWorld } from './api-world.ts'
import type { LocalRegistry } from './local-registry.ts'
import type { ManualClock } from './manual-clock.ts'

export const management = '11111111-1111-4111-8111-111111111111'
export const managementId = '22222222-2222-4222-8222-222222222222'

type Answered = Awaited<ReturnType<typeof ask>>

export interface AclWorld {
  readonly registry: LocalRegistry
  readonly api: ApiHandler
  readonly denials: Denials
  /** Of timers. */
  readonly clock: ManualClock
  /** `[reset index]`, if an operator has left one. */
  readonly resets: number[]
  nowMs: number
  /** With the token that may do everything, unless another one is given. */
  ask(
    line: string,
    body?: object | string,
    secret?: string,
    more?: Parameters<typeof ask>[2],
  ): Promise<Answered>
}

/** With `trial`, it is in trial mode. */
export function aclWorld(changes: Partial<AclSettings> = {}, trial?: Usage): AclWorld {
  const resets: number[] = []
  const acl: AclSettings = {
    primaryDatacenter: 'dc1',
    replicatesTokens: false,
    nodeName: 'n1',
    defaultPolicy: 'deny',
    downPolicy: 'extend-cache',
    resetFile: { read: async () => resets[0], remove: async () => void resets.pop() },
    ...changes,
  }
  const late: { callers?: Callers } = {}
  const of: Callers['of'] = (secret) => late.callers?.of(secret) ?? Promise.reject(new Error('too early'))
  const wall = { nowMs: Date.parse('2026-12-24T08:00:00Z') }
  const denials = new Denials(acl.nodeName, serverRowsMax, { nowMs: () => wall.nowMs })
  const access = {
    denials,
    callers: { of: trial ? async (secret: string) => trial.observed(await of(secret)) : of },
    nodeName: 'n1',
    isListingRestricted: false,
    isSecondary: acl.primaryDatacenter !== 'dc1',
  }
  const { registry, clock, api } = registryWorld({}, access, acl)
  let ids = 0
  registry.newId = () => `aaaaaaaa-0000-4000-8000-${String(++ids).padStart(12, '0')}`
  const world: AclWorld = Object.assign(wall, {
    denials,
    registry,
    api,
    clock,
    resets,
    ask: (line: string, body: object | string = '', secret = management, more = {}) =>
      ask(api as Parameters<typeof ask>[0], line, {
        body,
        headers: secret === '' ? {} : { 'x-consul-token': secret },
        ...more,
      }),
  })
  registry.nowMs = () => world.nowMs
  late.callers = new StateCallers({ registry, log, wallNowMs: () => world.nowMs }, acl)
  const secretHash = (secretId: string) => ({ secretId, secretHash: registry.hashOf(secretId) })
  registry.apply({
    type: 'change-access',
    set: {
      policies: builtInPolicies.map((policy) => aPolicy(policy)),
      tokens: [
        aToken({ accessorId: anonymousAccessorId, ...secretHash('anonymous') }),
        aToken({
          accessorId: managementId,
          ...secretHash(management),
          policies: [managementPolicyId],
        }),
      ],
    },
    remove: {},
  })
  return world
}
