/**
 * Copies a string for long-term storage. V8 substrings point into their parent, so a name taken from a request URL would keep the whole
 * URL alive, while limits count only the name. `structuredClone` would return the same string.
 */
export function ownText(text: string): string {
  return JSON.parse(JSON.stringify(text)) as string
}

/** A copy takes about a microsecond, which is not worthwhile for substrings of shorter strings. */
const sharedLengthMax = 512

/** Like `ownText` for hot paths: copies `part` only if `whole` is much longer. */
export function ownPart(part: string, whole: string): string {
  return whole.length - part.length > sharedLengthMax ? ownText(part) : part
}
