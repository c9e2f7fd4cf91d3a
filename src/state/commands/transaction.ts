/** Executes several operations atomically: all of them in order, or none. */
import { checkKind, nodeKind, runOnCatalog, serviceKind } from './catalog-operations.ts'
import { branchCatalog } from '../catalog/branch.ts'
import { Changes } from '../changes.ts'
import { infallibleVerbs, runOnKey } from './key-operations.ts'
import type {
  KeyTree,
  Operation,
  OperationError,
  OperationResult,
  OperationRow,
  TransactionOutcome,
} from './operations.ts'
import { Schema } from '../schema/schema.ts'
import { Tables } from '../tables/tables.ts'
import { Watchers } from '../watchers.ts'

/** Operations see no declared table, and no hook can make one fail. */
const noTables = new Schema([])

/** Tries the operations on a copy first, up to the last one that can fail, so that nothing ever has to be undone. */
export function transact(
  tables: Tables,
  operations: readonly Operation[],
  index: number,
): TransactionOutcome {
  const count = operations.findLastIndex(({ on, verb }) => on !== 'key' || !infallibleVerbs.has(verb)) + 1
  const tried = count > 0 ? tryOperations(tables, operations.slice(0, count), index) : undefined
  return tried && 'errors' in tried ? tried : runOperations(tables, operations, index)
}

export function tryOperations(
  tables: Tables,
  operations: readonly Operation[],
  index: number,
): TransactionOutcome {
  return runOperations(branchFor(tables, operations), operations, index)
}

/** An independent copy of what the operations can see. */
export function branchFor(tables: Tables, operations: readonly Operation[]): Tables {
  const branch = new Tables(noTables, new Watchers(), new Changes())
  branch.kv.branchFrom(tables.kv)
  branch.sessions.branchFrom(tables.sessions)
  branchCatalog(tables.catalog, branch.catalog, operations)
  return branch
}

/** Does not stop at an error, and undoes nothing. */
export function runOperations(
  tables: Tables,
  operations: readonly Operation[],
  index: number,
): TransactionOutcome {
  const rows: (OperationRow | KeyTree)[] = []
  const errors: OperationError[] = []
  for (const [at, operation] of operations.entries()) {
    const result = runOne(tables, operation, index)
    if (typeof result === 'string') errors.push({ at, reason: result })
    // Not with spread, because a tree may have more rows than a call can have arguments.
    else for (const row of result) rows.push(row)
  }
  return errors.length > 0 ? { errors } : { rows }
}

function runOne(tables: Tables, operation: Operation, index: number): OperationResult {
  const { catalog, sessions } = tables
  switch (operation.on) {
    case 'key':
      return runOnKey(tables, operation, index)
    case 'node':
      return runOnCatalog(nodeKind, operation, { catalog, index })
    case 'service':
      return runOnCatalog(serviceKind, operation, { catalog, index })
    case 'check':
      return runOnCatalog(checkKind, operation, { catalog, index })
    case 'session':
      if (operation.verb !== 'delete') return `unknown Session verb ${JSON.stringify(operation.verb)}`
      sessions.end([operation.id], index)
      return []
  }
}
