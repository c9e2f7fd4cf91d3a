/**
 * The instances of a service mostly have the same tags, metadata and checks, but each log entry brings its own copy. A new
 * record therefore takes these values from its former version, or from the neighbouring instance. No content changes.
 */
import type { CheckRecord, ServiceRecord } from '../records.ts'
import { shareFields } from '../tables/same-content.ts'
import { foldCase } from '../topics.ts'
import type { Instance } from './host.ts'
import type { ServiceGroup } from './service-group.ts'

/** Finds service groups by case-folded name. */
interface Groups {
  get(name: string): ServiceGroup | undefined
}

const serviceFields = ['id', 'name', 'kind', 'tags', 'meta', 'weights'] as const
const checkFields = ['id', 'name', 'status', 'notes', 'type', 'interval', 'timeout', 'definition'] as const

/** Shares values with similar records, for a record that is not stored yet. Returns that record. */
export function shareService(
  record: ServiceRecord,
  old: ServiceRecord | undefined,
  groups: Groups,
): ServiceRecord {
  const similar = old ?? neighbourIn(groups, record)?.service
  if (similar) shareFields(record, similar, serviceFields)
  return record
}

/** Like `shareService`, for a check. */
export function shareCheck(record: CheckRecord, old: CheckRecord | undefined, groups: Groups): CheckRecord {
  const similar = old ?? checkNextTo(record, groups)
  if (similar) shareFields(record, similar, checkFields)
  return record
}

function checkNextTo({ node, serviceId, serviceName }: CheckRecord, groups: Groups): CheckRecord | undefined {
  if (serviceId === '') return undefined
  const neighbour = neighbourIn(groups, { node, id: serviceId, name: serviceName })
  return neighbour?.host.firstCheckOf(neighbour.service.id)
}

function neighbourIn(
  groups: Groups,
  instance: Pick<ServiceRecord, 'node' | 'id' | 'name'>,
): Instance | undefined {
  return groups.get(foldCase(instance.name))?.neighbourOf(instance)
}
