/** What users have written for the mesh, what each operation changes, and what the cluster must refuse. */
import type { Status } from './world.ts'

/** A sidecar with Envoy, one with the built-in proxy, a gRPC library, and a gateway into the mesh. */
export const callers = ['web', 'batch', 'app', 'door'] as const
export type Caller = (typeof callers)[number]

export const destinations = ['shop', 'stock', 'cart', 'legacy'] as const
export type Destination = (typeof destinations)[number]

export const subsets = ['v1', 'v2'] as const
export type Subset = (typeof subsets)[number]

/** `guard` enforces the intentions. The gateway is in every subset. */
export const instances = {
  'shop-1': { service: 'shop', subset: 'v1', guard: 'envoy' },
  'shop-2': { service: 'shop', subset: 'v2', guard: 'built-in' },
  'stock-1': { service: 'stock', subset: 'v1', guard: 'envoy' },
  'cart-1': { service: 'cart', subset: 'v2', guard: 'grpc' },
  'legacy-1': { service: 'legacy', subset: 'v1', guard: 'gateway' },
} as const
export type InstanceId = keyof typeof instances
export const instanceIds = Object.keys(instances) as InstanceId[]

export const methods = ['Name', 'Admin'] as const
export type Method = (typeof methods)[number]

export type Protocol = 'tcp' | 'http' | 'grpc'
export type GatewayKind = 'ingress-gateway' | 'api-gateway'
export type Provider = 'consul' | 'vault'
export type Action = 'allow' | 'deny'

export interface Permission {
  readonly action: Action
  /** Without one, it matches every request. */
  readonly method?: Method | undefined
  readonly form: 'exact' | 'prefix' | 'pattern'
}
export type Effect = Action | readonly Permission[]

export interface Reference {
  readonly service: Destination
  readonly subset?: Subset | undefined
}

/** It defines both subsets, unless it redirects. */
export interface Resolver {
  readonly redirect?: Reference
  readonly defaultSubset?: Subset | undefined
  readonly failover?: Reference
  readonly onlyPassing?: boolean
}

export interface Split extends Reference {
  readonly weight: number
}

export interface Override {
  readonly maintenance?: true
  readonly weight?: number
}

/** What a snapshot contains. */
export interface Stored {
  /** By `SOURCE>DESTINATION`; each may be `*`. */
  intentions: Record<string, Effect>
  resolvers: Partial<Record<Destination, Resolver>>
  splitters: Partial<Record<Destination, readonly Split[]>>
  /** Where the router of a service sends the method `Admin`. */
  routers: Partial<Record<Destination, Reference>>
  /** The services of the gateway `door`. */
  exposed: readonly Destination[]
  /** Whether the terminating gateway has `legacy`. */
  isLinked: boolean
  overrides: Partial<Record<InstanceId, Override>>
  /** The instances whose Envoy has no token any more. */
  revoked: readonly InstanceId[]
  /** Who signs the leaves. No call depends on it. */
  provider: Provider
}

export interface Mesh extends Stored {
  readonly protocol: Protocol
  /** Of `door`. */
  readonly gateway: GatewayKind
  readonly defaultAction: Action
  /** Of the registered instances. */
  health: Partial<Record<InstanceId, Status>>
  hasServers: boolean
  isVaultSealed: boolean
  snapshot?: Stored
}

/** A change without a value deletes. */
export type MeshOperation =
  | { type: 'intend'; source: Caller | '*'; destination: Destination | '*'; effect?: Effect | undefined }
  | { type: 'resolve'; service: Destination; resolver?: Resolver | undefined }
  | { type: 'split'; service: Destination; splits?: readonly Split[] }
  | { type: 'route'; service: Destination; to?: Reference }
  | { type: 'expose'; services: readonly Destination[] }
  | { type: 'link'; isLinked: boolean }
  | { type: 'register' | 'deregister' | 'revoke' | 'grant'; id: InstanceId }
  | { type: 'report'; id: InstanceId; status: Status }
  | { type: 'override'; id: InstanceId; parts?: Override | undefined }
  | { type: 'sign-with'; provider: Provider }
  | { type: 'seal' | 'unseal' }
  | { type: 'restart-agent'; node: 'a' | 'b' }
  | { type: 'restart-envoy'; name: 'web' | 'door' | 'exit' | 'shop-1' | 'stock-1' }
  | { type: 'stop-servers' | 'start-servers' | 'save' | 'restore' }

export const emptyMesh = (protocol: Protocol, defaultAction: Action, gateway: GatewayKind): Mesh => ({
  protocol,
  gateway,
  defaultAction,
  intentions: {},
  resolvers: {},
  splitters: {},
  routers: {},
  exposed: [],
  isLinked: false,
  overrides: {},
  revoked: [],
  provider: 'consul',
  health: {},
  hasServers: true,
  isVaultSealed: false,
})

/** The mesh after an operation, or undefined if the cluster must refuse it. */
export function applyToMesh(before: Mesh, operation: MeshOperation): Mesh | undefined {
  // Vault signs the new root, or the intermediate below its own.
  const needsVault = operation.type === 'sign-with' && [before.provider, operation.provider].includes('vault')
  if (needsVault && before.isVaultSealed) return undefined
  const mesh = structuredClone(before)
  const change = changes[operation.type] as Change<MeshOperation> | undefined
  change?.(mesh, operation)
  return isBroken(mesh) ? undefined : mesh
}

type Change<Of> = (mesh: Mesh, operation: Of) => unknown

/** Restarts change nothing. */
const changes: { [Type in MeshOperation['type']]?: Change<MeshOperation & { type: Type }> } = {
  intend: ({ intentions }, { source, destination, effect }) =>
    set(intentions, `${source}>${destination}`, effect),
  resolve: ({ resolvers }, { service, resolver }) => set(resolvers, service, resolver),
  split: ({ splitters }, { service, splits }) => set(splitters, service, splits),
  route: ({ routers }, { service, to }) => set(routers, service, to),
  expose: (mesh, { services }) => (mesh.exposed = services),
  link: (mesh, { isLinked }) => (mesh.isLinked = isLinked),
  register: ({ health }, { id }) => set(health, id, 'passing'),
  deregister: ({ health }, { id }) => set(health, id, undefined),
  report: ({ health }, { id, status }) => set(health, id, status),
  override: ({ overrides }, { id, parts }) => set(overrides, id, parts && { ...overrides[id], ...parts }),
  revoke: (mesh, { id }) => (mesh.revoked = [...mesh.revoked, id]),
  grant: (mesh, { id }) => (mesh.revoked = mesh.revoked.filter((each) => each !== id)),
  // A restore to before a rotation ends calls for a while, and the model leaves that out.
  'sign-with'(mesh, { provider }) {
    mesh.provider = provider
    delete mesh.snapshot
  },
  seal: (mesh) => (mesh.isVaultSealed = true),
  unseal: (mesh) => (mesh.isVaultSealed = false),
  'stop-servers': (mesh) => (mesh.hasServers = false),
  'start-servers': (mesh) => (mesh.hasServers = true),
  save(mesh) {
    const { health: _health, snapshot: _snapshot, ...stored } = mesh
    mesh.snapshot = structuredClone(stored)
  },
  restore: (mesh) => Object.assign(mesh, structuredClone(mesh.snapshot)),
}

function set<Key extends string, Value>(all: Partial<Record<Key, Value>>, key: Key, value?: Value): void {
  if (value === undefined) delete all[key]
  else all[key] = value
}

export function referencesIn({ resolvers, splitters, routers }: Stored): Reference[] {
  const ofResolvers = Object.values(resolvers).flatMap(({ redirect, failover }) => [redirect, failover])
  return [...ofResolvers, ...Object.values(splitters).flat(), ...Object.values(routers)].filter(
    (each) => each !== undefined,
  )
}

/** A write that would break a route is rejected: docs/mesh-traffic.md. */
function isBroken(mesh: Mesh): boolean {
  const { intentions, resolvers, splitters, routers } = mesh
  const withPermissions = Object.keys(intentions).filter((key) => Array.isArray(intentions[key]))
  const needsHttp = [...withPermissions, ...Object.keys({ ...splitters, ...routers })].length > 0
  const redirects = (service: Destination): Destination[] =>
    [resolvers[service]?.redirect?.service ?? []].flat()
  const splits = (service: Destination): Destination[] =>
    (splitters[service] ?? []).flatMap((each) =>
      each.subset || each.service === service ? [] : each.service,
    )
  return (
    (needsHttp && mesh.protocol === 'tcp') ||
    withPermissions.some((key) => key.endsWith('>*')) ||
    referencesIn(mesh).some(({ service, subset }) => subset && !resolvers[service]) ||
    destinations.some((service) => hasCircle(redirects, [service]) || hasCircle(splits, [service]))
  )
}

function hasCircle(next: (service: Destination) => Destination[], path: readonly Destination[]): boolean {
  return next(path.at(-1) as Destination).some(
    (each) => path.includes(each) || hasCircle(next, [...path, each]),
  )
}
