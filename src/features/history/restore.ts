/** Restoring a backup does not repair any service, so the cluster's outages survive a restore. Pure. */
import { serfHealth } from '../../state/catalog/serf-health.ts'
import { foldCase } from '../../state/topics.ts'
import { continued, keyOf, type EntryContext } from './continuation.ts'
import type { Loss, Timeline } from './records.ts'
import { absentService } from './service-timeline.ts'
import { isGone, outageSince } from './states.ts'

interface Records {
  readonly saved: readonly Timeline[]
  readonly present: readonly Timeline[]
}

/** In seconds. By then agents have resynced a restored catalog, so an instance that is still present is really back. */
const correctionSeconds = 900

const isService = ({ node }: Timeline): boolean => node === ''

/**
 * A service in an outage is gone if the backup has no instance of it. Otherwise the loss is attached to each instance that
 * exists only in the backup, because its agent will deregister it as if it had been healthy to the end.
 */
export function timelinesAfterRestore(
  { saved, present }: Records,
  { index, time }: Omit<EntryContext, 'hasStates'>,
): readonly Timeline[] {
  // A backup without a history starts a new history.
  if (saved.length === 0) return saved
  const moment = { index, time, hasStates: true }
  const now = new Map(present.map((each) => [keyOf(each), each]))
  const losses = lossesOf(present, moment)
  const lossOf = ({ serviceName }: Timeline): Loss | undefined => losses.get(foldCase(serviceName))
  const withInstances = new Set(saved.filter((each) => isService(each) && each.status !== '').map(keyOf))
  const kept = saved.flatMap((each) => {
    const [loss, current] = [lossOf(each), now.get(keyOf(each))]
    if (!isService(each)) return loss && each.status && !current?.status ? { ...each, loss } : each
    if (each.status !== '') return each
    // A service that was dismissed, or has since ended cleanly, does not become gone again.
    return loss ? [] : isGone(each) && current?.status === '' ? current : each
  })
  const gone = present.flatMap((each) => {
    const loss = isService(each) && !withInstances.has(keyOf(each)) && lossOf(each)
    if (!loss) return []
    if (isGone(each)) return each
    const absent = continued(each, { ...absentService(each.serviceName), isLost: true }, moment)
    const { earlierLosses } = each
    return {
      ...absent,
      loss,
      outageSince: outageSince(each) ?? time,
      ...(earlierLosses && { earlierLosses }),
    }
  })
  return [...kept, ...gone]
}

/** Returns the loss that a restore attached to an instance that is now being removed. */
export function undoneLoss({ loss }: Timeline, { time, index }: EntryContext): Loss | undefined {
  return loss && time <= loss.time + correctionSeconds ? { ...loss, time, index } : undefined
}

/** Keyed by case-folded name, for each service in an outage. */
function lossesOf(present: readonly Timeline[], { time, index }: EntryContext): ReadonlyMap<string, Loss> {
  const nodes = new Map<string, Timeline>()
  const failing = new Map<string, Timeline>()
  for (const each of present) {
    if (isService(each) || each.status !== 'critical') continue
    if (each.serviceId === '') nodes.set(foldCase(each.node), each)
    else failing.set(foldCase(each.serviceName), each)
  }
  const losses = new Map<string, Loss>()
  for (const service of present) {
    if (!isService(service) || (!isGone(service) && outageSince(service) === undefined)) continue
    const name = foldCase(service.serviceName)
    const instance = failing.get(name)
    const loss = service.loss ?? (instance && asLost(instance, nodes.get(foldCase(instance.node))))
    if (loss) losses.set(name, { ...loss, time, index })
  }
  return losses
}

function asLost(instance: Timeline, node: Timeline | undefined): Omit<Loss, 'time' | 'index'> {
  const critical = [...instance.checks, ...(node?.checks ?? [])].filter(({ status }) => status === 'critical')
  const check = critical.find(({ id }) => id === serfHealth) ?? critical[0]
  return {
    node: instance.node,
    serviceId: instance.serviceId,
    cause: check?.id === serfHealth ? 'node-failed' : 'failing',
    output: 'a backup was restored that does not have this instance',
    checkId: check?.id ?? '',
    checkName: check?.name ?? '',
    notes: '',
    tags: [],
    meta: {},
    nodeMeta: {},
    sidecarOf: '',
  }
}
