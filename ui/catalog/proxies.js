/** Proxies and gateways in lists of services. */
import { countsOf, worst } from '../parts/counts.js'
import { say } from '../parts/language.js'

/**
 * @import { ServiceSummary } from '../answers.d.ts'
 * @typedef {ServiceSummary & { proxies: ServiceSummary[] }} Listed
 */

/** A proxy keeps a row of its own only if its service has none. @param {readonly ServiceSummary[]} services @returns {Listed[]} */
export function withProxies(services) {
  const hosts = new Set(services.filter(({ Kind }) => !Kind).map(({ Name }) => Name))
  const byHost = Map.groupBy(services, ({ ProxyFor = '' }) => (hosts.has(ProxyFor) ? ProxyFor : ''))
  return (byHost.get('') ?? []).map((service) => ({ ...service, proxies: byHost.get(service.Name) ?? [] }))
}

/** The mesh cannot reach a service whose proxy fails. @param {Listed} service */
export function statusWithProxies(service) {
  const all = [service, ...service.proxies].map(countsOf)
  return worst(
    all.find(({ critical }) => critical > 0) ?? all.find(({ warning }) => warning > 0) ?? countsOf(service),
  )
}

/** Empty for an ordinary service. @param {string} [kind] */
export function kindText(kind = '') {
  if (kind === 'connect-proxy') return say('proxy')
  if (kind === 'ingress-gateway') return say('ingressGateway')
  return kind === 'terminating-gateway' ? say('terminatingGateway') : kind
}
