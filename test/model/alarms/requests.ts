/** The request for each operation of a run of alarms. The agent `a` takes them all. */
import type { Fleet, FleetOperation, Health } from '../spec/states.ts'
import { refusedOutput } from './receiver.ts'

export interface Request {
  readonly line: string
  readonly body?: unknown
}

/** Names begin with `prefix`, and the node `host` has `address`. Faults have no request. */
export function requestOf(
  operation: FleetOperation,
  before: Fleet,
  prefix: string,
  address: string,
): Request | undefined {
  if (operation.type === 'fill-disk') {
    const body = { Name: 'disk', TTL: '24h' }
    if (!before.hasFullDisk && !operation.enable)
      return { line: 'PUT /v1/agent/check/register', body: { ...body, Status: 'passing' } }
    return {
      line: 'PUT /v1/agent/check/update/disk',
      body: result(operation.enable ? 'critical' : 'passing'),
    }
  }
  if (!('service' in operation) || operation.type === 'churn') return undefined
  const Service = prefix + operation.service
  if (operation.type === 'dismiss') return { line: `DELETE /v1/health/gone/${Service}` }
  if (operation.type === 'silence') {
    if (!operation.enable) return { line: `DELETE /v1/health/silence?service=${Service}` }
    return { line: 'PUT /v1/health/silence', body: { Service, Reason: 'migration', TTL: '1h' } }
  }

  const ID = prefix + operation.id
  const member = before.services[operation.service]?.members.find(({ id }) => id === operation.id)
  const isOfAgent = (operation.type === 'register' ? operation : member)?.node === 'a'
  const host = { Node: `${prefix}host`, Address: address }
  const check = { CheckID: ID, Name: 'health', ServiceID: ID, Type: 'ttl' }
  switch (operation.type) {
    case 'register':
      return isOfAgent
        ? {
            line: 'PUT /v1/agent/service/register',
            body: { ID, Name: Service, Check: { CheckID: ID, TTL: '24h' } },
          }
        : {
            line: 'PUT /v1/catalog/register',
            body: { ...host, Service: { ID, Service }, Check: { ...check, ...result(operation.health) } },
          }
    case 'report': {
      const body = { ...result(operation.health), ...(operation.isRefused && { Output: refusedOutput }) }
      return isOfAgent
        ? { line: `PUT /v1/agent/check/update/${ID}`, body }
        : { line: 'PUT /v1/catalog/register', body: { ...host, Check: { ...check, ...body } } }
    }
    case 'maintain':
      return { line: `PUT /v1/agent/service/maintenance/${ID}?enable=${operation.enable}` }
    case 'drain':
      return {
        line: `PUT /v1/agent/service/maintenance/${ID}?enable=true&reason=the+service+is+shutting+down`,
      }
    default: {
      if (isOfAgent) return { line: `PUT /v1/agent/service/deregister/${ID}` }
      const cause = operation.type === 'crash' ? '?cause=crashed&exit-code=137' : ''
      return { line: `PUT /v1/catalog/deregister${cause}`, body: { Node: host.Node, ServiceID: ID } }
    }
  }
}

const result = (health: Health): object =>
  health === 'starting' ? { Status: 'critical' } : { Status: health, Output: `it is ${health}` }
