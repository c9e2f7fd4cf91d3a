/** Health proves something about a change only if the healthy instances have read it. This finds what is missing. */
import { locate } from '../../../sdk/src/transport/request.ts'
import { counted } from '../../base/counted.ts'
import { deliveryOf, type Delivery, type Reader } from '../../key-plan/delivery.ts'
import { instancesOf } from './health.ts'
import { refusal } from './report.ts'
import { reasonOf, rowsOf, type Reply, type Sender } from './requests.ts'
import type { Reviewed } from './review.ts'
import { listed } from './write.ts'

export interface Evidence extends Delivery {
  /** The nodes of watched instances that have not reported their readers. Undefined if any may be among them. */
  readonly missingNodes: readonly string[] | undefined
}

export async function gatherEvidence(
  keys: readonly string[],
  services: readonly string[],
  send: Sender,
): Promise<Evidence> {
  const readers = new Map<string, Reader[]>()
  const missing: (readonly string[] | undefined)[] = []
  // Each key costs a gossip round, so they take turns.
  for (const key of keys) {
    const reply = await askForReaders(key, services, send).catch(({ message }: Error) => {
      throw new Error(`The consumers of ${key} could not be listed: ${reasonOf(message)}`)
    })
    readers.set(key, reply.readers)
    missing.push(reply.isIncomplete ? reply.missingNodes : [])
  }
  // Health comes last. Otherwise an instance could count as healthy from before it read the change.
  const instances = await Promise.all(
    services.map(async (each) => [each, await instancesOf(each, send)] as const),
  )
  const missingNodes = missing.every((each) => each !== undefined) ? [...new Set(missing.flat())] : undefined
  return { ...deliveryOf(readers, new Map(instances)), missingNodes }
}

export async function askForReaders(
  key: string,
  services: readonly string[],
  send: Sender,
): Promise<Reply & { readonly readers: Reader[] }> {
  const reply = await send(
    locate('GET /v1/catalog/key-consumers/{key}', { path: { key }, query: { 'nodes-of': services } }),
  )
  if (reply.status !== 404) return { ...reply, readers: rowsOf(reply) }
  throw refusal(
    'This cluster does not list the consumers of keys, which -verify needs and Consul lacks; sync without -verify',
  )
}

/** One sentence for each gap, with the way to close it. */
export function gapsIn(
  { unread, unproven, missingNodes }: Evidence,
  { emptied, removedProperties }: Pick<Reviewed, 'emptied' | 'removedProperties'>,
): string[] {
  const restart = 'restart one instance and check it'
  const gaps = [...unproven].map(
    ([service, keys]) =>
      `No healthy instance of ${service} is known to have received ${listed(keys)}; ${restart}`,
  )
  // Agents forget a reader after a day, and when they restart.
  if (unread.length > 0)
    gaps.push(
      `No watched service is known to read ${listed(unread)}; name its reader with -service, or if it is read only at the start, ${restart}`,
    )
  // Spring's watch discards the 404 of an empty context. The instance counts as a receiver, stays healthy on
  // its old values, and may fail at its next start.
  if (emptied.length > 0)
    gaps.push(`The change empties ${listed(emptied)}, which Spring ignores until a restart; ${restart}`)
  else if (removedProperties.length > 0)
    gaps.push(`Spring Boot 3 keeps the removed ${listed(removedProperties)} until a restart; ${restart}`)
  if (!missingNodes)
    gaps.push('The list of readers is incomplete, and may lack a watched instance; check one on each host')
  else if (missingNodes.length > 0)
    gaps.push(
      `${counted(missingNodes.length, 'agent')} with a watched instance did not report all readers: ${listed(missingNodes)}; check the instances there, or remove a lost host with force-leave`,
    )
  return gaps
}
