export interface InvitationDefinition {
  /** How many hosts it admits. Default: 1. */
  readonly Uses?: number
  /** It admits any number of hosts. Needs `TTL` or `Permanent`. */
  readonly Unlimited?: boolean
  /** Such as `24h`. Default: `1h`. */
  readonly TTL?: string
  /** It never expires. */
  readonly Permanent?: boolean
  /** The only name that it admits. The new host replaces a client agent of that name. */
  readonly Node?: string
  readonly NodePrefix?: string
  /** Its hosts are forgotten an hour after they leave or fail. */
  readonly Ephemeral?: boolean
  /** Names of further policies for its hosts' tokens. */
  readonly Policies?: readonly string[]
}

export interface Invitation {
  readonly ID: string
  readonly Status: 'valid' | 'expired' | 'used-up' | 'revoked'
  /** 0 is unlimited. */
  readonly Uses: number
  readonly Used: number
  readonly CreatedAt: string
  /** Absent if it never expires. */
  readonly ExpiresAt?: string
  readonly Node: string
  readonly NodePrefix: string
  readonly Ephemeral: boolean
  readonly Policies: readonly string[]
}

export interface NewInvitation extends Invitation {
  /** The text for a host's `invite_file`. No other response has it. */
  readonly Secret: string
}

export interface EnrolledHost {
  readonly Name: string
  readonly NodeID: string
  readonly Status: 'alive' | 'failed' | 'left' | 'unknown'
  /** The ID of the invitation that admitted it. */
  readonly Invitation: string
  readonly EnrolledAt: string
  readonly Ephemeral: boolean
  /** The fingerprint of the cluster key that it has followed. */
  readonly ClusterKey: string
}

export interface RemovedHost {
  readonly Name: string
  readonly Invitation: string
  readonly InvitationStatus: Invitation['Status']
}

export interface ClusterKeyState {
  /** It changes when a replacement ends. */
  readonly Fingerprint: string
  /** How far a replacement of the key has come. */
  readonly Stage: 'settled' | 'adding' | 'added' | 'removing'
  readonly ChangingGossipKey: boolean
  /** Those of all datacenters. */
  readonly Servers: readonly {
    readonly Node: string
    readonly Datacenter: string
    /** Fingerprints. The server presents the first. */
    readonly Keys: readonly string[]
    /** Why it could not be asked, or empty. */
    readonly Error: string
  }[]
}
