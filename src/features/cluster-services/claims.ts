/** Decides which host's instance or check a request refers to, since the request contains only an ID. Pure. */
import { askedId } from '../../agent/local/checks/own-check-ids.ts'
import { failure } from '../../base/failure.ts'
import type { CheckRecord, ServiceRecord } from '../../state/records.ts'
import { checksAskedAs, registeredChecksOf } from './instances.ts'
import {
  expiredAs,
  formerTable,
  instanceOf,
  instanceTable,
  subjectOf,
  type Former,
  type Subject,
  type View,
} from './tables.ts'

/** A host's registration of an ID. */
export interface Claim {
  /** The IP address of the instance's node. */
  readonly host: string
  /** Where the instance was registered from; empty if that is its host, or unknown. */
  readonly caller: string
  /** The name of the service. */
  readonly service: string
  readonly check?: CheckRecord
  readonly isFormer: boolean
}

export interface Target extends Subject {
  readonly use: 'heartbeat' | 'read' | 'change'
}

export type Outcome =
  /** `id` is the catalog's ID. `host` is undefined if nothing that the caller may use has the ID. */
  | { readonly is: 'found'; readonly host: string | undefined; readonly id: string }
  | {
      readonly is: 'lost' | 'ambiguous'
      readonly found: readonly Claim[]
      readonly present: readonly Claim[]
    }

export function claimOf(state: View, { id, node, name }: ServiceRecord): Omit<Claim, 'isFormer'> {
  const host = state.catalog.nodeRecord(node)?.address ?? ''
  return { host, caller: state.rows(instanceTable).get(id)?.caller ?? '', service: name }
}

export function claimsOn(state: View, subject: Subject): readonly Claim[] {
  const present = (serviceId: string, check?: CheckRecord): readonly Claim[] => {
    const instance = instanceOf(state, serviceId)
    return instance ? [{ ...claimOf(state, instance), ...(check && { check }), isFormer: false }] : []
  }
  const formers = [
    ...state.rows(formerTable).where('subject', subjectOf(subject)),
    ...expiredAs(state, subject),
  ]
  return [
    ...(subject.kind === 'service'
      ? present(subject.id)
      : checksAskedAs(state, subject.id).flatMap((check) => present(check.serviceId, check))),
    ...formers.map(({ host, caller, service }) => ({ host, caller, service, isFormer: true })),
  ]
}

/** Returns the claims of the caller's own host, or else the claims that the caller registered for other hosts. */
export function callersClaims(claims: readonly Claim[], caller: string): readonly Claim[] {
  if (caller === '') return []
  const own = claims.filter(({ host }) => host === caller)
  return own.length > 0 ? own : claims.filter((claim) => claim.caller === caller)
}

const hostsOf = (claims: readonly Claim[]): readonly string[] => [...new Set(claims.map(({ host }) => host))]
const presentOf = (claims: readonly Claim[]): readonly Claim[] => claims.filter(({ isFormer }) => !isFormer)

/** `mayUse` checks whether the caller's token covers a service, so that one service cannot block another's requests. */
export function reach(
  state: View,
  target: Target,
  caller: string,
  mayUse: (service: string) => boolean,
): Outcome {
  const all = claimsOn(state, target)
  const isPlain = all.length === 1 && (all[0]?.check?.id ?? target.id) === target.id
  const claims = isPlain ? all : all.filter(({ service }) => mayUse(service))
  const present = presentOf(claims)
  if (present.length === 0) return { is: 'found', host: undefined, id: target.id }
  const own = callersClaims(claims, caller)
  const found = own.length > 0 ? own : present
  if (hostsOf(claims).length > 1 && presentOf(found).length === 0) return { is: 'lost', found, present }
  const [host, ...others] = hostsOf(hostsOf(found).length > 1 ? likeliest(found, target) : found)
  if (host === undefined || others.length > 0) return { is: 'ambiguous', found, present }
  if (target.kind === 'service' || target.use === 'heartbeat') return { is: 'found', host, id: target.id }
  const there = claims.filter((claim) => claim.host === host)
  const [only] = there.length === 1 && own.length > 0 ? there : []
  const { check } = there.find((claim) => claim.check?.id === target.id) ?? only ?? {}
  return check ? { is: 'found', host, id: check.id } : { is: 'ambiguous', found: there, present }
}

/** Rejecting a heartbeat would fail a healthy instance. A change can wait for a less ambiguous request. */
function likeliest(claims: readonly Claim[], { use }: Target): readonly Claim[] {
  if (use === 'heartbeat') return claims.filter(({ check }) => check?.type === 'ttl')
  return use === 'read' ? presentOf(claims) : []
}

const namedMax = 5

function listed(names: readonly string[]): string {
  return names.slice(0, namedMax).join(', ') + (names.length > namedMax ? ', …' : '')
}

export function refusalOf({ kind, id }: Subject, outcome: Exclude<Outcome, { is: 'found' }>): Error {
  const { found, present } = outcome
  const what = `the ${kind} ID ${JSON.stringify(id)}`
  const holders = hostsOf(present)
  if (outcome.is === 'lost') {
    const reason = `${listed(hostsOf(found))} no longer has ${what}, and this request would reach ${listed(holders)}; register again with an ID that no other host uses`
    return failure('service.id-ambiguous', { reason })
  }
  const renamed = present.flatMap(({ check }) => (check && check.id !== id ? JSON.stringify(check.id) : []))
  const reason =
    `${what} was registered more than once, for ${listed(hostsOf([...found, ...present]))}, and the caller's address does not identify one of them; ` +
    `name the host with a header such as "X-Forwarded-For: ${holders[0]}"` +
    (renamed.length > 0 ? `, or use the ID in the catalog: ${listed(renamed)}` : '')
  return failure('service.id-ambiguous', { reason })
}

/** The former-owner records for an instance that the cluster evicts, because its application will keep using the IDs. */
export function formerOwnerOf(state: View, serviceId: string): readonly Former[] {
  const instance = instanceOf(state, serviceId)
  if (!instance) return []
  const checks = registeredChecksOf(state, serviceId).flatMap((check) => formerOfCheck(state, check))
  return [{ kind: 'service', id: serviceId, ...claimOf(state, instance) }, ...checks]
}

/** The former-owner records for deregistered checks, so that a repeated removal cannot hit another check with the same ID. */
export function formerSharersOf(state: View, checks: readonly CheckRecord[]): readonly Former[] {
  const isShared = ({ id, serviceId }: CheckRecord): boolean =>
    checksAskedAs(state, askedId(id, serviceId)).some((other) => other.id !== id)
  return checks.filter(isShared).flatMap((check) => formerOfCheck(state, check))
}

function formerOfCheck(state: View, { id, serviceId }: CheckRecord): readonly Former[] {
  const instance = instanceOf(state, serviceId)
  return instance ? [{ kind: 'check', id: askedId(id, serviceId), ...claimOf(state, instance) }] : []
}
