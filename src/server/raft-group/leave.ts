/** An operator's `leave`. The leader demotes one server at a time, so two that leave at once cannot both count on the other. */
import { publishTag, stoppingTag } from '../../agent/membership/tags.ts'
import { failure } from '../../base/failure.ts'
import { handoverMsMax } from '../../domain/handover.ts'
import type { LanPool } from '../../ports/own-server.ts'
import { refuseLoss, resign, type LossParts } from './departure.ts'
import { announceStop, prepareStop, type StopParts } from './orderly-stop.ts'
import { votes } from './raft-members.ts'
import { statusChange } from './status-change.ts'

type LeaveParts = StopParts & Pick<LossParts, 'ask'>

const lookEveryMs = 250

export async function prepareLeave(parts: LeaveParts, pool: LanPool, force: boolean): Promise<void> {
  const voters = parts.raft.status().configuration.servers.filter(({ voter }) => voter)
  // The last voter needs no permission, but its replacement may still be waiting for a vote.
  if (voters.length <= 1) await prepareStop(parts, pool, false)
  if (voters.length <= 1 || force) return
  await refuseLoss(parts)
  await announceStop(parts, pool, 'retires')
  try {
    await untilDemoted(parts)
  } catch (error) {
    // A leader that demotes this server just now will promote it again.
    if (pool.self().tags[stoppingTag] === 'retires') publishTag(pool, stoppingTag, undefined)
    throw error
  }
}

async function untilDemoted(parts: LeaveParts): Promise<void> {
  const { raft, servers, clock, log } = parts
  const untilMs = clock.nowMs() + handoverMsMax
  while (votes(raft.status().id, raft.status().configuration)) {
    if (clock.nowMs() >= untilMs) throw failure('agent.leave-unconfirmed')
    // The leader may have let another server go first.
    await refuseLoss(parts)
    // A leader never demotes itself.
    await resign(raft, servers, log)
    await statusChange(parts, { limitMs: lookEveryMs })
  }
}
