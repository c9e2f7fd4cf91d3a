/** The selectors of binding rules. Pure. */
import { compile, FieldMismatch, type Test } from '../../../api/filter/compile.ts'
import type { Comparison, Expression } from '../../../api/filter/expression.ts'
import type { Field, Fields } from '../../../api/filter/fields.ts'
import { parse, SyntaxFault } from '../../../api/filter/parse.ts'
import { unlimited, type Budget } from '../../../base/budget.ts'

const text: Field = { kind: 'text' }

/** Both dictionaries have only the mapped claims that a token has. */
export const jwtFields: Fields = {
  value: { kind: 'dictionary', each: text },
  list: { kind: 'dictionary', each: { kind: 'texts' } },
}

export const kubernetesFields: Fields = {
  serviceaccount: { kind: 'object', fields: { namespace: text, name: text, uid: text } },
}

export interface Selector {
  readonly test: Test
  /** The fields that it compares, such as `value.team`. */
  readonly names: readonly string[]
  /** Whether the selector can reject a token that lacks a claim, where Consul would accept the token. */
  readonly isStricterThanConsul: boolean
}

/** Returns the reason if the selector is invalid. An empty one selects everyone. Throws `limits.too-costly`. */
export function compileSelector(
  source: string,
  fields: Fields,
  budget: Budget = unlimited,
): Selector | { readonly fault: string } {
  if (source === '') return { test: () => true, names: [], isStricterThanConsul: false }
  try {
    const expression = parse(source, budget)
    // Reports invalid fields and patterns, which the guards need not expect then.
    compile(expression, fields, budget)
    const names = new Set<string>()
    let isStricterThanConsul = false
    const guarded = mapComparisons(expression, false, (comparison, isNegated) => {
      if (comparison.selector.length > 1) names.add(comparison.selector.join('.'))
      const stricter = guardedComparison(comparison, isNegated, fields)
      isStricterThanConsul ||= stricter !== undefined
      return unlessWithheld(comparison, isNegated, stricter ?? comparison)
    })
    return {
      test: compile(guarded, { ...fields, withheld: { kind: 'texts' } }),
      names: [...names],
      isStricterThanConsul,
    }
  } catch (error) {
    if (error instanceof SyntaxFault || error instanceof FieldMismatch) return { fault: error.message }
    throw error
  }
}

/** What the test of a selector takes. A holder such as `list` is withheld with any of its claims. */
export const rowOf = (fields: object, withheld: readonly string[]): object => ({
  ...fields,
  withheld: withheld.flatMap((name) => [name, name.replace(/\..*/s, '')]),
})

/** A comparison with an unknown claim has the result that admits nobody. The other parts of the selector still count. */
function unlessWithheld(
  { selector, operator, value }: Comparison,
  isNegated: boolean,
  guarded: Expression,
): Expression {
  const asksForName = selector.length === 1 && (operator === 'In' || operator === 'Not In')
  const name = (asksForName ? [...selector, value] : selector.slice(0, 2)).join('.')
  const isWithheld: Comparison = { kind: 'comparison', selector: ['withheld'], operator: 'In', value: name }
  if (isNegated) return { kind: 'or', parts: [isWithheld, guarded] }
  return { kind: 'and', parts: [{ kind: 'not', part: isWithheld }, guarded] }
}

/**
 * A token must gain nothing by leaving a claim out instead of empty. In Consul it does: `value.team != ""` and
 * `value.branch matches "^main$"` both admit it. Undefined if the comparison needs no guard.
 */
function guardedComparison(
  comparison: Comparison,
  isNegated: boolean,
  fields: Fields,
): Expression | undefined {
  const [holder = '', name] = comparison.selector
  const field = fields[holder]
  if (name === undefined || field?.kind !== 'dictionary') return undefined
  const test = compile(comparison, fields)
  const admits = (claims: object): boolean => test({ [holder]: claims }, unlimited) !== isNegated
  if (!admits({}) || admits({ [name]: field.each.kind === 'text' ? '' : [] })) return undefined
  const isPresent: Comparison = { kind: 'comparison', selector: [holder], operator: 'In', value: name }
  if (isNegated) return { kind: 'or', parts: [{ kind: 'not', part: isPresent }, comparison] }
  return { kind: 'and', parts: [isPresent, comparison] }
}

function mapComparisons(
  expression: Expression,
  isNegated: boolean,
  map: (comparison: Comparison, isNegated: boolean) => Expression,
): Expression {
  if (expression.kind === 'comparison') return map(expression, isNegated)
  if (expression.kind === 'not')
    return { kind: 'not', part: mapComparisons(expression.part, !isNegated, map) }
  return { ...expression, parts: expression.parts.map((part) => mapComparisons(part, isNegated, map)) }
}
