/** A server lengthens the interval of its confirmations only above 2,000 hosts, and no setting changes that. */
import type { SourceEdit } from './host/world.ts'

export const confirmingPerSecond = (hosts: number): SourceEdit => ({
  file: 'src/features/cache/server/schedule.ts',
  find: 'const hostsPerSecondMax = 2_000',
  replace: `const hostsPerSecondMax = ${hosts}`,
})

/** One host gets 2.2 s, and two get 2.8 s. So the interval changes whenever a host moves to another server. */
export const busyServers = confirmingPerSecond(0.5)
