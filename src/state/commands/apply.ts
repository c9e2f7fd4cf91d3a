import { sessionFault } from '../catalog/refusals.ts'
import type { Tables } from '../tables/tables.ts'
import * as topics from '../topics.ts'
import type {
  Command,
  CommandResult,
  KvDeleteCommand,
  KvPurgeCommand,
  RaiseFormatLevelCommand,
  SetAutopilotCommand,
  SetMetadataCommand,
} from './command.ts'
import { expireKeys } from '../tables/expiring-keys.ts'
import { transact } from './transaction.ts'
import { claimEntries, resolved } from '../catalog/ownership.ts'

/** Hands a command to the table that it changes. */
export function applyCommand(tables: Tables, command: Command, index: number): CommandResult {
  const { kv, catalog, scopes, sessions } = tables
  switch (command.type) {
    case 'kv-set':
    case 'kv-set-expiring':
      return kv.set(command, index)
    case 'expire-keys':
      return expireKeys(kv, command, index)
    case 'kv-delete':
      return isOvertaken(kv, command) ? { done: false } : kv.delete(command, index)
    case 'kv-purge':
      return purge(tables, command, index)
    case 'register':
    case 'register-as-sent':
      return catalog.register(resolved(command, catalog), index)
    case 'claim-entries':
      return claimEntries(catalog, command, index)
    case 'deregister':
    case 'deregister-with-cause':
      return catalog.deregister(command, index)
    case 'reap-tombstones':
      kv.reap(command)
      scopes.reap(command)
      tables.watchers.touch(topics.reapedTopic)
      return { done: true }
    case 'set-metadata':
      return setMetadata(tables, command)
    case 'raise-format-level':
      return raiseFormatLevel(tables, command)
    case 'set-coordinates':
      return catalog.setCoordinates(command, index)
    case 'set-autopilot':
      return setAutopilot(tables, command, index)
    case 'limit-key-versions':
      kv.versions.limits = command.limits
      return { done: true }
    case 'create-session': {
      const refused = sessionFault(command.session, catalog.host(command.session.node))
      return refused === undefined ? sessions.create(command.session, index) : { refused }
    }
    case 'end-sessions':
      return sessions.end(command.ids, index)
    case 'end-lock-delays':
      sessions.delays.end(command, index)
      return { done: true }
    case 'kv-lock':
      return sessions.lock(command, index)
    case 'kv-unlock':
      return sessions.unlock(command, index)
    case 'transaction': {
      const outcome = transact(tables, command.operations, index)
      return { done: 'rows' in outcome, outcome }
    }
    default:
      return tables.schema.command(command.type).apply(command, tables, index)
  }
}

const isOvertaken = (kv: Tables['kv'], { key, upTo }: KvDeleteCommand): boolean =>
  upTo !== undefined && kv.list(key).value.some(({ modifyIndex }) => modifyIndex > upTo)

function purge({ kv, changes }: Tables, { key, recurse }: KvPurgeCommand, index: number): CommandResult {
  kv.delete({ type: 'kv-delete', key, recurse, cas: undefined }, index)
  kv.versions.erase((each) => (recurse ? each.startsWith(key) : each === key))
  // A stream that resumes would replay the values. It now starts again from the present.
  changes.keys.forget(index)
  return { done: true }
}

function setMetadata(tables: Tables, { key, value }: SetMetadataCommand): CommandResult {
  const { metadata, hash } = tables
  if (metadata.has(key)) return { done: false }
  metadata.set(key, value)
  tables.watchers.touch(topics.metadataTopic)
  hash.text(key)
  hash.text(value)
  return { done: true }
}

function raiseFormatLevel(tables: Tables, { level }: RaiseFormatLevelCommand): CommandResult {
  const [wasComparable, before] = [tables.hash.ignoresOrder, tables.formatLevel]
  if (!tables.raiseFormatLevel(level)) return { done: false }
  if (tables.hash.ignoresOrder && !wasComparable) tables.hash.restore('0'.repeat(16))
  tables.watchers.touch(topics.formatLevelTopic)
  tables.hash.text(`format-level ${level}`)
  tables.levelRaised(before)
  return { done: true }
}

function setAutopilot(tables: Tables, { settings, cas }: SetAutopilotCommand, index: number): CommandResult {
  const old = tables.autopilot
  if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return { done: false }
  tables.autopilot = { ...settings, createIndex: old?.createIndex ?? index, modifyIndex: index }
  tables.watchers.touch(topics.autopilotTopic)
  tables.hash.record(settings)
  return { done: true }
}
