/** The permissions needed for the operations of a transaction. */
import { noteAllBelow, noteName } from '../../access/read-scopes.ts'
import { RegistryError } from '../../base/failure.ts'
import { denialIn } from '../../ports/denials.ts'
import type { Operation, OperationError, OperationRow } from '../../state/commands/operations.ts'
import type { StateReader } from '../../state/reader.ts'
import type { ServiceData } from '../../state/records.ts'
import type { Rights } from '../rights.ts'
import { requireCheck, requireNode, requireService, servicesOn } from './catalog-rights.ts'

/**
 * Returns the operations that the caller may not perform. Data that it may not read is removed from the results
 * instead.
 */
export function refusedOperations(
  rights: Rights,
  state: StateReader,
  operations: readonly Operation[],
): readonly OperationError[] {
  if (!rights.authorizer) return []
  return operations.flatMap((operation, at) => {
    try {
      requireOperation(rights, state, { operation, earlier: operations.slice(0, at) })
      return []
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      rights.noteDenial(denialIn(error))
      return { at, reason: error.message }
    }
  })
}

interface OperationContext {
  readonly operation: Operation
  /** The operations that take effect before this one. */
  readonly earlier: readonly Operation[]
}

const keyReads = new Set(['get', 'get-tree', 'get-or-empty'])
/** Their outcome reveals something about the key. */
const keyComparisons = new Set(['check-index', 'check-session'])

function requireOperation(
  rights: Rights,
  state: StateReader,
  { operation, earlier }: OperationContext,
): void {
  const { verb } = operation
  if (operation.on === 'key') {
    const { key } = operation
    if (keyReads.has(verb)) {
      rights.noteLookup(verb === 'get-tree' ? 'keys' : 'key', key)
      return (verb === 'get-tree' ? noteAllBelow : noteName)(rights.authorizer, 'key', key)
    }
    if (verb === 'delete-tree') return rights.requireAllBelow('key', 'write', key)
    return rights.require('key', keyComparisons.has(verb) ? 'read' : 'write', key)
  }
  if (operation.on === 'session') {
    const session = state.session(operation.id).run().value
    return session && rights.require('session', 'write', session.node)
  }
  if (verb === 'get') return
  if (operation.on === 'node') return requireNode(rights, state, operation.node)
  const services = servicesOn(state, operation.node, servicesAdded(operation.node, earlier))
  if (operation.on === 'service') requireService(rights, services, operation.service)
  else requireCheck(rights, state, { ...operation, services })
}

function servicesAdded(node: string, earlier: readonly Operation[]): readonly ServiceData[] {
  return earlier.flatMap((operation) =>
    operation.on === 'service' && operation.node.toLowerCase() === node.toLowerCase()
      ? operation.service
      : [],
  )
}

export function isRowShown(rights: Rights, row: OperationRow): boolean {
  if ('key' in row) return rights.allows('key', 'read', row.key.key)
  if ('node' in row) return rights.allows('node', 'read', row.node.name)
  if ('service' in row) return rights.allows('service', 'read', row.service.name)
  const { serviceName, node } = row.check
  return serviceName === ''
    ? rights.allows('node', 'read', node)
    : rights.allows('service', 'read', serviceName)
}
