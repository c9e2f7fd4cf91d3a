/** What the sync does not promise until an upgrade is complete. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'

/** An agent and a leader of different releases cannot confirm instances, so those return together with their node. */
export function returnsUnconfirmed({ cluster }: Run, host: Host): boolean {
  return cluster.voters(host.datacenter).some(({ release }) => release !== host.release)
}

/** An earlier state may have entries of this agent that are not marked as its own, and that its token cannot read. */
export function mayMissRevivedEntries({ settings, cluster }: Run, host: Host): boolean {
  const mayBeUnmarked =
    settings.holdsFormatLevel ||
    cluster.everyHost.some((each) => each.hasRunLastRelease && (each.isServer || each === host))
  return settings.hasAccessControl && settings.hasNarrowAgentTokens && mayBeUnmarked
}
