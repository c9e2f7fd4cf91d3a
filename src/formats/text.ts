/** Drops a byte-order mark. Throws a `SyntaxError` for other encodings, because a guess could corrupt names and passwords. */
export function decodeText(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new SyntaxError('this is not UTF-8 text; save it as UTF-8')
  }
}

/** Returns a position such as `At 3:7`: line and column, both starting at 1. */
export function placeAt(text: string, at: number): string {
  const before = text.slice(0, at).split('\n')
  return `At ${before.length}:${(before.at(-1) as string).length + 1}`
}
