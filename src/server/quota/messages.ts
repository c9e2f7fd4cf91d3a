/** The quota messages that operators and clients see. */
import type { Condition } from '../../domain/condition.ts'
import { formatBytes } from '../../formats/bytes.ts'
import type { Capacity } from '../../agent/membership/tags.ts'
import type { StateUsage } from '../../state/index.ts'
import type { Quota } from './capacity.ts'

const setting = 'limits.state_max_size'

/** Deletes turn records into history, so history may never take more than half of the quota away from records. */
export function countedUsage(usage: StateUsage, { bytes }: Quota): StateUsage {
  return { ...usage, historyBytes: Math.min(usage.historyBytes, bytes / 2) }
}

export function describeUse(usage: StateUsage, quota: Quota): string {
  const { recordBytes, historyBytes } = countedUsage(usage, quota)
  const history = `${formatBytes(historyBytes)} of them for key versions and tombstones`
  const limit = quota.bytes === Infinity ? '' : ` of its quota of ${formatBytes(quota.bytes)}`
  const subject = quota.namespace === undefined ? 'the state' : `namespace "${quota.namespace}"`
  return `${subject} uses ${formatBytes(recordBytes + historyBytes)}${limit} (${history})`
}

export function shortageOf(
  { bytes, source, isDiskFull }: Capacity,
  use: string,
  server: string,
): Condition<'disk-short' | 'memory-short'> {
  const room = isDiskFull ? 'is nearly full' : `has room for a state of at most ${formatBytes(bytes)}`
  const [part, remedy] =
    isDiskFull || source === 'disk'
      ? (['disk', 'free some space'] as const)
      : (['memory', `give it more memory, or stop it and run ${forceLeave(server)}`] as const)
  const message =
    `the ${part} of this server ${room}, and ${use}; ${remedy}. Until then this server ` +
    'counts as unhealthy, and yields leadership to a server with more capacity'
  return { code: `${part}-short`, message }
}

const forceLeave = (server: string): string => `'proconsul force-leave ${server}'`

/** Where the quota comes from, and how to get more room. */
export function describeRemedy(
  { server, source, fullServer, absent, namespace }: Quota,
  { canDelete = true } = {},
): string {
  if (namespace !== undefined)
    return `Delete keys and services in it, or raise its limit with 'proconsul namespace update -name=${namespace} -max-bytes=SIZE'`
  if (fullServer !== undefined) {
    return `The disk of server ${fullServer} is nearly full, so the state must not grow: free some space there`
  }
  const origin = {
    memory: `The quota is derived from the memory of server ${server}: give it more memory`,
    disk: `The quota is derived from the free disk space of server ${server}: free some space there`,
    upgrade: `The quota was raised above the capacity of server ${server} at an upgrade: give it more memory and disk space`,
    setting: `The quota is ${setting} of server ${server}: raise it`,
  }[source]
  const others = [
    ...(absent.includes(server) ? [`run ${forceLeave(server)} if it is gone for good`] : []),
    ...(source === 'setting' || absent.length === 0
      ? []
      : [`start ${absent.join(', ')} if that has more capacity`]),
    ...(source === 'setting' ? [] : [`set ${setting} on all servers`]),
    ...(canDelete ? ['delete keys and services'] : []),
  ]
  return [origin, ...others].join(', or ')
}
