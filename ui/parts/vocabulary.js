/** The health states. The servers decide which one applies; counts are a fallback where they report none. */

/**
 * @import { Check, Timeline } from '../answers.d.ts'
 * @typedef {'gone' | 'down' | 'flapping' | 'degraded' | 'starting' | 'maintenance' | 'passing'} ServiceState
 * @typedef {ServiceState | 'critical' | 'warning'} State of a service, instance, node or check
 */

/** Worst first. @type {readonly State[]} */
export const states = [
  'gone',
  'down',
  'critical',
  'flapping',
  'degraded',
  'warning',
  'starting',
  'maintenance',
  'passing',
]

/** The worst state has the lowest rank. @param {State} state */
export const rankOf = (state) => states.indexOf(state)

/** @param {readonly State[]} some */
export const worstState = (some) => states.find((state) => some.includes(state)) ?? 'passing'

/** @template T @param {readonly T[]} items @param {(item: T) => State} stateOfItem */
export function countStates(items, stateOfItem) {
  /** @type {Partial<Record<State, number>>} */
  const counts = {}
  for (const state of items.map(stateOfItem)) counts[state] = (counts[state] ?? 0) + 1
  return counts
}

/** Starting and maintenance are not failures. @param {State} state */
export const isFailure = (state) => rankOf(state) < rankOf('starting')

/** Whether it receives no traffic although it should. Only these states are red. @param {State} state */
export const isOutage = (state) => rankOf(state) < rankOf('flapping')

/**
 * The state of a service whose timeline is not available to the user.
 *
 * @param {Readonly<Partial<Record<'passing' | 'warning' | 'critical' | 'maintenance', number>>>} instances
 * @returns {ServiceState}
 */
export function stateOfCounts({ passing = 0, warning = 0, critical = 0, maintenance = 0 }) {
  if (passing + warning === 0) return critical > 0 ? 'down' : maintenance > 0 ? 'maintenance' : 'passing'
  return warning + critical > 0 ? 'degraded' : 'passing'
}

/** The API shows maintenance as a critical check. @param {Pick<Check, 'CheckID'>} check */
export const isMaintenance = ({ CheckID }) => /^_(?:node_maintenance$|service_maintenance:)/.test(CheckID)

/**
 * The state of an instance or a node. Only its timeline shows whether it is starting or flapping.
 *
 * @param {readonly Check[]} checks
 * @param {Timeline} [timeline]
 * @returns {State}
 */
export function stateOfChecks(checks, timeline) {
  if (checks.some(isMaintenance)) return 'maintenance'
  if (timeline?.State === 'flapping') return 'flapping'
  const status = worstState(checks.map(({ Status }) => Status))
  return status === 'critical' && timeline?.Status === 'starting' ? 'starting' : status
}

/** Whether something is passing, but possibly only because its health is out of date. @param {State} state @param {boolean} isOutdated */
export const isInDoubt = (state, isOutdated) => isOutdated && state === 'passing'

/**
 * The state used for filtering and sorting. A stale "passing" counts as a warning.
 * @param {State} state
 * @param {boolean} isOutdated
 * @returns {State}
 */
export const shownState = (state, isOutdated) => (isInDoubt(state, isOutdated) ? 'warning' : state)
