/** The endpoint for traffic changes. */
import type { Call } from '../../../api/call.ts'
import { filterOf } from '../../../api/filter/filter.ts'
import type { QueryString } from '../../../api/query-string.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { readsTokens, type Visibility } from '../../../api/reading/visibility.ts'
import { failure } from '../../../base/failure.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeCached } from '../../../consul-json/encode.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { isEntryKind } from '../../mesh/entries/entry.ts'
import { seesEntry } from '../../mesh/entries/rights.ts'
import { sees } from '../../overrides/visibility.ts'
import { pointInTime, selectionOf, wholeNumber } from '../parameters.ts'
import { beginningHeader, searchOf } from '../search.ts'
import { historyLimit, limitKey, trafficChanges } from '../tables.ts'
import { changesMax } from './change-log.ts'
import { trafficChangeFields, trafficChangeJson, type TrafficChange } from './record.ts'

const pageSize = { default: 1_000, min: 1, max: changesMax }

export async function readTrafficChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query } = call
  const { state } = context.registry
  const now = Math.floor(Date.now() / 1_000)
  const [since = 0, until = Infinity] = ['since', 'until'].map((name) => pointInTime(query, name, now))
  const limit = wholeNumber(query, 'limit', pageSize) ?? pageSize.default
  const filter = filterOf(query, trafficChangeFields)
  const search = searchOf(query)
  const { form, concerns } = subjectsIn(query)
  const isWanted = (change: TrafficChange): boolean =>
    change.time >= since && change.time <= until && concerns(change)
  const reply = await read(context, call, {
    query: state.store(trafficChanges).query((log) => log.copy().filter(isWanted).reverse()),
    form: JSON.stringify([form, since, until, limit, filter.form, search.form]),
    visible: visibleChanges,
    headers: () => beginningHeader(state.store(trafficChanges).current().oldest?.time),
    async encode(changes) {
      // A filter fails on a field that is absent.
      const matches = (change: TrafficChange): boolean =>
        search.finds(() => textsOf(change)) &&
        (filter.form === '' || filter.keep(trafficChangeJson({ ...change, author: change.author || '\n' })))
      const found = filter.form + search.form === '' ? changes : await filterInSteps(changes, matches)
      return encodeCached(found.slice(0, limit), trafficChangeJson, { keep: () => true })
    },
  })
  if (state.table(historyLimit).rows().get(limitKey)?.bytesMax) return reply
  // An empty list would claim that nothing has changed.
  const reason = 'the cluster keeps no history; set limits.health_history_size above 0 on the servers'
  throw failure('api.not-found', { reason })
}

function textsOf(change: TrafficChange): readonly string[] {
  const { kind, action, entryKind, name, source, node, serviceId, fields, from, to, reason, author } = change
  return [kind, action, entryKind, name, source, node, serviceId, ...fields, from, to, reason, author]
}

/** Selects changes by `?service`, `?node` and `?instance`. */
function subjectsIn(query: QueryString): { form: string; concerns: (change: TrafficChange) => boolean } {
  const selection = selectionOf(query)
  return {
    form: selection.form,
    concerns(change) {
      const { kind, name, source, node, serviceId } = change
      const names = holdsForAll(change) ? [name, ...selection.services] : [name, source]
      const has = (serviceName: string): boolean => selection.has({ node, serviceId, serviceName })
      return kind === 'restore' || names.some(has)
    },
  }
}

const holdsForAll = ({ kind, entryKind, name, source }: TrafficChange): boolean =>
  kind === 'intention'
    ? name === '*' && source === '*'
    : entryKind === 'proxy-defaults' || entryKind === 'mesh'

/** Whoever may read a record may see its changes. */
function isShown(viewer: Authorizer, { kind, entryKind, name, node, serviceId }: TrafficChange): boolean {
  if (kind === 'restore') return viewer.allows('operator', 'read', '')
  if (kind === 'override') return sees(viewer, { node, serviceId, serviceName: name })
  const ofEntry = kind === 'intention' ? 'service-intentions' : entryKind
  return isEntryKind(ofEntry) && seesEntry(viewer, { kind: ofEntry, name })
}

export const visibleChanges: Visibility<readonly TrafficChange[]> = {
  isOpenTo: (viewer) =>
    (['acl', 'operator', 'mesh', 'node', 'service', 'intention'] as const).every((resource) =>
      viewer.allowsAllBelow(resource, 'read', ''),
    ),
  lacksRows: (all, part) => part.length < all.length,
  async partFor(all, viewer) {
    const part = await filterInSteps(all, (change) => isShown(viewer, change))
    return readsTokens(viewer) ? part : part.map((change) => ({ ...change, author: '' }))
  },
}
