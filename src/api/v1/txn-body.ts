/** Parses the body of `/v1/txn`. */
import { failure, isFailure, type RegistryError } from '../../base/failure.ts'
import type { Operation, OperationError } from '../../state/commands/operations.ts'
import {
  count,
  decodeBody,
  each,
  ignored,
  list,
  object,
  onlyDefault,
  optional,
  text,
  type Reader,
  unsupported,
} from '../../records/decode.ts'
import { checkBodyFields } from '../../consul-json/check.ts'
import { refuseBadPorts } from '../../consul-json/named-ports.ts'
import { nodeFields, nodeOf } from '../../consul-json/node.ts'
import { refuseBadProxy } from '../../consul-json/proxy-rules.ts'
import { refuseAnyAddress, serviceBodyFields, serviceOf } from '../../consul-json/service.ts'
import { uuidFault } from '../../consul-json/uuid.ts'
import { checkOfNode } from './registration.ts'

const errorPrefix = 'Failed to parse body'
const foreign = {
  ...each(ignored, 'Locality', 'CreateIndex'),
  PeerName: unsupported,
  ...each(onlyDefault, 'Namespace', 'Partition'),
}

/** 64 bits, because Consul's own locks use all of them. */
const flags: Reader<number | bigint> = (value, at) =>
  typeof value === 'bigint' && value >= 0n && value < 2n ** 64n ? value : count(value, at)

const base64: Reader<Buffer> = (value, at) => {
  const written = text(value, at).replace(/[\r\n]/g, '')
  if (written.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(written)) return Buffer.from(written, 'base64')
  const wrong = written.search(/[^\w+/=]|_/)
  const reason = `${errorPrefix}: illegal base64 data at input byte ${wrong < 0 ? written.length : wrong}`
  throw failure('api.bad-request', { reason })
}

const keyOperation = object({
  ...foreign,
  ...each(text, 'Verb', 'Key', 'Session'),
  Value: base64,
  Flags: flags,
  Index: count,
})
const nodeOperation = object({
  Verb: text,
  Node: object({
    ...foreign,
    ...nodeFields,
    Datacenter: ignored,
    ModifyIndex: count,
  }),
})
const serviceOperation = object({
  ...each(text, 'Verb', 'Node'),
  Service: object({
    ...foreign,
    ...serviceBodyFields,
    ...each(ignored, 'ContentHash', 'Datacenter'),
    ModifyIndex: count,
  }),
})
const checkOperation = object({ Verb: text, Check: object({ ...checkBodyFields, ModifyIndex: count }) })
const sessionOperation = object({ Verb: text, Session: object({ ID: text }, { unknown: 'ignored' }) })

const readOperations = list(
  object({
    KV: optional(keyOperation),
    Node: optional(nodeOperation),
    Service: optional(serviceOperation),
    Check: optional(checkOperation),
    Session: optional(sessionOperation),
  }),
)
type Body = ReturnType<typeof readOperations>[number]

export interface TransactionBody {
  readonly operations: readonly Operation[]
  /** Errors that do not depend on the state. */
  readonly errors: readonly OperationError[]
  readonly onlyReads: boolean
}

/** Throws `api.bad-request` if the body is not a list of operations. */
export function readTransaction(bytes: Buffer): TransactionBody {
  const operations: Operation[] = []
  const errors: OperationError[] = []
  const bodies = decodeBody(bytes, readOperations, errorPrefix).filter((body) =>
    Object.values(body).some(Boolean),
  )
  for (const [at, body] of bodies.entries()) {
    try {
      operations.push(operationOf(body))
    } catch (error) {
      if (!isFailure(error, 'api.failed')) throw error
      errors.push({ at, reason: error.message })
    }
  }
  return { operations, errors, onlyReads: bodies.every(isRead) }
}

const keyWrites = new Set(['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'])

function isRead({ KV, Node, Service, Check }: Body): boolean {
  return KV ? !keyWrites.has(KV.Verb) : (Node ?? Service ?? Check)?.Verb === 'get'
}

/** If there are several, the first one counts, as in Consul. */
function operationOf({ KV, Node, Service, Check, Session }: Body): Operation {
  if (KV) return onKey(KV)
  if (Node) return onNode(Node)
  if (Service) return onService(Service)
  if (Check) return onCheck(Check)
  return { on: 'session', verb: Session?.Verb ?? '', id: Session?.Session.ID.toLowerCase() ?? '' }
}

function onKey({ Verb, Key, Value, Flags, Session, Index }: NonNullable<Body['KV']>): Operation {
  if (Key === '' && Verb !== 'delete-tree') throw refusal('Must provide key')
  return {
    on: 'key',
    verb: Verb,
    key: Key,
    value: Value,
    flags: Flags,
    session: Session.toLowerCase(),
    index: Index,
  }
}

function onNode({ Verb, Node: body }: NonNullable<Body['Node']>): Operation {
  const { ID: id, Node: name } = body
  const fault = id === '' ? undefined : uuidFault(id)
  if (Verb === 'get' && fault) {
    throw refusal(`node lookup by ID failed, wrong UUID: ${fault} for '${id}'`)
  }
  if (Verb !== 'get' && name === '') throw refusal('Must provide node')
  if (fault) throw refusal(`Bad node ID: ${fault}`)
  return {
    on: 'node',
    verb: Verb,
    node: nodeOf(body),
    index: body.ModifyIndex,
  }
}

function onService({ Verb, Node: node, Service: body }: NonNullable<Body['Service']>): Operation {
  if (Verb !== 'get' && body.Service === '') throw refusal('Must provide service name with ID')
  if (Verb !== 'get') refuseAnyAddress(body, 'api.failed')
  const isWrite = Verb === 'set' || Verb === 'cas'
  if (isWrite) refuseBadPorts(body, 'api.failed')
  // The other verbs only need the ID, and work at every format level.
  const service = serviceOf(isWrite ? body : { ...body, Ports: [], Proxy: undefined, Connect: undefined })
  refuseBadProxy(service)
  return { on: 'service', verb: Verb, node, service, index: body.ModifyIndex }
}

function onCheck({ Verb, Check: body }: NonNullable<Body['Check']>): Operation {
  const { Node: node, ModifyIndex: index } = body
  if (node === '' && Verb === 'delete') throw refusal('Must provide node')
  // The other verbs only need the ID, and must work for a stored check of a type that is refused.
  const check = checkOfNode(Verb === 'set' || Verb === 'cas' ? body : { ...body, Type: '' }, node)
  return { on: 'check', verb: Verb, node, check, index }
}

function refusal(reason: string): RegistryError {
  return failure('api.failed', { reason })
}
