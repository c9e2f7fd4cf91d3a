/** Status and administration of the Raft group, for operators. */
import type { MemberStatus } from './membership.ts'

/** For `/v1/operator/…`. Only works on the leader. Other servers fail with `raft.not-leader`. */
export interface GroupOperator {
  health(): GroupHealth
  /** Rejects with `raft.change-refused` if the group could not continue without the server. */
  removePeer(id: string): Promise<void>
  /** Resolves when another server is the leader. Without an ID, the one with the most complete log is chosen. */
  transferLeadership(to: string | undefined): Promise<void>
}

export interface GroupHealth {
  readonly healthy: boolean
  /** How many more servers can fail before the group stops working. */
  readonly failureTolerance: number
  readonly servers: readonly {
    readonly id: string
    readonly node: string
    readonly address: string
    readonly status: MemberStatus
    /** The Consul release that the server emulates. Empty if gossip does not know it. */
    readonly build: string
    readonly leader: boolean
    readonly voter: boolean
    readonly healthy: boolean
    /** How long the server has left a heartbeat unanswered. */
    readonly silentMs: number
    readonly lastIndex: number
    readonly lastTerm: number
    /** Time since `healthy` last changed. */
    readonly stableForMs: number
  }[]
}

export interface TimelineEntry {
  readonly ageMs: number
  readonly event: RaftEvent
}

export type RaftEvent =
  | {
      readonly kind: 'leadership'
      readonly term: number
      readonly role: 'follower' | 'pre-candidate' | 'candidate' | 'leader'
      /** Undefined if this server knows no leader. */
      readonly leader: string | undefined
    }
  | { readonly kind: 'vote'; readonly term: number; readonly candidate: string }
  | {
      readonly kind: 'configuration'
      readonly servers: readonly { readonly id: string; readonly address: string; readonly voter: boolean }[]
    }
  | { readonly kind: 'snapshot'; readonly index: number; readonly bytes: number }

/** For `/v1/status/*` and `/v1/operator/raft/configuration`. */
export interface RaftView {
  /** `host:port`, or empty if unknown. */
  readonly leaderAddress: string
  readonly index: number
  readonly servers: readonly {
    readonly id: string
    /** `(unknown)` if gossip does not know the server. */
    readonly node: string
    readonly address: string
    readonly leader: boolean
    readonly voter: boolean
    /** The highest index known to be stored there, or undefined if this server does not know it. */
    readonly lastIndex: number | undefined
  }[]
}
