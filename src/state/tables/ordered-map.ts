import btree from 'sorted-btree'
import diff from 'sorted-btree/extended/diffAgainst.js'

/**
 * A map sorted by the UTF-16 code units of its keys. `clone()` costs
 * nothing, because nodes are copied on write.
 */
export class OrderedMap<V> extends btree.default<string, V> {
  constructor() {
    super(undefined, btree.simpleComparator)
  }
}

/** Sorts after every key with this prefix. No character starts with U+FFFF. */
export function endOfPrefix(prefix: string): string {
  return `${prefix}\uffff`
}

/**
 * Converts a key so that comparing UTF-16 code units gives the order of its UTF-8 bytes. The two orders
 * differ only for surrogates (U+10000 and above), which UTF-16 sorts before U+E000. Prefixes remain prefixes,
 * and nearly every key is returned unchanged.
 */
export function byteOrdered(key: string): string {
  return /[\ud800-\uffff]/.test(key) ? key.replace(/[\ud800-\uffff]/g, moveSurrogatesLast) : key
}

function moveSurrogatesLast(unit: string): string {
  const code = unit.charCodeAt(0)
  return String.fromCharCode(code < 0xe000 ? code + 0x2000 : code - 0x800)
}

/** Converts a whole number from 0 to a key that sorts like it. */
export function sortable(number: number): string {
  return number.toString(36).padStart(11, '0')
}

/** Returns up to `limit` entries from `low` to before `high`. `getRange` returns one more than requested. */
export function firstEntries<V>(
  map: OrderedMap<V>,
  [low, high]: readonly [string, string],
  limit: number,
): readonly (readonly [string, V])[] {
  return map.getRange(low, high, false, limit).slice(0, limit)
}

/** Reports each key whose value was added, replaced or removed. It skips the nodes that two clones of a map still share. */
export function forEachChange<V>(
  before: OrderedMap<V>,
  after: OrderedMap<V>,
  report: (key: string, value: V | undefined) => void,
): void {
  diff.default(
    after,
    before,
    report,
    (key) => report(key, undefined),
    (key, value) => report(key, value),
  )
}
