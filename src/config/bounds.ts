/** Validates numbers and durations that have limits. */
import type { Choices, KeyOf } from './choices.ts'

interface Range {
  /** The default. */
  readonly usual: number
  readonly least: number
  readonly most: number
}

export function whole(choices: Choices, key: KeyOf<'number'>, range: Range): number {
  const value = choices.get(key) ?? range.usual
  if (value < range.least || value > range.most) {
    choices.problems.push(`${key} cannot be ${value}. Must be between ${range.least} and ${range.most}`)
  }
  return value
}

type PortKey = 'ports.server' | 'ports.serf_lan'

export const port = (choices: Choices, key: PortKey, usual: number): number =>
  whole(choices, key, { usual, least: 1, most: 65_535 })

export function notNegative(
  choices: Choices,
  key: KeyOf<'number'> | KeyOf<'duration'>,
  usual: number,
): number {
  const value = choices.get(key) ?? usual
  if (value < 0) choices.problems.push(`${key} cannot be ${value}. Must be greater than or equal to zero`)
  return value
}
