/** Who may call whom, decided as the proxies do. Pure. */
import type { DiscoveryChain, Intention } from '../../sdk/src/gen/api.ts'

export type Verdict = 'allow' | 'deny' | 'by-request' | 'unknown'
export type Ends = Pick<Intention, 'SourceName' | 'SourcePeer' | 'DestinationName'>

export interface Decision {
  readonly verdict: Verdict
  /** Without it, the default decides. */
  readonly intention?: Intention
}

export const verdictOf = ({ Action, Permissions }: Intention): Verdict =>
  Permissions?.length ? 'by-request' : (Action ?? 'unknown')

/** Sources are case-sensitive; destinations are not. */
const keyOf = (source: string, destination: string) => JSON.stringify([source, destination.toLowerCase()])

/**
 * Returns the function that decides a call. For it, `*` is a service that no intention names.
 * @param intentions all that may match
 * @param policy the default
 */
export function decider(
  intentions: readonly Intention[],
  policy: Verdict,
): (source: string, destination: string) => Decision {
  const local = intentions.filter(({ SourcePeer }) => !SourcePeer)
  const byEnds = new Map(local.map((each) => [keyOf(each.SourceName, each.DestinationName), each]))
  return (source, destination) => {
    const byPrecedence = [
      keyOf(source, destination),
      keyOf('*', destination),
      keyOf(source, '*'),
      keyOf('*', '*'),
    ]
    const intention = byPrecedence.map((key) => byEnds.get(key)).find(Boolean)
    return intention ? { verdict: verdictOf(intention), intention } : { verdict: policy }
  }
}

/** Intentions apply to the services at the end of a chain, not to its name. */
export const servicesOf = ({ Targets }: DiscoveryChain) => [
  ...new Set(Object.values(Targets).map(({ Service }) => Service)),
]

/** Escapes a name for a query, where anything before a slash would be read as a namespace. */
export const queryName = (name: string) => (/\/|^peer:/.test(name) ? `default/default/${name}` : name)
