/** Reads text files that may have been saved by any program, in any encoding. */

/**
 * Decodes UTF-8, with or without a byte-order mark. Throws a `SyntaxError` for any other encoding, because
 * guessing could corrupt names and passwords.
 */
export function decodeText(bytes: Uint8Array): string {
  if (looksLikeUtf16(bytes)) throw new SyntaxError('this is UTF-16 text; save it as UTF-8')
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    const text = new TextDecoder().decode(bytes)
    const place = placeAt(text, text.indexOf('\uFFFD'))
    throw new SyntaxError(
      `${place}: this is not UTF-8 text, perhaps Latin-1 or Windows-1252; save it as UTF-8`,
    )
  }
}

/**
 * Returns whether the text starts with a byte-order mark, or with one zero byte and one
 * other byte, as ASCII characters do in UTF-16.
 */
export function looksLikeUtf16([first, second]: Uint8Array): boolean {
  if (first === undefined || second === undefined) return false
  const hasMark = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff)
  return hasMark || (first === 0) !== (second === 0)
}

/** Returns a position such as `At 3:7`: line and column, both starting at 1. */
export function placeAt(text: string, at: number): string {
  const before = text.slice(0, at).split('\n')
  return `At ${before.length}:${(before.at(-1) as string).length + 1}`
}

/**
 * Throws a `SyntaxError` with the position of the mistake. It quotes only one
 * character, because the text may contain secrets.
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch {
    const at = errorIn(text)
    const escape = unknownEscapeIn(text, at)
    if (escape !== undefined)
      throw new SyntaxError(
        `${placeAt(text, escape)}: unknown escape in JSON; a backslash itself is written \\\\`,
      )
    const found = text[at] === undefined ? 'end of text' : JSON.stringify(text[at])
    throw new SyntaxError(`${placeAt(text, at)}: unexpected ${found} in JSON`)
  }
}

const blank = /[ \t\r\n]*/y
const stringStart = /"(?:[^"\\\p{Cc}]|\\(?:["\\/bfnrt]|u[\da-fA-F]{4}))*/uy
const string = new RegExp(`${stringStart.source}"`, 'uy')
const scalar = new RegExp(
  `${string.source}|true|false|null|-?(?:0|[1-9]\\d*)(?:\\.\\d+)?(?:[eE][+-]?\\d+)?`,
  'uy',
)

/** Returns the position of an invalid backslash escape in the string at `at`, as in a Windows path. */
function unknownEscapeIn(text: string, at: number): number | undefined {
  stringStart.lastIndex = at
  return stringStart.test(text) && text[stringStart.lastIndex] === '\\' ? stringStart.lastIndex : undefined
}

/** Returns the position at which the text stops being valid JSON. */
function errorIn(text: string): number {
  let at = 0
  const take = (pattern: RegExp): boolean => {
    for (const each of [blank, pattern]) {
      each.lastIndex = at
      const match = each.exec(text)
      if (!match) return false
      at += match[0].length
    }
    return true
  }
  const value = (): boolean => {
    if (take(/\[/y)) return items(/\]/y, value)
    if (take(/\{/y)) return items(/\}/y, () => take(string) && take(/:/y) && value())
    return take(scalar)
  }
  const items = (end: RegExp, item: () => boolean): boolean => {
    if (take(end)) return true
    do if (!item()) return false
    while (take(/,/y))
    return take(end)
  }
  value()
  take(/$/y)
  return at
}
