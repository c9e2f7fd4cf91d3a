/** Why an instance has ended. The servers infer that from their own data, so the agent only adds a failure that they have missed. */
import { isMaintenanceId } from '../../../../base/rules/check-ids.ts'
import { type Ending, endingOutputLengthMax } from '../../../../base/rules/ending.ts'
import { ownerOf } from '../../../../state/container-marks.ts'
import type { CheckData, ServiceData } from '../../../../state/records.ts'
import type { NodeContents } from './compare.ts'

/** As of the moment before the removal. */
interface Evidence {
  readonly service: ServiceData | undefined
  /** All checks of the agent, without their masks. */
  readonly checks: Iterable<CheckData>
  /** Whether this process has determined the status of the check. */
  readonly hasResult: (checkId: string) => boolean
  readonly published: NodeContents | undefined
  readonly isUnanswered: boolean
}

export function endingOf(given: Ending | undefined, evidence: Evidence): Ending | undefined {
  const { service, checks, isUnanswered } = evidence
  // A probe may notice that a container stops before its agent does.
  if (!service || (given && (given.cause !== 'stopped' || !isUnanswered))) return given
  const own = [...checks].filter(({ serviceId }) => serviceId === service.id || serviceId === '')
  const isMaintained = own.some((check) => isMaintenanceId(check.id))
  const failed = isMaintained ? undefined : own.find((check) => hasFailedUnseen(check, service, evidence))
  return failed ? { cause: 'failing', output: failed.output.slice(0, endingOutputLengthMax) } : given
}

/** A check that is still starting has not failed. Containers, proxies and aliases have results while they start. */
function hasFailedUnseen(
  { id, status, output, type }: CheckData,
  service: ServiceData,
  evidence: Evidence,
): boolean {
  if (status !== 'critical') return false
  const published = evidence.published?.checks.get(id)
  if (published && published.status !== 'critical') return output !== '' || evidence.hasResult(id)
  const startsLate = service.kind !== '' || ownerOf(service) !== undefined || type === 'alias'
  return output !== '' && !published?.output && !startsLate
}
