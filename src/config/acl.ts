/** What the core knows of the settings of access control, which `features/acl/settings.ts` declares. */
import type { Secret } from '../base/secret.ts'
import type { TokenPurpose } from '../ports/agent-tokens.ts'

export interface AclConfig {
  readonly enabled: boolean
  /** Requests that would be denied are allowed and recorded, except those for tokens, snapshots and secrets. */
  readonly trial: boolean
  /** What a token may do if none of its rules applies. */
  readonly defaultPolicy: 'allow' | 'deny'
  /** What a client agent does when no server can return the rights of a token. */
  readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache'
  /** How long a client agent caches the rights of a token. */
  readonly cacheMs: number
  /** Listing keys requires `list`, not only `read`. */
  readonly enableKeyListPolicy: boolean
  /** Copies global tokens of the primary datacenter to this one, which can then have local tokens too. */
  readonly replicatesTokens: boolean
  /** Tokens that are set over HTTP are saved to disk, and override those in `tokens`. */
  readonly persistsTokens: boolean
  /** Secret of an initial token with all permissions, which the leader creates unless it exists or was deleted. */
  readonly initialManagement: Secret | undefined
  readonly tokens: Readonly<Partial<Record<TokenPurpose, Secret>>>
}
