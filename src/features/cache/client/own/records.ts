/** Applies the agent's registrations to each kind of entry that holds records. Pure. */
import { compareText } from '../../../../base/order.ts'
import { isMaintenanceId } from '../../../../domain/check-ids.ts'
import { worstStatus } from '../../../../domain/traffic.ts'
import type { Instance } from '../../../../state/catalog/host.ts'
import type {
  CheckRecord,
  ListedCheck,
  NodeRecord,
  ServiceInstance,
  ServiceRecord,
} from '../../../../state/records.ts'
import { foldCase } from '../../../../state/topics.ts'
import { keepsTags, withKeptFields, type KeptField, type KeptFields } from './kept-fields.ts'
import { withOwnRows, type Own, type RowKey, type RowForm } from './rows.ts'

const placeOf = (node: string, id = '', serviceName = ''): RowKey => ({
  node,
  id,
  serviceId: id,
  serviceName,
})

const isInMaintenance = (checks: readonly Pick<CheckRecord, 'id'>[]): boolean =>
  checks.some(({ id }) => isMaintenanceId(id))

const hasNoWeight = ({ weights }: Pick<ServiceRecord, 'weights'>): boolean => weights.passing === 0

/** The part of a cached instance that matters here. */
export interface CachedInstance extends Pick<ServiceInstance, 'protectedAs'> {
  readonly node: Pick<NodeRecord, 'name'>
  readonly service: Pick<ServiceRecord, 'id' | 'name' | 'address' | 'port' | KeptField | 'taggedAddresses'>
  readonly checks: readonly { readonly id: string; readonly status: string }[]
}

export const instanceForm: RowForm<CachedInstance> = {
  placeOf: ({ node, service }) => placeOf(node.name, service.id, service.name),
  isDrained: ({ service, checks }) => isInMaintenance(checks) || hasNoWeight(service),
}

export function instancesOn({ host }: Own): readonly Instance[] {
  return host.services().map(({ id }) => host.instance(id) as Instance)
}

/** Adds what only servers know: kept fields, the virtual address, and the protection of an instance that is still the same. */
export function withServerFacts(
  registered: ServiceInstance,
  cached: CachedInstance | undefined,
  kept: KeptFields,
): ServiceInstance {
  if (cached?.service.name !== registered.service.name) return registered
  const own = withService(registered, withKeptFields(registered.service, cached.service, kept))
  const { address, port, taggedAddresses } = own.service
  const virtual = cached.service.taggedAddresses?.['consul-virtual']
  const service = virtual
    ? { ...own.service, taggedAddresses: { ...taggedAddresses, 'consul-virtual': { ...virtual, port } } }
    : own.service
  const { protectedAs } = cached
  const isSame = cached.service.address === address && cached.service.port === port
  const isFailing = own.checks.some(({ status }) => status !== 'passing') && !isInMaintenance(own.checks)
  // Instances with warnings are kept even without protection, so having been kept does not imply a failure.
  const hasFailedSince = worstStatus(own.checks) === 'critical' && worstStatus(cached.checks) !== 'critical'
  return { ...own, service, ...(protectedAs && isSame && isFailing && !hasFailedSince && { protectedAs }) }
}

/** The checks of a service repeat its tags. */
function withService(instance: ServiceInstance, service: ServiceRecord): ServiceInstance {
  if (service === instance.service) return instance
  const checks = instance.checks.map((check) =>
    check.serviceId === service.id ? { ...check, serviceTags: service.tags } : check,
  )
  return { ...instance, service, checks }
}

/** `name` is case-folded, here and below. */
export function withOwnInstances(
  rows: readonly ServiceInstance[],
  own: Own,
  name: string,
): readonly ServiceInstance[] {
  return withOwnRows<ServiceInstance>(rows, own, instanceForm, (cached) =>
    instancesOn(own)
      .filter(({ service }) => foldCase(service.name) === name)
      .map(({ shown }) => withServerFacts(shown, cached.get(shown.service.id), own.kept)),
  )
}

const checkForm: RowForm<ListedCheck> = {
  // The node of an imported check may have the name of ours.
  placeOf: (check) => (check.peer ? { ...check, node: '' } : check),
  isDrained: ({ id }) => isMaintenanceId(id),
}

export function withOwnChecks(
  rows: readonly CheckRecord[],
  own: Own,
  isListed: (check: CheckRecord) => boolean,
): readonly CheckRecord[] {
  const { host, knowsOverrides } = own
  return withOwnRows(rows, own, checkForm, (cached) => {
    const isOverride = (check: CheckRecord): boolean =>
      isMaintenanceId(check.id) &&
      !host.check(check.id) &&
      (check.serviceId === '' || !!host.instance(check.serviceId))
    const kept = knowsOverrides ? [] : [...cached.values()].filter(isOverride)
    const withKeptTags = (check: CheckRecord): CheckRecord => {
      const old = cached.get(check.id)
      return old?.serviceId === check.serviceId && keepsTags(own.kept, check.serviceId)
        ? { ...check, serviceTags: old.serviceTags }
        : check
    }
    return [...host.shownChecks().filter(isListed).map(withKeptTags), ...kept].toSorted((a, b) =>
      compareText(a.id, b.id),
    )
  })
}

type NodeRow = NodeRecord | ServiceRecord

const nodeForm: RowForm<NodeRow> = {
  placeOf: (row) => ('node' in row ? placeOf(row.node, row.id, row.name) : placeOf(row.name)),
  isDrained: (row) => 'node' in row && hasNoWeight(row),
}

/** For the list of nodes, or with `hasServices` for the entry of the own node. */
export function withOwnNode(rows: readonly NodeRow[], own: Own, hasServices: boolean): readonly NodeRow[] {
  const { node, services } = own.host.shown
  return withOwnRows(rows, own, nodeForm, (cached) => [
    node,
    ...(hasServices ? services : []).map((service) =>
      withKeptFields(service, cached.get(service.id) as ServiceRecord | undefined, own.kept),
    ),
  ])
}

interface KnownServices {
  /** False for a shared name, whose local instances are hidden. */
  isLocal(name: string): boolean
  /** The instances of a name on all nodes, if they are known and differ from the catalog's. */
  changedInstances(name: string): readonly ServiceInstance[] | undefined
}

/** The list of services does not show which node has a name or a tag. */
export function withOwnTags(
  rows: readonly string[],
  own: Own,
  { isLocal, changedInstances }: KnownServices,
): readonly string[] {
  const listed = new Map(rows.map((row) => JSON.parse(row) as [string, readonly string[]]))
  const tags = new Map<string, Set<string>>()
  const add = ({ name, tags: more }: Pick<ServiceRecord, 'name' | 'tags'>): void =>
    void tags.set(name, new Set([...(tags.get(name) ?? []), ...more]))
  for (const [name, before] of listed) {
    const instances = changedInstances(name)
    if (!instances) add({ name, tags: before })
    for (const { service } of instances ?? []) add(service)
  }
  for (const service of own.seesNode ? own.host.shown.services : []) {
    if (!isLocal(service.name)) continue
    if (keepsTags(own.kept, service.id) && tags.has(service.name)) continue
    if (!own.isRefused(service.id) && (listed.has(service.name) || own.seesService(service.name)))
      add(service)
  }
  const names = [...tags.keys()].toSorted()
  const after = names.map((name) => JSON.stringify([name, [...(tags.get(name) ?? [])].toSorted()]))
  return after.length === rows.length && after.every((row, at) => row === rows[at]) ? rows : after
}
