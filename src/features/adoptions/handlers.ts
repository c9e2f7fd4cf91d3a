import { isShortId, shortId } from '../../agent/membership/tags.ts'
import type { Call } from '../../api/call.ts'
import { visibleToAll } from '../../api/reading/visibility.ts'
import { read, removeNothing, write, type RegistryContext } from '../../api/reading/registry-context.ts'
import { failure } from '../../base/failure.ts'
import { isUuid } from '../../domain/uuid.ts'
import type { ApiReply } from '../../ports/request.ts'
import { changeTable } from '../../state/schema/change-table.ts'
import { adoption, adoptionTable } from './table.ts'

export { replayChange } from '../../api/reading/registry-context.ts'

/** Long enough for hosts that are off during the switch. Afterwards, an outage of the other cluster must not move its agents. */
const adoptionMs = 24 * 3_600_000
/** Servers publish them in a gossip tag. */
const adoptionsMax = 3

export function listAdoptions(context: RegistryContext, call: Call): Promise<ApiReply> {
  return read(context, call, {
    query: context.registry.state.table(adoptionTable).all(),
    form: '',
    visible: visibleToAll,
    encode: (all) => Buffer.from(JSON.stringify(all.map((row) => adoption.toJson(row)))),
  })
}

export function adopt(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state } = context.registry
  const cluster = clusterIn(call)
  if (cluster === shortId(state.metadata('cluster-id') ?? ''))
    throw refusal(`${cluster} is this cluster; run this at the cluster that replaces it`)
  const others = state
    .table(adoptionTable)
    .all()
    .run()
    .value.map((row) => row.cluster)
    .filter((each) => each !== cluster)
  if (others.length >= adoptionsMax)
    throw refusal(
      `this cluster already adopts ${others.join(', ')}; end one of these with "operator adopt -end"`,
    )
  const setAt = Math.floor(context.registry.nowMs())
  const put = { cluster, setAt, expiresAt: setAt + adoptionMs }
  return write(context, call.request, changeTable(adoptionTable, [{ put }]))
}

/** Returns `false` if there was none. */
export function endAdoption(context: RegistryContext, call: Call): Promise<ApiReply> {
  const cluster = clusterIn(call)
  return context.registry.state.table(adoptionTable).rows().get(cluster)
    ? write(context, call.request, changeTable(adoptionTable, [{ delete: cluster }]))
    : removeNothing(context, call.request)
}

function clusterIn({ rest }: Call): string {
  const id = rest.toLowerCase()
  if (isShortId(id) || isUuid(id)) return shortId(id)
  throw refusal(
    `${JSON.stringify(rest)} is not a cluster's ID; use its first eight characters, as in the condition agents-waiting, or in the tags of "proconsul members -detailed"`,
  )
}

const refusal = (reason: string): Error => failure('api.bad-request', { reason })
