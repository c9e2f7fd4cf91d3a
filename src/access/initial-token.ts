/**
 * What the cluster records about the token in `acl.tokens.initial_management`, so that no leader recreates it after it was deleted. Both
 * marks are stored as metadata, which every release replicates and a restore preserves.
 */
import type { TokenData } from '../state/access.ts'

/** As in Consul. */
export const initialDescription = 'Initial Management Token'

/** Set when a leader has this secret in its configuration. */
export const configuredMark = (secretHash: string) => `initial-token ${secretHash}` as const
const deletedMark = (secretHash: string) => `initial-token-deleted ${secretHash}` as const

type Mark = ReturnType<typeof configuredMark | typeof deletedMark>

interface Marks {
  metadata(key: Mark): string | undefined
}

interface Cluster {
  readonly state: Marks
  write(command: {
    readonly type: 'set-metadata'
    readonly key: Mark
    readonly value: string
  }): Promise<unknown>
}

export function wasDeleted(state: Marks, secretHash: string): boolean {
  return state.metadata(deletedMark(secretHash)) !== undefined
}

/** Call this before tokens are removed. Marks only initial tokens, because metadata is never removed. */
export async function markDeleted(cluster: Cluster, tokens: readonly TokenData[]): Promise<void> {
  for (const { secretHash, description, accessorId } of tokens) {
    // The data of 0.3.0 and of Consul has the token without a mark.
    const isInitial =
      description === initialDescription || cluster.state.metadata(configuredMark(secretHash)) !== undefined
    if (isInitial)
      await cluster.write({ type: 'set-metadata', key: deletedMark(secretHash), value: accessorId })
  }
}
