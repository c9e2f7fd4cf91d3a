/** The words for the health of a service, from docs/monitoring.md, and what each operation does to them. */

export type Health = 'starting' | 'passing' | 'warning' | 'critical'
export type State = 'passing' | 'starting' | 'degraded' | 'down' | 'gone' | 'maintenance'

/** `a` has an agent. The instances of `host` are written to the catalog, as those of containers are, and can crash. */
export type Host = 'a' | 'host'

export interface Member {
  readonly node: Host
  readonly id: string
  health: Health
  isInMaintenance?: boolean
  /** Its SDK has drained it, and deregisters it next. */
  isStopping?: boolean
}

export interface Watched {
  members: Member[]
  /** It lost an instance badly, and has not been healthy since. */
  hasLoss: boolean
  isGone: boolean
  /** It has been down or gone, and only starting since. */
  isInOutage?: boolean
  isSilenced: boolean
  /** How often it went from healthy to down or gone since it last ended in order. */
  outages: number
  /** How often anything of it began to fail or warn. */
  failures: number
}

export interface Fleet {
  services: Record<string, Watched>
  /** The check of the node `a` fails. */
  hasFullDisk: boolean
  isReceiverUp: boolean
}

export type FleetOperation =
  | ({ type: 'register'; service: string } & Member)
  /** `isRefused`: the receiver refuses every message with this output. */
  | { type: 'report'; service: string; id: string; health: Health; isRefused?: boolean }
  | { type: 'deregister' | 'crash'; service: string; id: string }
  /** The maintenance that the SDK sets when it stops. */
  | { type: 'drain'; service: string; id: string }
  | { type: 'maintain'; service: string; id: string; enable: boolean }
  /** Replaces the only, failing instance again and again, sooner than `for`, until the outage is announced. */
  | { type: 'churn'; service: string; id: string }
  | { type: 'dismiss'; service: string }
  | { type: 'silence'; service: string; enable: boolean }
  | { type: 'fill-disk' | 'stop-receiver'; enable: boolean }
  | { type: 'kill-leader' }

export const emptyFleet = (): Fleet => ({ services: {}, hasFullDisk: false, isReceiverUp: true })

export function statusOf({ hasFullDisk }: Fleet, member: Member): Health | 'maintenance' {
  if (member.isInMaintenance) return 'maintenance'
  return hasFullDisk && member.node === 'a' ? 'critical' : member.health
}

export function countsOf(
  fleet: Fleet,
  service: string,
): Record<Health | 'maintenance' | 'healthy' | 'total', number> {
  const members = fleet.services[service]?.members ?? []
  const counts = { starting: 0, passing: 0, warning: 0, critical: 0, maintenance: 0 }
  for (const member of members) counts[statusOf(fleet, member)]++
  return { ...counts, healthy: counts.passing + counts.warning, total: members.length }
}

/** Without flapping. Undefined for a service that has ended in order, or was dismissed. */
export function stateOf(fleet: Fleet, service: string): State | undefined {
  const { total, healthy, warning, critical, starting } = countsOf(fleet, service)
  if (total === 0) return fleet.services[service]?.isGone ? 'gone' : undefined
  if (healthy > 0) return warning + critical > 0 ? 'degraded' : 'passing'
  if (critical > 0) return 'down'
  if (starting > 0) return 'starting'
  return fleet.services[service]?.hasLoss ? 'down' : 'maintenance'
}

export const isOut = (fleet: Fleet, service: string): boolean =>
  ['down', 'gone'].includes(stateOf(fleet, service) ?? '')

/** A run is shorter than the window. Between these bounds, it depends on which instances failed. */
export const mustFlap = (watched: Watched | undefined): boolean => (watched?.outages ?? 0) >= 3
export const mayFlap = (watched: Watched | undefined): boolean => (watched?.failures ?? 0) >= 3

/** The words that the overview may have for a service. */
export function wordsFor(fleet: Fleet, service: string): (State | 'flapping' | undefined)[] {
  const [counted, watched] = [stateOf(fleet, service), fleet.services[service]]
  const state = counted === 'starting' && watched?.isInOutage ? 'down' : counted
  if (state && mustFlap(watched)) return ['flapping']
  return state && mayFlap(watched) ? [state, 'flapping'] : [state]
}

export function applyToFleet(before: Fleet, operation: FleetOperation): Fleet {
  const fleet = structuredClone(before)
  if (operation.type === 'fill-disk') fleet.hasFullDisk = operation.enable
  if (operation.type === 'stop-receiver') fleet.isReceiverUp = !operation.enable
  if ('service' in operation) {
    const none = { members: [], hasLoss: false, isGone: false, isSilenced: false, outages: 0, failures: 0 }
    change(fleet, (fleet.services[operation.service] ??= none), operation)
  }
  for (const [service, watched] of Object.entries(fleet.services)) {
    const [was, is] = [countsOf(before, service), countsOf(fleet, service)]
    const hasBegun = isOut(fleet, service) && !isOut(before, service)
    if (hasBegun || is.critical > was.critical || is.warning > was.warning || operation.type === 'crash')
      watched.failures++
    if (hasBegun && was.healthy > 0) watched.outages++
    if (is.healthy > 0) watched.hasLoss = false
    watched.isInOutage =
      stateOf(fleet, service) === 'starting' ? watched.isInOutage || watched.hasLoss : isOut(fleet, service)
    if (!stateOf(fleet, service)) Object.assign(watched, { outages: 0, hasLoss: false })
  }
  return fleet
}

function change(fleet: Fleet, watched: Watched, operation: FleetOperation & { service: string }): void {
  const member = watched.members.find(({ id }) => 'id' in operation && id === operation.id) as Member
  switch (operation.type) {
    case 'register':
      watched.members.push({ node: operation.node, id: operation.id, health: operation.health })
      return void (watched.isGone = false)
    case 'report':
      return void (member.health = operation.health)
    case 'maintain':
      if (operation.enable && watched.members.every((each) => (each === member) !== !!each.isInMaintenance))
        watched.hasLoss = false
      return void (member.isInMaintenance = operation.enable)
    case 'drain':
      member.isStopping = true
      return void (member.isInMaintenance = statusOf(fleet, member) !== 'critical')
    case 'churn':
      watched.members = [{ node: 'host', id: operation.id, health: 'critical' }]
      watched.failures += 3
      return void (watched.hasLoss = true)
    case 'dismiss':
      return void (watched.isGone = false)
    case 'silence':
      return void (watched.isSilenced = operation.enable)
    default: {
      const status = statusOf(fleet, member)
      const isBad = status !== 'maintenance' && (status === 'critical' || operation.type === 'crash')
      watched.members = watched.members.filter((each) => each !== member)
      watched.hasLoss ||= isBad
      watched.isGone = watched.members.length === 0 && (isBad || (status === 'starting' && watched.hasLoss))
    }
  }
}
