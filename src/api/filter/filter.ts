import { BoundedMap } from '../../base/bounded-map.ts'
import { Budget, steppedUnitsMax } from '../../base/budget.ts'
import { failure } from '../../base/failure.ts'
import { processLocal } from '../../base/process-local.ts'
import type { QueryString } from '../query-string.ts'
import { compile, FieldMismatch, type Test } from './compile.ts'
import type { Fields } from './fields.ts'
import { parse, SyntaxFault } from './parse.ts'

/** The filter of one request. */
export interface Filter {
  /** Identifies the filter in cache keys; empty without a filter. */
  readonly form: string
  /** Whether a row matches, given in its JSON form. Throws `limits.too-costly`. Call it in steps. */
  keep(row: object): boolean
  /** The work for all rows so far, in the units of a `Budget`. */
  spent(): number
  /** Gives subsequent rows a new budget. For streams, whose rows never end. */
  renew(): void
}

interface Compiled {
  readonly form: string
  readonly test: Test
}

const none: Filter = { form: '', keep: () => true, spent: () => 0, renew() {} }

/** Caches compiled filters, oldest first, because watchers repeat their requests. */
const compiled = processLocal(() => new WeakMap<Fields, Map<string, Compiled>>())
const compiledMax = 200
/**
 * The maximum length of a cached expression, in characters. Longer expressions are not cached, because each may take dozens of
 * times its length.
 */
const cachedLengthMax = 1_000
/** Ordinary filters cost less than this per row, so they work for any number of rows. */
const freeUnitsPerRow = 50

const remedy = 'use fewer conditions and simpler regular expressions, or send several requests'
const tooCostly = {
  compiling: `the filter takes too long to compile; ${remedy}`,
  row: `the filter takes too long for one row of the result; ${remedy}`,
  rows: `the filter takes too long for all rows of the result; ${remedy}`,
}

/**
 * Compiles `?filter`. Throws `api.failed`, status 500 as in Consul, if it does not match the fields, and
 * `limits.too-costly`.
 */
export function filterOf(query: QueryString, fields: Fields): Filter {
  return filterFrom(query.empty ? undefined : query.first('filter'), fields)
}

export function filterFrom(expression: string | undefined, fields: Fields): Filter {
  if (!expression) return none
  return withBudget(
    expression.length > cachedLengthMax ? compileFilter(expression, fields) : cached(expression, fields),
  )
}

function withBudget({ form, test }: Compiled): Filter {
  const ofRow = new Budget(tooCostly.row)
  const ofRows = new Budget(tooCostly.rows, steppedUnitsMax)
  let spent = 0
  return {
    form,
    keep(row) {
      ofRow.renew()
      const isKept = test(row, ofRow)
      spent += ofRow.spent
      if (ofRow.spent > freeUnitsPerRow) ofRows.spend(ofRow.spent - freeUnitsPerRow)
      return isKept
    },
    spent: () => spent,
    renew: () => ofRows.renew(),
  }
}

function cached(expression: string, fields: Fields): Compiled {
  const known = compiled.getOrInsertComputed(fields, () => new BoundedMap({ countMax: compiledMax }))
  return known.getOrInsertComputed(expression, () => compileFilter(expression, fields))
}

function compileFilter(expression: string, fields: Fields): Compiled {
  try {
    const budget = new Budget(tooCostly.compiling)
    const test = compile(parse(expression, budget), fields, budget)
    return { form: `filter ${JSON.stringify(expression)}`, test }
  } catch (error) {
    if (!(error instanceof SyntaxFault || error instanceof FieldMismatch)) throw error
    throw failure('api.failed', {
      reason: `Failed to create boolean expression evaluator: ${error.message}`,
    })
  }
}
