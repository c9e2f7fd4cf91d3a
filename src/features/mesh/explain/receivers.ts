/** What happens to the calls that a caller sends to one resolver. */
import { formatDurationMs } from '../../../base/duration.ts'
import { failoverOrder } from '../../../domain/traffic.ts'
import { foldCase } from '../../../state/topics.ts'
import { isHttpLike } from '../chain/chain.ts'
import { numberSetting, protocolOf, usesHttp2 } from '../envoy/settings.ts'
import {
  l4OnlyReasonOf,
  explainInboundLimit,
  explainNormalization,
  explainProtocol,
  type End,
} from './protocol.ts'
import { lossProblem } from '../watch/datacenter-loss.ts'
import { explainAccess, explainExtensions, fallbackAt, type Call, type Guard } from './access.ts'
import { nameOf, type Branch, type Target } from './branches.ts'
import { explainIdentity, explainTrust } from './certificates.ts'
import { about, valueOf, type Facts, type Finding, type Instance, type TargetFacts } from './facts.ts'
import { faultOf, type Shares } from './health.ts'
import { atHost, whyDenyIsUndetermined } from './host.ts'
import {
  behindGateway,
  bypassedSidecars,
  explainAnswering,
  explainInstances,
  explainLoss,
  sharesIn,
} from './instances.ts'
import { allOf, doubted, sharedBy, whichever, type Judgement } from './judgement.ts'
import { explainPassage } from './mesh-gateways.ts'
import { partiesOf, type Party } from './parties.ts'
import type { Program } from '../xds/status/running.ts'
import { explainTls } from './tls.ts'
import { instanceLabel, some } from './words.ts'

const route = about('route')

/** How many combinations of a caller, a branch and a receiver are judged. */
export const pathsMax = 4_096

export interface Caller extends End {
  /** The service whose certificate it presents. */
  readonly service: string
}

interface Candidate extends Shares {
  readonly target: Target
  readonly known: TargetFacts | undefined
  readonly finding: Finding
  readonly parties: readonly Party[]
  /** Proxies on this host report the target's datacenter as lost. */
  readonly isLost?: boolean
  /** The findings about the mesh gateways in front of the target. */
  readonly passage?: readonly Finding[]
}

interface CallPath {
  readonly caller: Caller
  readonly request: Branch['request']
  readonly target: Target
  readonly known: TargetFacts
}

interface Attempt {
  readonly judged: Judgement
  /** Whether the caller sees the connection succeed. If not, it tries another instance or target. */
  readonly connects: 'yes' | 'maybe' | 'never'
}

/** Caches the results that several paths share, and counts the paths. */
export class Receivers {
  readonly #facts: Facts
  readonly #memory = new Map<string, unknown>()
  #pathsLeft = pathsMax

  constructor(facts: Facts) {
    this.#facts = facts
  }

  /** Returns false once there have been too many paths. */
  countPath(): boolean {
    return this.#pathsLeft-- > 0
  }

  once<T>(key: readonly unknown[], compute: () => T): T {
    const text = JSON.stringify(key)
    return this.#memory.getOrInsertComputed(text, compute) as T
  }

  /** Calls go to the first target with healthy instances, and that target's service determines their outcome. */
  evaluate(caller: Caller, { targets, request, description }: Branch): Judgement {
    const all = targets.map((target) =>
      this.#withLoss(this.#behindGateways(caller, target), targets.length > 1),
    )
    const isOpen = ({ finding }: Candidate): boolean => finding.status === 'unknown'
    const usable = failoverOrder(all, (each) => !each.isLost && (each.healthy > 0 || isOpen(each))).filter(
      (each) => each.called.length > 0 || isOpen(each),
    )
    const attempt = (each: Candidate): Attempt =>
      each.known ? this.#attempt({ caller, request, target: each.target, known: each.known }, each) : unread
    const [first = all[0], ...later] = usable
    if (!first) return allOf([route('unknown', 'the chain has a resolver without a target')])
    let [taken, result] = [first, attempt(first)]
    const passedOver: Finding[] = []
    while (result.connects === 'never' && later.length > 0) {
      passedOver.push(...asWarnings(result.judged))
      taken = later.shift() as Candidate
      result = attempt(taken)
    }
    const { target, called } = taken
    const [next] = result.connects === 'maybe' ? later : []
    const moving = next
      ? [route('unknown', `a caller that cannot connect falls back to ${nameOf(next.target)}`)]
      : []
    // If it is undetermined whether this target takes the calls, another target may.
    const isDoubtful = moving.length > 0 || (isOpen(taken) && all.length > 1)
    return allOf([
      ...(description ? [route('ok', description + answerTimeout(caller, called))] : []),
      ...(taken !== all[0] && called.length > 0
        ? [route('warning', `calls fail over to ${nameOf(target)}`)]
        : []),
      ...all.map(({ finding }, at) =>
        usable.length === 0 || all[at] === taken || finding.status === 'ok'
          ? finding
          : { ...finding, status: 'warning' as const },
      ),
      ...(taken.passage ?? []),
      ...passedOver,
      ...moving,
      isDoubtful ? doubted(result.judged) : result.judged,
    ])
  }

  #withLoss(candidate: Candidate, hasFailover: boolean): Candidate {
    const { target, known, finding } = candidate
    const problem = lossProblem(target.datacenter)
    const streams = hasFailover ? (valueOf(this.#facts.streams) ?? []) : []
    const isLost = streams.some(({ Missing }) => Missing?.includes(problem))
    const isSilent = known?.isSilent ?? false
    if (finding.status === 'failed' || (!isLost && !isSilent)) return candidate
    return { ...candidate, isLost, finding: explainLoss(target, finding, { isLost, isSilent }) }
  }

  /** A gateway that has failed, or whose state is undetermined, represents the instances behind it. */
  #behindGateways({ program }: Caller, target: Target): Candidate {
    const candidate = this.#candidate(target)
    const passage = explainPassage(this.#facts, target, program)
    const [failed, open] = ['failed', 'unknown'].map((wanted) =>
      passage.find(({ status }) => status === wanted),
    )
    if (failed) return { ...candidate, called: [], healthy: 0, parties: [], finding: failed }
    if (open && candidate.called.length > 0) return { ...candidate, finding: open, passage }
    return candidate.called.length > 0 ? { ...candidate, passage } : candidate
  }

  #candidate(target: Target): Candidate {
    return this.once(['target', target.id], () => {
      const known = this.#facts.targets.get(target.id)
      const shares = sharesIn(target, known)
      const parties = partiesOf(this.#facts, 'receiver', shares.called, (each) => [
        settingsOf(each),
        known && explainAnswering(each, known).map(({ status }) => status),
      ])
      return { target, known, ...shares, finding: explainInstances(target, known), parties }
    })
  }

  #attempt(callPath: CallPath, { parties }: Candidate): Attempt {
    const { caller, target, known } = callPath
    const trust = allOf(explainTrust(this.#facts, target, known.roots))
    if (parties.length === 0)
      return { judged: allOf([trust, ...this.#withoutReceiver(callPath)]), connects: 'yes' }
    const all = parties.map((party): Attempt => {
      const judged = allOf([trust, this.#atParty(callPath, party)])
      return { judged, connects: connects(this.#facts, caller, party, judged) }
    })
    const reached = all.filter((each) => each.connects !== 'never')
    const shared = sharedBy((reached.length > 0 ? reached : all).map((each) => each.judged))
    const avoided = all.flatMap((each) =>
      reached.length > 0 && each.connects === 'never' ? asWarnings(each.judged) : [],
    )
    const judged = allOf([shared, ...avoided])
    const mayFail = reached.every((each) => each.connects === 'maybe') ? 'maybe' : 'yes'
    const attempt = { judged, connects: reached.length === 0 ? 'never' : mayFail } as const
    if (!('isPartial' in known.selected && known.selected.isPartial)) return attempt
    const status = judged.verdict === 'no' ? 'unknown' : 'unchecked'
    const others = about('instances')(status, `the token may not see every instance of ${nameOf(target)}`)
    return { judged: allOf([others, judged.verdict === 'no' ? doubted(judged) : judged]), connects: 'yes' }
  }

  /** The instances are either the cause or unknown. The intention and the proxies on this host are still worth reporting. */
  #withoutReceiver(callPath: CallPath): Judgement[] {
    const { target, known } = callPath
    const here = this.#facts.local.filter(({ service }) => foldCase(service) === foldCase(target.service))
    const parties =
      known.roots || 'value' in known.selected ? [] : partiesOf(this.#facts, 'receiver', here, settingsOf)
    const open = { verdict: 'unknown', findings: [] } as const
    if (parties.length > 0)
      return [sharedBy([open, ...parties.map((party) => this.#atParty(callPath, party))])]
    const stated = valueOf(known.intentions)?.policy
    const fallback = fallbackAt({ isLocal: true, node: '' }, stated, this.#facts.agent)
    const access = allOf([this.#access(callPath, { program: 'envoy', l4Only: undefined, fallback })])
    return [explainInstances(target, known).status === 'failed' ? access : doubted(access)]
  }

  #atParty(callPath: CallPath, party: Party): Judgement {
    if (!this.countPath()) return tooMany
    const { target, known } = callPath
    const { instance, instances } = party
    // A service that is called without HTTP/2 is unlikely to be a gRPC server.
    const isPlain =
      party.programs.includes('native') &&
      callPath.caller.program !== 'grpc' &&
      !usesHttp2(callPath.caller.protocol)
    const programs = isPlain ? (['native'] as const) : party.programs
    const link = valueOf(known.gateways?.links.get(instance.service))?.find(
      ({ service }) => foldCase(service) === foldCase(target.service),
    )
    const isGateway = instance.kind === 'terminating-gateway'
    const service = isGateway ? (link?.service ?? target.service) : instance.service
    const question = about('elsewhere')(
      'unknown',
      `it depends on what runs as ${some(instances.map(instanceLabel))}`,
    )
    const cases = whichever(
      programs.map((program) => this.#atProgram(callPath, party, program)),
      question,
    )
    const outside = `assuming that ${instance.service} has its files for TLS, and that ${service} accepts them`
    const behind = isGateway
      ? this.once(['behind', target.id], () => [
          behindGateway(target, known),
          ...bypassedSidecars(target, known),
        ])
      : explainInboundLimit(service, instance.proxy.config)
    const rest = allOf([
      ...explainAnswering(instance, known),
      ...explainExtensions(instance),
      ...behind,
      ...(link?.caFile ? [about('tls')('unchecked', outside)] : []),
      ...(isGateway && target.external
        ? [route('unknown', `the gateway does not know the ExternalSNI of ${service}`)]
        : []),
      cases,
    ])
    // A native caller decides for itself how to verify the certificate.
    const identity = callPath.caller.program === 'native' ? [] : explainIdentity(instance, service, target)
    return allOf([
      ...identity,
      atHost(this.#facts, party, { service, names: isGateway ? [service] : [], listener: '' }, rest),
    ])
  }

  #atProgram(callPath: CallPath, party: Party, program: Program): Judgement {
    const { caller, request, target, known } = callPath
    const { instance } = party
    const given = instance.kind === 'terminating-gateway' ? known.gateways?.protocol : undefined
    if (given && 'problem' in given)
      return allOf([about('protocol')('unknown', `the protocol of ${target.service}: ${given.problem}`)])
    const receiver = { program, protocol: given?.value ?? protocolOf(instance.proxy.config) }
    const fallback = fallbackAt(instance, valueOf(known.intentions)?.policy, this.#facts.agent)
    const access = this.#access(callPath, { program, l4Only: l4OnlyReasonOf(instance, receiver), fallback })
    const doubt = access.status === 'failed' && whyDenyIsUndetermined(this.#facts, party, target.service)
    const normalization =
      program === 'envoy' && isHttpLike(receiver.protocol) ? explainNormalization(this.#facts, request) : []
    const decided = allOf([
      doubt ? { ...access, status: 'unknown', message: `${access.message}, but ${doubt}` } : access,
    ])
    return allOf([
      ...explainProtocol(caller, receiver, instance),
      ...explainTls(this.#facts, caller.program, program),
      ...normalization,
      normalization.length > 0 ? doubted(decided) : decided,
    ])
  }

  /** Cached, because permissions may have many patterns. */
  #access({ caller, request, target, known }: CallPath, guard: Guard): Finding {
    const call: Call = { source: caller.service, destination: target.service, request }
    const key = ['access', call, target.datacenter, guard]
    return this.once(key, () => explainAccess(call, guard, known.intentions))
  }
}

/**
 * Envoy chooses by health alone. The built-in proxy skips a receiver whose handshake fails. gRPC also skips a
 * receiver that closes the connection after the handshake, as the built-in proxy does for a deny.
 */
function connects({ mesh }: Facts, { program }: End, party: Party, judged: Judgement): Attempt['connects'] {
  if (program === 'envoy' || program === 'native' || judged.verdict !== 'no') return 'yes'
  const { instance, programs, running } = party
  const fails = (...wanted: readonly Finding['topic'][]): boolean =>
    judged.findings.some(({ topic, status }) => status === 'failed' && wanted.includes(topic))
  const isDown = faultOf(instance)?.isDown && running.state !== 'following'
  if (isDown || fails('certificates', 'tls')) return 'never'
  if (program === 'grpc' && (instance.kind === 'terminating-gateway' || running.client === 'built-in'))
    return 'never'
  // With TLS 1.2, Envoy denies in the handshake.
  const mayClose = program === 'grpc' ? programs.includes('built-in') : valueOf(mesh)?.tls !== undefined
  return mayClose || fails('envoy', 'protocol') ? 'maybe' : 'yes'
}

const asWarnings = ({ findings }: Judgement): Finding[] =>
  findings.flatMap((each) =>
    each.status === 'failed' ? { ...each, status: 'warning', message: `skipped: ${each.message}` } : [],
  )

const unread: Attempt = { judged: allOf([]), connects: 'yes' }

export const tooMany: Judgement = allOf([
  route('unknown', `only ${pathsMax} paths were evaluated`, 'specify -path, so that only one route applies'),
])

function settingsOf({ proxy: { config, localServicePort, localServiceSocketPath } }: Instance): unknown {
  const hasService = localServicePort > 0 || localServiceSocketPath !== ''
  return [protocolOf(config), hasService, numberSetting(config, 'max_inbound_connections')]
}

/** The receiving Envoy has its own timeout, which surprises users who have raised only the caller's. */
function answerTimeout({ protocol }: End, [instance]: readonly Instance[]): string {
  if (instance?.kind !== 'connect-proxy' || !isHttpLike(protocol)) return ''
  const ms = numberSetting(instance.proxy.config, 'local_request_timeout_ms')
  const time = ms === 0 ? 'no limit' : formatDurationMs(ms ?? 15_000)
  return `, ${time} at the destination proxy (${ms === undefined ? 'no ' : ''}LocalRequestTimeoutMs)`
}
