/** Drops a byte-order mark. Throws a `SyntaxError` for other encodings, because a guess could corrupt names and passwords. */
export function decodeText(bytes: Uint8Array): string {
  const { text, isWhole } = leadingText(bytes)
  if (isWhole) return text
  const place = text && `${placeAt(text, text.length)}: `
  throw new SyntaxError(`${place}this is not UTF-8 text; save it as UTF-8`)
}

/** Up to the first bad byte. Empty for UTF-16, which is valid UTF-8 if it has only ASCII and no byte-order mark. */
export function leadingText(bytes: Uint8Array): { readonly text: string; readonly isWhole: boolean } {
  if (bytes.length > 1 && (bytes[0] === 0) !== (bytes[1] === 0)) return { text: '', isWhole: false }
  try {
    return { text: new TextDecoder('utf-8', { fatal: true }).decode(bytes), isWhole: true }
  } catch {
    return { text: new TextDecoder().decode(bytes).split('\uFFFD', 1)[0] ?? '', isWhole: false }
  }
}

/** Returns a position such as `At 3:7`: line and column, both starting at 1. */
export function placeAt(text: string, at: number): string {
  const before = text.slice(0, at).split('\n')
  return `At ${before.length}:${(before.at(-1) as string).length + 1}`
}
