/** The health states. The servers decide which one applies; counts are a fallback where they report none. */
import type { Check, Timeline } from '../../sdk/src/gen/api.ts'

/** Of a service, instance, node or check. */
export type State = Timeline['State']
export type ServiceState = Exclude<State, 'critical' | 'warning'>

/** Worst first. */
export const states: readonly State[] = [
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

/** The worst state has the lowest rank. */
export const rankOf = (state: State) => states.indexOf(state)

export const worstState = (some: readonly State[]) =>
  states.find((state) => some.includes(state)) ?? 'passing'

export function countStates<T>(items: readonly T[], stateOfItem: (item: T) => State) {
  const counts: Partial<Record<State, number>> = {}
  for (const state of items.map(stateOfItem)) counts[state] = (counts[state] ?? 0) + 1
  return counts
}

/** Starting and maintenance are not failures. */
export const isFailure = (state: State) => rankOf(state) < rankOf('starting')

/** Whether it receives no traffic although it should. Only these states are red. */
export const isOutage = (state: State) => rankOf(state) < rankOf('flapping')

/** The state of a service whose timeline is not available to the user. */
export function stateOfCounts({
  passing = 0,
  warning = 0,
  critical = 0,
  maintenance = 0,
}: Readonly<Partial<Record<'passing' | 'warning' | 'critical' | 'maintenance', number>>>): ServiceState {
  if (passing + warning === 0) return critical > 0 ? 'down' : maintenance > 0 ? 'maintenance' : 'passing'
  return warning + critical > 0 ? 'degraded' : 'passing'
}

/** The API shows maintenance as a critical check. */
export const isMaintenance = ({ CheckID }: Pick<Check, 'CheckID'>) =>
  /^_(?:node_maintenance$|service_maintenance:)/.test(CheckID)

/** The state of an instance or a node. Only its timeline shows whether it is starting or flapping. */
export function stateOfChecks(checks: readonly Check[], timeline?: Timeline): State {
  if (checks.some(isMaintenance)) return 'maintenance'
  const status = worstState(checks.map(({ Status }) => Status))
  if (timeline?.State === 'flapping' && status !== 'critical') return 'flapping'
  return status === 'critical' && timeline?.Status === 'starting' ? 'starting' : status
}

/** Whether something is passing, but possibly only because its health is out of date. */
export const isInDoubt = (state: State, isOutdated: boolean) => isOutdated && state === 'passing'

/** The state used for filtering and sorting. A stale "passing" counts as a warning. */
export const shownState = (state: State, isOutdated: boolean): State =>
  isInDoubt(state, isOutdated) ? 'warning' : state
