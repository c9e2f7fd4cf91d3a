/** Runs on every server: the agent's read endpoints show cluster services alongside this server's own services. */
import { withNamespace } from '../../consul-json/namespace.ts'
import type { AgentContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { callerOf } from '../../api/caller-address.ts'
import { agentServiceFields, checkFields } from '../../api/filter/fields.ts'
import { filterOf } from '../../api/filter/filter.ts'
import { agentRoutes } from '../../api/routing/agent-routes.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import * as checks from '../../api/v1/agent-checks.ts'
import * as health from '../../api/v1/agent-health.ts'
import * as services from '../../api/v1/agent-services.ts'
import { failure } from '../../base/failure.ts'
import { forEachInSteps, runSteps, type Steps } from '../../base/steps.ts'
import { agentCheckJson } from '../../consul-json/check.ts'
import { agentServiceJson } from '../../consul-json/service.ts'
import type { AddressGuard, ServiceOwner } from '../../ports/local-services.ts'
import type { RegistryReader } from '../../ports/registry.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { ServiceRecord } from '../../state/records.ts'
import { reach, refusalOf, type Target } from './claims.ts'
import { checksOf } from './instances.ts'
import { instanceOf, instanceTable, type View } from './tables.ts'
import { isClustersCaller } from './targets.ts'

export interface ReadParts {
  readonly registry: RegistryReader
  readonly view: View
  readonly isOwn: AddressGuard
  /** For reads only. */
  readonly owner: ServiceOwner
}

type Read = (parts: ReadParts, core: AgentContext, call: Call) => Promise<ApiReply>

const reads = new Map<unknown, Read>([
  [services.list, listServices],
  [services.read, readService],
  [checks.list, listChecks],
  [health.readById, readHealthById],
  [health.readByName, readHealthByName],
])

export function agentReads(parts: ReadParts, core: AgentContext): readonly BoundRoute[] {
  return agentRoutes.flatMap((route): BoundRoute[] => {
    const read = reads.get(route.handler)
    return read ? [[route, (call) => read(parts, core, call)]] : []
  })
}

/**
 * Waits until this server has caught up with the leader. The agent's routes also work without a leader, so it then responds
 * from local state, but only if `isKnown`: stale state cannot prove that something does not exist.
 */
async function catchUp(registry: RegistryReader, { rights }: Call, isKnown: () => boolean): Promise<void> {
  const canDoWithout = (): boolean => registry.isCaughtUp() && isKnown()
  if (!registry.contact().knownLeader && canDoWithout()) return
  try {
    await registry.readBarrier('default')
  } catch (error) {
    if (!canDoWithout()) throw error
  }
  await rights.renew()
}

async function findInstance(
  parts: ReadParts,
  core: AgentContext,
  call: Call,
): Promise<ServiceRecord | undefined> {
  const { registry, view } = parts
  const { rest: id, request, rights } = call
  const target: Target = { kind: 'service', id, use: 'read' }
  const isOwn = core.local.services().has(id)
  if (id === '' || (isOwn && !isClustersCaller(parts, target, request))) return undefined
  await catchUp(registry, call, () => instanceOf(view, id) !== undefined)
  const outcome = reach(view, target, callerOf(request), (name) => rights.allows('service', 'read', name))
  if (outcome.is !== 'found') throw refusalOf(target, outcome)
  if (isOwn && outcome.host === undefined)
    throw failure('api.not-found', { reason: `unknown service ID: ${id}` })
  return instanceOf(view, id)
}

async function readService(parts: ReadParts, core: AgentContext, call: Call): Promise<ApiReply> {
  const instance = await findInstance(parts, core, call)
  return services.read(instance ? { ...core, local: parts.owner } : core, call)
}

function healthOf({ view, registry }: ReadParts, instance: ServiceRecord): health.Health {
  const self = { nodeName: instance.node, datacenter: registry.datacenter }
  return health.healthOf(self, instance, checksOf(view, instance), registry.namespace)
}

async function readHealthById(parts: ReadParts, core: AgentContext, call: Call): Promise<ApiReply> {
  const instance = await findInstance(parts, core, call)
  if (!instance) return health.readById(core, call)
  call.rights.require('service', 'read', instance.name)
  return health.healthReply(call, healthOf(parts, instance))
}

async function readHealthByName(parts: ReadParts, core: AgentContext, call: Call): Promise<ApiReply> {
  const { registry, view } = parts
  const { rest: name } = call
  const find = (): readonly ServiceRecord[] =>
    registry.state
      .instances(name)
      .run()
      .value.flatMap(({ service }) => {
        const instance = instanceOf(view, service.id)
        return instance?.node === service.node && instance.name === name ? instance : []
      })
  const isOwn = [...core.local.services().values()].some((service) => service.name === name)
  await catchUp(registry, call, () => isOwn || find().length > 0)
  const others: health.Health[] = []
  await forEachInSteps(find(), (instance) => others.push(healthOf(parts, instance)))
  return health.readByName(core, call, others)
}

function listServices(parts: ReadParts, core: AgentContext, call: Call): Promise<ApiReply> {
  const { keep } = filterOf(call.query, agentServiceFields)
  return extendList(parts, call, {
    own: () => services.list(core, call),
    entriesOf: (instance) => [[instance.id, agentServiceJson(instance, parts.registry.datacenter)]],
    keep,
  })
}

/**
 * Each new worker of the SDK sends this filter every second for a minute. If it were applied to the checks of all
 * instances, one deployment could occupy a server.
 */
const maintenanceFilter = /^CheckID == "_service_maintenance:([^"\\]+)"$/

function listChecks(parts: ReadParts, core: AgentContext, call: Call): Promise<ApiReply> {
  const { keep } = filterOf(call.query, checkFields)
  return extendList(parts, call, {
    own: () => checks.list(core, call),
    onlyInstance: maintenanceFilter.exec(call.query.first('filter') ?? '')?.[1],
    entriesOf: (instance) =>
      checksOf(parts.view, instance).map((check) => [check.id, agentCheckJson(check, check.node, instance)]),
    keep,
  })
}

interface List {
  readonly own: () => Promise<ApiReply>
  /** The ID of the only instance whose entries can match. */
  readonly onlyInstance?: string | undefined
  readonly entriesOf: (instance: ServiceRecord) => readonly (readonly [id: string, json: object])[]
  readonly keep: (json: object) => boolean
}

/** Merges cluster entries into the agent's JSON response. If an ID occurs in both, the server's own entry wins. */
async function extendList({ registry, view }: ReadParts, call: Call, list: List): Promise<ApiReply> {
  const { rights } = call
  await catchUp(registry, call, () => true)
  const reply = await list.own()
  const own = new Map(Object.entries(JSON.parse(reply.body.toString()) as object))
  const pieces: Buffer[] = []
  const add = (id: string, json: unknown): void => {
    pieces.push(Buffer.from(`${pieces.length > 0 ? ',' : ''}${JSON.stringify(id)}:${JSON.stringify(json)}`))
  }
  for (const [id, json] of own) add(id, json)
  let isPartial = false
  const rows = list.onlyInstance ? [{ id: list.onlyInstance }] : view.rows(instanceTable).all()
  const addOthers = function* (): Steps<void> {
    for (const row of rows) {
      const instance = instanceOf(view, row.id)
      const isShown = instance && rights.allows('service', 'read', instance.name)
      isPartial ||= isShown === false
      for (const [id, json] of isShown ? list.entriesOf(instance) : []) {
        if (!own.has(id) && list.keep(json)) add(id, withNamespace(json, call.request.namespace))
        yield
      }
      yield
    }
  }
  await runSteps(addOthers(), rows.length)
  const headers = { ...reply.headers, ...(isPartial ? rights.omissionHeader : {}) }
  return { ...reply, headers, body: Buffer.concat([Buffer.from('{'), ...pieces, Buffer.from('}')]) }
}
