/** "What you can rely on" in docs/monitoring.md: what the receiver of a watch has heard, and must not hear. */
import { countsOf, isOut, mayFlap, mustFlap, stateOf, type Fleet } from './states.ts'

/** The filter of each watch. */
export const watches = {
  all: '',
  critical: 'Status == critical',
  outages: 'ServiceState == down or ServiceState == gone',
}
export type Watch = keyof typeof watches

/** One row of a message. `key` tells the failures of a service apart. */
export interface Row {
  readonly event: string
  readonly service: string
  readonly key: string
}

/** What is wrong with a row, given the failures that were open, and the fleets of the seconds before its message. */
export function wrongRow(
  { event, service, key }: Row,
  open: readonly Row[],
  recent: readonly Fleet[],
): string | undefined {
  const always = (holds: (fleet: Fleet) => unknown): boolean => recent.every(holds)
  const isOpen = open.some((each) => each.service === service && each.key === key)
  if (event === 'recovery') {
    if (!isOpen) return 'has no failure before it'
    return always((fleet) => isOut(fleet, service)) ? 'comes while the service is down or gone' : undefined
  }
  if (event === 'reminder') {
    if (!isOpen) return 'has no failure before it'
    return always((fleet) => isOut(fleet, service)) ? 'calls it back while it is down or gone' : undefined
  }
  if (always((fleet) => fleet.services[service]?.isSilenced)) return 'comes during a silence'
  if (event === 'flapping' && open.findLast((each) => each.service === service)?.key === key)
    return 'comes twice'
  if (event === 'flapping')
    return always((fleet) => !mayFlap(fleet.services[service])) ? 'comes without enough failures' : undefined
  return always((fleet) => isWell(fleet, service)) ? 'comes although nothing fails' : undefined
}

function isWell(fleet: Fleet, service: string): boolean {
  const { warning, critical } = countsOf(fleet, service)
  const watched = fleet.services[service]
  return warning + critical === 0 && !watched?.hasLoss && !mayFlap(watched)
}

/** What is wrong with the open failures of a service once nothing changes any more. */
export function wrongOpenRows(
  fleet: Fleet,
  watch: Watch,
  service: string,
  open: readonly Row[],
): string | undefined {
  const [state, watched] = [stateOf(fleet, service), fleet.services[service]]
  const events = open.filter((each) => each.service === service).map(({ event }) => event)
  if (isWell(fleet, service)) return events.length > 0 ? 'is never resolved' : undefined
  if (watched?.isSilenced) return undefined
  if (state === 'gone' && !mayFlap(watched) && !events.includes('gone'))
    return 'is gone, and that is never announced'
  const mustBeOpen =
    isOut(fleet, service) ||
    (watch !== 'outages' && (countsOf(fleet, service).critical > 0 || mustFlap(watched)))
  return mustBeOpen && events.length === 0 ? `is ${state}, and that is never announced` : undefined
}
