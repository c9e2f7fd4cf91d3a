import type { CheckRecord, CheckStatus, ServiceRecord } from './records.ts'

/** The one check that stands for the health of an imported instance. */
export function overallCheck(service: ServiceRecord, status: CheckStatus): CheckRecord {
  return {
    node: service.node,
    id: `${service.id}:overall-check`,
    name: 'overall-check',
    status,
    notes: '',
    output: '',
    serviceId: service.id,
    serviceName: service.name,
    serviceTags: service.tags,
    type: '',
    interval: '',
    timeout: '',
    definition: {},
    createIndex: service.createIndex,
    modifyIndex: service.modifyIndex,
  }
}
