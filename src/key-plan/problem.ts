/** Why a source or a plan is refused. Problems never quote a value, which may be a secret. */

export type ProblemCode =
  | 'bad-name'
  | 'collision'
  | 'empty-source'
  | 'locked'
  | 'expiring'
  | 'not-utf8'
  | 'utf16'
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
  const before = text.slice(0, offset)
  const place = { line: before.split('\n').length, column: before.length - before.lastIndexOf('\n') }
  return { code, ...place, ...(detail !== undefined && { detail }) }
}
