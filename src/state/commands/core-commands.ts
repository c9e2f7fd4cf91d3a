import { hasLevel4Fields } from '../../records/service.ts'
import type { Command, CoreCommand } from './command.ts'

/**
 * The first byte of each command's entries, and the format level that introduced it. The numbers never change, because
 * logs outlive releases. If the format of a body changes, it gets a new number.
 */
export const coreCommands = {
  'kv-set': { number: 1, level: 1 },
  register: { number: 2, level: 1 },
  deregister: { number: 3, level: 1 },
  'kv-delete': { number: 4, level: 1 },
  'reap-tombstones': { number: 5, level: 1 },
  'set-metadata': { number: 6, level: 1 },
  'set-autopilot': { number: 7, level: 1 },
  'raise-format-level': { number: 8, level: 2 },
  'register-as-sent': { number: 9, level: 3 },
  'limit-key-versions': { number: 10, level: 3 },
  'create-session': { number: 20, level: 1 },
  'end-sessions': { number: 21, level: 1 },
  'end-lock-delays': { number: 22, level: 1 },
  'kv-lock': { number: 23, level: 1 },
  'kv-unlock': { number: 24, level: 1 },
  transaction: { number: 25, level: 1 },
  'set-coordinates': { number: 40, level: 1 },
  'kv-set-expiring': { number: 80, level: 4 },
  'expire-keys': { number: 81, level: 4 },
  'deregister-with-cause': { number: 140, level: 5 },
  'claim-entries': { number: 191, level: 6 },
} as const satisfies Record<CoreCommand['type'], { number: number; level: number }>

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
  /** A registration as a row, which format level 3 permits. */
  registrationRow: 12,
  /** These two have the bodies of `register` and `transaction`, with a service that has named ports, `Proxy` or `Connect`. */
  registrationWithPorts: 83,
  transactionWithPorts: 84,
  /** A registration with `byAgent`, which format level 6 permits. */
  agentRegistration: 190,
} as const

/** Older servers would not show these fields of a service, so a command with them has a number and a level of its own. */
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

/** Returns the format level that the cluster must have before this command may be written to the log. */
export function levelOf(type: CoreCommand['type']): number {
  return coreCommands[type].level
}
