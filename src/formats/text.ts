const notUtf8 = 'this is not UTF-8 text; save it as UTF-8'

/** Drops a byte-order mark. Throws a `SyntaxError` for other encodings, because a guess could corrupt names and passwords. */
export function decodeText(bytes: Uint8Array): string {
  // Without a byte-order mark, ASCII in UTF-16 is also valid UTF-8, with a NUL beside each character.
  if (bytes.length > 1 && (bytes[0] === 0) !== (bytes[1] === 0)) throw new SyntaxError(notUtf8)
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new SyntaxError(notUtf8)
  }
}

/** Returns a position such as `At 3:7`: line and column, both starting at 1. */
export function placeAt(text: string, at: number): string {
  const before = text.slice(0, at).split('\n')
  return `At ${before.length}:${(before.at(-1) as string).length + 1}`
}
