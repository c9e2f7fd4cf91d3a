/** Decides how the connection between two agents is secured. Pure. */
import type { TlsSettings } from '../ports/tls.ts'

/** Certificates derived from the gossip key, or configured ones. */
export type SecurityMode = 'key' | 'certificate'

interface Own {
  /** Whether this agent encrypts its messages in the gossip pool of the other agent. */
  readonly hasKey: boolean
  /** Undefined if none are configured. */
  readonly certificates: TlsSettings | undefined
}

/**
 * Chooses how to connect to an agent that accepts `theirs`. That is empty if it uses no TLS, and undefined if
 * gossip does not know the agent yet. The result only depends on gossip and the configuration, so an attacker
 * on the network can interrupt a connection, but never downgrade it.
 */
export function chooseSecurityMode(
  { hasKey, certificates }: Own,
  theirs?: readonly SecurityMode[],
): SecurityMode | 'plain text' {
  if (certificates?.verifyOutgoing) {
    const insists = certificates.verifyIncoming || certificates.verifyServerHostname
    const isBehind = theirs?.includes('key') && !theirs.includes('certificate')
    return hasKey && isBehind && !insists ? 'key' : 'certificate'
  }
  return hasKey && theirs?.length !== 0 ? 'key' : 'plain text'
}

/**
 * Returns what an agent with these settings accepts, for its gossip tag.
 * Empty if it does not secure its own connections.
 */
export function acceptedModes({ hasKey, certificates }: Own): SecurityMode[] {
  if (!hasKey && !certificates?.verifyOutgoing) return []
  return [
    ...(hasKey && !certificates?.verifyIncoming ? (['key'] as const) : []),
    ...(certificates?.certificate ? (['certificate'] as const) : []),
  ]
}
