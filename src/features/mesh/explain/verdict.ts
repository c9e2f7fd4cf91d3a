/** Whether one service can reach another, and why. Pure. */
import { formatDurationMs } from '../../../base/duration.ts'
import { failoverOrder } from '../../../base/rules/traffic.ts'
import { isHttpLike } from '../chain/chain.ts'
import { numberSetting } from '../envoy/settings.ts'
import { explainAccess } from './access.ts'
import { branchesOf, nameOf, type Branch } from './branches.ts'
import { callersOf, explainCaller, upstreamsOf } from './caller.ts'
import { about, valueOf, type Facts, type Finding, type Instance, type Status } from './facts.ts'
import { explainAuthority, explainElsewhere, explainEnvoy, explainLeaf, type Side } from './host.ts'
import { explainInstances, sharesIn } from './instances.ts'

export interface Explanation {
  readonly verdict: 'yes' | 'partly' | 'no' | 'unknown'
  /** In the order in which a call meets them. */
  readonly findings: readonly Finding[]
}

const topics: readonly Finding['topic'][] = [
  'caller',
  'route',
  'instances',
  'intention',
  'certificates',
  'envoy',
  'elsewhere',
]
const route = about('route')

const has = (findings: readonly Finding[], wanted: Status): boolean =>
  findings.some(({ status }) => status === wanted)

/** For failures that do not decide by themselves. */
const softened = (findings: readonly Finding[], status: Status): Finding[] =>
  findings.map((finding) => (finding.status === 'failed' ? { ...finding, status } : finding))

export function explain(facts: Facts): Explanation {
  const all = [
    ...explainCaller(facts.caller, facts.question),
    explainAuthority(facts),
    ...explainSide(facts, callingSide(facts)),
    ...explainChain(facts),
  ]
  const distinct = new Map(all.map((finding) => [finding.message, finding]))
  const findings = [...distinct.values()].toSorted(
    (a, b) => topics.indexOf(a.topic) - topics.indexOf(b.topic),
  )
  if (has(findings, 'failed')) return { verdict: 'no', findings }
  if (has(findings, 'partly')) return { verdict: 'partly', findings }
  return { verdict: has(findings, 'unknown') ? 'unknown' : 'yes', findings }
}

function callingSide({ caller, question, chain }: Facts): Side {
  const { kind, instances } = callersOf(caller, question)
  const known = valueOf(chain)
  const start = known?.nodes[known.startNode]?.type ?? 'resolver'
  const routing = start === 'resolver' ? undefined : `a service-${start}`
  return {
    service: question.source,
    instances: instances.filter(
      (each) => kind !== 'sidecar' || upstreamsOf(each, question.destination).length > 0,
    ),
    needsEnvoy: kind === 'gateway' ? 'a gateway' : routing,
    listener: `${question.destination}:`,
    isByDefault: false,
  }
}

function explainSide(facts: Facts, side: Side): Finding[] {
  return [...explainLeaf(facts, side), ...explainEnvoy(facts, side), ...explainElsewhere(side)]
}

function explainChain(facts: Facts): Finding[] {
  const { chain, question } = facts
  const branches = branchesOf(valueOf(chain), question).map((branch) => explainBranch(facts, branch))
  if (chain && 'problem' in chain) {
    // The chain might lead to another service.
    const unknown = route('unknown', `the discovery chain of ${question.destination}: ${chain.problem}`)
    return [unknown, ...softened(branches.flat(), 'unknown')]
  }
  return branches.every((each) => has(each, 'failed')) ? branches.flat() : softened(branches.flat(), 'partly')
}

/** Calls go to the first target that has healthy instances, and its service decides about them. */
function explainBranch(facts: Facts, { targets, request, description }: Branch): Finding[] {
  const read = targets.map((target) => {
    const known = facts.targets.get(target.id)
    return { target, known, ...sharesIn(target, known), finding: explainInstances(target, known) }
  })
  const isOpen = ({ finding }: { readonly finding: Finding }): boolean => finding.status === 'unknown'
  const first = failoverOrder(read, (each) => each.healthy > 0 || isOpen(each)).find(
    (each) => each.called.length > 0 || isOpen(each),
  )
  const at = first ? read.indexOf(first) : -1
  const taken = read[Math.max(at, 0)]
  if (!taken) return []
  const { target, known, called } = taken
  const call = { source: facts.question.source, destination: target.service, request, agent: facts.agent }
  const access = known && explainAccess(call, known.intentions)
  const isGateway = called.some(({ kind }) => kind === 'terminating-gateway')
  const side = {
    service: target.service,
    instances: called.length > 0 ? called : (valueOf(known?.selected) ?? []),
    needsEnvoy: access?.hasPermissions
      ? 'an intention with Permissions'
      : isGateway
        ? 'a gateway'
        : undefined,
    listener: isGateway ? 'default:' : 'public_listener:',
    isByDefault: access?.isByDefault ?? false,
  }
  const decision = [...(access ? [access.finding] : []), ...explainSide(facts, side)]
  return [
    ...(description ? [route('ok', description + answerTimeout(facts, called))] : []),
    ...(at > 0 && called.length > 0 ? [route('warning', `calls fail over to ${nameOf(target)}`)] : []),
    ...read.map(({ finding }, index) =>
      at < 0 || index === at || finding.status === 'ok'
        ? finding
        : { ...finding, status: 'warning' as const },
    ),
    // If it is open whether this target takes the calls, another one may.
    ...(called.length === 0 && at >= 0 && at < read.length - 1 ? softened(decision, 'unknown') : decision),
  ]
}

/** The called Envoy has a timeout of its own, which surprises those who have raised the caller's. */
function answerTimeout({ chain }: Facts, [instance]: readonly Instance[]): string {
  if (instance?.kind !== 'connect-proxy' || !isHttpLike(valueOf(chain)?.protocol ?? '')) return ''
  const ms = numberSetting(instance.proxy.config, 'local_request_timeout_ms')
  const time = ms === 0 ? 'no limit' : formatDurationMs(ms ?? 15_000)
  return `, ${time} at the called proxy (${ms === undefined ? 'no ' : ''}LocalRequestTimeoutMs)`
}
