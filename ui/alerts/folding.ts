/** Folds the alerts of victims under their likely cause. Every alert is in exactly one group. Pure. */
import type { OpenAlert } from '../../sdk/src/gen/api.ts'
import type { Incident } from '../incidents/incidents.ts'

export interface AlertGroup {
  readonly key: string
  /** The incident stands for a cause without an alert, such as an intention or a silenced service. */
  readonly head: OpenAlert | Incident
  readonly victims: readonly OpenAlert[]
  /** Why they are folded. */
  readonly incident?: Incident
}

const keyOf = (kind: string, name: string): string => `${kind} ${name.toLowerCase()}`

export const alertsOf = ({ head, victims }: AlertGroup): readonly OpenAlert[] =>
  'Kind' in head ? [head, ...victims] : victims

export const idOf = ({ Kind, Name, Peer }: OpenAlert): string => `${Kind} ${Name}${Peer ? ` ${Peer}` : ''}`

/** Groups with a critical alert come first. Among them, causes keep the overview's order, and single alerts follow in theirs. */
export function folded(alerts: readonly OpenAlert[], incidents: readonly Incident[]): readonly AlertGroup[] {
  const bySubject = new Map(alerts.map((alert) => [keyOf(alert.Kind, alert.Name), alert]))
  const groups = incidents.flatMap((incident) => {
    const own = bySubject.get(incident.key)
    const victims = incident.victims.flatMap(({ kind, name }) => bySubject.get(keyOf(kind, name)) ?? [])
    const group = { key: own ? idOf(own) : `cause ${incident.key}`, head: own ?? incident, victims, incident }
    return alertsOf(group).length > 1 ? group : []
  })
  const grouped = new Set(groups.flatMap(alertsOf))
  const singles = alerts
    .filter((alert) => !grouped.has(alert))
    .map((head) => ({ key: idOf(head), head, victims: [] }))
  const rankOf = (group: AlertGroup): number =>
    alertsOf(group).some(({ Status }) => Status === 'critical') ? 0 : 1
  return [...groups, ...singles].sort((a, b) => rankOf(a) - rankOf(b))
}
