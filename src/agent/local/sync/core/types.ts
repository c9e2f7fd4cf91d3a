/** The inputs, events and effects of the sync state machine. */
import type { Fields } from '../../../../base/logger.ts'
import type { Random } from '../../../../base/random.ts'
import type { Ending } from '../../../../domain/ending.ts'
import type { CheckData, NodeData, ServiceData } from '../../../../state/records.ts'
import type { CatalogChange, NodeContents } from './compare.ts'
import type { Inventory, InventoryResult, IssuedTicket, NodeStanding } from '../../../../ports/agent-sync.ts'

/**
 * The values that the machine looks up. Lookups have no side effects, and values do not change during a step.
 */
export interface SyncInputs {
  /** Seeded, so that the same events lead to the same effects. */
  readonly random: Random
  readonly tokens: ChangeTokens
  /**
   * Number of agents that share the servers. The more there are, the less often each one reads the catalog.
   */
  readonly clusterSize: () => number
  /**
   * How old the output of a check may be in the catalog. Output changes with every run, and few readers need
   * it.
   */
  readonly outputsEveryMs: number
  /** What the catalog should contain. */
  readonly local: () => NodeContents
  /** Whether a critical check merely has no result yet. */
  readonly isPresumed?: (checkId: string) => boolean
  /** The IDs of services that must not be sent as they are now. */
  readonly heldBack?: Pick<ReadonlySet<string>, 'has' | 'size'>
  /**
   * The IDs of the services with `EnableTagOverride` whose tags were changed here, until the catalog has
   * them.
   */
  readonly pendingTags: Pick<ReadonlySet<string>, 'has'>
  /** The agent has started with an empty data directory. */
  readonly hasLostData?: boolean
}

export interface ChangeTokens {
  forService(id: string): string
  forCheck(check: CheckData): string
  /** Another token to try if the catalog rejects the usual one. */
  formerOf?(kind: 'service' | 'check', id: string): string | undefined
  /** The token of the last request that started or ended node maintenance. */
  readonly ofMaintenance?: string
}

export type SyncEvent =
  | { readonly kind: 'start' }
  | { readonly kind: 'stop' }
  /** The time of `wakeAtMs` has come. */
  | { readonly kind: 'timer' }
  /** `urgentOutput`: the ID of a check whose output must not wait. */
  | { readonly kind: 'changed'; readonly urgentOutput?: string }
  | { readonly kind: 'removed'; readonly removal: Removal }
  /**
   * The catalog may differ from what it has acknowledged. Many agents may learn that simultaneously.
   * `isPrecaution`: it probably does not.
   */
  | { readonly kind: 'sync-soon'; readonly isPrecaution?: boolean }
  | { readonly kind: 'sync-now' }
  /** The leader asks for a full pass, and may wait for its inventory. */
  | { readonly kind: 'sync-requested' }
  | { readonly kind: 'ticket-done'; readonly result: TicketResult | Refusal }
  | { readonly kind: 'inventory-done'; readonly result: InventoryResult | Refusal }
  | { readonly kind: 'prepared' }
  | { readonly kind: 'read-done'; readonly result: Reading | Refusal }
  /** Without a refusal, the catalog has accepted the change. */
  | { readonly kind: 'write-done'; readonly id: number; readonly refusal: Refusal | undefined }

export type SyncEffect =
  /** Each request is followed by one event with its result. */
  | { readonly kind: 'ticket' }
  | { readonly kind: 'read' }
  | {
      readonly kind: 'write'
      readonly id: number
      readonly sent: SentChange
      readonly ticket: string | undefined
    }
  | { readonly kind: 'inventory'; readonly inventory: Inventory; readonly ticket: string }
  /**
   * The last effect of a read. The agent masks unconfirmed checks if their node is not serving, and then
   * sends `prepared`.
   */
  | { readonly kind: 'prepare'; readonly standing: NodeStanding }
  /** The catalog has responded to all local changes up to this `version`. */
  | { readonly kind: 'settled'; readonly version: number }
  /**
   * The catalog has this check from an earlier process with the same node ID. Comes before anything is sent.
   */
  | { readonly kind: 'inherit-result'; readonly check: CheckData }
  /** Comes once, before any tags are adopted. */
  | ({ readonly kind: 'first-read' } & FirstRead)
  /** The tags were changed in the catalog, and the service allows that. */
  | { readonly kind: 'adopt-tags'; readonly serviceId: string; readonly tags: readonly string[] }
  /** The catalog has these tags, which were pending. */
  | { readonly kind: 'tags-acknowledged'; readonly serviceId: string; readonly tags: readonly string[] }
  /** Without a removal, the saved one is deleted. */
  | { readonly kind: 'save-removal'; readonly key: string; readonly removal: Removal | undefined }
  | {
      readonly kind: 'log'
      readonly level: 'info' | 'warn'
      readonly message: string
      readonly fields: Fields | undefined
    }

export type Emit = (effect: SyncEffect) => void

/** Each call becomes an effect. */
export type SyncLog = Readonly<Record<'info' | 'warn', (message: string, fields?: Fields) => void>>

/** The catalog entries of one node. Updated in place with every acknowledged change. */
export interface KnownContents extends NodeContents {
  node: NodeData | undefined
  readonly services: Map<string, ServiceData>
  readonly checks: Map<string, CheckData>
}

export interface Reading {
  readonly contents: KnownContents
  /** The token may not see some entries, so what is missing is unknown, not absent. */
  readonly isPartial: boolean
}

export interface TicketResult extends IssuedTicket {
  /** What the leader has read after it issued the ticket. Without it, the agent reads. */
  readonly reading?: Reading | undefined
}

/** What the catalog had when this process began to sync. */
export interface FirstRead {
  readonly services: NodeContents['services']
  /** A service that is not listed is absent, not hidden. */
  readonly provesAbsence: boolean
  /** The entries were written under another node ID. */
  readonly isReplaced: boolean
}

export type RefusalCode =
  /** The token lacks a permission. */
  | 'forbidden'
  /** The token does not exist, or its permissions are unknown. */
  | 'bad-token'
  | 'over-quota'
  /** The service or check does not exist. */
  | 'absent'
  | 'no-leader'
  | 'void-ticket'
  /** An external node has this agent's name. */
  | 'name-taken'
  /** The catalog has rejected the change for another reason, such as an invalid field or a node name that is taken. */
  | 'conflict'
  /** Anything else, including a timeout. The change may have taken effect. */
  | 'failed'

export interface Refusal {
  readonly code: RefusalCode
  /** A human-readable explanation. */
  readonly reason: string
}

/** Whether the token was denied, in which case retrying soon with the same token is pointless. */
export const isDenial = (refusal: Refusal | undefined): boolean =>
  refusal?.code === 'forbidden' || refusal?.code === 'bad-token'

export interface SentChange {
  readonly change: CatalogChange
  /** The token to send. If empty, the agent's token is used. */
  readonly token: string
  readonly formerToken?: string
  /** For node maintenance: the last token to try. */
  readonly callerToken?: string | undefined
  /** The change only contains new check results, for which write permission on the node is enough. */
  readonly isResults?: boolean
  /** The catalog keeps the tags that it has for the service. */
  readonly keepsTags?: boolean
}

/** A service or check that was removed on this agent. */
export type Removal = { readonly id: string } & (
  | { readonly kind: 'service'; readonly ending?: Ending | undefined }
  | { readonly kind: 'check'; readonly serviceId: string }
)
