/** Whether an ingress gateway has a listener for the destination, and what it does with a request. */
import { foldCase } from '../../../state/topics.ts'
import { hostOf, whyNotInLeaf } from '../ca/api/dns-names.ts'
import type { GatewayService } from '../catalog/gateway-service.ts'
import type { IngressService } from '../entries/kinds/ingress-gateway.ts'
import { about, valueOf, type CallerFacts, type Facts, type Finding } from './facts.ts'
import { isNormalizedFirst } from './protocol.ts'
import { hidden, shellWord, some } from './words.ts'

const say = about('caller')

export function linksTo({ links }: CallerFacts, destination: string): GatewayService[] {
  return (valueOf(links) ?? []).filter(({ service }) => foldCase(service) === foldCase(destination))
}

/** The entry's settings for the service on this listener. */
export function settingsOf({ entry }: CallerFacts, link: GatewayService): IngressService | undefined {
  const listener = valueOf(entry)?.listeners.find(({ port }) => port === link.port)
  return listener?.services.find(({ name }) => name === (link.fromWildcard ? '*' : link.service))
}

const hostsOf = ({ hosts, service }: GatewayService): readonly string[] =>
  hosts.length > 0 ? hosts : [`${service}.ingress.*`]

/** 0 without a match. Envoy prefers an exact host, then the longest suffix, then the longest prefix. */
function rankOf(link: GatewayService, given: string): number {
  const host = hostOf(given)
  const rank = (pattern: string): number => {
    const [before = '', after] = hostOf(pattern).split('*')
    if (after === undefined) return host === before ? Infinity : 0
    return host.startsWith(before) && host.endsWith(after)
      ? after.length * host.length + before.length + 1
      : 0
  }
  return link.protocol === 'tcp'
    ? Infinity
    : hostsOf(link).reduce((best, each) => Math.max(best, rank(each)), 0)
}

export function explainListeners(facts: Facts): Finding[] {
  const { caller, question, agent } = facts
  const { source, destination, request } = question
  const { links = { problem: 'not read' }, entry = { problem: 'not read' } } = caller
  if ('problem' in links) return [say('unknown', `the listeners of the gateway ${source}: ${links.problem}`)]
  const found = linksTo(caller, destination)
  if (found.length === 0) {
    if (links.isPartial)
      return [say('unknown', `the token sees no listener of ${source} for ${destination}`, hidden)]
    const remedy = `proconsul connect expose -ingress-gateway=${shellWord(source)} -service=${shellWord(destination)} -port=PORT`
    return [say('failed', `the ingress gateway ${source} has no listener for ${destination}`, remedy)]
  }
  const ports = found.map((link) =>
    link.protocol === 'tcp' ? `${link.port}` : `${link.port} for the host ${some(hostsOf(link))}`,
  )
  const offer = `the ingress gateway ${source} exposes ${destination} on port ${some(ports)}`
  const host = request?.headers['host'] ?? request?.headers[':authority']
  if (host !== undefined && !found.some((link) => rankOf(link, host) > 0))
    return [
      say('failed', `${offer}, and not for ${host}`, "add it to the Hosts in the gateway's config entry"),
    ]
  const isPreferred = (other: GatewayService): boolean =>
    host !== undefined &&
    found.some((link) => link.port === other.port && rankOf(other, host) > rankOf(link, host))
  const rival = links.value.find(isPreferred)
  if (rival)
    return [say('unknown', `${offer}, but ${rival.service} matches ${host} better on port ${rival.port}`)]
  if ('problem' in entry)
    return [say('ok', offer), say('unknown', `the entry of ${source}: ${entry.problem}`)]
  if (request && isNormalizedFirst(facts, request) && found.some(({ protocol }) => protocol !== 'tcp')) {
    const doubt = 'the gateway normalizes this path before it chooses a route'
    return [say('ok', offer), about('route')('unknown', doubt, 'specify the normalized path')]
  }
  const domain = valueOf(agent)?.domain ?? 'consul'
  return [say('ok', offer), ...found.flatMap((link) => explainListener(caller, link, domain))]
}

function explainListener(caller: CallerFacts, link: GatewayService, domain: string): Finding[] {
  const [entry, own] = [valueOf(caller.entry), settingsOf(caller, link)]
  const all = [own?.tls, entry?.listeners.find(({ port }) => port === link.port)?.tls, entry?.tls]
  const hasOwnCertificate = all.some((tls) => tls?.sds?.certResource)
  const hasLeaf = !hasOwnCertificate && all.some((tls) => tls && 'enabled' in tls && tls.enabled)
  const isLimited = [own, entry?.defaults].some(
    (each) => each && each.maxConnections + each.maxPendingRequests + each.maxConcurrentRequests > 0,
  )
  const refused = (hasLeaf ? link.hosts : []).flatMap((host) => {
    const why = host === '*' ? undefined : whyNotInLeaf(host, domain)
    const message = `the leaf certificate of ${link.gateway} cannot include ${host}, so callers that verify it fail: ${why}`
    return why
      ? about('certificates')('unknown', message, 'choose another host, or a certificate from SDS')
      : []
  })
  const external = `only Envoy knows whether your SDS server has given it the certificate for port ${link.port}`
  const assumed = `assuming that callers on port ${link.port} get the gateway's certificate and accept its TLS`
  return [
    ...refused,
    ...(hasLeaf ? [about('tls')('unchecked', assumed)] : []),
    ...(hasOwnCertificate ? [about('certificates')('unknown', external, "check Envoy's /certs page")] : []),
    ...(isLimited
      ? [about('limits')('unchecked', `assuming that calls stay within the limits of ${link.gateway}`)]
      : []),
  ]
}
