import type { ProblemCode } from './problem.ts'

/** A JSON or YAML value, as far as keys can hold it. Offsets are positions in the text. */
export type Tree =
  | { readonly text: string; readonly isUnquoted?: boolean }
  | { readonly members: readonly Member[] }
  | { readonly refused: ProblemCode; readonly offset: number }

export interface Member {
  readonly name: string
  readonly offset: number
  readonly value: Tree
}
