/** JSON that people have written, with the position of their mistake. */
import { printParseErrorCode, visit } from 'jsonc-parser'
import { placeAt } from './text.ts'

export interface JsonMistake {
  readonly offset: number
  /** Such as `CommaExpected`. */
  readonly code: string
}

/** `isLenient` allows comments and trailing commas. */
export function firstMistakeIn(text: string, isLenient = false): JsonMistake | undefined {
  let first: JsonMistake | undefined
  visit(
    text,
    { onError: (code, offset) => void (first ??= { offset, code: printParseErrorCode(code) }) },
    { disallowComments: !isLenient, allowTrailingComma: isLenient },
  )
  return first
}

/** Throws a `SyntaxError` with the position of the mistake. Unlike V8's, it quotes nothing, because the text may contain secrets. */
export function parseJson(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  try {
    return parse(text)
  } catch (error) {
    const mistake = firstMistakeIn(text)
    if (!mistake) throw error
    const words = mistake.code.replaceAll(/\B[A-Z]/g, ' $&').toLowerCase()
    const remedy = mistake.code === 'InvalidEscapeCharacter' ? '; a backslash itself is written \\\\' : ''
    // oxlint-disable-next-line preserve-caught-error
    throw new SyntaxError(`${placeAt(text, mistake.offset)}: ${words} in JSON${remedy}`)
  }
}
