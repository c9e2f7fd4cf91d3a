/** The regular expressions of an entry. Compiling them takes far longer than all other rules together. */
import { Budget, steppedUnitsMax } from '../../../../base/budget.ts'
import { compileCost } from '../../../../formats/pattern.ts'
import type { Steps } from '../../../../base/steps.ts'
import type { EntryData } from '../entry.ts'
import { routePatterns } from './api-routes.ts'
import { asBytes, whyEnvoyRejects } from './envoy-pattern.ts'
import { quoted } from './rules.ts'

interface Found {
  readonly field: string
  readonly regex: string
}

interface Match {
  readonly pathRegex: string
  readonly header: readonly { readonly regex: string }[]
  readonly queryParam?: readonly { readonly regex: string }[]
}

export function* patternsIn(entry: EntryData): Generator<Found> {
  if (entry.kind === 'http-route') yield* routePatterns(entry)
  if (entry.kind === 'service-router')
    for (const [at, { match }] of entry.routes.entries())
      yield* inMatch(`Routes[${at}].Match.HTTP`, match?.http)
  if (entry.kind !== 'service-intentions') return
  for (const [source, { permissions }] of entry.sources.entries())
    for (const [at, { http }] of permissions.entries())
      yield* inMatch(`Sources[${source}].Permissions[${at}].HTTP`, http)
}

function* inMatch(path: string, match: Match | undefined): Generator<Found> {
  if (!match) return
  if (match.pathRegex !== '') yield { field: `${path}.PathRegex`, regex: match.pathRegex }
  for (const [name, items] of Object.entries({ Header: match.header, QueryParam: match.queryParam ?? [] }))
    for (const [at, { regex }] of items.entries())
      if (regex !== '') yield { field: `${path}.${name}[${at}].Regex`, regex }
}

/** The compilation budget for all entries of one request. */
export const patternsBudget = (): Budget =>
  new Budget(
    'the regular expressions of this request take too long to compile; use fewer or simpler ones, or send several requests',
    steppedUnitsMax,
  )

/** Throws `limits.too-costly` before any of them is compiled. */
export function* chargePatterns(patterns: readonly Found[], budget: Budget): Steps<void> {
  for (const { field, regex } of patterns) {
    const bytes = asBytes(regex)
    const cost = compileCost(regex) + (bytes === regex ? 0 : compileCost(bytes))
    new Budget(`${field} ${quoted(regex)} takes too long to compile; simplify it`).spend(cost)
    budget.spend(cost)
    yield
  }
}

export function patternProblem({ field, regex }: Found): string | undefined {
  const why = whyEnvoyRejects(regex)
  return why && `${field} ${quoted(regex)} cannot be used: ${why}`
}
