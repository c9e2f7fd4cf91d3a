/** Finds literal text in values. It runs in the client, so a password that somebody looks for enters no URL or log. */
import type { Steps, StoredKey } from './content.ts'

/** Callers ask for a narrower prefix above this. */
export const searchBytesMax = 32 * 2 ** 20

export interface Match {
  readonly key: string
  readonly lines: readonly { readonly number: number; readonly text: string }[]
}

/** `text` is within one line. */
export function* search(
  keys: Iterable<Pick<StoredKey, 'key' | 'value'>>,
  text: string,
  { ignoresCase = false }: { readonly ignoresCase?: boolean | undefined } = {},
): Steps<Match[]> {
  const pattern = new RegExp(RegExp.escape(text), ignoresCase ? 'iu' : 'u')
  const decoder = new TextDecoder()
  const matches: Match[] = []
  for (const { key, value } of keys) {
    const whole = decoder.decode(value)
    const all = pattern.test(whole) ? whole.split(/\r\n?|\n/) : []
    const lines = all.flatMap((line, at) => (pattern.test(line) ? { number: at + 1, text: line } : []))
    if (lines.length > 0) matches.push({ key, lines })
    yield
  }
  return matches
}
