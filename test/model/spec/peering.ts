/** Imports and shared names, from docs/peering.md. One namespace exports, and another imports and has namesakes. */

export const services = ['web', 'db'] as const
export type Service = (typeof services)[number]
export type Side = 'exporter' | 'importer'
export type Status = 'passing' | 'warning' | 'critical'

/** Both sides use the same IDs, so only the port tells an import from its local namesake. */
export interface Place {
  readonly side: Side
  readonly service: Service
  readonly number: 1 | 2
}

export interface Instance extends Omit<Place, 'number'> {
  /** 3 is on the external host. */
  readonly number: Place['number'] | 3
  readonly status: Status
  /** Only of the external host. */
  readonly hostAddress?: string
}

/** An exporting host without an agent, so that it can change its address. Its instance has no check of its own. */
export interface ExternalHost {
  readonly service: Service
  readonly isAlive: boolean
  readonly address: string
}

export interface World {
  /** As their agents know them. */
  readonly instances: readonly Instance[]
  /** As the servers know them, or last knew them. */
  readonly inCatalog: readonly Instance[]
  readonly externalHost: ExternalHost | undefined
  /** The sides that have a peering. One alone is terminated. */
  readonly halves: readonly Side[]
  /** Whose peering was deleted last, until they peer again. */
  readonly lastDeleted: Side | undefined
  readonly exports: readonly (Service | '*')[]
  readonly sharedNames: readonly Service[]
  /** A part of `sharedNames`. */
  readonly listedNames: readonly Service[]
  /** What the limited token may read in the importer's namespace. In the exporter's, it may read everything. */
  readonly permitted: readonly Service[]
  readonly hasServers: boolean
}

export type Operation =
  | ({ readonly type: 'register' | 'report'; readonly status: Status } & Place)
  | ({ readonly type: 'deregister' } & Place)
  | { readonly type: 'add-host'; readonly service: Service }
  | { readonly type: 'move-host'; readonly address: string }
  | { readonly type: 'host-dies' | 'host-returns' | 'remove-host' }
  | { readonly type: 'export'; readonly names: World['exports'] }
  | { readonly type: 'share' | 'list' | 'permit'; readonly names: readonly Service[] }
  | { readonly type: 'delete-peering'; readonly side: Side }
  | { readonly type: 'peer' | 'restart-leader' | 'stop-servers' | 'start-servers' }

export const hostAddresses = ['192.0.2.1', '192.0.2.2', '192.0.2.3'] as const

export const firstWorld: World = {
  instances: [],
  inCatalog: [],
  externalHost: undefined,
  halves: [],
  lastDeleted: undefined,
  exports: [],
  sharedNames: [],
  listedNames: [],
  permitted: ['web'],
  hasServers: true,
}

export const portOf = ({ side, service, number }: Omit<Instance, 'status'>): number =>
  (side === 'exporter' ? 9_000 : 1_000) + 10 * services.indexOf(service) + number

export const isLinked = ({ halves }: World): boolean => halves.length === 2

/** A name with local instances cannot become shared. One that is shared already stays so. Only a shared name can be listed. */
export function isRefused({ inCatalog, sharedNames }: World, operation: Operation): boolean {
  if (operation.type === 'list') return operation.names.some((name) => !sharedNames.includes(name))
  if (operation.type !== 'share') return false
  const added = operation.names.filter((name) => !sharedNames.includes(name))
  return inCatalog.some(({ side, service }) => side === 'importer' && added.includes(service))
}

export function apply(world: World, operation: Operation): World {
  const next = isRefused(world, operation) ? world : { ...world, ...changeOf(world, operation) }
  return next.hasServers ? { ...next, inCatalog: next.instances } : next
}

function changeOf(
  { instances, halves, listedNames, externalHost: host }: World,
  operation: Operation,
): Partial<World> {
  const without = (place: Place): Instance[] => instances.filter((each) => portOf(each) !== portOf(place))
  switch (operation.type) {
    case 'register':
    case 'report':
      return { instances: [...without(operation), operation] }
    case 'deregister':
      return { instances: without(operation) }
    case 'add-host':
      return { externalHost: { service: operation.service, isAlive: true, address: hostAddresses[0] } }
    case 'move-host':
      return { externalHost: host && { ...host, address: operation.address } }
    case 'host-dies':
    case 'host-returns':
      return { externalHost: host && { ...host, isAlive: operation.type === 'host-returns' } }
    case 'remove-host':
      return { externalHost: undefined }
    case 'export':
      return { exports: operation.names }
    case 'share':
      return {
        sharedNames: operation.names,
        listedNames: listedNames.filter((name) => operation.names.includes(name)),
      }
    case 'list':
      return { listedNames: operation.names }
    case 'permit':
      return { permitted: operation.names }
    case 'peer':
      return { halves: ['exporter', 'importer'], lastDeleted: undefined }
    case 'delete-peering':
      return {
        halves: halves.filter((side) => side !== operation.side),
        lastDeleted: operation.side,
        ...(operation.side === 'exporter' ? { exports: [] } : { sharedNames: [], listedNames: [] }),
      }
    default:
      return { hasServers: operation.type !== 'stop-servers' }
  }
}

/** `peer` names the peer, `plain` does not, `list` is a list of services or checks, and `local` is an entry point that ignores shared names. */
export type Naming = 'peer' | 'plain' | 'list' | 'local'

export const meansPeer = ({ sharedNames }: World, service: Service, naming: Naming): boolean =>
  naming === 'peer' || (naming !== 'local' && sharedNames.includes(service))

/** Health plays no part in the choice of the side. Without servers, a host still knows its own instances. */
export function instancesOf(world: World, service: Service, naming: Naming): Instance[] {
  const of = (side: Side, all: readonly Instance[]): Instance[] =>
    all.filter((each) => each.side === side && each.service === service)
  if (!meansPeer(world, service, naming)) return of('importer', world.instances)
  if (naming === 'list' && !world.listedNames.includes(service)) return []
  const isExported = world.exports.includes(service) || world.exports.includes('*')
  return isLinked(world) && isExported ? of('exporter', [...world.inCatalog, ...onExternalHost(world)]) : []
}

function onExternalHost({ externalHost }: World): Instance[] {
  if (!externalHost) return []
  const { service, isAlive, address } = externalHost
  return [
    { side: 'exporter', service, number: 3, status: isAlive ? 'passing' : 'critical', hostAddress: address },
  ]
}
