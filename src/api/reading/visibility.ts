/** Decides which parts of a result callers may see. Each query names one of these, and `read` removes the rest. */
import { compareKeys } from '../../base/order.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { CatalogLists, ListQuery, NodeWithServices } from '../../state/reader.ts'
import type {
  CheckRecord,
  KvRecord,
  NodeCoordinate,
  NodeRecord,
  ServiceInstance,
  ServiceRecord,
  SessionRecord,
} from '../../state/records.ts'
import { fairSemaphore, filterInSteps, forEachInSteps, runSteps } from '../../base/steps.ts'

export interface Visibility<T> {
  /** Whether the caller may see every result of the query. Then rows need no check. */
  isOpenTo(authorizer: Authorizer): boolean
  /** The part of a result that the caller may see; the same object if that is everything. */
  partFor(value: T, authorizer: Authorizer): T | Promise<T>
  /** Whether a part lacks rows, and not only the secrets in them. If absent, every part does. */
  lacksRows?(value: T, part: T): boolean
}

/** For lists in which each row is visible or hidden by itself. */
export interface RowVisibility<Row> extends Visibility<readonly Row[]> {
  isShown(row: Row, authorizer: Authorizer): boolean
}

/** For data that is visible to anyone who may use the endpoint. */
export const visibleToAll: Visibility<never> = { isOpenTo: () => true, partFor: (value) => value }

function rows<Row>(
  isOpenTo: Visibility<unknown>['isOpenTo'],
  isShown: RowVisibility<Row>['isShown'],
): RowVisibility<Row> {
  return {
    isOpenTo,
    isShown,
    partFor: (all, authorizer) => filterInSteps(all, (row) => isShown(row, authorizer)),
  }
}

export const seesNode = (authorizer: Authorizer, node: string): boolean =>
  authorizer.allows('node', 'read', node)
/** Node checks have no service. */
export const seesService = (authorizer: Authorizer, service: string): boolean =>
  service === '' || authorizer.allows('service', 'read', service)
export const seesNodes = (authorizer: Authorizer): boolean => authorizer.allowsAllBelow('node', 'read', '')

/** For data that sums up all nodes, and so cannot be checked node by node, which trial mode otherwise relies on. */
export const seesNodeTotals = (authorizer: Authorizer): boolean => authorizer.isTrial ?? seesNodes(authorizer)
/** Whether the caller may see the whole catalog, as every service identity may. */
export const seesCatalog = (authorizer: Authorizer): boolean =>
  seesNodes(authorizer) && authorizer.allowsAllBelow('service', 'read', '')

export const visibleNodes = rows<NodeRecord>(seesNodes, ({ name }, authorizer) => seesNode(authorizer, name))

export const visibleCoordinates = rows<NodeCoordinate>(seesNodes, ({ node }, authorizer) =>
  seesNode(authorizer, node),
)

export const visibleInstances = rows<ServiceInstance>(
  seesCatalog,
  ({ node, service }, authorizer) => seesNode(authorizer, node.name) && seesService(authorizer, service.name),
)

export const visibleChecks = rows<CheckRecord>(
  seesCatalog,
  ({ node, serviceName }, authorizer) => seesNode(authorizer, node) && seesService(authorizer, serviceName),
)

export const visibleSessions = rows<SessionRecord>(
  (authorizer) => authorizer.allowsAllBelow('session', 'read', ''),
  ({ node }, authorizer) => authorizer.allows('session', 'read', node),
)

export const visibleSession: Visibility<SessionRecord | undefined> = {
  isOpenTo: visibleSessions.isOpenTo,
  partFor: (session, authorizer) =>
    session && visibleSessions.isShown(session, authorizer) ? session : undefined,
}

/** A node with its services and checks, without the services that the caller may not see, and their checks. */
interface NodeWithChecks extends NodeWithServices {
  readonly checks?: readonly CheckRecord[]
}

function visiblePlace<T extends NodeWithChecks>(place: T, authorizer: Authorizer): T | undefined {
  if (!seesNode(authorizer, place.node.name)) return undefined
  const services = place.services.filter(({ name }) => seesService(authorizer, name))
  const checks = place.checks?.filter(({ serviceName }) => seesService(authorizer, serviceName))
  const isWhole =
    services.length === place.services.length && (!checks || checks.length === place.checks?.length)
  return isWhole ? place : { ...place, services, ...(checks && { checks }) }
}

export function visibleOnNode<T extends NodeWithChecks>(): Visibility<T | undefined> {
  return {
    isOpenTo: seesCatalog,
    partFor: (place, authorizer) => place && visiblePlace(place, authorizer),
  }
}

export function visibleOnNodes<T extends NodeWithChecks>(): Visibility<readonly T[]> {
  return {
    isOpenTo: seesCatalog,
    async partFor(places, authorizer) {
      const shown: T[] = []
      let isWhole = true
      const look = (place: T): void => {
        const part = visiblePlace(place, authorizer)
        if (part) shown.push(part)
        isWhole &&= part === place
      }
      await forEachInSteps(places, look)
      return isWhole ? places : shown
    },
  }
}

export type Tags = ReadonlyMap<string, readonly string[]>

const inTurn = fairSemaphore()

/** The name of each service, with the tags of all instances on nodes that the caller may see. */
export function visibleTags(lists: CatalogLists): Visibility<Tags> {
  return {
    isOpenTo: seesCatalog,
    async partFor(tags, authorizer) {
      if (seesNodes(authorizer)) {
        const shown = [...tags].filter(([name]) => seesService(authorizer, name))
        return shown.length === tags.size ? tags : new Map(shown)
      }
      const all = lists.nodesWithServices().run().value
      return inTurn(authorizer.id, async () => {
        const places = await visibleOnNodes().partFor(all, authorizer)
        return places === all ? tags : tagsOn(places)
      })
    },
  }
}

/** The tags of the services that match, by name. Both are sorted, like all lists. */
export async function tagsOn(
  places: readonly NodeWithServices[],
  isWanted: (place: NodeWithServices, service: ServiceRecord) => boolean = () => true,
): Promise<Tags> {
  const found = new Map<string, Set<string>>()
  const steps = function* (): Generator<undefined> {
    for (const place of places) {
      for (const service of place.services) {
        yield
        if (!isWanted(place, service)) continue
        const tags = found.getOrInsertComputed(service.name, () => new Set())
        for (const tag of service.tags) tags.add(tag)
      }
    }
  }
  await runSteps(steps(), places.length)
  const byName = [...found].toSorted(compareKeys)
  return new Map(byName.map(([name, tags]) => [name, [...tags].toSorted()]))
}

const seesKey = (key: string, authorizer: Authorizer): boolean => authorizer.allows('key', 'read', key)
const seesKeysBelow =
  (prefix: string): Visibility<unknown>['isOpenTo'] =>
  (authorizer) =>
    authorizer.allowsAllBelow('key', 'read', prefix)

export function visibleRecordsBelow(prefix: string): RowVisibility<KvRecord> {
  return rows(seesKeysBelow(prefix), ({ key }, authorizer) => seesKey(key, authorizer))
}

export function visibleKeysBelow(prefix: string): RowVisibility<string> {
  return rows(seesKeysBelow(prefix), seesKey)
}

/** Trial mode would record this permission check as a write. */
const isWriterOf = (key: string, authorizer: Authorizer): boolean =>
  !authorizer.noteRead && authorizer.allows('key', 'write', key)

/** Authors reveal information about tokens, so they are visible only to callers who may write the key or read tokens. */
export const seesAuthorOf = (key: string, authorizer: Authorizer): boolean =>
  authorizer.allowsAllBelow('acl', 'read', '') || isWriterOf(key, authorizer)

/** For keys cut after a separator: keeps those that still represent a key that the caller may see. */
export function visibleFoldersBelow(
  prefix: string,
  separator: string,
  keys: ListQuery<string>,
): Visibility<readonly string[]> {
  return {
    isOpenTo: seesKeysBelow(prefix),
    async partFor(folders, authorizer) {
      const steps = keys.prepare?.()
      if (steps) await runSteps(steps)
      const shown = new Set<string>()
      const look = function* () {
        for (const page of keys.pages() ?? [keys.run().value]) {
          for (const key of page) {
            if (!seesKey(key, authorizer)) continue
            const at = key.indexOf(separator, prefix.length)
            shown.add(at < 0 ? key : key.slice(0, at + separator.length))
          }
          yield
        }
      }
      await runSteps(look())
      const part = folders.filter((folder) => shown.has(folder))
      return part.length === folders.length ? folders : part
    },
  }
}

/** Whether the caller may see who wrote something. It decides what is shown, so trial mode must not count it as a use. */
export function readsTokens(authorizer: Authorizer): boolean {
  return authorizer.allowsAllBelow('acl', 'read', '')
}
