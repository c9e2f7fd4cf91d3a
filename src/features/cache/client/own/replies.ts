/** Applies the agent's registrations to a list of instances that the cache only has as text. Pure. */
import { withNamespace } from '../../../../consul-json/namespace.ts'
import { instanceFields, serviceNodeFields } from '../../../../api/filter/fields.ts'
import { filterOf } from '../../../../api/filter/filter.ts'
import type { QueryString } from '../../../../api/query-string.ts'
import { healthyInstancesWanted, instancesWanted } from '../../../../api/reading/narrowing.ts'
import { leftOutOf } from '../../../../api/reading/withdrawn-instances.ts'
import { realStatus } from '../../../../domain/protected-status.ts'
import { instanceJson, markedWeights, serviceNodeJson } from '../../../../consul-json/instance.ts'
import type { InstanceList } from '../../../../ports/route.ts'
import { serviceFields } from '../../../../records/service.ts'
import { meshNameOf, withDestination } from '../../../../state/catalog/mesh-index.ts'
import type { CheckStatus, ServiceInstance } from '../../../../state/records.ts'
import { foldCase } from '../../../../state/topics.ts'
import { instanceForm, instancesOn, withServerFacts, type CachedInstance } from './records.ts'
import { withOwnRows, type Own } from './rows.ts'

export interface ListRead {
  readonly list: InstanceList
  readonly service: string
  readonly query: QueryString
  readonly datacenter: string
  readonly namespace: string
}

/** Each row is the JSON of one instance. */
export function withOwnTexts(rows: readonly string[], own: Own, read: ListRead): readonly string[] {
  const { list, query } = read
  const name = foldCase(read.service)
  const parse = list.hasChecks ? parseHealthRow : parseCatalogRow
  const near = query.first('near')
  const isNearest = foldCase(near ?? '') === foldCase(own.host.record.name)
  const form = {
    placeOf: (row: string) => instanceForm.placeOf(parse(row)),
    isDrained: (row: string) => instanceForm.isDrained(parse(row)),
    precedes: near ? (): boolean => isNearest : undefined,
  }
  const isNarrowed = !!query.first('tag') || !!query.first('filter')
  const encode = encoderOf(read)
  const merged = withOwnRows(rows, own, form, (cached) =>
    instancesOn(own).flatMap((instance) => {
      const { service } = instance
      const old = cached.get(service.id)
      // Only servers know which gateways stand in for a service.
      const isListed =
        list.of === 'service'
          ? foldCase(service.name) === name
          : (list.of === 'mesh' && foldCase(meshNameOf(service) ?? '') === name) ||
            (old !== undefined && service.kind.endsWith('-gateway'))
      // The parameters may have left it out for a value that only the catalog has.
      if (!isListed || (old === undefined && isNarrowed && own.kept.has(service.id))) return []
      const shown = list.of === 'service' ? instance.shown : withDestination(instance, false)
      return encode(withServerFacts(shown, old === undefined ? undefined : parse(old), own.kept)) ?? []
    }),
  )
  const isPassingOnly = list.hasChecks && healthyInstancesWanted(query).isPassingOnly
  return merged !== rows && isPassingOnly ? withoutWithdrawn(merged) : merged
}

/** Otherwise an instance with weight 0, which the server has left out, would return with the registrations. */
function withoutWithdrawn(rows: readonly string[]): readonly string[] {
  const instances = rows.map(parseHealthRow)
  const isLeftOut = leftOutOf(instances)
  return rows.filter((_, at) => !isLeftOut(instances[at] as CachedInstance))
}

/** The function returns undefined for an instance that the parameters leave out. */
function encoderOf({
  list,
  query,
  datacenter,
  namespace,
}: ListRead): (instance: ServiceInstance) => string | undefined {
  const health = list.hasChecks ? healthyInstancesWanted(query) : undefined
  const { keep } = health ?? instancesWanted(query)
  const filter = filterOf(query, health ? instanceFields : serviceNodeFields)
  return (instance) => {
    if (!keep(instance)) return undefined
    const json = health
      ? instanceJson(instance, datacenter, health.protectedAs, namespace)
      : withNamespace(serviceNodeJson(instance, datacenter), namespace)
    return filter.keep(json) ? JSON.stringify(json) : undefined
  }
}

type Json = Readonly<Record<string, unknown>>

interface HealthRow {
  readonly Node: { readonly Node: string }
  readonly Service: Json
  readonly Checks: readonly { readonly CheckID: string; readonly Status: CheckStatus }[]
  readonly Protected?: boolean
  readonly WeightsOverridden?: boolean
}

function parseHealthRow(row: string): CachedInstance {
  const json = JSON.parse(row) as HealthRow
  const { Node, Service, Checks, Protected } = json
  const service = serviceIn(Service, '', Service['Service'])
  const shown = (status: CheckStatus): boolean => Checks.some(({ Status }) => Status === status)
  return {
    node: { name: Node.Node },
    service: { ...service, weights: markedWeights(service.weights, json) },
    checks: Checks.map((check) => ({ id: check.CheckID, status: realStatus(check, Protected === true) })),
    ...(Protected && { protectedAs: (['critical', 'warning'] as const).find(shown) ?? 'passing' }),
  }
}

function parseCatalogRow(row: string): CachedInstance {
  const json = JSON.parse(row) as Json
  return {
    node: { name: json['Node'] as string },
    service: serviceIn(json, 'Service', json['ServiceName']),
    checks: [],
  }
}

function serviceIn(json: Json, prefix: string, name: unknown): CachedInstance['service'] {
  return {
    id: json[`${prefix}ID`] as string,
    name: name as string,
    address: json[`${prefix}Address`] as string,
    port: json[`${prefix}Port`] as number,
    tags: serviceFields.tags.type.fromJson(json[`${prefix}Tags`]),
    meta: serviceFields.meta.type.fromJson(json[`${prefix}Meta`]),
    weights: serviceFields.weights.type.fromJson(json[`${prefix}Weights`]),
    taggedAddresses: serviceFields.taggedAddresses.type.fromJson(json[`${prefix}TaggedAddresses`]),
  }
}
