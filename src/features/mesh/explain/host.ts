/** What only the agent of a host knows about its proxies: their certificates, and their connection to Envoy. */
import { meshDisabled } from '../settings.ts'
import type { StreamJson } from '../xds/handlers.ts'
import { about, type Facts, type Finding, type Instance, type Status } from './facts.ts'
import { oneLine, roughly, shellWord, some } from './words.ts'

/** The caller, or a service that takes its calls. */
export interface Side {
  readonly service: string
  /** Those that take part in the call. */
  readonly instances: readonly Instance[]
  /** What only Envoy can do there. */
  readonly needsEnvoy: string | undefined
  /** How the name of Envoy's listener for this call begins. */
  readonly listener: string
  /** Its default of intentions decides. */
  readonly isByDefault: boolean
}

const certificates = about('certificates')
const envoy = about('envoy')

/** A fault of one instance leaves the others. */
const faultAt = ({ instances }: Side): Status => (instances.length > 1 ? 'partly' : 'failed')

export function explainAuthority({ roots, nowMs }: Facts): Finding {
  if ('problem' in roots) {
    if (!roots.problem.includes(meshDisabled))
      return certificates('unknown', `the authority: ${roots.problem}`)
    return certificates(
      'failed',
      'the mesh is disabled',
      'remove connect { enabled = false } from the configuration',
    )
  }
  const root = roots.value.roots.find(({ active }) => active)
  // The placeholder for tools that wait for a root comes from no entry of the log.
  if (!root || root.createIndex <= 1)
    return certificates(
      'failed',
      'there is no authority yet',
      "it needs format level 4; 'proconsul info' on the leader names other reasons",
    )
  const leftMs = root.notAfterMs - nowMs
  const remedy = "rotate it with 'proconsul connect ca set-config'"
  if (leftMs <= 0) return certificates('failed', `the root expired ${roughly(-leftMs)} ago`, remedy)
  const message = `the root is valid for ${roughly(leftMs)}`
  const isSoon = leftMs < Math.min(90 * 86_400_000, (root.notAfterMs - root.notBeforeMs) / 3)
  return isSoon ? certificates('warning', message, remedy) : certificates('ok', message)
}

export function explainLeaf({ leaves, nowMs }: Facts, side: Side): Finding[] {
  const { service } = side
  if (!side.instances.some(({ isLocal }) => isLocal)) return []
  const name = `the leaf of ${service}`
  if ('problem' in leaves) return [certificates('unknown', `${name}: ${leaves.problem}`)]
  const [leaf] = leaves.value
    .filter((each) => each.service === service)
    .toSorted((a, b) => b.validBeforeMs - a.validBeforeMs)
  if (!leaf && leaves.isPartial)
    return [
      certificates(
        'unknown',
        `the token sees no leaf of ${service}`,
        `use a token with service:read on ${service}`,
      ),
    ]
  if (!leaf) {
    const remedy = `see that its proxy runs, with a token that has service:write on ${service}`
    return [certificates('unknown', `this agent holds no leaf of ${service}`, remedy)]
  }
  const leftMs = leaf.validBeforeMs - nowMs
  const renewal = leaf.problem && `, and its renewal fails: ${oneLine(leaf.problem)}`
  if (leftMs <= 0) return [certificates(faultAt(side), `${name} expired ${roughly(-leftMs)} ago${renewal}`)]
  return [certificates(renewal ? 'warning' : 'ok', `${name} is valid for ${roughly(leftMs)}${renewal}`)]
}

export function explainEnvoy({ streams, agent }: Facts, side: Side): Finding[] {
  const { needsEnvoy, instances } = side
  const native = instances.filter(({ kind }) => kind === '')
  const findings = instances
    .filter(({ isLocal, kind }) => isLocal && kind !== '')
    .flatMap(({ id }) => {
      if ('problem' in streams) return envoy('unknown', `whether Envoy runs as ${id}: ${streams.problem}`)
      const stream = streams.value.findLast(({ ProxyID }) => ProxyID === id)
      if (stream) return [ofStream(stream, side), ...missingIn(stream)]
      // A stream without a configuration is hidden from tokens that may not read the agent.
      if (streams.isPartial && 'problem' in agent)
        return envoy('unknown', `the token sees no Envoy for ${id}`, 'use a token with agent:read')
      if (!needsEnvoy) return envoy('ok', 'not connected where the built-in proxy is enough')
      const remedy = `run: proconsul connect envoy -proxy-id=${shellWord(id)}`
      return envoy(
        faultAt(side),
        `none is connected as ${id}, and the built-in proxy refuses calls with ${needsEnvoy}`,
        remedy,
      )
    })
  if (!needsEnvoy || native.length === 0) return findings
  const message = `${side.service} has native instances, to which 'authorize' denies calls with ${needsEnvoy}`
  return [
    ...findings,
    envoy(native.length < instances.length ? 'partly' : 'failed', message, 'give the intention an Action'),
  ]
}

/** The proxy's own token may read less than that of the command. */
function missingIn({ ProxyID, Missing = [] }: StreamJson): Finding[] {
  if (Missing.length === 0) return []
  return [envoy('unknown', `${ProxyID} lacks part of its configuration: ${some(Missing.map(oneLine))}`)]
}

function ofStream({ ProxyID, Version, Configured, Problem, LastRejection }: StreamJson, side: Side): Finding {
  const name = `${['Envoy', Version].filter(Boolean).join(' ')} is connected as ${ProxyID}`
  const reason = Problem && `: ${oneLine(Problem)}`
  if (!Configured)
    return envoy('unknown', `${name}, but gets no configuration${reason}`, "read the agent's log")
  if (Problem) return envoy('unknown', `${name}, but has an outdated configuration${reason}`)
  if (!LastRejection) return envoy('ok', name)
  const { Message, At, Current } = LastRejection
  if (!Current)
    return envoy('ok', `${name}; at ${At} it rejected what has since been replaced: ${oneLine(Message)}`)
  const isOurs =
    Message.split(/[\s']/).some((word) => word.startsWith(side.listener)) && /bind|in use/i.test(Message)
  const message = `${name}, and rejected an update at ${At}: ${oneLine(Message)}`
  return isOurs
    ? envoy(faultAt(side), message, 'free that port, or choose another')
    : envoy('unknown', message)
}

export function explainElsewhere({ service, instances, needsEnvoy, isByDefault }: Side): Finding[] {
  const nodes = instances.filter(({ isLocal }) => !isLocal).map(({ node }) => node)
  if (nodes.length === 0) return []
  const open = [
    'its leaf',
    needsEnvoy ? `whether it runs Envoy, as ${needsEnvoy} needs` : 'what Envoy rejected',
    ...(isByDefault ? ["the agent's own default of intentions"] : []),
  ]
  return [
    about('elsewhere')(
      'unchecked',
      `${service} on ${some(nodes)}: ${open.join('; ')}`,
      'run this command there',
    ),
  ]
}
