/** Searches other datacenters and peers for a prepared query that finds no instances here. */
import { Cancellation } from '../../base/cancellation.ts'
import { peeringTable } from '../peering/state/peerings.ts'
import { foldCase } from '../../state/topics.ts'
import { search as searchType, withoutPeers, type Search, type Target } from './record.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import { protectedHeader } from '../../api/reading/protected-instances.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { tokenHeaders } from '../../api/rights.ts'
import type { ExecuteOptions, Found } from './run.ts'

/** Prepared queries exist in one datacenter only, so others receive the whole search. */
const searchPath = '/v1/internal/search'

/** Marks a response that contains only protected instances. */
export const fallbackHeader = 'X-Proconsul-Fallback'

/** After this time the next datacenter is queried too, because DNS clients often give up after 5 s. */
const nextAfterMs = 1_000
const nothing = Buffer.from('[]')

type RemoteResult = Omit<Found, 'isPartial'> & { readonly isHealthy: boolean }

/** Resolves with undefined if the imports from that peer have no usable instance. */
export type SearchInPeer = (peer: string) => Promise<Found['rows'] | undefined>

/**
 * Returns the result of the first target with healthy instances, or else of the first with protected
 * instances. The next target is queried if one has no healthy instances or is slow.
 */
export async function searchElsewhere(
  { registry, clock, log }: RegistryContext,
  search: Search,
  { mode, limit, request }: ExecuteOptions,
  searchInPeer: SearchInPeer,
): Promise<RemoteResult> {
  const query = `limit=${limit}${mode === 'default' ? '' : `&${mode}`}`
  // Our names for peers mean nothing in another datacenter.
  const body = encodeJson(searchType.toJson(withoutPeers(search)))
  const headers = tokenHeaders(request)
  const cancellation = new Cancellation()
  const forget = request.cancellation.onCancel(() => cancellation.cancel())
  const over = new Promise<void>((resolve) => cancellation.onCancel(resolve))
  let best: Omit<RemoteResult, 'failovers' | 'isOrdered'> = {
    rows: nothing,
    datacenter: registry.datacenter,
    isHealthy: false,
    isProtected: false,
  }

  const ask = async (datacenter: string): Promise<void> => {
    const question = {
      method: 'GET',
      namespace: registry.namespace,
      path: searchPath,
      query,
      headers,
      body,
      cancellation,
    }
    const reply = await registry.inDatacenter(datacenter, question)
    if (cancellation.cancelled) return
    if (reply.status === 200) {
      const isHealthy = reply.body.length > nothing.length && !reply.headers[fallbackHeader]
      const isProtected = Object.keys(protectedHeader).some((name) => name in reply.headers)
      if (isHealthy || !best.isProtected) best = { rows: reply.body, datacenter, isHealthy, isProtected }
      if (isHealthy) cancellation.cancel()
    } else {
      const reason = reply.body.toString()
      const { service } = search
      log.warn('a datacenter did not respond to a prepared query', { datacenter, service, reason })
    }
  }

  const askPeer = async (peer: string): Promise<void> => {
    const rows = await searchInPeer(peer)
    if (!rows || cancellation.cancelled) return
    best = { rows, datacenter: registry.datacenter, peer, isHealthy: true, isProtected: false }
    cancellation.cancel()
  }

  const answers: Promise<void>[] = []
  for (const target of doubtfulLast(registry, targetsToSearch(registry.datacenters(), search))) {
    const answer = typeof target === 'string' ? ask(target) : askPeer(target.peer)
    answers.push(answer)
    let cancelTimer = (): void => {}
    const late = new Promise<void>((resolve) => (cancelTimer = clock.after(nextAfterMs, resolve)))
    await Promise.race([answer, late, over])
    cancelTimer()
    if (cancellation.cancelled) break
  }
  await Promise.race([Promise.all(answers), over])
  forget()
  return { ...best, failovers: answers.length, isOrdered: false }
}

/** The imports of a peer whose link is down keep their last health, so they may look healthy long after they failed. */
function doubtfulLast(registry: RegistryContext['registry'], targets: readonly Target[]): readonly Target[] {
  const isDoubtful = (target: Target): boolean =>
    typeof target === 'string'
      ? registry.isUnreachable(target)
      : ['FAILING', 'ESTABLISHING'].includes(
          registry.state.table(peeringTable).rows().get(target.peer)?.state ?? '',
        )
  return targets.toSorted((a, b) => Number(isDoubtful(a)) - Number(isDoubtful(b)))
}

export function failsOverToDatacenters(search: Search): boolean {
  const { nearestN, datacenters = [], targets = [] } = withoutPeers(search).failover
  return nearestN > 0 || datacenters.length + targets.length > 0
}

/**
 * The nearest datacenters first, then the targets that are listed. Each occurs once. Unknown datacenters are skipped,
 * but unknown peers count, as in Consul.
 */
export function targetsToSearch([, ...others]: readonly string[], { failover }: Search): readonly Target[] {
  const { nearestN, datacenters = [], targets = [] } = failover
  const listed = [...datacenters, ...targets]
    .filter((each) => typeof each !== 'string' || others.includes(each))
    .map((each) => (typeof each === 'string' ? each : { peer: foldCase(each.peer) }))
  const all = [...others.slice(0, nearestN), ...listed]
  return [...new Map(all.map((each) => [JSON.stringify(each), each])).values()]
}
