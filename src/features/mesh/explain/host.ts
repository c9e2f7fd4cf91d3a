/** Whether the proxies at one end of a call are running and in sync with their agents. */
import { foldCase } from '../../../state/topics.ts'
import { explainLeaf, explainSupplied } from './certificates.ts'
import { about, valueOf, type Facts, type Finding, type Instance } from './facts.ts'
import { faultOf, lacksAgent } from './health.ts'
import { allOf, doubted, type Judgement } from './judgement.ts'
import type { Party } from './parties.ts'
import {
  clientOf,
  isGrpc,
  isUnreachableTarget,
  onlyHeldBack,
  streamsOf,
  type Running,
  type Stream,
} from '../xds/status/running.ts'
import { oneLine, instanceLabel, shellWord, some } from './words.ts'

const envoy = about('envoy')
const elsewhere = about('elsewhere')
const runThere = 'run this command there'

/** What the call requires from the proxy. */
export interface Use {
  /** The service whose certificate it presents. */
  readonly service: string
  /** The services whose data it needs. */
  readonly names: readonly string[]
  /** The prefix of a caller's listener name. Empty for a receiver. */
  readonly listener: string
}

/** `rest` is the judgement based on the config entries. It only holds if the proxies have received those entries. */
export function atHost(facts: Facts, party: Party, use: Use, rest: Judgement): Judgement {
  const { isLocal } = party.instance
  const own = isLocal ? explainLocal(facts, party, use) : explainRemote(facts, party)
  const isOpen = own.some(({ status }) => status === 'unknown')
  const leaf = isLocal ? explainLeaf(facts, use.service, party.instance.kind === '') : []
  return allOf([...explainListening(party), ...leaf, ...own, isOpen ? doubted(rest) : rest])
}

/** Other failing checks stop traffic to a service, but do not stop it from making calls. */
function explainListening({ role, instance, instances, running }: Party): Finding[] {
  const fault = faultOf(instance)
  if (!fault) return []
  const say = about(role === 'caller' ? 'caller' : 'instances')
  // The check may lag a few seconds behind a proxy that has just started.
  if (!fault.isDown || ['following', 'lacking'].includes(running.state))
    return role === 'caller' ? [say('warning', fault.message)] : []
  const more = instances.length > 1 ? `, and ${instances.length - 1} more` : ''
  return [say('failed', fault.message + more, fault.remedy)]
}

function explainLocal({ streams, nowMs }: Facts, { instance }: Party, use: Use): Finding[] {
  if ('problem' in streams) return [envoy('unknown', `what runs as ${instance.id}: ${streams.problem}`)]
  const own = streamsOf(instance, streams.value)
  if (own.length === 0) return instance.kind === '' ? [] : [withoutStream(instance, streams.isPartial)]
  const findings = own.flatMap((stream) => [
    ofStream(stream, use),
    ...missingIn(stream, use),
    ...filesOf(stream, nowMs),
  ])
  // If several processes share an ID, any of them may carry the call.
  return own.length > 1 ? [...doubted(allOf(findings)).findings] : findings
}

function withoutStream({ id, kind }: Instance, isPartial: boolean): Finding {
  if (isPartial)
    return envoy('unknown', `the token sees no proxy that runs as ${id}`, 'use a token with agent:read')
  const message = `no proxy is connected as ${id}; one may be running with older rules, or without reporting its status`
  const command = `proconsul connect ${kind === 'connect-proxy' ? 'proxy' : 'envoy'} -proxy-id=${shellWord(id)}`
  return envoy('unknown', message, `start or restart it: ${command}`)
}

function nameOf(stream: Stream): string {
  if (clientOf(stream) === 'built-in') return 'the built-in proxy'
  return [isGrpc(stream) ? stream.Client : 'Envoy', stream.Version].filter(Boolean).join(' ')
}

function ofStream(stream: Stream, { service, names, listener }: Use): Finding {
  const { ProxyID, Service, State: state, Problem, LastRejection, Reason, Closed } = stream
  const name = `${nameOf(stream)} runs as ${isGrpc(stream) ? Service : ProxyID}`
  const rejected = LastRejection && oneLine(LastRejection.Message)
  const why = oneLine(
    Reason || Problem || (LastRejection?.Current ? `it rejected an update: ${rejected}` : ''),
  )
  const reason = why && `: ${why}`
  if (state === 'following') {
    const earlier =
      LastRejection &&
      `; at ${LastRejection.At} it rejected an update that has since been replaced: ${rejected}`
    return envoy('ok', name + (earlier ?? ''))
  }
  const isOurs = (held: string): boolean => names.some((each) => foldCase(each) === foldCase(held))
  if (onlyHeldBack(stream)?.some(isOurs) === false)
    return envoy('warning', `${name}; for other calls${reason}`)
  if (state === 'waiting')
    return envoy('unknown', `${name}, but gets no configuration${reason}`, "read the agent's log")
  if (state === 'refused' && clientOf(stream) === 'built-in')
    return envoy('failed', `${name}, and refuses all connections${reason}`, 'give it a valid token')
  if (state === 'refused')
    return envoy('unknown', `${name} with its last rules${reason}`, 'restart it with a valid token')
  if (state === 'disconnected')
    return envoy('unknown', `${name}, but has stopped or is using its last rules${reason}`, 'restart it')
  if (listener === '' && Closed.includes(service))
    return envoy('failed', `${name}, and has closed ${service}${reason}`, 'correct what it rejected')
  if (isPortInUse(stream, listener))
    return envoy('failed', `${name}, but cannot listen: ${rejected}`, 'free that port, or choose another')
  return envoy('unknown', `${name} with an outdated configuration${reason}`)
}

function isPortInUse({ LastRejection }: Stream, listener: string): boolean {
  if (!LastRejection?.Current || !/bind|in use/i.test(LastRejection.Message)) return false
  const starts = listener === '' ? ['public_listener:', 'default:'] : [listener]
  return LastRejection.Message.split(/[\s']/).some((word) => starts.some((start) => word.startsWith(start)))
}

/** The call may use none of these certificates, so even an expired one is only a warning. */
function filesOf({ CertificateFiles = [] }: Stream, nowMs: number): Finding[] {
  const dates = CertificateFiles.map((each) => ({
    subject: each.Subject,
    remedy: each.Remedy,
    notBeforeMs: Date.parse(each.NotBefore),
    notAfterMs: Date.parse(each.NotAfter),
  }))
  return explainSupplied(dates, nowMs).map((finding) => ({ ...finding, status: 'warning' }))
}

/** The proxy's own token may have fewer permissions than the token used for the explanation. */
function missingIn({ ProxyID, Missing = [] }: Stream, { names }: Use): Finding[] {
  const isAboutOthers = (text: string): boolean =>
    text.includes('"') &&
    !names.some((name) => text.toLowerCase().includes(JSON.stringify(name).toLowerCase()))
  const ours = Missing.filter((text) => !isUnreachableTarget(text) && !isAboutOthers(text))
  if (ours.length === 0) return []
  return [envoy('unknown', `${ProxyID} lacks part of its configuration: ${some(ours.map(oneLine))}`)]
}

const clientNames: Readonly<Record<Running['client'], string>> = {
  envoy: 'Envoy',
  'built-in': 'the built-in proxy',
  'grpc-server': 'a gRPC server',
  'grpc-client': 'a gRPC client',
  any: 'its proxy',
}

function explainRemote({ unconfirmedMs }: Facts, { role, instance, instances, running }: Party): Finding[] {
  const name = `${instance.service} on ${some(instances.map(({ node }) => node))}`
  const client = clientNames[running.client]
  const open = (problem: string): Finding[] => [elsewhere('unknown', `${name}: ${problem}`, runThere)]
  if (unconfirmedMs !== undefined) return open("its agent may know more than this agent's cache")
  if (lacksAgent(instance)) {
    const remedy = "start that agent, or remove its node with 'proconsul force-leave'"
    return [
      elsewhere(
        'unknown',
        `${name}: its agent is gone, and ${client} may run with its last configuration`,
        remedy,
      ),
    ]
  }
  if (running.state === 'behind')
    return open(
      `its agent reports that ${client} is out of sync, or lacks a server or a valid leaf certificate`,
    )
  if (running.state === 'unseen' && instance.report && instance.kind !== '')
    return open('its agent reports no proxy connected for it; one may be running with older rules')
  if (running.state === 'lacking' && (role === 'caller' || instance.kind === 'terminating-gateway'))
    return open(`its agent reports that ${client} lacks part of its configuration`)
  const message =
    running.state === 'unseen'
      ? `${name}: nothing is known about what runs there; assuming a valid leaf certificate and the current entries`
      : `${name}: its agent reports that ${client} is in sync; assuming a valid leaf certificate and contact with a server`
  return [elsewhere('unchecked', message, runThere)]
}

/** Why a deny may not be in effect at this receiver. Empty if it is, or if another finding already casts doubt on the receiver. */
export function whyDenyIsUndetermined(
  facts: Facts,
  { instance, instances, running }: Party,
  service: string,
): string {
  const places = some(instances.map(instanceLabel))
  if (instance.kind === '' && running.client !== 'grpc-server') return `${places} must enforce that itself`
  if (running.state === 'unseen') return `it is unknown whether ${places} has that rule`
  // A stray Envoy may share its successor's port, and then receives some of the calls.
  const beside = instances.find(({ hasStray }) => hasStray)
  // A terminating gateway runs under its own name.
  const [here] = [service, instance.service].flatMap((name) => straysOf(facts, name))
  const stray = here?.ProxyID ?? (beside && `an Envoy on ${beside.node}`)
  return stray ? `${stray} still runs without its registration, and with its last rules` : ''
}

/** The Envoys on this host that run for a service although they are no longer registered. */
export function straysOf({ streams }: Facts, service: string): Stream[] {
  return (valueOf(streams) ?? []).filter((each) => each.Service === service && each.State === 'deregistered')
}
