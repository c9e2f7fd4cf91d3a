/**
 * Makes records from the data of a command. They keep the indexes of the old record, so that one with the same content is
 * identical to it. The indexes are spelled out because a second spread takes a tenth of the time of a registration.
 */
import type { CheckData, CheckRecord, NodeData, NodeRecord, ServiceData, ServiceRecord } from '../records.ts'
import type { Host } from './host.ts'

export type Mutable<T> = { -readonly [Field in keyof T]: T[Field] }

export function nodeRecordOf(
  data: NodeData,
  old: NodeRecord | undefined,
  index: number,
): Mutable<NodeRecord> {
  return {
    ...data,
    createIndex: old?.createIndex ?? index,
    modifyIndex: old?.modifyIndex ?? index,
  }
}

export function serviceRecordOf(
  host: Host,
  data: ServiceData,
  old: ServiceRecord | undefined,
  index: number,
): Mutable<ServiceRecord> {
  const record = {
    ...data,
    node: host.record.name,
    createIndex: old?.createIndex ?? index,
    modifyIndex: old?.modifyIndex ?? index,
  }
  if (old?.isOwned) record.isOwned = true
  return record
}

export function checkRecordOf(
  host: Host,
  data: CheckData,
  old: CheckRecord | undefined,
  index: number,
): Mutable<CheckRecord> {
  const service = host.instance(data.serviceId)?.service
  const record = {
    ...data,
    node: host.record.name,
    // Reuse the service's string, so that it is in memory only once.
    serviceId: service?.id ?? data.serviceId,
    serviceName: service?.name ?? '',
    serviceTags: service?.tags ?? [],
    createIndex: old?.createIndex ?? index,
    modifyIndex: old?.modifyIndex ?? index,
  }
  if (old?.isOwned) record.isOwned = true
  return record
}

/** Whether readers find both records in the same query results. */
export function isShownAlike(old: CheckRecord, record: CheckRecord): boolean {
  return (
    old.status === record.status &&
    old.node === record.node &&
    old.serviceId === record.serviceId &&
    old.serviceName === record.serviceName
  )
}
