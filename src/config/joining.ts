/** Settings for joining and leaving a cluster. */
import { parseAddress } from '../base/address.ts'
import { readWords, warnOfEmptyParts } from './addresses.ts'
import { hideSecrets, isCloudSearch, readCloudSearch } from './clouds.ts'
import { server } from './node.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Field, type Resolved, type Setting } from './setting.ts'

const attempts = { min: 0, max: Number.MAX_SAFE_INTEGER } as const

export const joinSettings = {
  /**
   * Addresses, and searches such as `provider=aws …` (see `clouds.ts`). The agent retries until one responds: with
   * short delays at first, then every `retryIntervalMs`.
   */
  retryJoin: joinTargets(
    [
      setting('start_join', {
        kind: 'list',
        flag: 'join',
        value: 'ADDRESS',
        help: 'Legacy alias for -retry-join, with the same effect',
        example: '["10.0.0.5"]',
      }),
      setting('retry_join', {
        kind: 'list',
        flag: 'retry-join',
        value: 'ADDRESS',
        help: 'Agent to join, or a cloud auto-join expression; retried until it succeeds; can be repeated',
        example: '["10.0.0.5", "10.0.0.6"]',
      }),
    ],
    { debug: 'RetryJoinLAN' },
  ),
  retryIntervalMs: setting('retry_interval', {
    kind: 'duration',
    default: '30s',
    flag: 'retry-interval',
    value: 'TIME',
    help: 'Time between attempts to join',
    example: '"10s"',
    convert: interval,
    debug: 'RetryJoinIntervalLAN',
  }),
  retryMax: setting('retry_max', {
    kind: 'number',
    default: 0,
    defaultMeans: 'no limit',
    ...attempts,
    flag: 'retry-max',
    value: 'COUNT',
    help: 'Attempts to join before the agent exits',
    example: '20',
    debug: 'RetryJoinMaxAttemptsLAN',
  }),
}

/** The agents to join, and how long to retry. */
export type Joining = Resolved<typeof joinSettings>

export const wanJoinSettings = {
  retryJoin: joinTargets([
    setting('start_join_wan', {
      kind: 'list',
      flag: 'join-wan',
      value: 'ADDRESS',
      help: 'Legacy alias for -retry-join-wan, with the same effect',
      example: '["10.1.0.4"]',
    }),
    setting('retry_join_wan', {
      kind: 'list',
      flag: 'retry-join-wan',
      value: 'ADDRESS',
      help: 'Server in another datacenter to join; retried until it succeeds; can be repeated',
      example: '["10.1.0.4", "10.1.0.5"]',
    }),
  ]),
  retryIntervalMs: setting('retry_interval_wan', {
    kind: 'duration',
    default: '30s',
    flag: 'retry-interval-wan',
    value: 'TIME',
    help: 'Time between attempts to join other datacenters',
    example: '"1m"',
    convert: interval,
  }),
  retryMax: setting('retry_max_wan', {
    kind: 'number',
    default: 0,
    defaultMeans: 'no limit',
    ...attempts,
    flag: 'retry-max-wan',
    value: 'COUNT',
    help: 'Attempts to join other datacenters before the agent exits',
    example: '20',
  }),
}

export const leaveSettings = {
  rejoinAfterLeave: setting('rejoin_after_leave', {
    kind: 'boolean',
    flag: 'rejoin',
    help: 'Rejoin the last known members on start, even after leaving the cluster',
  }),
  leaveOnTerminate: setting('leave_on_terminate', {
    kind: 'boolean',
    default: (resolver: Resolver) => !resolver.get(server),
    defaultMeans: 'true for clients, false for servers',
    help: 'Leave the cluster on SIGTERM',
    debug: 'LeaveOnTerm',
  }),
  skipLeaveOnInterrupt: setting('skip_leave_on_interrupt', {
    kind: 'boolean',
    default: (resolver: Resolver) => resolver.get(server),
    defaultMeans: 'true for servers, false for clients',
    help: 'Stop without leaving the cluster on SIGINT',
    debug: 'SkipLeaveOnInt',
  }),
}

function interval(ms: number, { problems }: Resolver, key: string): number {
  if (ms <= 0) problems.push(`${key} must be longer than 0s`)
  return ms
}

type List = Setting<'list', readonly string[]>

/** As in Consul since 1.15, both settings mean the same, so users can start agents in any order. */
function joinTargets(
  [start, retry]: readonly [List, List],
  options: { readonly debug?: string } = {},
): Field<readonly string[]> {
  const combine = (_: unknown, resolver: Resolver): readonly string[] => {
    const addresses = [start, retry].flatMap((list) => addressesIn(list, resolver))
    const searches = searchesIn([start, retry], resolver)
    // A mistake in one search must not keep the agent from joining others.
    const isAlone = addresses.length + searches.found.length === 0
    ;(isAlone ? resolver.problems : resolver.warnings).push(...searches.problems)
    return [...addresses, ...searches.found]
  }
  return rule({ start, retry }, combine, options)
}

/** The cloud auto-join searches in these lists. */
function searchesIn(
  lists: readonly List[],
  resolver: Resolver,
): { readonly found: readonly string[]; readonly problems: readonly string[] } {
  const found: string[] = []
  const problems: string[] = []
  for (const list of lists) {
    const { key } = list
    for (const text of resolver.get(list).filter(isCloudSearch)) {
      const search = readCloudSearch(text)
      if ('problem' in search) problems.push(`${key}: "${hideSecrets(text)}": ${search.problem}`)
      else {
        found.push(text)
        if (search.warning) resolver.warnings.push(`${key}: "${hideSecrets(text)}": ${search.warning}`)
      }
    }
  }
  return { found, problems }
}

function addressesIn(list: List, resolver: Resolver): string[] {
  const { key } = list
  const { host, problems } = resolver
  const addresses = resolver
    .get(list)
    .filter((text) => !isCloudSearch(text))
    .flatMap((text) => {
      const found = readWords(text, host)
      if ('problem' in found) {
        problems.push(`${key}: ${found.problem}`)
        return []
      }
      warnOfEmptyParts(found, resolver, key)
      return found.words
    })
  for (const text of addresses) {
    if (!parseAddress(text, 0)) problems.push(`${key}: "${text}": expected HOST or HOST:PORT`)
  }
  return addresses
}
