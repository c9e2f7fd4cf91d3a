/** Follows resolvers from a destination to its target and its failover targets. Pure. */
import type { Entries } from '../entries/entry.ts'
import {
  resolverSubset,
  serviceResolver,
  type Failover,
  type ServiceResolver,
} from '../entries/kinds/service-resolver.ts'

/** The entries of a chain are inconsistent. The message names the entries and the remedy. */
export class ChainError extends Error {}

export interface Destination {
  readonly service: string
  readonly serviceSubset: string
  readonly datacenter: string
}

export interface Resolved extends Destination {
  /** An empty resolver if the service has none. */
  readonly resolver: ServiceResolver
}

const emptyResolver = serviceResolver.fromJson(undefined)
export const wholeService = resolverSubset.fromJson(undefined)

export function targetId({ service, serviceSubset, datacenter }: Destination): string {
  return `${serviceSubset && `${serviceSubset}.`}${service}.default.default.${datacenter}`
}

export function isSame(a: Destination, b: Destination): boolean {
  return a.service === b.service && a.serviceSubset === b.serviceSubset && a.datacenter === b.datacenter
}

/** Changing the service resets the subset. */
function rewrite(from: Destination, to: Destination): Destination {
  const service = to.service || from.service
  return {
    service,
    serviceSubset: to.serviceSubset || (service === from.service ? from.serviceSubset : ''),
    datacenter: to.datacenter || from.datacenter,
  }
}

/** Follows redirects and default subsets. `visit` sees each service on the way. `origin` is the entry that leads here. */
export function resolve(
  start: Destination,
  {
    entries,
    origin,
    visit,
  }: { entries: Entries; origin: string; visit: (service: string, origin: string) => void },
): Resolved {
  const visited = new Map<string, string>()
  for (let [at, from] = [start, origin]; ;) {
    visit(at.service, from)
    const resolver = entries.get('service-resolver', at.service) ?? emptyResolver
    const label = `service-resolver/${at.service}`
    const key = JSON.stringify([at.service, at.serviceSubset, at.datacenter])
    if (visited.has(key)) {
      const circle = [...visited.values(), label].join(' -> ')
      throw new ChainError(`detected circular resolver redirect: ${circle}; remove one of these redirects`)
    }
    visited.set(key, label)
    const redirected = resolver.redirect ? rewrite(at, resolver.redirect) : at
    if (!isSame(redirected, at)) [at, from] = [redirected, label]
    else if (!at.serviceSubset && resolver.defaultSubset)
      at = { ...at, serviceSubset: resolver.defaultSubset }
    else if (!at.serviceSubset || Object.hasOwn(resolver.subsets, at.serviceSubset))
      return { ...at, resolver }
    else {
      throw new ChainError(
        `service "${at.service}" does not have a subset named "${at.serviceSubset}", which ${from} uses; ` +
          `define the subset in ${label}, or change ${from}`,
      )
    }
  }
}

/** The failover destinations in order, before their own resolvers are applied. */
export function failoversOf(target: Resolved): readonly Destination[] {
  const { failover } = target.resolver
  const rule = Object.hasOwn(failover, target.serviceSubset) ? failover[target.serviceSubset] : failover['*']
  const all = rule ? destinationsOf(rule).map((each) => rewrite(target, each)) : []
  return all.filter((each) => !isSame(each, target))
}

function destinationsOf({ service, serviceSubset, datacenters, targets }: Failover): readonly Destination[] {
  if (datacenters.length > 0) return datacenters.map((datacenter) => ({ service, serviceSubset, datacenter }))
  return targets.length > 0 ? targets : [{ service, serviceSubset, datacenter: '' }]
}

/** Whether the resolver changes nothing. */
export function isEmptyResolver(resolver: ServiceResolver): boolean {
  const { defaultSubset, redirect, connectTimeoutMs, requestTimeoutMs, loadBalancer } = resolver
  const settings = [defaultSubset, redirect, connectTimeoutMs, requestTimeoutMs, loadBalancer]
  return !settings.some(Boolean) && Object.keys({ ...resolver.subsets, ...resolver.failover }).length === 0
}

/** The mesh does not know the instances of a service with an external SNI, so no resolver can choose among them. */
export function checkExternal({ service, resolver }: Resolved): void {
  const [what] = Object.entries({
    redirects: resolver.redirect !== undefined,
    subsets: Object.keys(resolver.subsets).length > 0,
    failover: Object.keys(resolver.failover).length > 0,
  }).find(([, isUsed]) => isUsed) ?? ['']
  if (what === '') return
  throw new ChainError(
    `service "${service}" has an external SNI set; cannot define ${what} for external services; ` +
      `remove ExternalSNI from service-defaults/${service}, or the ${what} from service-resolver/${service}`,
  )
}
