/** The tokens that an agent uses for its own requests. They can change while it runs. */
import type { Listeners } from '../base/listeners.ts'

export const tokenPurposes = [
  'default',
  'agent',
  'agent_recovery',
  'replication',
  'config_file_service_registration',
  'dns',
] as const

/**
 * `default` is used for requests without a token, and instead of `agent`,
 * `config_file_service_registration` and `dns` if these are not set. `agent_recovery` is never sent to
 * servers. It gives access to `/v1/agent` of this agent.
 */
export type TokenPurpose = (typeof tokenPurposes)[number]

/** What the servers of a secured cluster have given this agent. Tokens that the operator sets take precedence. */
export interface IssuedTokens {
  /** Also for DNS and for services from files, but never the `default` token. Empty until there is one. */
  readonly agent: string
  readonly replication?: string
  readonly changes: Listeners
}

export interface AgentTokens {
  /** Returns the secret, which is empty for the anonymous token. */
  get(purpose: TokenPurpose): string
  /** Whether this is the agent's own token for emergencies. Always false for an empty secret. */
  isRecovery(secret: string): boolean
  /** Resolves when the token is on disk, if tokens are persisted. An empty secret removes it. */
  set(purpose: TokenPurpose, secret: string): Promise<void>
  /** Calls `run` in the turn in which a token changes. The returned function removes the listener. */
  onChange(run: () => void): () => void
}
