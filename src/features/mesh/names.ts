/** Consul-compatible mesh names: certificate identities and TLS server names. */

export interface ServiceIdentity {
  /** Such as `11111111-2222-3333-4444-555555555555.consul`. */
  readonly trustDomain: string
  readonly datacenter: string
  readonly service: string
}

/** Escapes a path segment as Go does, so that Consul's proxies compute the same URI. */
export function uriSegment(name: string): string {
  return encodeURIComponent(name.toWellFormed())
    .replace(/%(?:24|26|2B|2C|3A|3B|3D|40)/g, decodeURIComponent)
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
}

export function serviceUri({ trustDomain, datacenter, service }: ServiceIdentity): string {
  return `spiffe://${trustDomain}/ns/default/dc/${uriSegment(datacenter)}/svc/${uriSegment(service)}`
}

const serviceUriPattern = /^spiffe:\/\/([^/]+)(?:\/ap\/default)?\/ns\/default\/dc\/([^/]+)\/svc\/([^/?#]+)$/

/** Undefined for any other URI, such as that of an agent. */
export function parseServiceUri(uri: string): ServiceIdentity | undefined {
  const [, trustDomain, datacenter, service] = serviceUriPattern.exec(uri) ?? []
  if (!trustDomain || !datacenter || !service) return undefined
  try {
    return {
      trustDomain: trustDomain.toLowerCase(),
      datacenter: decodeURIComponent(datacenter),
      service: decodeURIComponent(service),
    }
  } catch {
    return undefined
  }
}

/** Also the name of Envoy's cluster. */
export function serviceSni({ trustDomain, datacenter, service }: ServiceIdentity, subset = ''): string {
  return `${subset && `${subset}.`}${service}.default.${datacenter}.internal.${trustDomain}`
}

export function querySni({ trustDomain, datacenter, service }: ServiceIdentity): string {
  return `${service}.default.${datacenter}.query.${trustDomain}`
}
