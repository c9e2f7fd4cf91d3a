/** What is running as an instance, and whether it is in sync with its agent. */
import { codeOfText } from '../../../../base/reply-error.ts'
import { isLossProblem } from '../../watch/datacenter-loss.ts'
import type { StreamJson } from '../handlers.ts'

/** A row of `/v1/agent/connect/xds?all`. */
export type Stream = StreamJson

/** `native`: an application that implements mutual TLS itself, using the HTTP API. */
export type Program = 'envoy' | 'built-in' | 'grpc' | 'native'

export interface Running {
  /** `lacking`: in sync, but an upstream or a linked service is omitted or held back. `unseen`: its agent knows nothing about it. */
  readonly state: 'following' | 'lacking' | 'behind' | 'unseen'
  /** `grpc-client` is a gRPC application that is not a server. `any` means unknown or mixed. */
  readonly client: 'envoy' | 'built-in' | 'grpc-server' | 'grpc-client' | 'any'
}

export interface Registered {
  readonly id: string
  /** Empty for a native instance. */
  readonly kind: string
  readonly service: string
}

export const unseen: Running = { state: 'unseen', client: 'any' }

export const isGrpc = ({ Client }: Stream): boolean => /^grpc/i.test(Client)

export function clientOf(stream: Stream): Running['client'] {
  if (isGrpc(stream)) return stream.Serves ? 'grpc-server' : 'grpc-client'
  return stream.Protocol === 'http' ? 'built-in' : 'envoy'
}

export function streamsOf({ id, kind, service }: Registered, all: readonly Stream[]): Stream[] {
  return all.filter((each) =>
    kind === '' ? each.Service === service && isGrpc(each) : each.ProxyID === id && !isGrpc(each),
  )
}

/** `explain` evaluates these cases itself, because it cannot read these instances either, or sees the same gateways. */
export const isUnreachableTarget = (missing: string): boolean =>
  (missing.startsWith('cannot read the instances of') && !codeOfText(missing)?.startsWith('access.')) ||
  isLossProblem(missing) ||
  missing.includes(' is behind mesh gateways, ')

/** The services for which the proxy keeps an older route, if that is its only problem. */
export function onlyHeldBack(stream: Stream): readonly string[] | undefined {
  const { State, HeldBack, Reason, Problem, LastRejection } = stream
  const isCause = HeldBack.some((each) => Reason.includes(each.Reason))
  const isOnly = State === 'outdated' && isCause && !Problem && !LastRejection?.Current
  return isOnly ? HeldBack.map(({ Service }) => Service) : undefined
}

export function runningOf(streams: readonly Stream[]): Running {
  const clients = new Set(streams.map(clientOf))
  if (clients.has('grpc-server')) clients.delete('grpc-client')
  const [first, second] = clients
  if (!first) return unseen
  const client = second ? 'any' : first
  if (streams.some((each) => each.State !== 'following' && !onlyHeldBack(each)))
    return { state: 'behind', client }
  const isComplete = streams.every(
    (each) => each.State === 'following' && (each.Missing ?? []).every(isUnreachableTarget),
  )
  return { state: isComplete ? 'following' : 'lacking', client }
}

/** All proxy or application types that may be running there, most capable first. */
export function programsOf(kind: string, { client }: Running, role: 'caller' | 'receiver'): Program[] {
  if (kind === '') {
    if (client === 'grpc-server' || (client === 'grpc-client' && role === 'caller')) return ['grpc']
    return role === 'caller' ? ['native', 'grpc'] : ['grpc', 'native']
  }
  if (kind !== 'connect-proxy') return ['envoy']
  return client === 'envoy' || client === 'built-in' ? [client] : ['envoy', 'built-in']
}
