/** What the benchmark and the process that simulates the clients tell each other. */
import type { PoolMember, ReceivedEvent } from '../../src/gossip/index.ts'
import type { Tags } from '../../src/gossip/wire/serf-messages.ts'
import type { Identity } from '../identity.ts'

export interface Security {
  /** The gossip key, from which agents derive their TLS certificates. */
  readonly key: string
  /** `own`: each host has a token with its node identity, whose secret is its node ID. */
  readonly tokens: 'shared' | 'own'
  /** The tokens may read the nodes with this prefix. */
  readonly nodePrefix: string
}

export interface ClientSetup {
  readonly size: number
  readonly isConsul: boolean
  /** Each host has its instances in one of these, if there are any. */
  readonly namespaces: readonly string[]
  /** Their IP addresses. */
  readonly servers: readonly string[]
  /** With it, each host also looks up two services in DNS. */
  readonly security: Security | undefined
  /** Further flags for each agent. */
  readonly flags: readonly string[]
}

/** Payloads are in base64. */
export type Order =
  | { readonly kind: 'start'; readonly number: number; readonly identity: Identity }
  | { readonly kind: 'stop'; readonly number: number }
  | { readonly kind: 'query'; readonly number: number; readonly name: string; readonly payload: string }
  | { readonly kind: 'event'; readonly event: Omit<ReceivedEvent, 'payload'>; readonly payload: string }
  | { readonly kind: 'real-members'; readonly members: readonly PoolMember[] }
  | { readonly kind: 'joined'; readonly id: number; readonly isAnswered: boolean }

export type Report =
  | { readonly kind: 'ready' }
  /** The host has opened its pool, or has changed its tags. */
  | { readonly kind: 'tags'; readonly number: number; readonly tags: Tags }
  | {
      readonly kind: 'join'
      readonly id: number
      readonly number: number
      readonly host: string
      readonly knowsPool: boolean
    }
  /** Whether the host has sent its inventory while the leader was waiting for it. */
  | { readonly kind: 'confirmed'; readonly number: number; readonly isConfirmed: boolean }

export type Simulator = (order: Order) => void

export const report = (message: Report): void => void process.send?.(message)

/** How long news takes to reach every member of a large pool. */
const spreadMs = 2_000

export function spread<Host>(hosts: Iterable<Host>, tell: (host: Host) => void): void {
  for (const host of hosts) setTimeout(tell, spreadMs * Math.random(), host)
}

export const instancesPerHost = 3
export const sharedToken = '66666666-7777-8888-9999-000000000000'
/** The namespace of a host's instances; undefined for `default`. */
export const homeOf = (number: number, namespaces: readonly string[]): string | undefined =>
  namespaces[number % namespaces.length]
