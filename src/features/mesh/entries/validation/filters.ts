/** Validates subset filters by compiling them as `/v1/health/` will. */
import { compile, FieldMismatch } from '../../../../api/filter/compile.ts'
import { instanceFields } from '../../../../api/filter/fields.ts'
import { parse, SyntaxFault } from '../../../../api/filter/parse.ts'
import { Budget } from '../../../../base/budget.ts'
import type { ConfigEntry } from '../entry.ts'
import { quoted } from './rules.ts'

/** Yields once for each filter: its problem, or undefined. Throws `limits.too-costly`. */
export function* filterProblems(entry: ConfigEntry, budget: Budget): Generator<string | undefined> {
  if (entry.kind !== 'service-resolver') return
  for (const [name, { filter }] of Object.entries(entry.subsets)) {
    if (filter === '') continue
    const field = `Subsets[${quoted(name)}].Filter ${quoted(filter)}`
    const own = new Budget(`${field} takes too long to compile; simplify it`)
    const fault = faultOf(filter, own)
    budget.spend(own.spent)
    yield fault && `${field} ${fault}`
  }
}

function faultOf(filter: string, budget: Budget): string | undefined {
  try {
    compile(parse(filter, budget), instanceFields, budget)
    return undefined
  } catch (error) {
    if (error instanceof SyntaxFault) return `is not a valid expression: ${error.message}`
    if (!(error instanceof FieldMismatch)) throw error
    return `does not fit the rows of /v1/health/service: ${error.message}`
  }
}
