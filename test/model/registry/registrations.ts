/** The requests for each operation on the catalog, as the owner of its node takes them. */
import type { CatalogOperation } from '../spec/operations.ts'
import {
  find,
  keyOf,
  owners,
  type InstanceKey,
  type Node,
  type Registration,
  type World,
} from '../spec/world.ts'
import type { Backends } from './backends.ts'
import { sidecarOffset, type Names } from './names.ts'

export interface Request {
  readonly line: string
  readonly body?: unknown
  /** The agent or host whose request it is; otherwise any agent takes it. */
  readonly of?: Node | undefined
}

export interface Setting {
  readonly names: Names
  readonly backends: Backends
  /** `protect-window` of all instances. */
  readonly window: string
  /** A client agent whose node may fail. The model does not know the node of a session without a check, so it gets none. */
  readonly fragile?: 'a'
}

const reports = { passing: 'pass', warning: 'warn', critical: 'fail' }

export function catalogRequests(operation: CatalogOperation, before: World, setting: Setting): Request[] {
  const owner = owners[operation.node]
  if (owner === 'catalog') return [catalogRequest(operation, setting)]
  if (owner === 'txn') return [{ line: 'PUT /v1/txn', body: transaction(operation, before, setting) }]
  return agentRequests(operation, before, setting).map((request) => ({ ...request, of: operation.node }))
}

export const ttlCheckId = (names: Names, { id }: InstanceKey): string => `service:${names.real(id)}`

function agentRequests(operation: CatalogOperation, before: World, setting: Setting): Request[] {
  const { names, backends } = setting
  const put = (path: string, body?: unknown): Request => ({ line: `PUT /v1/agent/${path}`, body })
  const instance = 'id' in operation ? find(before, operation) : undefined
  switch (operation.type) {
    case 'register':
      return [put('service/register', definition(operation, setting))]
    case 'deregister':
      return [put(`service/deregister/${names.real(operation.id)}`)]
    case 'remove-check':
      return [put(`check/deregister/${checkOf(instance as Registration, setting)?.CheckID}`)]
    case 'report':
      if (instance?.check !== 'http')
        return [put(`check/${reports[operation.status]}/${ttlCheckId(names, operation)}`)]
      backends.health.set(keyOf(operation), operation.status)
      return []
    case 'maintain':
      return [put(`service/maintenance/${names.real(operation.id)}?enable=${operation.enable}`)]
    case 'maintain-node':
      return [put(`maintenance?enable=${operation.enable}`)]
    case 'report-node': {
      const report = put(`check/${reports[operation.status]}/disk`)
      const check = { Name: 'disk', TTL: '24h', Status: operation.status }
      return [before.nodes[operation.node]?.status ? report : put('check/register', check)]
    }
  }
}

function definition(instance: Registration, setting: Setting): object {
  const { Service: Name, ...fields } = serviceOf(instance, setting)
  const Check = checkOf(instance, setting)
  if (owners[instance.node] === 'cluster' || !instance.isInMesh) return { ...fields, Name, Check }
  // The default check of its port would delay each step by seconds.
  const Checks = [{ Name: 'alias', AliasService: fields.ID }]
  return {
    ...fields,
    Name,
    Check,
    Connect: { SidecarService: { Port: instance.port + sidecarOffset, Checks } },
  }
}

function serviceOf(instance: Registration, { names, window }: Setting) {
  const { node, id, service, port, tags, weight, threshold, isInMesh } = instance
  return {
    ID: names.real(id),
    Service: names.real(service),
    Address: names.site.address(node),
    Port: port,
    Tags: tags,
    Weights: { Passing: weight, Warning: 1 },
    Meta: { 'protect-window': window, ...(threshold > 0 && { 'protect-threshold': String(threshold) }) },
    Connect: { Native: isInMesh },
  }
}

/** All HTTP checks of a service have one ID, as they do when its hosts run the same program. */
function checkOf(instance: Registration, { names, backends }: Setting) {
  const { check, service, status: Status } = instance
  if (check === 'none') return undefined
  if (check === 'ttl') return { CheckID: ttlCheckId(names, instance), TTL: '24h', Status }
  return {
    CheckID: names.real(`${service}-alive`),
    HTTP: backends.healthUrl(instance),
    Interval: '1s',
    Status,
  }
}

function storedCheck(names: Names, key: InstanceKey, Status?: string): object {
  const [Node, ServiceID] = [names.node(key.node), names.real(key.id)]
  return { Node, ServiceID, CheckID: ttlCheckId(names, key), Name: 'health', Status }
}

function catalogRequest(operation: CatalogOperation, setting: Setting): Request {
  const { names } = setting
  const node = { Node: names.node(operation.node), Address: names.site.address(operation.node) }
  const register = (fields: object): Request => ({
    line: 'PUT /v1/catalog/register',
    body: { ...node, ...fields },
  })
  const deregister = (fields: object): Request => ({
    line: 'PUT /v1/catalog/deregister',
    body: { Node: node.Node, ...fields },
  })
  switch (operation.type) {
    case 'register': {
      const Check = operation.check === 'none' ? undefined : storedCheck(names, operation, operation.status)
      return register({ Service: serviceOf(operation, setting), Check })
    }
    case 'deregister':
      return deregister({ ServiceID: names.real(operation.id) })
    case 'remove-check':
      return deregister({ CheckID: ttlCheckId(names, operation) })
    case 'report':
      return register({ Check: storedCheck(names, operation, operation.status) })
    case 'report-node':
      return register({ Check: { CheckID: 'disk', Name: 'disk', Status: operation.status } })
    default:
      throw new Error(`the catalog has no request for ${operation.type}`)
  }
}

function transaction(operation: CatalogOperation, before: World, setting: Setting): object[] {
  const { names } = setting
  const Node = names.node(operation.node)
  const check = (Verb: string, key: InstanceKey, status?: string): object => ({
    Check: { Verb, Check: storedCheck(names, key, status) },
  })
  switch (operation.type) {
    case 'register':
      return [
        { Node: { Verb: 'set', Node: { Node, Address: names.site.address(operation.node) } } },
        { Service: { Verb: 'set', Node, Service: serviceOf(operation, setting) } },
        ...(operation.check === 'none' ? [] : [check('set', operation, operation.status)]),
      ]
    case 'deregister':
      return [
        {
          Service: {
            Verb: 'delete',
            Node,
            Service: serviceOf(find(before, operation) as Registration, setting),
          },
        },
      ]
    case 'remove-check':
      return [check('delete', operation)]
    case 'report':
      return [check('set', operation, operation.status)]
    default:
      throw new Error(`transactions have no operation for ${operation.type}`)
  }
}
