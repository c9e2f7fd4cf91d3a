/** Streams of changes to keys and services. Consul only offers blocking queries. */
import { noteAllBelow, noteInstances } from '../../access/read-scopes.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { Authorizer, Permission } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { InstanceChange, KeyChange, ServiceChange } from '../../state/reader.ts'
import type { KvRecord, ServiceInstance } from '../../state/records.ts'
import type { Call } from '../call.ts'
import type { StreamEvent } from '../reading/event-stream.ts'
import { instanceFields } from '../filter/fields.ts'
import { filterOf } from '../filter/filter.ts'
import { follow } from '../reading/following.ts'
import { kvText } from '../../consul-json/kv.ts'
import { instanceJson } from '../../consul-json/instance.ts'
import { healthyInstancesWanted } from '../reading/narrowing.ts'
import { PassingChanges } from '../reading/passing-changes.ts'
import { requireArrival } from '../reading/peers.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { seesNode, seesNodes, seesService, visibleInstances } from '../reading/visibility.ts'
import { runSteps } from '../../base/steps.ts'
import { nameOf } from './catalog.ts'
import { refuseBadKey, requireKey } from './kv.ts'

export async function watchKeys(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { rest: key, query, rights } = call
  const recurse = query.has('recurse')
  refuseBadKey(context, key)
  if (recurse) noteAllBelow(rights.authorizer, 'key', key)
  else requireKey(key)
  const { state, namespace } = context.registry
  const list = state.kvList(key)
  const steps = recurse ? list.prepare?.() : undefined
  if (steps) await runSteps(steps)
  const present = (): Iterable<readonly KvRecord[]> => {
    if (recurse) return list.pages() ?? [list.run().value]
    const one = state.kv(key).run().value
    return one ? [[one]] : []
  }
  return follow<KeyChange>(context, call, {
    changes: state.keyChanges(key, { recurse }),
    hasEarlierValues: true,
    permission: permissionFor(key, { recurse, isListingRestricted: rights.isListingRestricted }),
    present: (viewer) =>
      eventsOf(rowsOf(present()), (record) =>
        seesKey(record.key, viewer) ? naming(namespace, putEvent(record)) : undefined,
      ),
    event: (change, viewer) =>
      seesKey(change.key, viewer) ? naming(namespace, keyEvent(change)) : undefined,
  })
}

function naming(namespace: string, event: StreamEvent): StreamEvent {
  return namespace === defaultNamespace
    ? event
    : { ...event, data: `${event.data.slice(0, -1)},"Namespace":"${namespace}"}` }
}

/** The same permission as for reading. */
function permissionFor(
  name: string,
  { recurse, isListingRestricted }: { readonly recurse: boolean; readonly isListingRestricted: boolean },
): Permission | undefined {
  if (!recurse) return { resource: 'key', access: 'read', name }
  return isListingRestricted ? { resource: 'key', access: 'list', name } : undefined
}

const seesKey = (key: string, viewer: Authorizer | undefined): boolean =>
  viewer?.allows('key', 'read', key) ?? true

/** All followers of a key receive a change right after each other, so its text is created once. */
const keyEvent = onceInARow(({ key, before, after, index }: KeyChange): StreamEvent => {
  if (after) return putEvent(after, before)
  const data = `{"Key":${JSON.stringify(key)},"ModifyIndex":${index},"Previous":${textOf(before)}}`
  return { name: 'delete', data }
})

function onceInARow<Given, Made>(make: (given: Given) => Made): (given: Given) => Made {
  let last: { readonly given: Given; readonly made: Made } | undefined
  return (given) => {
    if (last?.given !== given) last = { given, made: make(given) }
    return last.made
  }
}

const textOf = (record: KvRecord | undefined): string => (record ? kvText(record) : 'null')

/** The usual record, together with the previous version. */
function putEvent(record: KvRecord, before?: KvRecord): StreamEvent {
  return { name: 'put', data: `${kvText(record).slice(0, -1)},"Previous":${textOf(before)}}` }
}

export async function watchInstances(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteInstances(call.rights.authorizer, nameOf(call, 'service name'))
  const { state, datacenter, namespace } = context.registry
  const service = nameOf(call, 'service name')
  const wanted = healthyInstancesWanted(call.query)
  const filter = filterOf(call.query, instanceFields)
  /** Undefined if the caller's filter does not match the instance. */
  const jsonOf = (instance: ServiceInstance): object | undefined => {
    const json = wanted.keep(instance)
      ? instanceJson(instance, datacenter, wanted.protectedAs, namespace)
      : undefined
    return json && filter.keep(json) ? json : undefined
  }
  const isShown = (instance: ServiceInstance, viewer: Authorizer | undefined): boolean =>
    !viewer || visibleInstances.isShown(instance, viewer)
  const query = state.discovered(service)
  const all = state.instanceChanges(service)
  const passing =
    wanted.isPassingOnly &&
    new PassingChanges(all, (instances) => {
      filter.renew()
      return instances.filter((each) => isShown(each, call.rights.authorizer) && jsonOf(each))
    })
  const changes = passing ?? all
  const put = (instance: ServiceInstance): StreamEvent | undefined => {
    const json = passing?.leavesOut(instance) ? undefined : jsonOf(instance)
    return json && { name: 'put', data: JSON.stringify(json) }
  }
  await runSteps(query.prepare?.() ?? [])
  return follow<InstanceChange>(context, call, {
    changes,
    requireKnown: () => void requireArrival(query),
    present(viewer) {
      const instances = changes.present()
      filter.renew()
      return eventsOf(instances, (instance) => (isShown(instance, viewer) ? put(instance) : undefined))
    },
    event: ({ after, node, id, service: name }, viewer) => {
      filter.renew()
      if (viewer && !(seesNode(viewer, node) && seesService(viewer, name))) return undefined
      const gone = { Node: node, ServiceID: id, ServiceName: name }
      return (after && put(after)) ?? { name: 'delete', data: JSON.stringify(gone) }
    },
  })
}

export function watchServices(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteInstances(call.rights.authorizer)
  const { state } = context.registry
  const put = (name: string, tags: readonly string[]): StreamEvent => {
    return { name: 'put', data: JSON.stringify({ Name: name, Tags: tags }) }
  }
  /** Tags of the instances that the caller may see; undefined if there are none. */
  const shownTags = (
    name: string,
    all: readonly string[],
    viewer: Authorizer,
  ): readonly string[] | undefined => {
    if (!seesService(viewer, name)) return undefined
    if (seesNodes(viewer)) return all
    const hidden = new Set(all)
    let isShown = false
    for (const instance of state.discovered(name).run().value) {
      if (instance.service.name !== name || !visibleInstances.isShown(instance, viewer)) continue
      isShown = true
      for (const tag of instance.service.tags) hidden.delete(tag)
      if (hidden.size === 0) return all
    }
    return isShown ? all.filter((tag) => !hidden.has(tag)) : undefined
  }
  const changes = state.discoveredLists.serviceChanges()
  return follow<ServiceChange>(context, call, {
    changes,
    present: (viewer) =>
      eventsOf([...changes.present()], ([name, all]) => {
        const tags = viewer ? shownTags(name, all, viewer) : all
        return tags && put(name, tags)
      }),
    event({ service, tags: all }, viewer) {
      if (viewer && !seesService(viewer, service)) return undefined
      const tags = all && viewer ? shownTags(service, all, viewer) : all
      return tags ? put(service, tags) : { name: 'delete', data: JSON.stringify({ Name: service }) }
    },
  })
}

function* rowsOf<Row>(pages: Iterable<readonly Row[]>): Generator<Row> {
  for (const page of pages) yield* page
}

/** Created one by one as they are read, because there may be many. */
function* eventsOf<Row>(
  rows: Iterable<Row>,
  eventOf: (row: Row) => StreamEvent | undefined,
): Generator<StreamEvent | undefined> {
  for (const row of rows) yield eventOf(row)
}
