/** What an agent records when access control refuses a request, or leaves its result empty. */
import { failure, unknownAccessorId, type RegistryError } from '../base/failure.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import { namespaceOfRight, type Caller, type ListedResource, type Origin, type Use } from './access.ts'

/** With `trial`, the request was allowed, but only because of trial mode. */
export const denialResults = ['refused', 'empty', 'trial'] as const

export interface Denial {
  readonly accessorId: string
  readonly result: (typeof denialResults)[number]
  /** What the token lacks. Undefined if the token itself was refused. */
  readonly right?: Use | undefined
  /** A lookup of services stays empty until the token may also read a node. */
  readonly lacksNodes?: boolean | undefined
}

export const unknownTokenDenial: Denial = { accessorId: unknownAccessorId, result: 'refused' }

/** What a read asks for: a service, a node, a key, the keys below a prefix, or the list of all services or nodes. */
export type LookupKind = ListedResource | 'keys' | 'services' | 'nodes'

export interface DenialRecorder {
  note(denial: Denial, origin?: Origin): void
}

type Asker = Pick<Caller, 'accessorId' | 'authorizer' | 'isUnresolved'>

/** The failure `access.denied`, which also tells what to record if it turns out to be final. */
export function refusalOf(accessorId: string, right: Use): RegistryError & { readonly denial: Denial } {
  const { resource, access, name, namespace } = right
  const details = { token: accessorId, permission: `${resource}:${access}`, name, namespace }
  const denial: Denial = { accessorId, result: 'refused', right }
  return Object.assign(failure('access.denied', details), { denial })
}

export const denialIn = (error: RegistryError & { readonly denial?: Denial }): Denial | undefined =>
  error.denial

/**
 * The right that a read needs in order to find anything. Undefined if the token has it.
 *
 * Only the requested name counts, and not whether it exists: the response is shared with other callers, and does not
 * say what was left out for whom. Every read that finds nothing comes here, so an allowed one allocates nothing.
 */
export function emptyLookup(
  asker: Asker,
  kind: LookupKind,
  name: string,
  namespace = defaultNamespace,
): Denial | undefined {
  if (asker.isUnresolved || asker.authorizer.isTrial) return undefined
  const viewer = asker.authorizer.in?.(namespace) ?? asker.authorizer
  const isList = kind === 'services' || kind === 'nodes'
  const resource = resources[kind]
  const isAllowed = isList ? viewer.allowsAnyRecord?.(resource) : viewer.allows(resource, 'read', name)
  const lacksNodes = resource === 'service' && !viewer.allowsAnyRecord?.('node')
  if (isAllowed) return lacksNodes ? emptyLookup(asker, 'nodes', '', namespace) : undefined
  const right = {
    resource,
    access: 'read',
    name: isList ? '' : name,
    isBelow: kind !== resource,
    namespace: namespaceOfRight(resource, namespace),
  } as const
  return { accessorId: asker.accessorId, result: 'empty', right, lacksNodes }
}

const resources: Readonly<Record<LookupKind, ListedResource>> = {
  key: 'key',
  keys: 'key',
  node: 'node',
  nodes: 'node',
  service: 'service',
  services: 'service',
}
