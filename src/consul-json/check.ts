/** A check as JSON. */
import { formatDurationMs } from '../base/duration.ts'
import type { CheckData, CheckRecord, CheckStatus, ServiceData } from '../state/records.ts'
import {
  dictionary,
  duration,
  each,
  flag,
  ignored,
  type Json,
  list,
  membersOf,
  object,
  onlyDefault,
  text,
  type Reader,
  unsupported,
  type WholeJson,
} from './decode.ts'

const readDefinition = object(
  {
    ...each(duration, 'Interval', 'Timeout', 'DeregisterCriticalServiceAfter'),
    ...each(text, 'HTTP', 'Method', 'Body', 'TLSServerName'),
    Header: dictionary(list(text)),
    ...each(text, 'TCP', 'UDP', 'GRPC', 'OSService', 'H2PING'),
    ...each(flag, 'TLSSkipVerify', 'DisableRedirects', 'TCPUseTLS', 'GRPCUseTLS', 'H2PingUseTLS'),
  },
  { unknown: 'ignored' },
)

/**
 * Instructions for an external monitor. The catalog stores them and does nothing else with them. Omits missing fields,
 * and writes durations as text.
 */
const definition: Reader<CheckData['definition']> = (value, at) => {
  // Checks of agents have none, and there are many.
  if (value === undefined || value === null || (membersOf(value) === value && isEmpty(value))) return {}
  const given = Object.entries(readDefinition(value, at)).filter(([, entry]) => entry)
  return Object.fromEntries(
    given.map(([name, entry]) => [name, typeof entry === 'number' ? formatDurationMs(entry) : entry]),
  )
}

function isEmpty(value: object): boolean {
  return Object.keys(value).length === 0
}

const checkFields = {
  ...each(text, 'CheckID', 'Name', 'Status', 'Notes', 'Output', 'ServiceID'),
  ...each(text, 'Type', 'Interval', 'Timeout'),
  Definition: definition,
}

/** The fields of a check in a request. */
export const checkBodyFields = {
  ...each(ignored, 'CreateIndex', 'ModifyIndex'),
  PeerName: unsupported,
  ...each(onlyDefault, 'Namespace', 'Partition'),
  Node: text,
  ...checkFields,
  ...each(ignored, 'ServiceName', 'ServiceTags', 'ExposedPort'),
}

type Field = keyof typeof checkFields

export function checkOf(json: Json<Field>): CheckData {
  const read = checkFields
  const name = read.Name(json.Name)
  const definition = read.Definition(json.Definition)
  return {
    id: read.CheckID(json.CheckID) || name,
    name,
    status: readStatus(json.Status),
    notes: read.Notes(json.Notes),
    output: read.Output(json.Output),
    serviceId: read.ServiceID(json.ServiceID),
    type: read.Type(json.Type) || typeOf(definition),
    interval: read.Interval(json.Interval),
    timeout: read.Timeout(json.Timeout),
    definition,
  }
}

export function parseStatus(text: string): CheckStatus | undefined {
  return text === 'passing' || text === 'warning' || text === 'critical' ? text : undefined
}

/** Critical if another agent sent an unknown status. */
export function readStatus(json: unknown): CheckStatus {
  return parseStatus(text(json)) ?? 'critical'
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
  const members = membersOf(json)
  return text(members['CheckID']) === '' ? undefined : checkOf(members)
}

/** Fields without a value only exist in catalog records. They are here to keep the order. */
export function checkDataJson(
  check: CheckData,
): WholeJson<Field | 'Node' | 'ServiceName' | 'ServiceTags' | 'ExposedPort'> {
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
