/** Gossip encryption keys and the operations on them. */

/**
 * Returns why the key is invalid, with Go's error message, or undefined. The result never contains the key.
 */
export function keyFault(text: string): string | undefined {
  const foreign = text.search(/[^A-Za-z0-9+/]/)
  const bytes = Buffer.from(text, 'base64')
  if (bytes.toString('base64') !== text) {
    const at = foreign >= 0 && text[foreign] !== '=' ? foreign : text.length - (text.length % 4)
    return `illegal base64 data at input byte ${at}`
  }
  return [16, 24, 32].includes(bytes.length) ? undefined : 'key size must be 16, 24 or 32 bytes'
}

/** Stands for a withheld key in lists and requests. Its length is not that of any key. */
export const fingerprintPrefix = 'fingerprint:'

export const isFingerprint = (text: string): boolean => /^fingerprint:[0-9a-f]{8}$/.test(text)

/**
 * An operation for all members. `use` makes an installed key the
 * primary one, which encrypts outgoing messages.
 */
export interface KeyTask {
  readonly kind: 'list' | 'install' | 'use' | 'remove'
  /** In base64, or the fingerprint of a withheld key; empty for `list`. */
  readonly key: string
  /** How many other members each answer is relayed through, in addition to the direct one. */
  readonly relayFactor: number
}

export interface KeyReport {
  /** Number of members that received the request. */
  readonly members: number
  readonly answered: number
  /** Number of members that reported a failure. */
  readonly failed: number
  /** Messages by member name, including a note for each member that did not respond. */
  readonly remarks: ReadonlyMap<string, string>
  /** For `list`: the number of members that have each key. */
  readonly keys: ReadonlyMap<string, number>
  readonly primaryKeys: ReadonlyMap<string, number>
}

export const managedKeysRefusal =
  'the gossip keys follow from the cluster key; "proconsul host remove -stolen" replaces them'
