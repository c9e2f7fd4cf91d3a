/** Compiles a filter expression to a test for rows. */
import { unlimited, type Budget } from '../../base/budget.ts'
import { isFailure } from '../../base/failure.ts'
import { compilePattern, type Pattern } from '../../formats/pattern.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
import type { Comparison, Expression, Operator } from './expression.ts'
import type { Field, Fields } from './fields.ts'

/** Throws `limits.too-costly`. */
export type Test = (value: unknown, budget: Budget) => boolean

const units = { comparison: 0.1, item: 0.02, member: 0.1, character: 0.003 } as const

/** The expression is valid, but does not match the fields of the rows. */
export class FieldMismatch extends Error {}

const equality: readonly Operator[] = ['Equal', 'Not Equal']
const membership: readonly Operator[] = ['In', 'Not In']
const emptiness: readonly Operator[] = ['Is Empty', 'Is Not Empty']

const fitting: Readonly<Record<Field['kind'], readonly Operator[]>> = {
  text: [...equality, ...membership, 'Matches', 'Not Matches'],
  number: [...equality, 'Less', 'At Most', 'Greater', 'At Least'],
  flag: equality,
  texts: [...membership, ...emptiness],
  dictionary: [...membership, ...emptiness],
  rows: emptiness,
  object: [],
}

/** Throws a `FieldMismatch` with an error message that names the selector, or `limits.too-costly`. */
export function compile(expression: Expression, fields: Fields, compiling: Budget = unlimited): Test {
  if (expression.kind === 'comparison') return compileComparison(expression, fields, compiling)
  if (expression.kind === 'not') {
    const test = compile(expression.part, fields, compiling)
    return (row, budget) => {
      budget.spend(units.item)
      return !test(row, budget)
    }
  }
  const tests = expression.parts.map((part) => compile(part, fields, compiling))
  return expression.kind === 'and'
    ? (row, budget) => tests.every((test) => test(row, budget))
    : (row, budget) => tests.some((test) => test(row, budget))
}

function compileComparison(comparison: Comparison, fields: Fields, compiling: Budget): Test {
  const { selector, operator } = comparison
  const way: Field[] = [{ kind: 'object', fields }]
  for (const [at, name] of selector.entries()) {
    const next = below(way.at(-1), name)
    if (!next) throw new FieldMismatch(`Selector ${shown(selector.slice(0, at + 1))} is not valid`)
    way.push(next)
  }
  const field = way.pop() as Field
  if (!fitting[field.kind].includes(operator)) {
    throw new FieldMismatch(`Invalid match operator "${operator}" for selector ${shown(selector)}`)
  }
  // Builds the test from the value outwards to the row.
  return way.reduceRight(
    (test, from, at) => through(from, selector[at] as string, { test, operator }),
    leaf(comparison, field, compiling),
  )
}

function below(field: Field | undefined, name: string): Field | undefined {
  if (field?.kind === 'dictionary') return field.each
  if (field?.kind !== 'object' && field?.kind !== 'rows') return undefined
  return Object.hasOwn(field.fields, name) ? field.fields[name] : undefined
}

type Members = Readonly<Record<string, unknown>> | null | undefined

interface Inner {
  readonly test: Test
  readonly operator: Operator
}

/** Wraps the test of a value for its container. For lists, any element may match. */
function through(holder: Field, name: string, { test, operator }: Inner): Test {
  if (holder.kind === 'rows') {
    return (rows, budget) => {
      const all = (rows ?? []) as readonly Members[]
      budget.spend(units.item * (1 + all.length))
      return all.some((row) => test(row?.[name], budget))
    }
  }
  if (holder.kind === 'object') return (value, budget) => test((value as Members)?.[name], budget)
  // In Consul, a missing name matches all operators except these, including `matches`.
  const absent = operator !== 'Equal' && operator !== 'In' && operator !== 'Is Not Empty'
  return (value, budget) => {
    budget.spend(units.comparison)
    const members = (value ?? {}) as Readonly<Record<string, unknown>>
    return Object.hasOwn(members, name) ? test(members[name], budget) : absent
  }
}

function leaf(comparison: Comparison, field: Field, compiling: Budget): Test {
  const { operator } = comparison
  const test = positive(comparison, field, compiling)
  const isNegated = operator.includes('Not')
  return (value, budget) => {
    budget.spend(units.comparison)
    return test(value, budget) !== isNegated
  }
}

/** A field that is missing in JSON is empty, 0 or false. */
function positive({ selector, operator, value = '' }: Comparison, field: Field, compiling: Budget): Test {
  const wanted = coerced(value, field, selector)
  switch (operator) {
    case 'Equal':
    case 'Not Equal': {
      const zero = typeof wanted === 'string' ? '' : typeof wanted === 'number' ? 0 : false
      return (found) => (found ?? zero) === wanted
    }
    case 'Less':
      return (found) => Number(found ?? 0) < Number(wanted)
    case 'At Most':
      return (found) => Number(found ?? 0) <= Number(wanted)
    case 'Greater':
      return (found) => Number(found ?? 0) > Number(wanted)
    case 'At Least':
      return (found) => Number(found ?? 0) >= Number(wanted)
    case 'Matches':
    case 'Not Matches': {
      const pattern = patternOf(value, compiling)
      return (found, budget) => pattern.foundIn((found ?? '') as string, budget)
    }
    case 'Is Empty':
    case 'Is Not Empty':
      return (found, budget) => {
        if (Array.isArray(found)) return found.length === 0
        const { length } = Object.keys(found ?? {})
        budget.spend(units.member * length)
        return length === 0
      }
    case 'In':
    case 'Not In':
      if (field.kind === 'dictionary') return (found) => Object.hasOwn(found ?? {}, value)
      return (found, budget) => {
        const all = (found ?? '') as string | readonly string[]
        budget.spend((typeof all === 'string' ? units.character : units.item) * all.length)
        return all.includes(value)
      }
  }
}

function coerced(value: string, field: Field, selector: readonly string[]): string | number | boolean {
  if (field.kind !== 'number' && field.kind !== 'flag') return value
  const [name, result] =
    field.kind === 'flag'
      ? ['ParseBool', parseFlag(value) ?? 'invalid syntax']
      : ['ParseInt', parseInteger(value)]
  if (typeof result !== 'string') return result
  const quoted = JSON.stringify(value)
  throw new FieldMismatch(
    `Failed to coerce value ${quoted} for selector ${shown(selector)}: strconv.${name}: parsing ${quoted}: ${result}`,
  )
}

/** Whole numbers in Go's syntax: with 0x, 0b, 0o or a leading 0, and with underscores between digits. */
const integer = /^([+-]?)(?:(0x)((?:_?[\da-f])+)|(0b)((?:_?[01])+)|(0o?)((?:_?[0-7])+)|(0|[1-9](?:_?\d)*))$/i

const integerLengthMax = 512

function parseInteger(text: string): number | string {
  // Converting digits takes more than linear time.
  if (text.length > integerLengthMax) return 'value out of range'
  const found = integer.exec(text)
  if (!found) return 'invalid syntax'
  const [, sign, hex, hexDigits, binary, binaryDigits, octal, octalDigits, digits] = found
  const prefix = hex ?? binary ?? (octal && '0o') ?? ''
  const size = BigInt(prefix + (hexDigits ?? binaryDigits ?? octalDigits ?? digits ?? '').replaceAll('_', ''))
  const value = sign === '-' ? -size : size
  return BigInt.asIntN(64, value) === value ? Number(value) : 'value out of range'
}

function patternOf(text: string, budget: Budget): Pattern {
  try {
    return compilePattern(text, budget)
  } catch (error) {
    if (!isFailure(error, 'pattern.malformed')) throw error
    throw new FieldMismatch(`Failed to compile regular expression ${JSON.stringify(text)}: ${error.message}`)
  }
}

function shown(selector: readonly string[]): string {
  return JSON.stringify(selector.join('.'))
}
