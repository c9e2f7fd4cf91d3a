/** Whether a transparent sidecar takes calls to the destination's virtual IP. */
import { proxyKind, type Upstream } from '../../../records/proxy.ts'
import type { Chain } from '../chain/chain.ts'
import { upstreamTo } from '../intentions/allowed.ts'
import { about, valueOf, type Finding, type Instance } from './facts.ts'
import { instanceLabel, shellWord } from './words.ts'

const say = about('caller')

export const isTransparent = ({ kind, proxy }: Instance): boolean =>
  kind === proxyKind && proxy.mode === 'transparent'

/** The rest of the path is evaluated even if the sidecar lacks this upstream, so that a deny is named. */
export function derivedUpstream({ allowed }: Instance, destination: string): Upstream {
  return upstreamTo(valueOf(allowed) ?? { name: destination, config: {} })
}

export const isDerived = (upstream: Upstream | undefined): boolean =>
  upstream?.localBindPort === 0 && upstream.localBindSocketPath === ''

export function explainVirtualIp(
  sidecar: Instance,
  destination: string,
  chain: Chain | undefined,
): Finding[] {
  const { service, allowed = { problem: 'they were not read' } } = sidecar
  const label = instanceLabel(sidecar)
  if (chain?.autoVirtualIps.length === 0)
    return [
      say('failed', `${destination} has no virtual IP`, 'give it a sidecar, or name it in an intention'),
    ]
  if ('problem' in allowed)
    return [say('unknown', `the services that ${service} may call: ${allowed.problem}`)]
  // The token may not see the name, or the caller's agent may have another default policy than this agent.
  if (!allowed.value)
    return [
      say(
        'unknown',
        `${label} takes calls to the virtual IP of ${destination} only if an intention allows that name`,
        `proconsul intention check ${shellWord(service)} ${shellWord(destination)}`,
      ),
    ]
  const { address } = allowed.value
  if (address === '')
    return [
      say(
        'failed',
        `${destination} shares its virtual IP with another name`,
        'remove the instances and entries of one name, and then add them again',
      ),
    ]
  return [
    say('ok', `${label} takes calls to ${address}, the virtual IP of ${destination}`),
    say('unchecked', `whether a firewall rule redirects ${address} to ${label}`),
  ]
}

export function builtInRefusal(destination: string): Finding {
  const remedy = `run Envoy as the caller's sidecar, or list ${destination} among its upstreams`
  return say('failed', 'the built-in proxy takes no calls to virtual IPs', remedy)
}
