/** The selectors of binding rules. Pure. */
import { compile, FieldMismatch, type Test } from '../../../api/filter/compile.ts'
import type { Comparison, Expression } from '../../../api/filter/expression.ts'
import type { Field, Fields } from '../../../api/filter/fields.ts'
import { parse, SyntaxFault } from '../../../api/filter/parse.ts'
import { unlimited, type Budget } from '../../../base/budget.ts'

const text: Field = { kind: 'text' }

/** Both dictionaries contain only the mapped claims that are present in the token. */
export const jwtFields: Fields = {
  value: { kind: 'dictionary', each: text },
  list: { kind: 'dictionary', each: { kind: 'texts' } },
}

export const kubernetesFields: Fields = {
  serviceaccount: { kind: 'object', fields: { namespace: text, name: text, uid: text } },
}

export interface Selector {
  readonly test: Test
  /** The fields that the selector compares, such as `value.team`. */
  readonly names: readonly string[]
  /** Whether the selector can reject a token that lacks a claim, where Consul would accept the token. */
  readonly isStricterThanConsul: boolean
}

/** Returns the reason if the selector is invalid. An empty selector matches everyone. Throws `limits.too-costly`. */
export function compileSelector(
  source: string,
  fields: Fields,
  budget: Budget = unlimited,
): Selector | { readonly fault: string } {
  if (source === '') return { test: () => true, names: [], isStricterThanConsul: false }
  try {
    const expression = parse(source, budget)
    // Reports invalid fields and patterns first, so that the guards below need not handle them.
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

/** Builds the input for a selector's test. A parent field such as `list` counts as withheld if any of its claims is. */
export const rowOf = (fields: object, withheld: readonly string[]): object => ({
  ...fields,
  withheld: withheld.flatMap((name) => [name, name.replace(/\..*/s, '')]),
})

/** A comparison on a withheld claim evaluates to the result that denies access. The rest of the selector still applies. */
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
 * A token must gain nothing by omitting a claim instead of leaving it empty. In Consul, both `value.team != ""` and
 * `value.branch matches "^main$"` admit such a token. Returns undefined if the comparison needs no guard.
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
