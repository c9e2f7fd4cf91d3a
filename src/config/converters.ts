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

/** Reads two settings of kind `any`, because release 0.3.0 accepted any value. Undefined if they disable the range. */
export function portRangeOf(
  prefix: string,
  ends: Readonly<Record<keyof PortRange, unknown>>,
  warnings: string[],
): PortRange | undefined {
  const [min = 0, max = 0] = [ends.min, ends.max].map((end) => (typeof end === 'object' ? NaN : Number(end)))
  if (min <= 0 || max <= 0) return undefined
  if (Number.isInteger(min) && Number.isInteger(max) && min <= max && max <= 65_535) return { min, max }
  const given = `${JSON.stringify(ends.min)} to ${JSON.stringify(ends.max)}`
  warnings.push(
    `${prefix}_min_port and ${prefix}_max_port are not a valid port range (${given}), so none are assigned; use numbers from 1 to 65535, the lower one first`,
  )
  return undefined
}
