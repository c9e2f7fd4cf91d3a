/** What an agent knows about one of its proxies: a stream of Envoy or gRPC, or the reports of a built-in proxy. */
import type { CertificateFile } from '../../ca/certificate-files.ts'
import type { HeldBack } from '../../watch/proxy-state.ts'
import type { ClientNode } from '../messages.ts'
import type { Dialect, Rejection } from '../protocol.ts'

export interface ProxyProblem {
  readonly reason: string
  /** In wall-clock time, like all times here. */
  readonly sinceMs: number
}

export interface ProxyStatus {
  readonly node: Pick<ClientNode, 'id' | 'userAgent' | 'version'> & Partial<Pick<ClientNode, 'cluster'>>
  readonly dialect: Dialect | 'http'
  readonly startMs: number
  /** Tells tokens apart without keeping them. */
  readonly tokenHash: string
  /** It has a valid token of its own, or needs none. Anyone can open the other streams. */
  readonly isIdentified: boolean
  /** Its token has had the permissions for its configuration. */
  readonly isAuthorized: boolean
  /** Empty until the first configuration. */
  readonly service: string
  /** A gRPC application that is an xDS server. */
  readonly isServer: boolean
  readonly isConfigured: boolean
  /** It came with resources from an earlier stream. */
  readonly isResumed: boolean
  /** When its certificate expires, and it can carry no more calls. */
  readonly validUntilMs: number | undefined
  readonly files?: readonly CertificateFile[]
  /** Why the newest configuration could not be built. */
  readonly problem: string | undefined
  readonly missing: readonly string[]
  readonly heldBack: readonly HeldBack[]
  /** The services whose calls it refuses because of a rejection. */
  readonly closed: readonly string[]
  readonly rejection: (Rejection & { readonly atMs: number; readonly isCurrent: boolean }) | undefined
  /** It holds an older version than the agent. */
  readonly outdated: ProxyProblem | undefined
  /** Its token has lost a permission, although it is still connected. */
  readonly refused: ProxyProblem | undefined
}

export const proxyStates = [
  'following',
  'waiting',
  'outdated',
  'refused',
  'deregistered',
  'disconnected',
] as const

export type ProxyStateName = (typeof proxyStates)[number]

export interface ProxyRow {
  readonly status: ProxyStatus
  readonly isConnected: boolean
  readonly state: ProxyStateName
  /** Undefined while it is in sync, or has only just begun to wait. */
  readonly problem: ProxyProblem | undefined
  /** The problem has lasted long enough, and does not belong to an unauthenticated client. */
  readonly raisesCondition: boolean
}

export const isGrpc = ({ node }: { readonly node: Pick<ClientNode, 'userAgent'> }): boolean =>
  /^grpc/i.test(node.userAgent)

/** Preserves a problem's start time when its reason changes. */
export function continued(
  before: ProxyProblem | undefined,
  reason: string | undefined,
  nowMs: number,
): ProxyProblem | undefined {
  return reason === undefined ? undefined : { reason, sinceMs: before?.sinceMs ?? nowMs }
}

export function whyHeldBack([first, ...others]: readonly HeldBack[]): string | undefined {
  const more = others.length > 0 ? ` and ${others.length} more` : ''
  return (
    first && `it keeps an older configuration for ${JSON.stringify(first.service)}${more}: ${first.reason}`
  )
}
