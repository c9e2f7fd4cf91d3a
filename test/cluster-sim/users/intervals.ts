/** Judges whether servers keep the interval of confirmations that they have agreed with each agent. */
import type { Run } from '../run.ts'
import { isOverdue } from '../truth/confirmations.ts'

export function watchIntervals(run: Run): void {
  const { confirmations, disruptions, cluster, world } = run
  let judged = confirmations.gaps.length
  run.every(1_000, () => {
    for (const { host: address, fromMs, ms, agreedMs } of confirmations.gaps
      .slice(judged)
      .filter(isOverdue)) {
      const host = cluster.hosts.find((each) => each.address === address)
      if (!host || !disruptions.isQuiet(world.nowMs - fromMs)) continue
      run.fail('confirmed', `${host.name} is confirmed after ${Math.round(ms)} ms, not ${agreedMs} ms`, [
        host,
      ])
    }
    judged = confirmations.gaps.length
  })
}
