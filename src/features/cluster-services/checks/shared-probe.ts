/** Wraps an agent probe so that a server can run it on behalf of another host. */
import { notAllowed } from '../../../agent/local/probes/dial.ts'
import { probeOf } from '../../../agent/local/probes/index.ts'
import { fixedProbe, type Probe, type ProbeResult } from '../../../agent/local/probes/probe.ts'
import type { Clock } from '../../../base/clock.ts'
import type { AddressGuard } from '../../../ports/local-services.ts'
import type { NetworkAction } from '../guard.ts'
import type { Contact } from './contact.ts'
import type { ProbeFaults } from './probe-faults.ts'

export interface ProbeParts {
  readonly guard: AddressGuard
  readonly contact: Pick<Contact, 'confirm'>
  readonly clock: Pick<Clock, 'nowMs'>
  readonly probeFaults: Pick<ProbeFaults, 'note'>
  /** Shared by all probes of this server. */
  readonly open: { count: number }
}

export interface ProbeEvents {
  /** Called when a run revealed nothing about the target and should be repeated soon. */
  onProbeFault(): void
  /** Called after each run with whether the address guard blocked it. Returns true to discard the run's result. */
  onGuard(isRefused: boolean): boolean
}

/** Raft needs file descriptors too, even if thousands of targets stop responding. */
export const openProbesMax = 4_096

/** This many consecutive failures count, even if each coincided with a gap in contact with the leader. */
export const attemptsMax = 3

const inconclusive: ProbeResult = { status: 'critical', output: '', isInconclusive: true }

export function sharedProbe(
  action: NetworkAction,
  outputBytesMax: number,
  parts: ProbeParts & ProbeEvents,
): Probe {
  const { guard, contact, clock, open, probeFaults, onProbeFault, onGuard } = parts
  const probe = probeOf({ ...action, guard }, outputBytesMax) as Probe
  let doubtful = 0
  return (done) => {
    const beganMs = clock.nowMs()
    let isOver = false
    const conclude = async (result: ProbeResult): Promise<void> => {
      if (result.status !== 'critical' || (!result.isInconclusive && (await contact.confirm(beganMs)))) {
        doubtful = 0
        return done(result)
      }
      if (!result.isInconclusive && ++doubtful >= attemptsMax) {
        probeFaults.note('keeps pausing')
        return done(result)
      }
      probeFaults.note(isFull ? 'too many open' : 'discarded')
      done(inconclusive)
      onProbeFault()
    }
    const end = (): boolean => {
      if (isOver) return false
      isOver = true
      open.count -= 1
      return true
    }
    const isFull = open.count++ >= openProbesMax
    const abort = start(isFull ? fixedProbe('critical', '') : probe, (result) => {
      if (!end()) return
      if (onGuard(result.status === 'critical' && result.output.endsWith(notAllowed))) done(inconclusive)
      else void conclude(isFull ? inconclusive : result)
    })
    return (cause) => {
      if (isOver) return
      if (cause === 'stop') end()
      abort(cause)
    }
  }
}

/** A probe throws if the guard rejects its IP address or a header is invalid. */
function start(probe: Probe, done: (result: ProbeResult) => void): ReturnType<Probe> {
  try {
    return probe(done)
  } catch (error) {
    return fixedProbe('critical', (error as Error).message)(done)
  }
}
