/** Functions for `convert` that several settings share. */
import { Secret } from '../base/secret.ts'
import { isNetwork } from './addresses.ts'
import type { Resolver } from './resolver.ts'
import type { Convert } from './setting.ts'

/** For settings named `disable_…`. */
export const negated = (value: boolean): boolean => !value

export const secret = (text: string | undefined): Secret | undefined => (text ? new Secret(text) : undefined)

export function oneOf<const T extends string>(known: readonly [T, ...T[]]): Convert<string, T> {
  return (text, { problems }, key) => {
    const found = known.find((each) => each === text)
    if (found === undefined)
      problems.push(`${key}: "${text}": expected ${known.join(known.length === 2 ? ' or ' : ', ')}`)
    return found ?? known[0]
  }
}

/** Checks networks such as `10.0.0.0/8`. */
export function networks(texts: readonly string[], { problems }: Resolver, key: string): readonly string[] {
  for (const text of texts) if (!isNetwork(text)) problems.push(`${key}: invalid CIDR address: ${text}`)
  return texts
}

/** Both ends are included. */
export interface PortRange {
  readonly min: number
  readonly max: number
}

/** Undefined if either end is 0 or less, which disables the range. */
export function portRangeOf(prefix: string, range: PortRange, { problems }: Resolver): PortRange | undefined {
  const { min, max } = range
  if (min <= 0 || max <= 0) return undefined
  if (min > max)
    problems.push(
      `${prefix}_min_port = ${min} is above ${prefix}_max_port = ${max}; lower the first, or raise the second`,
    )
  return range
}
