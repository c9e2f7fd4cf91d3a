/** How namespaces are named, in records and in addresses. See src/namespaces/DESIGN.md. */

export const defaultNamespace = 'default'

/** In one datacenter, besides `default`. */
export const namespacesMax = 64

/** On every answer from a namespace other than `default`. */
export const namespaceHeader = 'X-Proconsul-Namespace'

/** Why this is no name for a namespace, or undefined. DNS ignores case, so names have only one. */
export function namespaceFault(name: string): string | undefined {
  if (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) return undefined
  const remedy =
    name === '*'
      ? 'nothing spans namespaces, so send one request for each name in /v1/namespaces'
      : 'use up to 63 lower-case letters, digits and inner dashes'
  return `Invalid namespace ${JSON.stringify(name.slice(0, 80))}: ${remedy}`
}

/** For URLs, JSON and log lines, which leave `default` out. */
export const unlessDefault = (namespace: string): string | undefined =>
  namespace === defaultNamespace ? undefined : namespace

/** The path under which a request travels between agents. */
export const pathInNamespace = (namespace: string, path: string): string =>
  withNamespacePrefix(unlessDefault(namespace), path)

/** The path as a caller has written it. `named` is undefined if it has no prefix. */
export function withNamespacePrefix(named: string | undefined, path: string): string {
  return named === undefined ? path : `/ns/${named}${path}`
}

/** Splits `/ns/NAME/v1/…`, without checking the name. Other paths have no namespace. */
export function splitNamespacePrefix(target: string): {
  readonly named: string | undefined
  readonly path: string
} {
  const found = target.startsWith('/ns/') ? /^\/ns\/([^/]+)(?=\/v1\/)/.exec(target) : null
  return { named: found?.[1], path: found ? target.slice(found[0].length) : target }
}

/** Four namespaces each get as much history and cache as `default`. Any more divide that total. */
export const shareAmong = (count: number): number => Math.min(1, 4 / count)

/** Why this service can exist only in `default`, or undefined. */
export function meshFault(
  {
    id,
    kind,
    connect,
  }: {
    readonly id: string
    readonly kind: string
    readonly connect?: { readonly native: boolean } | undefined
  },
  namespace: string,
): string | undefined {
  if (kind === '' && !connect?.native) return undefined
  return `${JSON.stringify(id)} is part of the mesh, which exists only in the namespace default, not in "${namespace}"; give it the namespace default, or take it out of the mesh`
}

/** Which namespaces a port serves. */
export interface PortRule {
  /**
   * - `open`: any.
   * - `fixed`: only its own. It is a listener, or a strict port with a `default_namespace`.
   * - `naming`: any, but the caller must name one.
   */
  readonly kind: 'open' | 'fixed' | 'naming'
  /** That of requests which name none. */
  readonly namespace: string
  /** The port only reports what it would refuse. */
  readonly isTrial: boolean
  /** It is one of `namespace_listeners`, and not an ordinary port. */
  readonly isListener?: true
}

export const openPort = (namespace: string): PortRule => ({ kind: 'open', namespace, isTrial: false })
export const fixedPort = (namespace: string): PortRule => ({ kind: 'fixed', namespace, isTrial: false })
export const listenerPort = (namespace: string): PortRule => ({ ...fixedPort(namespace), isListener: true })

/** `named` is undefined if the caller has named no namespace. A trial does not count here. */
export function portServes({ kind, namespace }: PortRule, named: string | undefined): boolean {
  return named === undefined ? kind !== 'naming' : kind !== 'fixed' || named === namespace
}

/** Undefined unless the port really refuses all namespaces but one. */
export const onlyNamespaceOf = ({ kind, namespace, isTrial }: PortRule): string | undefined =>
  kind === 'fixed' && !isTrial ? namespace : undefined

/** On every answer of the API at such a port. */
export const onlyNamespaceHeader = 'X-Proconsul-Only-Namespace'

/** On a listener's answers from shared endpoints, so that the web UI can hide the writes that it would refuse. */
export const listenerHeader = 'X-Proconsul-Listener'
