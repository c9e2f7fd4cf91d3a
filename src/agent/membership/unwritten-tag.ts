/**
 * The gossip tag in which an agent announces its instances that are out of service, while the catalog may not
 * know. It always has the whole set, as short hashes, so a lost message loses nothing. Pure.
 */
import { hash } from 'node:crypto'
import type { OutKind } from '../../domain/marks.ts'
import type { OutInstances } from '../local/sync/core/unwritten.ts'

export const unwrittenTag = 'unwritten'

/** 30 bits. With 1,000 instances and a full tag, a healthy one is mistaken for another once in 10,000 times. */
const keyLength = 5
/** Every instance, in all namespaces. */
const everything = '*'

const keyOf = (namespace: string, kind: OutKind, serviceId: string): string =>
  hash('sha256', `${namespace}\n${kind}\n${serviceId}`, 'base64url').slice(0, keyLength)

const countOf = (byNamespace: ReadonlyMap<string, OutInstances>): number =>
  byNamespace.values().reduce((sum, { size }) => sum + size, 0)

/** The length of the tag if it names each instance. */
export const exactLengthOf = (byNamespace: ReadonlyMap<string, OutInstances>): number =>
  keyLength * countOf(byNamespace)

/**
 * Undefined if nothing is out. If the set does not fit, all instances count as failed: first only in the
 * namespace with the most, so that a crash in dev spares prod.
 */
export function encodeUnwritten(
  byNamespace: ReadonlyMap<string, OutInstances>,
  lengthMax: number,
): string | undefined {
  let count = countOf(byNamespace)
  if (count === 0) return undefined
  const keys: string[] = []
  for (const [namespace, out] of [...byNamespace].toSorted(([, a], [, b]) => b.size - a.size)) {
    if (count * keyLength > lengthMax && out.size > 1) {
      keys.push(keyOf(namespace, 'failed', ''))
      count -= out.size - 1
    } else {
      for (const [id, kind] of out) keys.push(keyOf(namespace, kind, id))
    }
  }
  return count * keyLength > lengthMax ? everything : keys.toSorted().join('')
}

/** Returns a test of whether the tag has an instance of this namespace. */
export function decodeUnwritten(
  tag: string | undefined,
  namespace: string,
): (kind: OutKind, serviceId: string) => boolean {
  if (!tag) return () => false
  if (tag === everything) return (kind) => kind === 'failed'
  const starts = Array.from({ length: tag.length / keyLength }, (_, at) => at * keyLength)
  const keys = new Set(starts.map((start) => tag.slice(start, start + keyLength)))
  const has = (kind: OutKind, serviceId: string): boolean => keys.has(keyOf(namespace, kind, serviceId))
  const all = { failed: has('failed', ''), withdrawn: has('withdrawn', '') }
  return (kind, serviceId) => all[kind] || has(kind, serviceId)
}
