/** Checks one normalized entry by itself. `chain/check.ts` checks entries against each other. Pure. */
import { failure } from '../../../../base/failure.ts'
import { entryJson, entryLabel, type ConfigEntry } from '../entry.ts'
import { normalizeEntry, withoutLegacyId } from '../normalize.ts'
import { unsupportedIn } from '../unsupported.ts'
import { meshProblems, proxyDefaultsProblems, serviceDefaultsProblems } from './defaults.ts'
import { exportedProblems, ingressProblems, terminatingProblems } from './gateways.ts'
import { intentionsProblems } from './intentions.ts'
import { resolverProblems, routerProblems, splitterProblems } from './routing.ts'
import { atMostBytes, metaProblems, required, type Problems } from './rules.ts'

/** Of its JSON. Enough for several thousand sources or routes. */
export const entryBytesMax = 512 * 1024
const nameBytesMax = 512

/** The entry to store for one that a user wrote as a whole. Throws `api.failed`, status 500 as in Consul. */
export function acceptedEntry(given: ConfigEntry): ConfigEntry {
  const entry = normalizeEntry(
    given.kind === 'service-intentions' ? { ...given, sources: given.sources.map(withoutLegacyId) } : given,
  )
  const problem = unsupportedIn(entry)[0] ?? problemIn(entry)
  if (problem === undefined) return entry
  throw failure('api.failed', { reason: `${entryLabel(entry).slice(0, 200)}: ${problem}` })
}

/** The first problem, with its field and value. */
export function problemIn(entry: ConfigEntry): string | undefined {
  const [problem] = problemsIn(entry)
  return problem
}

function* problemsIn(entry: ConfigEntry): Problems {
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
  }
}
