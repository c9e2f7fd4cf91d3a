/**
 * Finds and removes the end of a text in linear time. An expression such as `/x+$/` or `/x.*$/` is tried again
 * from each `x`, so a long text can take seconds.
 */

/** Removes a final run of one character, such as slashes. */
export function withoutTrailing(text: string, character: string): string {
  let end = text.length
  while (text[end - 1] === character) end--
  return text.slice(0, end)
}

/** The last line, from its first `mark` on. Empty if that line has none. */
export function lastLineFrom(text: string, mark: string): string {
  const lineAt = 1 + Math.max(...['\n', '\r', '\u2028', '\u2029'].map((end) => text.lastIndexOf(end)))
  const at = text.indexOf(mark, lineAt)
  return at < 0 ? '' : text.slice(at)
}

/** Removes what `lastLineFrom` finds. */
export function cutLastLineAt(text: string, mark: string): string {
  return text.slice(0, text.length - lastLineFrom(text, mark).length)
}
