/** Whether a target has healthy instances, and if not, why. */
import { memoized } from '../envoy/memo.ts'
import { lossMs } from '../watch/datacenter-loss.ts'
import { nameOf, type Target } from './branches.ts'
import { about, valueOf, type Finding, type Instance, type TargetFacts } from './facts.ts'
import { faultOf, isFailing, lacksAlias, sharesOf, type Shares } from './health.ts'
import { hidden, instanceLabel, some } from './words.ts'

const say = about('instances')

export function sharesIn(target: Target, facts: TargetFacts | undefined): Shares {
  return sharesOf(valueOf(facts?.selected) ?? [], target.subset.onlyPassing)
}

export function explainInstances(target: Target, facts: TargetFacts | undefined): Finding {
  const name = nameOf(target)
  if (!facts)
    return say('unknown', `${name} was not read, because the chain has too many targets`, 'give -path')
  const { selected } = facts
  if ('problem' in selected) return say('unknown', `${name}: ${selected.problem}`)
  const { called, healthy, faults } = sharesIn(target, facts)
  const reasons = faults.length > 0 ? `; ${some(faults.map(({ message }) => message))}` : ''
  const summary = `${name}: ${healthy} of ${selected.value.length} healthy${reasons}`
  if (called.length > 0) return say(faults.length > 0 ? 'warning' : 'ok', summary, faults[0]?.remedy)
  if (selected.isPartial)
    return say('unknown', `${name}: the token sees no healthy instance${reasons}`, hidden)
  return faults.length > 0 ? say('failed', summary, faults[0]?.remedy) : withoutInstances(target, facts)
}

type Loss = Readonly<Record<'isLost' | 'isSilent', boolean>>

/** Replaces the finding for a target whose datacenter is not responding, or that proxies still consider lost. */
export function explainLoss(target: Target, finding: Finding, { isLost, isSilent }: Loss): Finding {
  const time = `${lossMs / 1_000} s`
  const isOpen = finding.status === 'unknown'
  const now = isSilent && !isOpen ? `${nameOf(target)}: no server there responds` : finding.message
  const rule = isLost
    ? `its datacenter is considered lost, so a healthy failover target is preferred until it has responded for ${time}`
    : `proxies keep its last instances, and prefer a healthy failover after ${time}`
  return say(isSilent || isOpen ? 'unknown' : 'warning', `${now}; ${rule}`, "see 'proconsul members -wan'")
}

function withoutInstances(target: Target, { unfiltered, plain }: TargetFacts): Finding {
  const name = nameOf(target)
  if (valueOf(unfiltered)?.length) {
    return say(
      'failed',
      `${name}: the filter ${target.subset.filter} matches no instance`,
      'correct the subset in the service-resolver; its filter sees the tags and metadata of sidecars',
    )
  }
  const isKnown = [unfiltered, plain].every((fact) => !fact || ('value' in fact && !fact.isPartial))
  if (!isKnown) return say('failed', `${name} has no instance in the mesh`)
  if (!valueOf(plain)?.length)
    return say(
      'failed',
      `${name} is not in the catalog`,
      'check the name, or register it with connect.sidecar_service',
    )
  return say(
    'failed',
    `${name} is registered without a sidecar`,
    'register it with connect.sidecar_service, or add it to a terminating gateway',
  )
}

const byNode = memoized((all: readonly Instance[]) => Map.groupBy(all, ({ node }) => node))

/** For an instance that receives calls. If it or its service fails a check, only a real call can show whether it responds. */
export function explainAnswering(instance: Instance, { applications }: TargetFacts): Finding[] {
  if (isFailing(instance))
    return [
      say(
        'unknown',
        `${instanceLabel(instance)} gets calls although it fails a check, and may not respond to them`,
      ),
    ]
  if (!applications || !lacksAlias(instance)) return []
  const { node, service, proxy } = instance
  const application = byNode(valueOf(applications) ?? [])
    .get(node)
    ?.find(({ id, port }) =>
      proxy.destinationServiceId ? id === proxy.destinationServiceId : port === proxy.localServicePort,
    )
  if (!application && ('problem' in applications || applications.isPartial))
    return [say('unchecked', `assuming that ${service} is healthy, which its sidecars do not check`)]
  const fault = application && faultOf(application)
  if (!fault) return []
  const message = `${fault.message}, but still gets calls, because ${instance.id} has no alias check`
  const remedy = `give ${instance.id} a check with alias_service = ${JSON.stringify(application.id)}`
  return [say(isFailing(application) ? 'unknown' : 'warning', message, remedy)]
}

export function behindGateway(target: Target, { plain = { problem: 'not read' } }: TargetFacts): Finding {
  const name = `${nameOf(target)}, behind a terminating gateway`
  if ('problem' in plain) return say('unknown', `${name}: ${plain.problem}`)
  const { called, healthy, faults } = sharesOf(plain.value, target.subset.onlyPassing)
  const summary = [
    `${name}: ${healthy} of ${plain.value.length} healthy`,
    some(faults.map(({ message }) => message)),
  ]
    .filter(Boolean)
    .join('; ')
  if (called.some(isFailing)) return say('unknown', summary, faults[0]?.remedy)
  if (called.length > 0) return say(faults.length > 0 ? 'warning' : 'ok', summary, faults[0]?.remedy)
  if (plain.isPartial) return say('unknown', `${name}: the token sees no healthy instance`, hidden)
  return say('failed', summary, faults[0]?.remedy ?? `register an instance of ${target.service}`)
}

/** A gateway connects in plaintext to the registered address, where an instance with a sidecar may not be listening. */
export function bypassedSidecars(target: Target, { plain, selected }: TargetFacts): Finding[] {
  const key = (node: string, id: string): string => JSON.stringify([node, id])
  const inMesh = new Set(
    valueOf(selected)?.map(({ node, id, kind, proxy }) => key(node, kind ? proxy.destinationServiceId : id)),
  )
  const { called } = sharesOf(valueOf(plain) ?? [], target.subset.onlyPassing)
  const both = called.filter(({ node, id }) => inMesh.has(key(node, id)))
  if (both.length === 0) return []
  const message = `a terminating gateway also takes calls for ${some(both.map(instanceLabel))}, and passes them to the registered address, outside the mesh`
  return [say('unknown', message, `remove ${target.service} or * from the gateway's config entry`)]
}
