/**
 * Why an instance has ended. The servers infer that from its last status in the catalog. But if it fails and
 * is removed before the failure is published, it would appear to have stopped normally, and nobody would be
 * alerted. So the agent adds a failure that the servers have missed.
 */
import { isMaintenanceId } from '../../../../domain/check-ids.ts'
import { type Ending, endingOutputLengthMax } from '../../../../domain/ending.ts'
import { ownerOf } from '../../../../state/container-marks.ts'
import type { CheckData, ServiceData } from '../../../../state/records.ts'
import type { NodeContents } from './compare.ts'

/** As of the moment before the removal. */
interface Evidence {
  readonly service: ServiceData | undefined
  /** At least the checks of the service and its node, with their real results, even where these are published as unconfirmed. */
  readonly checks: Iterable<CheckData>
  /** Whether this process has determined the status of the check. */
  readonly hasResult: (checkId: string) => boolean
  readonly published: NodeContents | undefined
  /** The sync does not reach the servers at present. */
  readonly isUnanswered: boolean
}

export function endingOf(given: Ending | undefined, evidence: Evidence): Ending | undefined {
  const { service, checks, isUnanswered } = evidence
  // A given cause stands. That includes `stopped` despite a failed check, because a probe may notice that a
  // container stops before its agent does. Only while the servers are out of reach can it hide a real
  // failure.
  const isGivenReliable = given !== undefined && (given.cause !== 'stopped' || !isUnanswered)
  if (!service || isGivenReliable) return given
  // Node checks count for every instance. An instance in maintenance was taken out on purpose, so its failure
  // is no news.
  const own = [...checks].filter(({ serviceId }) => serviceId === service.id || serviceId === '')
  const isMaintained = own.some((check) => isMaintenanceId(check.id))
  const failed = isMaintained ? undefined : own.find((check) => hasFailedUnseen(check, service, evidence))
  return failed ? { cause: 'failing', output: failed.output.slice(0, endingOutputLengthMax) } : given
}

/** Every check starts as critical, without output. That is no failure, so the status alone proves nothing. */
function hasFailedUnseen(
  { id, status, output, type }: CheckData,
  service: ServiceData,
  evidence: Evidence,
): boolean {
  if (status !== 'critical') return false
  const published = evidence.published?.checks.get(id)
  // The catalog shows it as up, so any real result is a failure that the servers have missed.
  if (published && published.status !== 'critical') return output !== '' || evidence.hasResult(id)
  // The catalog does not show it as up. Output proves that the check has run, and the servers know that only
  // if they have output too. But containers, proxies and aliases have output while they are still starting.
  const startsLate = service.kind !== '' || ownerOf(service) !== undefined || type === 'alias'
  return output !== '' && !published?.output && !startsLate
}
