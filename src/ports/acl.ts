/** What the ACL endpoints need to know about their server. */
import type { UsageRecord } from './access.ts'
import type { TableStatus } from './replication.ts'

export interface AclSettings {
  /** The datacenter that stores policies, roles and global tokens. */
  readonly primaryDatacenter: string
  /**
   * Whether global tokens are copied to this datacenter. Otherwise, a
   * secondary datacenter has no tokens of its own.
   */
  readonly replicatesTokens: boolean
  readonly nodeName: string
  readonly defaultPolicy: 'allow' | 'deny'
  readonly downPolicy: string
  readonly resetFile: ResetFile
  /** The first token then follows from that key, and nobody may be quicker with a bootstrap. */
  readonly hasClusterKey?: boolean
  /** Undefined unless trial mode is on. */
  readonly usage?: UsageRecord | undefined
  /** Undefined in the primary datacenter. */
  readonly replication?: AclReplication | undefined
}

/** Includes `tokens` only if they are replicated too. */
export interface AclReplication {
  readonly policies: TableStatus
  readonly roles: TableStatus
  readonly tokens?: TableStatus
}

/** To allow another bootstrap, an operator writes the index of the last one to this file on the leader. */
export interface ResetFile {
  /** Resolves with undefined if the file does not exist or contains no number. */
  read(): Promise<number | undefined>
  remove(): Promise<void>
}
