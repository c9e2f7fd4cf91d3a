/**
 * How a request names its namespace, so that an agent without namespaces never serves it from `default`.
 * The command line uses this file too, so it imports nothing of the client.
 */

/** Splits `/ns/NAME` from the end of an address. The path of a Unix socket is only a file name. */
export function splitAddress(address: string): { readonly base: string; readonly namespace?: string } {
  const found = address.startsWith('unix://') ? null : /^(.*[^/])\/ns\/([^/]+)\/*$/.exec(address)
  return found ? { base: found[1] as string, namespace: found[2] as string } : { base: address }
}

export interface NamespaceChoice {
  /** By a flag or an option, which replaces the other two. */
  readonly given?: string | undefined
  readonly inAddress?: string | undefined
  readonly inEnvironment?: string | undefined
}

/** Undefined leaves the choice to the agent. An empty name is no choice. */
export function chosenNamespace({ given, inAddress, inEnvironment }: NamespaceChoice): string | undefined {
  return given || inAddress || inEnvironment || undefined
}

export interface Placement {
  /** Goes before `/v1/`; may be empty. */
  readonly prefix: string
  /** The query parameter. */
  readonly ns: string | undefined
}

/** Consul ignores `?ns` here, and would write into `default`. It cannot ignore a prefix. */
const ignoresParameter = /^\/v1\/(?:txn|query|event)(?:\/|$)/

/**
 * Prefers `?ns`. Consul refuses it for keys, services and sessions, and ignores it for members and
 * snapshots, which therefore work with a stray CONSUL_NAMESPACE. Consul Enterprise understands it too.
 */
export function placeNamespace(choice: NamespaceChoice, path: string): Placement {
  const name = chosenNamespace(choice)
  if (name === undefined) return { prefix: '', ns: undefined }
  const needsPrefix = Boolean(choice.inAddress) || (name !== 'default' && ignoresParameter.test(path))
  if (!needsPrefix) return { prefix: '', ns: name }
  // If the address and the environment disagree, the agent gets both, and refuses where it matters.
  const other = choice.given || choice.inEnvironment || name
  // A proxy would resolve `/ns/../v1/` to `/v1/`.
  const segment = encodeURIComponent(name.replaceAll('.', '%2E'))
  return { prefix: `/ns/${segment}`, ns: other === name ? undefined : other }
}

export interface Refusal {
  readonly status: number
  readonly text: string
}

/** An agent without namespaces refuses even `?ns=default`, which is all that it has. So ask again without. */
export function refusesDefault({ prefix, ns }: Placement, { status, text }: Refusal): boolean {
  const isRefused = status === 400 && text.includes('"ns" - Namespaces are a Consul Enterprise feature')
  return isRefused && prefix === '' && ns === 'default'
}

/** This 404 must not pass for a missing key, or a program would start without its configuration. */
export function refusesPrefix({ prefix }: Placement, { status, text }: Refusal): boolean {
  return prefix !== '' && status === 404 && text.startsWith('Invalid URL path')
}

export function prefixUnknown(address: string, { prefix }: Placement): string {
  return `the agent at ${address} does not serve ${prefix}, so it may run Consul; use an agent of Proconsul, or name no namespace`
}
