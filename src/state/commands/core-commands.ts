import { hasLevel4Fields } from '../../records/service.ts'
import type { CommandDeclaration } from '../schema/table.ts'
import type { Command, CoreCommand } from './command.ts'

/**
 * The first byte of each command's entries, and the format level that it needs if that is above the floor. The numbers
 * never change, because logs outlive releases. If the format of a body changes, it gets a new number.
 */
export const coreCommands: Readonly<
  Record<CoreCommand['type'], Pick<CommandDeclaration, 'number' | 'level'>>
> = {
  'kv-set': { number: 1 },
  register: { number: 2 },
  deregister: { number: 3 },
  'kv-delete': { number: 4 },
  'reap-tombstones': { number: 5 },
  'set-metadata': { number: 6 },
  'set-autopilot': { number: 7 },
  'raise-format-level': { number: 8 },
  'register-as-sent': { number: 9 },
  'limit-key-versions': { number: 10 },
  'kv-purge': { number: 13 },
  'create-session': { number: 20 },
  'end-sessions': { number: 21 },
  'end-lock-delays': { number: 22 },
  'kv-lock': { number: 23 },
  'kv-unlock': { number: 24 },
  transaction: { number: 25 },
  'set-coordinates': { number: 40 },
  'kv-set-expiring': { number: 80 },
  'expire-keys': { number: 81 },
  'deregister-with-cause': { number: 140 },
  'claim-entries': { number: 191 },
}

/** First bytes that are not the number of a command. */
export const otherNumbers = {
  /** Begins an entry for a namespace other than `default`: see src/state/namespaces/envelope.ts. */
  envelope: 95,
  /** An entry may begin with this number and the time at which it was written, before the first byte of its command. */
  timed: 11,
  /** After the time, an entry may have this number, two bytes with a length, and its author. */
  authored: 93,
  /** Then it may have this number, the key of its stamp, a byte with a length, and the ID of a record. */
  stamped: 94,
  /** A registration as a row. */
  registrationRow: 12,
  /** These two have the bodies of `register` and `transaction`, with a service that has named ports, `Proxy` or `Connect`. */
  registrationWithPorts: 83,
  transactionWithPorts: 84,
  /** A registration with `byAgent`. */
  agentRegistration: 190,
} as const

/** A command with these fields of a service has a number of its own. */
export function hasLevel4Service(command: Command): boolean {
  if (command.type === 'register' || command.type === 'register-as-sent')
    return command.service !== undefined && hasLevel4Fields(command.service)
  return (
    command.type === 'transaction' &&
    command.operations.some((each) => each.on === 'service' && hasLevel4Fields(each.service))
  )
}

export function isCoreType(type: string): type is CoreCommand['type'] {
  return Object.hasOwn(coreCommands, type)
}
