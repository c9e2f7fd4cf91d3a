/**
 * Distinguishes a check without a result from a failing one; the catalog stores both as `critical`. All servers must decide
 * identically, so these rules are part of the format.
 */
import { parseDurationMs } from '../../base/duration.ts'
import type { CheckRecord, ServiceRecord } from '../../state/index.ts'
import { ownerOf, podStartingOutput, startingOutput } from '../../state/container-marks.ts'
import type { CheckState } from './records.ts'

/** In seconds. A check may be starting for this long, plus its interval. */
export const startingSeconds = 60
/** The upper limit for the starting state. It also applies while Docker or Kubernetes reports a container or pod as starting. */
export const startingSecondsMax = 900

export interface StartupContext {
  readonly time: number
  /** Containers and proxies are registered before their application can listen, so their first probes prove nothing. */
  readonly listensLate: boolean
  readonly isContainerStarting: boolean
}

export function contextOf(
  service: ServiceRecord | undefined,
  checks: readonly CheckRecord[],
  time: number,
): StartupContext {
  const isContainer = service !== undefined && ownerOf(service) !== undefined
  return {
    time,
    listensLate: isContainer || Boolean(service?.kind),
    isContainerStarting: checks.some(
      ({ output }) => output === (isContainer ? startingOutput : podStartingOutput),
    ),
  }
}

/** These check types always produce an output, unless the agent discards it. */
const typesWithOutput = new Set(['http', 'tcp', 'udp', 'grpc', 'h2ping', 'alias'])

/** For such a check, empty output does not mean that there is no result yet. */
export const discardsOutput = ({ type, output, status }: CheckRecord): boolean =>
  output === '' && status !== 'critical' && typesWithOutput.has(type)

/** The time at which a critical check stops counting as starting. 0 if it already counts as failing. */
export function startingUntil(
  check: CheckRecord,
  old: CheckState | undefined,
  around: StartupContext,
): number {
  const isNew = old === undefined || old.status === 'starting'
  if (!(isNew ? awaitsResult(check, around) : wasReset(check, old))) return 0
  const until = Math.min(old?.until ?? Infinity, around.time + allowedSeconds(check, around))
  return until > around.time ? until : 0
}

function awaitsResult({ type, output, definition }: CheckRecord, { listensLate }: StartupContext): boolean {
  // Nothing runs such a check, so the status that was written is taken at face value.
  if (type === '' && Object.keys(definition).length === 0) return false
  return (listensLate && type !== 'ttl') || isNoResult(output)
}

/** Checks are reset when an agent starts without confirmed results, and when a container restarts. */
function wasReset({ type, output, interval, isOwned }: CheckRecord, old: CheckState): boolean {
  if (old.status === 'critical') return false
  // A TTL check has an interval only while it is unconfirmed.
  if (isOwned && type === 'ttl' && interval !== '' && output === '') return true
  return saysStarting(output) || (output === '' && typesWithOutput.has(type) && !old.isSilent)
}

/** An alias repeats the output of the check that it follows. */
function isNoResult(output: string): boolean {
  const own = output.replace(/^(?:Aliased check "(?:[^"\\]|\\.){0,256}" failing: ){1,8}/, '')
  return own === '' || saysStarting(own)
}

const saysStarting = (output: string): boolean => output === startingOutput || output === podStartingOutput

function allowedSeconds({ interval, definition }: CheckRecord, around: StartupContext): number {
  if (around.isContainerStarting) return startingSecondsMax
  const given = interval || definition['Interval']
  const intervalMs = (typeof given === 'string' && parseDurationMs(given)) || 0
  return Math.min(startingSecondsMax, startingSeconds + Math.ceil(Math.max(0, intervalMs) / 1_000))
}
