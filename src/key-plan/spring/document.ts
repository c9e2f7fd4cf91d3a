import type { ProblemCode } from '../problem.ts'

/** A property as Spring names it, such as `db.hosts[0]`. `offset` is its position in the file. */
export interface SpringProperty {
  readonly name: string
  readonly text: string
  readonly offset: number
  /** Spring reads `[]` as empty text. */
  readonly isEmptyList?: true
}

/** One of the parts between a file's separators. A later property replaces one of the same name. */
export type SpringDocument = readonly SpringProperty[]

/** Ends the reading of a file. `expandForSpring` turns it into a fault. */
export class Refused extends Error {
  readonly code: ProblemCode
  readonly offset: number

  constructor(code: ProblemCode, offset: number) {
    super(code)
    this.code = code
    this.offset = offset
  }
}
