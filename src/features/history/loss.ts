/** Decides whether an instance left cleanly, and what is recorded if it did not. */
import type { Departure } from '../../state/catalog/departures.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { EntryContext } from './continuation.ts'
import { cut, type Loss, type Reason, type Timeline } from './records.ts'
import { isShutdownMark } from './shutdown.ts'

/** In characters. Longer tags and metadata are dropped, or one service could evict all other gone services. */
const labelsLengthMax = 16_384

/** In seconds. A probe can notice that a container is stopping before the agent learns of the signal. */
const stoppingSeconds = 1

/** In seconds. Within this time, an agent that comes back has deregistered whatever it no longer runs. */
const returnSeconds = 60

export interface RemovalCause {
  /** Undefined for an ordinary deregistration. */
  readonly reason: Reason | undefined
  /** Undefined for a clean exit. */
  readonly loss: Loss | undefined
}

/** `departure` is undefined if the instance was not deregistered, but its service or node was renamed. */
export function leavingOf(
  old: Timeline,
  node: Timeline | undefined,
  departure: Departure | undefined,
  context: EntryContext,
): RemovalCause {
  const { time, index, hasDepartures } = context
  const { ending, nodeChecks = [], checks = [] } = departure ?? {}
  const isStopping = ending?.cause === 'stopped' && time - old.since <= stoppingSeconds
  const fails = old.status === 'critical' && !isStopping
  const own = hasDepartures ? checks.filter((check) => !isShutdownMark(check)) : checks
  const critical = fails ? [...own, ...nodeChecks].filter(({ status }) => status === 'critical') : []
  // An agent that owns its instances has removed the missing ones before its node returns.
  const isMissing = !fails && !ending && !departure?.service.isOwned && hasJustReturned(old, node, time)
  const gossip = (isMissing ? nodeChecks : critical).find(({ id }) => id === serfHealth)
  const check = gossip ?? critical.find(({ output }) => output) ?? critical[0]
  const isBad =
    fails || (isMissing && gossip !== undefined) || (ending !== undefined && ending.cause !== 'stopped')
  if (!isBad) return { reason: ending, loss: undefined }
  const reason: Reason =
    ending && ending.cause !== 'stopped'
      ? ending
      : {
          cause: check?.id === serfHealth ? 'node-failed' : 'failing',
          output: isMissing
            ? 'the node came back without it'
            : cut([ending?.output, check?.output].filter(Boolean).join('; ')),
        }
  if (old.status === 'maintenance') return { reason, loss: undefined }
  const subject = { time, index, node: old.node, serviceId: old.serviceId }
  const about = { checkId: check?.id ?? '', checkName: check?.name ?? '', notes: cut(check?.notes ?? '') }
  const sidecarOf = departure?.service.proxy?.destinationServiceName ?? ''
  return {
    reason,
    loss: { ...subject, ...reason, ...about, sidecarOf, ...(labelsOf(departure, context) ?? noLabels) },
  }
}

/** Whether the instance's failure ended only because gossip sees its node again. Its own check results are still stale. */
function hasJustReturned({ since, failures }: Timeline, node: Timeline | undefined, time: number): boolean {
  const gossip = node?.checks.find(({ id }) => id === serfHealth)
  return gossip?.since === since && failures?.at(-1)?.until === since && time - since <= returnSeconds
}

type Labels = Pick<Loss, 'tags' | 'meta' | 'nodeMeta'>

const noLabels: Labels = { tags: [], meta: {}, nodeMeta: {} }

/** Undefined if they are unknown or too long. */
export function labelsOf(departure: Departure | undefined, context: EntryContext): Labels | undefined {
  if (!departure) return undefined
  // Filters see failing checks with their registered tags. An override must not hide a crash from them.
  const { tags, meta = {} } = context.hasRegisteredLabels ? departure.registered : departure.service
  const labels = { tags, meta, nodeMeta: departure.node.meta ?? {} }
  return labelsLength(labels) <= labelsLengthMax ? labels : undefined
}

export function labelsLength({ tags, meta, nodeMeta }: Labels): number {
  const texts = [...tags, ...Object.entries(meta).flat(), ...Object.entries(nodeMeta).flat()]
  return texts.reduce((sum, text) => sum + 16 + text.length, 0)
}

export function lossBytes(loss: Loss): number {
  const { node, serviceId, output, checkId, checkName, notes, sidecarOf } = loss
  return (
    250 + (node + serviceId + output + checkId + checkName + notes + sidecarOf).length + labelsLength(loss)
  )
}
