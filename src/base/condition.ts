/** Something that is wrong with an agent now, and ends by itself when its cause does. */
export interface Condition<Code extends string = string> {
  /** Such as `disk-full`. Codes never change; `docs/operating.md` lists them. */
  readonly code: Code
  /** Names the thing, the value and the remedy. */
  readonly message: string
}
