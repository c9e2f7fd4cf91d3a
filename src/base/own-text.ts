/**
 * Returns the same text for long-term storage. V8 cuts a string by pointing into it: a name from the address of a request
 * would keep that whole address alive, and limits count only the name. `structuredClone` would return the same string.
 */
export function ownText(text: string): string {
  return JSON.parse(JSON.stringify(text)) as string
}

/** A copy takes about a microsecond, which parts of shorter texts are not worth. */
const sharedLengthMax = 512

/** The same for what every request cuts from `whole`. */
export function ownPart(part: string, whole: string): string {
  return whole.length - part.length > sharedLengthMax ? ownText(part) : part
}
