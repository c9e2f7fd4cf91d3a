/** A check in requests and responses. The writers are hand-written for speed, and a test compares them with the record. */
import { failure } from '../base/failure.ts'
import { checkFields, status, type CheckData, type CheckRecord, type CheckStatus } from '../records/check.ts'
import { each, ignored, object, onlyDefault, text, unsupported, type WholeJson } from '../records/decode.ts'
import { bodyFields, fromBody, type BodyOf } from '../records/record.ts'
import type { ServiceData } from '../records/service.ts'
import { expectationFault, type Expectation } from './check-expectation.ts'

/** Each endpoint has its own message for an unknown status. */
const ownFields = { ...bodyFields(checkFields), Status: text }

/** The fields of a check in a request. */
export const checkBodyFields = {
  ...each(ignored, 'CreateIndex', 'ModifyIndex'),
  PeerName: unsupported,
  ...each(onlyDefault, 'Namespace', 'Partition'),
  Node: text,
  ...ownFields,
  ...each(ignored, 'ServiceName', 'ServiceTags', 'ExposedPort'),
}

const readBody = object(ownFields)
const dataOf = fromBody(checkFields)

const noExpectation: Expectation = { HTTP: '', Method: '', PassingStatuses: [], BodyContains: '' }

/** Fills in the ID and the type if the body has none. Throws `api.bad-request` for a definition that cannot pass. */
export function checkOf(body: ReturnType<typeof readBody>): CheckData {
  const check = dataOf({ ...body, Status: readStatus(body.Status) })
  const fault = expectationFault({ ...noExpectation, ...check.definition })
  if (fault) throw failure('api.bad-request', { reason: `Invalid Definition of a check: ${fault}` })
  return { ...check, id: check.id || check.name, type: check.type || typeOf(check.definition) }
}

export function parseStatus(text: string): CheckStatus | undefined {
  return text === 'passing' || text === 'warning' || text === 'critical' ? text : undefined
}

/** Critical if another agent sent an unknown status. */
export function readStatus(json: unknown): CheckStatus {
  return status.fromJson(json)
}

const typesByField = Object.entries({
  HTTP: 'http',
  TCP: 'tcp',
  UDP: 'udp',
  GRPC: 'grpc',
  OSService: 'os_service',
  H2PING: 'h2ping',
})

function typeOf(definition: CheckData['definition']): string {
  return typesByField.find(([field]) => definition[field])?.[1] ?? ''
}

/** Undefined if there is no check. */
export function readCheck(json: unknown): CheckData | undefined {
  const body = readBody(json)
  return body.CheckID === '' ? undefined : checkOf(body)
}

/** Fields without a value only exist in catalog records. They are here to keep the order. */
export function checkDataJson(
  check: CheckData,
): WholeJson<keyof BodyOf<typeof checkFields> | 'Node' | 'ServiceName' | 'ServiceTags' | 'ExposedPort'> {
  return {
    Node: undefined,
    CheckID: check.id,
    Name: check.name,
    Status: check.status,
    Notes: check.notes,
    Output: check.output,
    ServiceID: check.serviceId,
    ServiceName: undefined,
    ServiceTags: undefined,
    Type: check.type,
    Interval: check.interval,
    Timeout: check.timeout,
    ExposedPort: undefined,
    Definition: check.definition,
  }
}

export function checkJson(check: CheckRecord): object {
  return {
    ...checkDataJson(check),
    Node: check.node,
    ServiceName: check.serviceName,
    ServiceTags: check.serviceTags,
    ExposedPort: 0,
    CreateIndex: check.createIndex,
    ModifyIndex: check.modifyIndex,
  }
}

/** A check in responses of the agent's own endpoints. It has no index in the log. */
export function agentCheckJson(check: CheckData, node: string, service: ServiceData | undefined): object {
  return checkJson({
    ...check,
    node,
    serviceName: service?.name ?? '',
    serviceTags: service?.tags ?? [],
    createIndex: 0,
    modifyIndex: 0,
  })
}
