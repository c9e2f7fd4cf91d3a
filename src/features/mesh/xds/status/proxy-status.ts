/** What an agent knows about one of its proxies, from an Envoy or gRPC stream or from a built-in proxy's reports. */
import { andMore } from '../../../../base/list-some.ts'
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
  /** Distinguishes tokens without storing them. */
  readonly tokenHash: string
  /** The proxy has its own valid token, or needs none. Anyone can open a stream that is not identified. */
  readonly isIdentified: boolean
  /** The proxy's token has at some point had the permissions for its configuration. */
  readonly isAuthorized: boolean
  /** Empty until the first configuration. */
  readonly service: string
  /** A gRPC application that is an xDS server. */
  readonly isServer: boolean
  readonly isConfigured: boolean
  /** The proxy connected with resources from an earlier stream. */
  readonly isResumed: boolean
  /** When the proxy's certificate expires, after which it cannot carry calls. */
  readonly validUntilMs: number | undefined
  readonly files?: readonly CertificateFile[]
  /** Why the newest configuration could not be built. */
  readonly problem: string | undefined
  readonly missing: readonly string[]
  readonly heldBack: readonly HeldBack[]
  /** The services whose calls the proxy refuses because it rejected a resource. */
  readonly closed: readonly string[]
  readonly rejection: (Rejection & { readonly atMs: number; readonly isCurrent: boolean }) | undefined
  /** The proxy holds an older configuration than the agent. */
  readonly outdated: ProxyProblem | undefined
  /** The proxy is still connected, but its token has lost a permission. */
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
  /** Undefined while the proxy is in sync, or has only just started waiting. */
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
  return (
    first &&
    `it keeps an older configuration for ${JSON.stringify(first.service)}${andMore(others.length)}: ${first.reason}`
  )
}
