/**
 * Receivers limit their rate, so in strict order a backlog from dev would delay the page of prod by minutes. A message from a
 * namespace with a shorter backlog may therefore overtake, but never one about the same service, node or alert. Pure.
 */
import { serviceKey, subjectKey, type Change, type Failure, type Message } from './records.ts'
import { alertOf } from './subject-alerts.ts'

/** The receiver's last message about each of these must be the newest. */
export const orderKeys = (change: Failure): string[] =>
  change.serviceName === '' ? [subjectKey(change)] : [subjectKey(change), serviceKey(change)]

/** A failed host has one alert for several namespaces, which would stay open if a trigger arrived after its resolution. */
const alertKeys = ({ changes, alerts }: Message): string[] => [
  ...changes.map(alertOf),
  ...(alerts?.page ? [alerts.page] : []),
  ...(alerts?.resolves ?? []),
]

const namespacesByChanges = new WeakMap<Message['changes'], readonly (string | undefined)[]>()

/** Kept for each message, because every delivery asks for the whole queue, which may hold 20,000 changes. */
function namespacesOf({ changes }: Pick<Message, 'changes'>): readonly (string | undefined)[] {
  return namespacesByChanges.getOrInsertComputed(changes, () => [
    ...new Set(changes.map(({ namespace }) => namespace)),
  ])
}

/** How many of the queued messages are about each namespace. */
function backlogsOf(queue: readonly Message[]): ReadonlyMap<string | undefined, number> {
  const backlogs = new Map<string | undefined, number>()
  for (const name of queue.flatMap(namespacesOf)) backlogs.set(name, (backlogs.get(name) ?? 0) + 1)
  return backlogs
}

/** Fewer queued messages delay the next by seconds, which is no reason to split it. */
const backlogMin = 5

/** Moves a shared host's services that must wait for a backlog into a second part, so that the first can overtake. */
export function splitByBacklog(changes: readonly Change[], queue: readonly Message[]): (readonly Change[])[] {
  if (namespacesOf({ changes }).length < 2) return [changes]
  const backlogs = backlogsOf(queue)
  const isQuiet = ({ namespace }: Change): boolean => (backlogs.get(namespace) ?? 0) < backlogMin
  if (!changes.some((change) => change.serviceName !== '' && isQuiet(change))) return [changes]
  const queued = new Set(queue.flatMap((message) => message.changes.flatMap(orderKeys)))
  const mustWait = (change: Change): boolean => !isQuiet(change) && queued.has(serviceKey(change))
  const early = changes.filter((change) => !mustWait(change))
  const late = changes.filter(mustWait)
  // `DedupKey` follows the first row, and one recovery must resolve both parts.
  const sharesKey = early[0] && late[0] && subjectKey(early[0]) === subjectKey(late[0])
  return sharesKey ? [early, late] : [changes]
}

/** The messages that may be sent before the first, beginning with the shortest backlog. */
export function overtakers<T extends Message>(queue: readonly T[]): readonly T[] {
  const backlogs = backlogsOf(queue)
  if (backlogs.size < 2) return []
  const seen = new Set<string>()
  const independent = queue.filter((message) => {
    const keys = [...message.changes.flatMap(orderKeys), ...alertKeys(message)]
    const isIndependent = !keys.some((key) => seen.has(key))
    for (const key of keys) seen.add(key)
    return isIndependent
  })
  const [first, ...others] = independent.map((message) => ({
    message,
    backlog: Math.min(...namespacesOf(message).map((name) => backlogs.get(name) ?? 0)),
  }))
  return others
    .filter(({ backlog }) => backlog < (first?.backlog ?? 0))
    .toSorted((a, b) => a.backlog - b.backlog)
    .map(({ message }) => message)
}
