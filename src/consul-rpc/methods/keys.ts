/** Keys, sessions and transactions. */
import { fieldsOf, listOf, numberOf, textOf, type Fields, type Value } from '../../formats/msgpack/value.ts'
import {
  givenOf,
  pathOf,
  put,
  queryOf,
  read,
  type Json,
  type Method,
  type Methods,
  type Parameters,
  type Target,
  textsOf,
} from './method.ts'
import { checkResult, rowsOf, serviceResult } from './records.ts'

const bytesOf = (base64: unknown): Buffer | null =>
  typeof base64 === 'string' ? Buffer.from(base64, 'base64') : null
const entryResult = (entry: Json): Json => ({ ...entry, Value: bytesOf(entry['Value']) })
const entriesResult = (json: unknown): object => ({ Entries: json && rowsOf(json).map(entryResult) })

/** The query for each operation on a key. An empty session is an error, not an absent one. */
const changes: Readonly<Record<string, (entry: Fields) => Parameters>> = {
  set: () => ({}),
  cas: ({ ModifyIndex }) => ({ cas: String(numberOf(ModifyIndex)) }),
  lock: ({ Session }) => ({ acquire: [textOf(Session)] }),
  unlock: ({ Session }) => ({ release: [textOf(Session)] }),
}
const deletions: typeof changes = {
  delete: () => ({}),
  'delete-tree': () => ({ recurse: true }),
  'delete-cas': ({ ModifyIndex }) => ({ cas: String(numberOf(ModifyIndex)) }),
}

function keyChange({ Datacenter, Op, DirEnt }: Fields): Target {
  const [operation, entry] = [textOf(Op), fieldsOf(DirEnt)]
  const path = pathOf('/v1/kv/{Key}', entry)
  const dc = textOf(Datacenter)
  const deletion = deletions[operation]
  if (deletion) return { method: 'DELETE', path, query: queryOf({ dc, ...deletion(entry) }) }
  const { Flags = 0, Value: value = Buffer.alloc(0) } = entry
  const query = queryOf({ dc, flags: Flags as number | bigint, ...changes[operation]?.(entry) })
  return { method: 'PUT', path, query, body: value as Buffer }
}

const sessionsResult = (json: unknown): object => ({ Sessions: json && rowsOf(json).map(sessionResult) })
const sessionResult = ({ LockDelay, ...session }: Json): Json => ({
  ...session,
  LockDelay: Number(LockDelay),
})

function sessionChange({ Datacenter, Op, Session }: Fields): Target {
  const session = fieldsOf(Session)
  const query = queryOf({ dc: textOf(Datacenter) })
  if (textOf(Op) === 'destroy') return { ...put(pathOf('/v1/session/destroy/{ID}', session)), query }
  const { Name, Node, LockDelay, Behavior, TTL, NodeChecks, Checks, ServiceChecks } = session
  const body = {
    ...(givenOf({ Name, Node, Behavior, TTL, ServiceChecks }) as object),
    LockDelay: `${numberOf(LockDelay)}ns`,
    Checks: textsOf(Checks),
    NodeChecks: textsOf(NodeChecks) ?? [],
  }
  return { ...put('/v1/session/create', body), query }
}

const operationOf = (operation: Value): unknown => {
  const { KV, Check, ...others } = fieldsOf(operation)
  if (!KV)
    return {
      ...(givenOf(others, ['Meta', 'TaggedAddresses', 'Config']) as object),
      Check: Check && givenOf(Check),
    }
  const { Key, Value: value, Flags, Session, ModifyIndex } = fieldsOf(fieldsOf(KV)['DirEnt'])
  return {
    KV: {
      Verb: textOf(fieldsOf(KV)['Verb']),
      Key: textOf(Key),
      Value: Buffer.isBuffer(value) ? value.toString('base64') : undefined,
      Flags,
      Session: textOf(Session),
      Index: ModifyIndex,
    },
  }
}

function rowResult({ KV, Service, Check, ...others }: Json): Json {
  return {
    ...others,
    KV: KV && entryResult(KV as Json),
    Service: Service && serviceResult(Service as Json),
    Check: Check && checkResult(Check as Json),
  }
}

const transaction: Method = {
  request: ({ Datacenter, Ops }) => ({
    ...put('/v1/txn', listOf(Ops).map(operationOf)),
    query: queryOf({ dc: textOf(Datacenter) }),
  }),
  result: (json) => {
    const { Results, Errors, ...others } = json as Json
    return { ...others, Results: Results && rowsOf(Results).map(rowResult), Errors }
  },
  expects: [409],
}

export const keyMethods: Methods = {
  'KVS.Get': read('/v1/kv/{Key}', entriesResult),
  'KVS.List': read('/v1/kv/{Key}', entriesResult, () => ({ recurse: true })),
  'KVS.ListKeys': read(
    '/v1/kv/{Prefix}',
    (Keys) => ({ Keys }),
    // The name is misspelt in Consul.
    ({ Seperator }) => ({ keys: true, separator: textOf(Seperator) }),
  ),
  'KVS.Apply': { request: keyChange, result: (json) => json === true },
  'Txn.Apply': transaction,
  'Txn.Read': transaction,

  'Session.Apply': { request: sessionChange, result: (json) => (json as Json | null)?.['ID'] ?? '' },
  'Session.Get': read('/v1/session/info/{SessionID}', sessionsResult),
  'Session.List': read('/v1/session/list', sessionsResult),
  'Session.NodeSessions': read('/v1/session/node/{Node}', sessionsResult),
  'Session.Renew': {
    request: ({ Datacenter, SessionID }) => ({
      ...put(pathOf('/v1/session/renew/{SessionID}', { SessionID })),
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: sessionsResult,
    expects: [404],
  },
}
