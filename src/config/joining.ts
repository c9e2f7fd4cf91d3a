import { parseAddress } from '../base/net/address.ts'
import { readWords } from './addresses.ts'
import { whole } from './bounds.ts'
import type { Choices } from './choices.ts'
import { hideSecrets, isCloudSearch, readCloudSearch } from './clouds.ts'
import type { Host } from './host.ts'

/** The agents to join, and how long to retry. */
export interface Joining {
  /**
   * Addresses, and searches such as `provider=aws …` (see `clouds.ts`). Retried until one responds, with short delays at first, then every `retryIntervalMs`, at most `retryMax` times (0:
   * no limit).
   */
  readonly retryJoin: readonly string[]
  readonly retryIntervalMs: number
  readonly retryMax: number
}

/** `suffix` selects the settings for the WAN pool or those for this datacenter. */
export function settleJoining(choices: Choices, host: Host, suffix: '' | '_wan'): Joining {
  const interval = `retry_interval${suffix}` as const
  const retryIntervalMs = choices.get(interval) ?? 30_000
  if (retryIntervalMs <= 0) choices.problems.push(`${interval} must be longer than 0s`)
  // As in Consul since 1.15, there is only one way to join, so agents can be started in any order.
  const retryJoin = [
    ...joinAddresses(choices, `start_join${suffix}`, host),
    ...joinAddresses(choices, `retry_join${suffix}`, host),
  ]
  const searches = searchesIn(choices, suffix)
  // A mistake in one search must not keep the agent from joining others.
  const isAlone = retryJoin.length + searches.found.length === 0
  ;(isAlone ? choices.problems : choices.warnings).push(...searches.problems)
  return {
    retryJoin: [...retryJoin, ...searches.found],
    retryIntervalMs,
    retryMax: whole(choices, `retry_max${suffix}`, { usual: 0, least: 0, most: Number.MAX_SAFE_INTEGER }),
  }
}

type JoinKey = `${'start' | 'retry'}_join${'' | '_wan'}`

/** Agents that a cloud provider knows. */
function searchesIn(
  choices: Choices,
  suffix: '' | '_wan',
): { readonly found: readonly string[]; readonly problems: readonly string[] } {
  const found: string[] = []
  const problems: string[] = []
  for (const key of [`start_join${suffix}`, `retry_join${suffix}`] satisfies JoinKey[]) {
    for (const text of (choices.get(key) ?? []).filter(isCloudSearch)) {
      const search = readCloudSearch(text)
      if ('problem' in search) problems.push(`${key}: "${hideSecrets(text)}": ${search.problem}`)
      else {
        found.push(text)
        if (search.warning) choices.warnings.push(`${key}: "${hideSecrets(text)}": ${search.warning}`)
      }
    }
  }
  return { found, problems }
}

function joinAddresses(choices: Choices, key: JoinKey, host: Host): string[] {
  const addresses = (choices.get(key) ?? [])
    .filter((text) => !isCloudSearch(text))
    .flatMap((text) => {
      const found = readWords(text, host)
      if ('words' in found) return found.words
      choices.problems.push(`${key}: ${found.problem}`)
      return []
    })
  for (const text of addresses) {
    if (!parseAddress(text, 0)) choices.problems.push(`${key}: "${text}": expected HOST or HOST:PORT`)
  }
  return addresses
}
