/** The layer in front of the forwarder that coalesces identical reads. DESIGN.md has the rule. */
import type { ApiConfig } from '../../../config/config.ts'
import type { ClassifiedHandler } from '../../../ports/route.ts'
import type { Tools } from '../../../ports/tools.ts'
import { Batches, type BatchTransport } from './batches.ts'
import { parseRead } from './read.ts'
import { answerAll, Reader } from './reader.ts'
import { RecentBodies } from './recent-bodies.ts'
import { Watch } from './watch.ts'

export type WaitLimits = Pick<ApiConfig['queries'], 'defaultWaitMs' | 'waitMsMax'>

/** Matches a server's limit on blocking queries. Further reads go to the forwarder, which has its own limit. */
const readersMax = 50_000

export function shareReads(
  forward: ClassifiedHandler,
  { clock, random, metrics }: Pick<Tools, 'clock' | 'random' | 'metrics'>,
  { defaultWaitMs, waitMsMax }: WaitLimits,
): ClassifiedHandler {
  const bodies = new RecentBodies(forward, metrics)
  const shared = metrics.meter('client.rpc.shared')
  const asker: BatchTransport = {
    ask: (question) => bodies.ask(question),
    answer: (readers, reply, cancellation) =>
      shared.add(answerAll(readers, { reply, cancellation }, forward)),
  }
  const batches = new Batches(asker, clock)
  const watches = new Map<string, Watch>()
  let readerCount = 0

  const watchFor = ({ read }: Reader): Watch => {
    const key = `${read.index} ${read.key}`
    return watches.getOrInsertComputed(
      key,
      () => new Watch({ asker, batches, clock, random }, () => watches.delete(key)),
    )
  }

  return (request) => {
    const read = parseRead(request)
    if (!read || readerCount >= readersMax || request.cancellation.cancelled) return forward(request)
    readerCount++
    return new Promise((resolve) => {
      const reader = new Reader(read, (reply) => {
        readerCount--
        resolve(reply)
      })
      if (read.index === 0) batches.add(reader)
      else watchFor(reader).add(reader, read.waitMs > 0 ? Math.min(read.waitMs, waitMsMax) : defaultWaitMs)
    })
  }
}
