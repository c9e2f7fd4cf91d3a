/** Searches other datacenters for a prepared query that finds no instances here. */
import { Cancellation } from '../../base/cancellation.ts'
import { search as searchType, type Search } from './record.ts'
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

/**
 * Returns the result of the first datacenter with healthy instances, or else of the first with protected
 * instances. The next datacenter is queried if one has no healthy instances or is slow.
 */
export async function searchElsewhere(
  { registry, clock, log }: RegistryContext,
  search: Search,
  { mode, limit, request }: ExecuteOptions,
): Promise<RemoteResult> {
  const query = `limit=${limit}${mode === 'default' ? '' : `&${mode}`}`
  const body = encodeJson(searchType.toJson(search))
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
    const question = { method: 'GET', path: searchPath, query, headers, body, cancellation }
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

  const answers: Promise<void>[] = []
  const datacenters = datacentersToSearch(registry.datacenters(), search)
  // Datacenters that did not respond recently come last.
  for (const datacenter of datacenters.toSorted(
    (a, b) => Number(registry.isUnreachable(a)) - Number(registry.isUnreachable(b)),
  )) {
    const answer = ask(datacenter)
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

export function hasFailover({ failover: { nearestN, datacenters = [], targets = [] } }: Search): boolean {
  return nearestN > 0 || datacenters.length + targets.length > 0
}

/** The nearest datacenters first, then those that are listed. Each occurs once, and unknown ones are skipped. */
export function datacentersToSearch(
  [, ...others]: readonly string[],
  { failover }: Search,
): readonly string[] {
  const { nearestN, datacenters = [], targets = [] } = failover
  const listed = [...datacenters, ...targets].filter((name) => others.includes(name))
  return [...new Set([...others.slice(0, nearestN), ...listed])]
}
