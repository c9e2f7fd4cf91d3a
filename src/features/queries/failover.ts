/** Searches other datacenters for a prepared query that finds no instances here. */
import { Cancellation } from '../../base/cancellation.ts'
import { search as searchType, type Search } from './record.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { tokenHeaders } from '../../api/rights.ts'
import type { Asked, Found } from './run.ts'

/** Prepared queries exist in one datacenter only, so others receive the whole search. */
const searchPath = '/v1/internal/search'

/** After this time the next datacenter is queried too, because DNS clients often give up after 5 s. */
const nextAfterMs = 1_000
const nothing = Buffer.from('[]')

/**
 * Returns the result of the first datacenter that has instances. The next one is queried if one has none or is slow.
 */
export async function searchElsewhere(
  { registry, clock, log }: RegistryContext,
  search: Search,
  { mode, limit, request }: Asked,
): Promise<Omit<Found, 'isPartial'>> {
  const query = `limit=${limit}${mode === 'default' ? '' : `&${mode}`}`
  const body = encodeJson(searchType.toJson(search))
  const headers = tokenHeaders(request)
  const cancellation = new Cancellation()
  const forget = request.cancellation.onCancel(() => cancellation.cancel())
  const over = new Promise<void>((resolve) => cancellation.onCancel(resolve))
  let best: Pick<Found, 'rows' | 'datacenter'> = { rows: nothing, datacenter: registry.datacenter }

  const ask = async (datacenter: string): Promise<void> => {
    const question = { method: 'GET', path: searchPath, query, headers, body, cancellation }
    const reply = await registry.inDatacenter(datacenter, question)
    if (cancellation.cancelled) return
    if (reply.status === 200) {
      best = { rows: reply.body, datacenter }
      if (reply.body.length > nothing.length) cancellation.cancel()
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

/** The nearest datacenters first, then those that are listed. Each occurs once, and unknown ones are skipped. */
export function datacentersToSearch(
  [, ...others]: readonly string[],
  { failover }: Search,
): readonly string[] {
  const { nearestN, datacenters = [], targets = [] } = failover
  const listed = [...datacenters, ...targets].filter((name) => others.includes(name))
  return [...new Set([...others.slice(0, nearestN), ...listed])]
}
