/** Who may call whom, decided as the proxies do. Pure. */

/**
 * @import { Chain, Intention } from '../answers.d.ts'
 * @typedef {'allow' | 'deny' | 'by-request' | 'unknown'} Verdict
 * @typedef {{ verdict: Verdict, intention?: Intention }} Decision without an intention, the default decides
 */

/** @param {Intention} intention @returns {Verdict} */
export const verdictOf = ({ Action, Permissions }) =>
  Permissions?.length ? 'by-request' : (Action ?? 'unknown')

/** Sources are case-sensitive; destinations are not. @param {string} source @param {string} destination */
const keyOf = (source, destination) => JSON.stringify([source, destination.toLowerCase()])

/**
 * Returns the function that decides a call. For it, `*` is a service that no intention names.
 *
 * @param {readonly Intention[]} intentions all that may match
 * @param {Verdict} policy the default
 * @returns {(source: string, destination: string) => Decision}
 */
export function decider(intentions, policy) {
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

/** Intentions apply to the services at the end of a chain, not to its name. @param {Chain} chain */
export const servicesOf = ({ Targets }) => [...new Set(Object.values(Targets).map(({ Service }) => Service))]

/** Escapes a name for a query, where anything before a slash would be read as a namespace. @param {string} name */
export const queryName = (name) => (/\/|^peer:/.test(name) ? `default/default/${name}` : name)
