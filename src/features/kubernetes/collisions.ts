/** Finds Services that give the same instance. Pure. */
import type { Plan } from './instances.ts'

/**
 * Takes the plans by `NAMESPACE/NAME`, in the order in which they win. The loser's tags are missing in DNS, and a winner with
 * `publishNotReadyAddresses` keeps a crashing pod healthy. The text names no pod, so that a rollout does not log it again.
 */
export function collisionsOf(plans: readonly (readonly [string, Plan])[]): readonly string[] {
  const winners = new Map<string, string>()
  const problems = new Set<string>()
  for (const [key, { name, instances }] of plans) {
    for (const { idWithPort } of instances) {
      const winner = winners.get(idWithPort)
      if (winner === undefined) winners.set(idWithPort, key)
      else
        problems.add(
          `Service ${key}: it registers ${name} at the same address and port as Service ${winner}, whose tags, metadata and readiness count there; ` +
            'give one of them another service-name, or set its service-sync to false',
        )
    }
  }
  return [...problems]
}
