import type { Cancellation } from '../base/cancellation.ts'
import type { Follow } from '../follow/follow.ts'
import { retryMsOf, WatchPlan, type WatchUpdate } from './plan.ts'
import { targetOf, type WatchQuery } from './subject.ts'

export interface WatchOptions {
  readonly follow: Follow
  readonly token?: string | undefined
  readonly cancellation: Cancellation
  /** The next query starts when this resolves, so changes in the meantime are reported together. */
  report(update: WatchUpdate): Promise<void>
  failed(error: Error, retryMs: number): void
}

/** Reports the current data, then every change, until cancelled. */
export async function followWatch(query: WatchQuery, options: WatchOptions): Promise<void> {
  const { follow, token, cancellation } = options
  const plan = new WatchPlan(query.subject)
  const updates = follow(
    {
      subject: `the data of a watch of type ${query.subject.type}`,
      target: () => targetOf(query),
      token: () => token,
      retry: { delayMs: retryMsOf, onFailure: (error, { delayMs }) => options.failed(error, delayMs) },
      cancellation,
    },
    ({ status, headers, body }) =>
      plan.take({ status, index: headers['X-Consul-Index'], body: body.toString() }),
  )
  for await (const update of updates) if (update) await options.report(update)
}
