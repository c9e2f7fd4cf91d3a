/** Why a source or a plan is refused, or gets a warning. Problems never quote a value, which may be a secret. */

export type ProblemCode =
  | 'bad-name'
  | 'collision'
  | 'empty-source'
  | 'locked'
  | 'expiring'
  | 'not-utf8'
  | 'syntax'
  | 'needs-jsonc'
  | 'too-deep'
  | 'duplicate-name'
  | 'not-a-map'
  | 'list'
  | 'null'
  | 'tag'
  | 'merge-key'
  | 'alias'
  | 'several-documents'
  | 'not-an-export'
  | 'bad-entry'
  | 'lfs-pointer'
  | 'missing-submodule'
  // What keys cannot express for Spring.
  | 'slash-in-name'
  | 'empty-list'
  | 'condition'
  | 'legacy-profile'
  | 'unclear-profile'
  | 'document-order'
  | 'set-twice'
  | 'too-many-properties'
  | 'unclear-separator'
  | 'not-latin1'
  | 'list-shorthand'
  | 'bad-escape'
  // Likely mistakes.
  | 'conflict-marker'
  | 'not-for-spring'
  | 'duplicate-setting'
  | 'empty-file'
  | 'no-match'
  | 'not-expanded'
  | 'empty-property'
  | 'other-number'
  | 'profile-in-name'
  | 'ignored-in-keys'
  | 'leftover-item'
  | 'merged-documents'
  | 'other-rank'
  | 'application-in-folder'
  | 'excludes-both'
  | 'excludes-some-profiles'

/** A problem within one text. Lines and columns start at 1. */
export interface Fault {
  readonly code: ProblemCode
  readonly line?: number | undefined
  readonly column?: number | undefined
  /** For `syntax`, the format and the parser's code. For `collision`, the other origin. For `bad-entry`, the member. */
  readonly detail?: string
}

export interface Problem extends Fault {
  /** The file or key. */
  readonly name: string
}

export function faultAt(code: ProblemCode, text: string, offset: number, detail?: string): Fault {
  return { code, ...locator(text)(offset), ...(detail !== undefined && { detail }) }
}

/** For ascending offsets. It reads the text only once, however many faults there are. */
export function locator(text: string): (offset: number) => { line: number; column: number } {
  let [at, line, lineStart] = [0, 1, 0]
  return (offset) => {
    for (; at < Math.min(offset, text.length); at++)
      if (text[at] === '\n') [line, lineStart] = [line + 1, at + 1]
    return { line, column: at - lineStart + 1 }
  }
}
