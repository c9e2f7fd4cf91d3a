/** Something that is wrong with an agent now, and ends by itself when its cause does. */
export interface Condition {
  /** Such as `disk-full`. Codes never change; `docs/operating.md` lists them. */
  readonly code: string
  /** Names the problem and the remedy. */
  readonly message: string
}

export interface NodeCondition extends Condition {
  readonly node: string
}
