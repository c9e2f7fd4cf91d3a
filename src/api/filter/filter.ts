import { failure } from '../../base/failure.ts'
import type { QueryString } from '../query-string.ts'
import { compile, Unfit } from './compile.ts'
import type { Fields } from './fields.ts'
import { parse, SyntaxFault } from './parse.ts'

export interface Filter {
  /** Identifies the filter in cache keys; empty without a filter. */
  readonly form: string
  /** Whether a row matches, given in its JSON form. */
  keep(row: object): boolean
}

const none: Filter = { form: '', keep: () => true }

/** Watchers repeat their requests. Oldest first. */
const compiled = new WeakMap<Fields, Map<string, Filter>>()
const compiledMax = 200
/** In characters. Longer expressions are not cached, because each may take hundreds of times its length. */
const keptLengthMax = 1_000

/** Compiles `?filter`. Throws `api.failed`, status 500 as in Consul, if it does not match the fields. */
export function filterOf(query: QueryString, fields: Fields): Filter {
  const expression = query.empty ? undefined : query.first('filter')
  if (!expression) return none
  if (expression.length > keptLengthMax) return makeFilter(expression, fields)
  const known = compiled.get(fields) ?? new Map<string, Filter>()
  compiled.set(fields, known)
  const filter = known.get(expression) ?? makeFilter(expression, fields)
  known.delete(expression)
  known.set(expression, filter)
  if (known.size > compiledMax) known.delete(known.keys().next().value as string)
  return filter
}

function makeFilter(expression: string, fields: Fields): Filter {
  try {
    const keep = compile(parse(expression), fields)
    return { form: `filter ${JSON.stringify(expression)}`, keep }
  } catch (error) {
    if (!(error instanceof SyntaxFault || error instanceof Unfit)) throw error
    throw failure('api.failed', {
      reason: `Failed to create boolean expression evaluator: ${error.message}`,
    })
  }
}
