/** Checks one normalized entry by itself. `chain/check.ts` checks entries against each other. */
import { unlimited, type Budget } from '../../../../base/budget.ts'
import { failure, isFailure } from '../../../../base/failure.ts'
import type { Steps } from '../../../../base/steps.ts'
import { entryJson, entryLabel, type ConfigEntry, type EntryData } from '../entry.ts'
import { normalizeEntry, withoutLegacyId } from '../normalize.ts'
import { unsupportedIn } from '../unsupported.ts'
import { apiGatewayProblems } from './api-gateway.ts'
import { fileCertificateProblems, inlineCertificateProblems } from './gateway-certificates.ts'
import { httpRouteProblems, tcpRouteProblems } from './api-routes.ts'
import { meshProblems, proxyDefaultsProblems, serviceDefaultsProblems } from './defaults.ts'
import { filterProblems } from './filters.ts'
import { exportedProblems, ingressProblems, terminatingProblems } from './gateways.ts'
import { intentionsProblems } from './intentions.ts'
import { chargePatterns, patternProblem, patternsIn } from './patterns.ts'
import { resolverProblems, routerProblems, splitterProblems } from './routing.ts'
import { atMostBytes, metaProblems, required, type Problems } from './rules.ts'

/** The size limit of an entry's JSON. It is enough for several thousand sources or routes. */
export const entryBytesMax = 512 * 1024
const nameBytesMax = 512

/** Validates an entry that a user wrote, and returns its stored form. Throws `api.failed` (status 500, as in Consul). */
export function acceptedEntry(given: ConfigEntry): ConfigEntry {
  const entry = asStored(given)
  return unlessRefused(entry, unsupportedIn(entry)[0] ?? problemIn(entry))
}

/** Like `acceptedEntry`, but in steps, for use in a request. It also throws `limits.too-costly`. */
export function* acceptInSteps(given: ConfigEntry, budget: Budget): Steps<ConfigEntry> {
  const entry = asStored(given)
  return unlessRefused(entry, yield* findProblem(entry, budget))
}

/** Returns the first reason to reject a normalized entry. */
export function* findProblem(entry: ConfigEntry, budget: Budget): Steps<string | undefined> {
  yield
  return unsupportedIn(entry)[0] ?? (yield* findInvalid(entry, budget))
}

/** Like `findProblem`, but ignores unsupported fields. Filters and regular expressions come last, and take one step each. */
export function* findInvalid(entry: ConfigEntry, budget: Budget): Steps<string | undefined> {
  const problem = problemsIn(entry).next().value
  if (problem !== undefined) return problem
  for (const found of filterProblems(entry, budget)) {
    if (found !== undefined) return found
    yield
  }
  const patterns = [...patternsIn(entry)]
  yield* chargePatterns(patterns, budget)
  for (const pattern of patterns) {
    yield
    const found = patternProblem(pattern)
    if (found !== undefined) return found
  }
  return undefined
}

/** The last step of validation, after any of the above. It is asynchronous because it loads a library for the entries that need it. */
export async function findContentProblem(entry: EntryData): Promise<string | undefined> {
  if (entry.kind !== 'inline-certificate') return undefined
  return (await import('./certificate-contents.ts')).contentProblem(entry)
}

/** Like `findContentProblem`, but throws `api.failed`. */
export async function acceptContents<T extends EntryData>(entry: T): Promise<T> {
  return unlessRefused(entry, await findContentProblem(entry))
}

function asStored(given: ConfigEntry): ConfigEntry {
  return normalizeEntry(
    given.kind === 'service-intentions' ? { ...given, sources: given.sources.map(withoutLegacyId) } : given,
  )
}

function unlessRefused<T extends EntryData>(entry: T, problem: string | undefined): T {
  if (problem === undefined) return entry
  throw failure('api.failed', { reason: `${entryLabel(entry).slice(0, 200)}: ${problem}` })
}

/** The first problem, with its field and value. */
export function problemIn(entry: ConfigEntry): string | undefined {
  try {
    return (
      problemsIn(entry).next().value ??
      [...filterProblems(entry, unlimited)].find(Boolean) ??
      Array.from(patternsIn(entry), patternProblem).find(Boolean)
    )
  } catch (error) {
    if (isFailure(error, 'limits.too-costly')) return error.message
    throw error
  }
}

function* problemsIn(entry: ConfigEntry): Generator<string, undefined> {
  yield* required('Name', entry.name)
  yield* atMostBytes('Name', entry.name, nameBytesMax)
  yield* metaProblems('Meta', entry.meta)
  yield* atMostBytes('the entry', JSON.stringify(entryJson(entry)), entryBytesMax)
  yield* problemsOfKind(entry)
}

function problemsOfKind(entry: ConfigEntry): Problems {
  switch (entry.kind) {
    case 'service-defaults':
      return serviceDefaultsProblems(entry)
    case 'proxy-defaults':
      return proxyDefaultsProblems(entry)
    case 'mesh':
      return meshProblems(entry)
    case 'service-resolver':
      return resolverProblems(entry)
    case 'service-splitter':
      return splitterProblems(entry)
    case 'service-router':
      return routerProblems(entry)
    case 'service-intentions':
      return intentionsProblems(entry)
    case 'ingress-gateway':
      return ingressProblems(entry)
    case 'terminating-gateway':
      return terminatingProblems(entry)
    case 'exported-services':
      return exportedProblems(entry)
    case 'api-gateway':
      return apiGatewayProblems(entry)
    case 'http-route':
      return httpRouteProblems(entry)
    case 'tcp-route':
      return tcpRouteProblems(entry)
    case 'inline-certificate':
      return inlineCertificateProblems(entry)
    case 'file-system-certificate':
      return fileCertificateProblems(entry)
  }
}
