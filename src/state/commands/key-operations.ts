/** Operations of a transaction on keys. The error messages are Consul's. */
import type { CommandResult } from './command.ts'
import type { KvTable } from '../tables/kv-table.ts'
import type { KeyOperation, OperationResult, OperationRow } from './operations.ts'
import type { KvRecord } from '../records.ts'
import type { SessionTable } from '../tables/session-table.ts'

interface Target {
  readonly kv: KvTable
  readonly sessions: SessionTable
}

type Run = (target: Target, operation: KeyOperation, index: number) => OperationResult

export function runOnKey(target: Target, operation: KeyOperation, index: number): OperationResult {
  const run = verbs.get(operation.verb)
  return run ? run(target, operation, index) : `unknown KV verb ${quoted(operation.verb)}`
}

const quoted = (text: string): string => JSON.stringify(text)
const nothing: readonly OperationRow[] = []
const isDone = (result: CommandResult): boolean => 'done' in result && result.done

/** Written and compared keys are returned without their value, which the client knows. */
function written({ kv }: Target, key: string): readonly OperationRow[] {
  const record = kv.get(key).value
  return record ? [{ key: { ...record, value: undefined } }] : nothing
}

const get: Run = ({ kv }, { key }) => {
  const record = kv.get(key).value
  return record ? [{ key: record }] : `key ${quoted(key)} doesn't exist`
}

const getOrEmpty: Run = ({ kv }, { key }) => {
  const absent: KvRecord = {
    key,
    value: undefined,
    flags: 0,
    lockIndex: 0,
    session: undefined,
    createIndex: 0,
    modifyIndex: 0,
  }
  return [{ key: kv.get(key).value ?? absent }]
}

const getTree: Run = ({ kv }, { key }) => {
  const found = kv.tree(key)
  return 'tree' in found ? [found] : found.value.map((record) => ({ key: record }))
}

const checkIndex: Run = (target, { key, index: expected }) => {
  const record = target.kv.get(key).value
  if (!record) return `failed to check index, key ${quoted(key)} doesn't exist`
  const { modifyIndex } = record
  if (modifyIndex === expected) return written(target, key)
  return `failed index check for key ${quoted(key)}, current modify index ${modifyIndex} != ${expected}`
}

const checkSession: Run = (target, { key, session: expected }) => {
  const record = target.kv.get(key).value
  if (!record) return `failed to check session, key ${quoted(key)} doesn't exist`
  const { session = '' } = record
  if (session === expected) return written(target, key)
  const difference = `current session ${quoted(session)} != ${quoted(expected)}`
  return `failed session check for key ${quoted(key)}, ${difference}`
}

const set: Run = (target, { key, value, flags }, index) => {
  target.kv.set({ type: 'kv-set', key, value, flags, cas: undefined }, index)
  return written(target, key)
}

const compareAndSet: Run = (target, { key, value, flags, index: cas }, index) => {
  const result = target.kv.set({ type: 'kv-set', key, value, flags, cas }, index)
  return isDone(result) ? written(target, key) : `failed to set key ${quoted(key)}, index is stale`
}

const lock: Run = (target, { key, value, flags, session }, index) => {
  const result = target.sessions.lock({ type: 'kv-lock', key, value, flags, session }, index)
  if ('refused' in result) return result.refused
  if (result.done) return written(target, key)
  const isDelayed = target.sessions.delays.has(key)
  return `failed to lock key ${quoted(key)}${isDelayed ? ' due to lock delay' : ', lock is already held'}`
}

const unlock: Run = (target, { key, value, flags, session }, index) => {
  const result = target.sessions.unlock({ type: 'kv-unlock', key, value, flags, session }, index)
  if ('refused' in result) return result.refused
  if (result.done) return written(target, key)
  return `failed to unlock key ${quoted(key)}, lock isn't held, or is held by another session`
}

const compareAndDelete: Run = ({ kv }, { key, index: cas }, index) => {
  const result = kv.delete({ type: 'kv-delete', key, recurse: false, cas }, index)
  return isDone(result) ? nothing : `failed to delete key ${quoted(key)}, index is stale`
}

const remove =
  ({ recurse }: { readonly recurse: boolean }): Run =>
  ({ kv }, { key }, index) => {
    kv.delete({ type: 'kv-delete', key, recurse, cas: undefined }, index)
    return nothing
  }

/** The verbs that cannot fail, whatever the state is. */
export const infallibleVerbs: ReadonlySet<string> = new Set([
  'set',
  'delete',
  'delete-tree',
  'get-or-empty',
  'get-tree',
])

const verbs: ReadonlyMap<string, Run> = new Map<string, Run>([
  ['get', get],
  ['get-or-empty', getOrEmpty],
  ['get-tree', getTree],
  ['check-index', checkIndex],
  ['check-session', checkSession],
  ['check-not-exists', ({ kv }, { key }) => (kv.get(key).value ? `key ${quoted(key)} exists` : nothing)],
  ['set', set],
  ['cas', compareAndSet],
  ['lock', lock],
  ['unlock', unlock],
  ['delete', remove({ recurse: false })],
  ['delete-tree', remove({ recurse: true })],
  ['delete-cas', compareAndDelete],
])
