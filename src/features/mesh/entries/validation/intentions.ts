/** Validation rules for a single service-intentions entry. */
import { isZero } from '../../../../records/proxy.ts'
import type { IntentionPermission, IntentionSource, ServiceIntentions } from '../kinds/service-intentions.ts'
import { matchProblems } from './http.ts'
import {
  atMostBytes,
  distinct,
  inEach,
  metaProblems,
  oneOf,
  quoted,
  required,
  within,
  type Problems,
} from './rules.ts'

const descriptionBytesMax = 512
/** The same limit as for a destination. Envoy gets a pattern with a nested group for each byte of a denied name. */
const sourceBytesMax = 512
/** Envoy gets a pattern for all spellings of the path, and limits the size of patterns. */
const deniedPathBytesMax = 4_096

export function* intentionsProblems({ name, sources }: ServiceIntentions): Problems {
  yield* wildcardProblems(name)
  if (sources.length === 0)
    yield 'Sources is empty: at least one source is required; to remove all, delete the entry'
  yield* inEach('Sources', sources, (source) => sourceProblems(source, name))
  yield* distinct(
    'Sources',
    sources.map((source) => source.name),
  )
}

function* wildcardProblems(name: string): Problems {
  if (name !== '*' && name.includes('*'))
    yield `Name ${quoted(name)} is invalid: the wildcard "*" cannot be part of a name`
}

function* sourceProblems(source: IntentionSource, destination: string): Problems {
  const { name, action, permissions } = source
  yield* required('Name', name)
  yield* atMostBytes('Name', name, sourceBytesMax)
  yield* wildcardProblems(name)
  yield* oneOf('Type', source.type, ['consul'])
  yield* atMostBytes('Description', source.description, descriptionBytesMax)
  yield* metaProblems('Meta', source.legacyMeta)
  if (source.legacyId === '' && Object.keys(source.legacyMeta).length > 0)
    yield 'LegacyMeta must be omitted; use Meta of the entry'
  if (permissions.length === 0) return yield* actionProblems(action)
  if (action !== '') yield `Action ${quoted(action)} must be omitted if there are Permissions`
  if (destination === '*')
    yield 'Permissions cannot be set for the destination "*"; use Action, or name the service'
  yield* inEach('Permissions', permissions, permissionProblems)
}

function* actionProblems(action: string): Problems {
  if (action !== 'allow' && action !== 'deny')
    yield `Action must be set to 'allow' or 'deny', not ${quoted(action)}`
}

function* permissionProblems({ action, http }: IntentionPermission): Problems {
  yield* actionProblems(action)
  if (!http || isZero(http))
    yield 'HTTP is empty; give a path, Header or Methods. PathPrefix = "/" matches every request'
  else yield* within('HTTP', matchProblems(http))
  if (action !== 'deny' || !http) return
  yield* atMostBytes('HTTP.PathExact of a deny', http.pathExact, deniedPathBytesMax)
  yield* atMostBytes('HTTP.PathPrefix of a deny', http.pathPrefix, deniedPathBytesMax)
}
