/** A watch's filter, and the properties derived from its expression. Pure. */
import { compile, FieldMismatch, type Test } from '../../api/filter/compile.ts'
import type { Comparison, Expression } from '../../api/filter/expression.ts'
import type { Field, Fields } from '../../api/filter/fields.ts'
import { parse } from '../../api/filter/parse.ts'
import { unlimited } from '../../base/budget.ts'
import { defaultNamespace } from '../../domain/namespace.ts'

/** By selector. */
export type FilterRow = Readonly<Record<'Node' | 'ServiceID' | 'CheckID', string> & Record<string, unknown>>

export interface WatchFilter {
  matches(row: FilterRow): boolean
  /** Comparisons with a value that never occurs. Earlier releases accepted them, so they are not errors. */
  readonly mistakes: readonly string[]
  /** The filter depends on other instances, so a check can start to match long after it failed. */
  readonly readsHealth: boolean
  /** The filter reads `Healthy`, which can decrease without a failing check. */
  readonly countsHealthy: boolean
  /** The values that the filter compares `ServiceName` with. */
  readonly services: readonly string[]
  /** The same for `Namespace` and `Namespaces`. */
  readonly namespaces: readonly string[]
  /** Whether nothing in this namespace can match, whatever its other fields are. */
  excludes(namespace: string): boolean
}

const word: Field = { kind: 'text' }
const labels: Field = { kind: 'dictionary', each: word }
const filterFields: Fields = {
  Node: word,
  NodeMeta: labels,
  ServiceID: word,
  ServiceName: word,
  ServiceTags: { kind: 'texts' },
  ServiceMeta: labels,
  ServiceState: word,
  Healthy: { kind: 'number' },
  Instances: { kind: 'number' },
  CheckID: word,
  CheckName: word,
  Inherited: { kind: 'flag' },
  Status: word,
  Output: word,
  Namespace: word,
  Namespaces: { kind: 'texts' },
}

const possibleValues: Readonly<Record<string, readonly string[]>> = {
  Status: ['warning', 'critical'],
  ServiceState: ['degraded', 'down', 'gone', 'flapping', 'starting', 'passing', 'maintenance', ''],
}

/** Throws if the filter is invalid. Without a filter, everything matches. */
export function compileFilter(text: string | undefined): WatchFilter {
  const expression = text === undefined ? undefined : parse(text, unlimited, { canOrder: true })
  const test = expression && testOf(expression)
  const comparisons = expression ? comparisonsIn(expression) : []
  const reads = (name: string): boolean => comparisons.some(({ selector }) => selector[0] === name)
  const valuesOf = (name: string, wanted: Comparison['operator'] = 'Equal'): readonly string[] =>
    comparisons.flatMap(({ selector, operator, value = '' }) =>
      selector[0] === name && operator === wanted && value !== '' ? [value] : [],
    )
  return {
    matches: (row) => test?.(row, unlimited) ?? true,
    mistakes: comparisons.flatMap(errorIn),
    readsHealth: ['ServiceState', 'Healthy', 'Instances'].some(reads),
    countsHealthy: reads('Healthy'),
    services: valuesOf('ServiceName'),
    namespaces: [...valuesOf('Namespace'), ...valuesOf('Namespaces', 'In')],
    excludes: (namespace) => expression !== undefined && verdictIn(namespace, expression) === false,
  }
}

/** The result for every row of a namespace. Undefined if it depends on other fields. */
function verdictIn(namespace: string, expression: Expression): boolean | undefined {
  if (expression.kind === 'comparison') {
    const [name] = expression.selector
    // Only hosts have several namespaces, and they fail in `default`.
    const isKnown = name === 'Namespace' || (name === 'Namespaces' && namespace !== defaultNamespace)
    return isKnown
      ? testOf(expression)({ Namespace: namespace, Namespaces: [namespace] }, unlimited)
      : undefined
  }
  if (expression.kind === 'not') {
    const inner = verdictIn(namespace, expression.part)
    return inner === undefined ? undefined : !inner
  }
  const verdicts = expression.parts.map((part) => verdictIn(namespace, part))
  const deciding = expression.kind === 'or'
  if (verdicts.includes(deciding)) return deciding
  return verdicts.includes(undefined) ? undefined : !deciding
}

function testOf(expression: Expression): Test {
  try {
    return compile(expression, filterFields)
  } catch (error) {
    if (!(error instanceof FieldMismatch)) throw error
    throw new Error(`${error.message}; the selectors are ${Object.keys(filterFields).join(', ')}`, {
      cause: error,
    })
  }
}

function comparisonsIn(expression: Expression): readonly Comparison[] {
  if (expression.kind === 'comparison') return [expression]
  return expression.kind === 'not' ? comparisonsIn(expression.part) : expression.parts.flatMap(comparisonsIn)
}

function errorIn(comparison: Comparison): readonly string[] {
  const {
    selector: [name = ''],
    operator,
    value,
  } = comparison
  const possible = possibleValues[name]
  // `Status != "passing"` is a common way to select every failure.
  if (!possible || (name === 'Status' && operator === 'Not Equal' && value === 'passing')) return []
  const test = testOf(comparison)
  if (possible.some((each) => test({ [name]: each }, unlimited) !== operator.includes('Not'))) return []
  const values = possible.filter((each) => each !== '').join(', ')
  return [
    `its filter compares ${name} with ${JSON.stringify(value)}, which never matches; the values are ${values}`,
  ]
}
