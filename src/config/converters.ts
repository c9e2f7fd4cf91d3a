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
