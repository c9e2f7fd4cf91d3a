/**
 * Registrations as lists of values, without the names of fields. Most of the log consists of them. Without names they take
 * less than half the space, and a third of the time to decode on every server. The order of values never changes.
 */
import type { CheckData, NodeData, ServiceData } from '../records.ts'
import type { RegisterCommand } from './command.ts'

type NodeRow = [
  id: string,
  name: string,
  address: string,
  taggedAddresses: NodeData['taggedAddresses'],
  meta: NodeData['meta'],
]
type ServiceRow = [
  id: string,
  name: string,
  kind: string,
  tags: readonly string[],
  address: string,
  port: number,
  taggedAddresses: ServiceData['taggedAddresses'],
  meta: ServiceData['meta'],
  passingWeight: number,
  warningWeight: number,
  enableTagOverride: boolean,
]
type CheckRow = [
  id: string,
  name: string,
  status: CheckData['status'],
  notes: string,
  output: string,
  serviceId: string,
  type: string,
  interval: string,
  timeout: string,
  definition: CheckData['definition'],
]
export type RegistrationRow = [
  node: NodeRow,
  skipNodeUpdate: boolean,
  service: ServiceRow | undefined,
  checks: readonly CheckRow[],
]

/** How many fields every record has. */
const fields = { node: 5, service: 10, check: 10 }

function hasOnly(record: object, count: number): boolean {
  return Object.keys(record).length === count
}

/** Undefined if a record has one of the rare fields, which rows do not contain. */
export function rowOf({
  node,
  skipNodeUpdate,
  service,
  checks,
}: RegisterCommand): RegistrationRow | undefined {
  const isOrdinary =
    hasOnly(node, fields.node) &&
    (!service || hasOnly(service, fields.service)) &&
    checks.every((check) => hasOnly(check, fields.check))
  if (!isOrdinary) return undefined
  return [
    [node.id, node.name, node.address, node.taggedAddresses, node.meta],
    skipNodeUpdate,
    service && serviceRow(service),
    checks.map(checkRow),
  ]
}

function serviceRow(service: ServiceData): ServiceRow {
  const { id, name, kind, tags, address, port, taggedAddresses, meta, weights, enableTagOverride } = service
  const { passing, warning } = weights
  return [id, name, kind, tags, address, port, taggedAddresses, meta, passing, warning, enableTagOverride]
}

function checkRow(check: CheckData): CheckRow {
  const { id, name, status, notes, output, serviceId, type, interval, timeout, definition } = check
  return [id, name, status, notes, output, serviceId, type, interval, timeout, definition]
}

export function registrationOf([node, skipNodeUpdate, service, checks]: RegistrationRow): RegisterCommand {
  const [id, name, address, taggedAddresses, meta] = node
  return {
    type: 'register',
    node: { id, name, address, taggedAddresses, meta },
    skipNodeUpdate,
    service: service && serviceOf(service),
    checks: checks.map(checkOf),
  }
}

function serviceOf(row: ServiceRow): ServiceData {
  const [id, name, kind, tags, address, port, taggedAddresses, meta, passing, warning, enableTagOverride] =
    row
  const weights = { passing, warning }
  return { id, name, kind, tags, address, port, taggedAddresses, meta, weights, enableTagOverride }
}

function checkOf(row: CheckRow): CheckData {
  const [id, name, status, notes, output, serviceId, type, interval, timeout, definition] = row
  return { id, name, status, notes, output, serviceId, type, interval, timeout, definition }
}
