/** Copies Consul's state after each change, until Consul has no leader and the last copy is complete. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AgentApi } from '../agent-api.ts'
import { fetchArchive } from './archive.ts'
import type { Content } from './content.ts'
import { TargetNotEmptyError, type Copier } from './copier.ts'
import type { LeaderWatch, View } from './leader-watch.ts'
import { RetryPolicy } from './retry-policy.ts'
import type { Progress } from './progress.ts'

export interface FollowParts {
  readonly watch: LeaderWatch
  readonly copier: Copier
  readonly progress: Progress
  /** Returns a client for the Consul agent at this address. */
  readonly agentAt: (address: string) => AgentApi
}

export interface Moved {
  readonly content: Content
  /** Records that are missing or different in the new cluster. Should be empty. */
  readonly missing: readonly string[]
  /** The Consul server that is still running. */
  readonly lastServer: string
}

/** Copying puts load on both clusters, so each copy is followed by a pause of this multiple of its duration. */
const pausesPerCopy = 4
const pauseMsMin = 1_000

/** Resolves when the new cluster has everything. Rejects with a `CliError` if it must not be overwritten. */
export async function follow(parts: FollowParts): Promise<Moved> {
  const { watch, progress } = parts
  let copiedIndex: number | undefined
  let resumeMs = 0
  // The inspection has just succeeded, so a rejection may be transient.
  const retryPolicy = new RetryPolicy({ firstRejectionsMax: 4 })
  watch.start()
  for (;;) {
    try {
      const view = await watch.next()
      const { verdict, status } = view
      const beganMs = performance.now()
      const isInStep = status.index === copiedIndex
      if (verdict.is === 'final' && status.isSettled) {
        const moved = await finish(parts, view)
        if (moved) return moved
      } else if (verdict.is === 'leading' && !isInStep && beganMs >= resumeMs) {
        progress.copied(await copy(parts, view), beganMs)
        copiedIndex = status.index
        resumeMs = performance.now() + Math.max(pauseMsMin, pausesPerCopy * (performance.now() - beganMs))
      }
      if (verdict.is !== 'leading' || copiedIndex !== undefined) progress.observed(view, isInStep)
      retryPolicy.succeeded()
    } catch (error) {
      if (error instanceof TargetNotEmptyError) throw error
      const pauseMs = retryPolicy.backoffMsAfter(error)
      progress.tell(`Trying again: ${(error as Error).message}`)
      await sleep(pauseMs)
    }
  }
}

async function copy({ copier, agentAt }: FollowParts, { address }: View, forced = false): Promise<Content> {
  return copier.copy(await fetchArchive(agentAt(address), { stale: true }), { forced })
}

/** Undefined if Consul elected a leader again before the copy was complete. */
async function finish(parts: FollowParts, view: View): Promise<Moved | undefined> {
  const { watch, copier, progress } = parts
  progress.tell('Consul accepts no more writes. Making the last copy.')
  const content = await copy(parts, view, true)
  const { verdict } = await watch.next()
  if (verdict.is !== 'final') {
    progress.tell('Consul has a leader again, so this was not the last copy.')
    return undefined
  }
  progress.tell('The new cluster has everything and can be used. Comparing both.')
  return { content, missing: await copier.missing(content), lastServer: view.address }
}
