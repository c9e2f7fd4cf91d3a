/** Keeps the tag with this agent's report up to date. */
import type { Clock } from '../../../../base/clock.ts'
import type { Logger } from '../../../../base/logger.ts'
import type { Stop } from '../../../../base/stop.ts'
import type { GossipPool } from '../../../../gossip/index.ts'
import type { DefaultPolicy } from '../../intentions/intention.ts'
import { encodeReport, reportTag, withStrays } from './host-report.ts'
import { isGrpc, runningOf, streamsOf, type Registered, type Running, type Stream } from './running.ts'

export interface ReporterParts {
  readonly pool: Pick<GossipPool, 'self' | 'setTags'>
  readonly clock: Pick<Clock, 'after'>
  readonly log: Pick<Logger, 'warn'>
  readonly ownPolicy: DefaultPolicy | undefined
  /** The proxies and native instances of this agent. */
  registered(this: void): readonly Registered[]
  streams(this: void): readonly Stream[]
  /** Whether this agent cannot reach a server although other agents may. */
  isCutOff(this: void): boolean
}

/** Each change is gossiped to every agent, so it is followed by a longer pause. */
export const reportEveryMs = { check: 1_000, change: 5_000 } as const

/** An agent may have thousands of instances and streams. */
function runningByInstance(
  { registered, isCutOff }: ReporterParts,
  streams: readonly Stream[],
): ReadonlyMap<string, Running> {
  const instances = registered()
  const isBehind = instances.length > 0 && isCutOff()
  const byName = Map.groupBy(streams, (each) => (isGrpc(each) ? each.Service : each.ProxyID))
  const own = (each: Registered): Stream[] =>
    streamsOf(each, byName.get(each.kind ? each.id : each.service) ?? [])
  const running = (each: Registered): Running => ({
    ...runningOf(own(each)),
    ...(isBehind && { state: 'behind' }),
  })
  return new Map(instances.map((each) => [each.id, running(each)]))
}

export function startReporter(parts: ReporterParts): Stop {
  const { pool, clock, log, ownPolicy } = parts
  let refused: string | undefined
  const publish = (): boolean => {
    const streams = parts.streams()
    const strays = streams.flatMap((each) => (each.State === 'deregistered' ? each.Service : []))
    const report = withStrays(encodeReport(runningByInstance(parts, streams), ownPolicy), strays)
    const { [reportTag]: published, ...others } = pool.self().tags
    if (report === published || (report !== undefined && report === refused)) return false
    try {
      pool.setTags(report === undefined ? others : { ...others, [reportTag]: report })
      refused = undefined
    } catch (error) {
      // Publishing no report is better than leaving a stale one.
      refused = report
      pool.setTags(others)
      log.warn("cannot report this agent's proxies to other agents", { error })
    }
    return true
  }
  const run = (): void => {
    cancel = clock.after(publish() ? reportEveryMs.change : reportEveryMs.check, run)
  }
  let cancel = clock.after(reportEveryMs.check, run)
  return () => cancel()
}
