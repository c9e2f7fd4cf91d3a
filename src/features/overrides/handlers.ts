/** Sets, lists and removes overrides. */
import type { Call } from '../../api/call.ts'
import { countMaxFor } from '../../api/count-limit.ts'
import { refuseForeign } from '../../api/reading/read-options.ts'
import { read, removeNothing, write, type RegistryContext } from '../../api/reading/registry-context.ts'
import type { Rights } from '../../api/rights.ts'
import { nodeNameIn } from '../../api/v1/catalog-rights.ts'
import { badRequest, failure } from '../../base/failure.ts'
import { encodeRows } from '../../consul-json/encode.ts'
import type { ApiReply } from '../../ports/request.ts'
import { authorFields } from '../../state/author.ts'
import type { OverlayTarget } from '../../state/catalog/overlay.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import { foldCase } from '../../state/topics.ts'
import { readOverrides, type OverrideRequest } from './body.ts'
import {
  describe,
  keyOf,
  override,
  partNames,
  parts,
  targetOf,
  type OverrideRecord,
  type Part,
} from './record.ts'
import { evictionsFor, isUrgent } from './fair-share.ts'
import { hasTag } from './selectors.ts'
import { changeOverrides, inPortions, overridesMax, overrideTable, type OverrideChange } from './table.ts'
import { sees, visibleOverrides } from './visibility.ts'

export { replayChange } from '../../api/reading/registry-context.ts'

export function listOverrides(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query, keep, form } = selectionOf(context.registry.state, call)
  return read(context, call, {
    query,
    form,
    visible: visibleOverrides,
    encode: (all) => encodeRows(all.filter(keep), (record) => JSON.stringify(override.toJson(record))),
  })
}

interface Selection {
  readonly query: Query<readonly OverrideRecord[]>
  readonly form: string
  keep(this: void, record: OverrideRecord): boolean
}

/** Selects overrides by `?node`, `?service`, `?service-id` and `?with-tag`. */
function selectionOf(state: StateReader, { query }: Call): Selection {
  const [node, service] = [foldCase(query.first('node') ?? ''), foldCase(query.first('service') ?? '')]
  const id = query.first('service-id') ?? ''
  const tag = foldCase(query.first('with-tag') ?? '')
  const table = state.table(overrideTable)
  return {
    query: node ? table.where('node', node) : service ? table.where('service', service) : table.all(),
    form: JSON.stringify([service, id, tag]),
    keep: ({ serviceName, serviceId, withTag, origins }) =>
      (service === '' || foldCase(serviceName) === service) &&
      (id === '' || serviceId === id) &&
      (tag === '' || (withTag ?? origins[partNames.weights]?.withTag) === tag),
  }
}

export async function setOverride(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const requests = readOverrides(call.request.body)
  await catchUp(context, call)
  const setAt = registry.nowMs()
  const author = authorFields(call.rights.author)
  const own = requests.map((request): OverrideChange => {
    const { parts, reason, ttlMs, selectedBy } = request
    const origin = { ...author, reason, setAt, ...(ttlMs > 0 && { expiresAt: setAt + Math.round(ttlMs) }) }
    const target = writableTarget(registry.state, call.rights, request)
    const service = registry.state.catalog.shownService(target.node, target.serviceId)
    if (selectedBy !== '' && !(service && hasTag(service, selectedBy)))
      throw badRequest(
        `${describe(request)} does not have the tag ${JSON.stringify(selectedBy)}; leave WithTag out`,
      )
    return {
      ...target,
      set: { parts, origin, ...(selectedBy !== '' && { withTag: selectedBy }) },
    }
  })
  const changes = [...own, ...selectorsOf(own)]
  for (const command of inPortions(evictionsFor(registry.state, changes))) {
    await registry.write(command)
    context.log.warn('removed overrides of absent instances to make room', { count: command.changes.length })
  }
  const count = registry.state.table(overrideTable).rows().size + changes.length
  const countMax = countMaxFor(overridesMax, call.rights, {
    count,
    isUrgent: () => isUrgent(registry.state, changes),
  })
  return write(context, call.request, changeOverrides(changes, countMax), call.rights.author)
}

/** One for each service and tag, with the weights of its last change. */
function selectorsOf(changes: readonly OverrideChange[]): readonly OverrideChange[] {
  const selectors = changes.flatMap(({ serviceName, set }): OverrideChange | [] => {
    if (set?.withTag === undefined || !set.parts.weights) return []
    const {
      withTag,
      origin,
      parts: { weights },
    } = set
    return { node: '', serviceId: '', serviceName, withTag, set: { parts: { weights }, origin } }
  })
  return [...new Map(selectors.map((each) => [keyOf(each), each])).values()]
}

/** A new leader must not treat an instance as absent just because it has not applied the registration yet. */
async function catchUp({ registry }: RegistryContext, { rights, request }: Call): Promise<void> {
  refuseForeign(request, registry.datacenter)
  await registry.readBarrier('default')
  if (rights.areOutdated) await rights.renew()
}

/** An instance that the caller may not see gives the same error as one that does not exist. */
function writableTarget(state: StateReader, rights: Rights, request: OverrideRequest): OverlayTarget {
  const { serviceId } = request
  const node = nodeNameIn(state, request.node)
  const target = { node, serviceId, serviceName: state.catalog.service(node, serviceId)?.name ?? '' }
  const exists = serviceId === '' ? state.catalog.nodeRecord(node) !== undefined : target.serviceName !== ''
  if (serviceId === '') rights.require('node', 'write', node)
  if (exists && mayWrite(rights, target)) return target
  refuseUnwritable(rights, node, exists ? [target] : [])
  const orHidden = rights.authorizer && serviceId !== '' ? ', or the token may not read it' : ''
  throw failure('api.not-found', {
    reason: `the catalog has no ${describe(request)}${orHidden}; /v1/catalog/${serviceId === '' ? 'nodes' : 'node/NAME'} lists what is available`,
  })
}

function mayWrite(rights: Rights, { node, serviceName }: OverlayTarget): boolean {
  return serviceName === ''
    ? rights.allows('node', 'write', node)
    : rights.allows('service', 'write', serviceName)
}

/** Throws `access.denied`, unless the caller may read the node and sees none of these instances. */
function refuseUnwritable(rights: Rights, node: string, targets: readonly OverlayTarget[]): void {
  const { authorizer } = rights
  rights.require('node', 'read', node)
  const seen = authorizer && targets.find((target) => sees(authorizer, target))
  if (seen) throw rights.refusal('service', 'write', seen.serviceName)
}

/** Returns `false` if there was nothing to remove. */
export async function removeOverride(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const remove = partsOf(call)
  await catchUp(context, call)
  const named = removable(registry.state, call)
  const found = named.filter((record) => remove.some((part) => part in record))
  const drained = named.find(({ hostMaintenance }) => hostMaintenance !== undefined)
  if (drained && found.length === 0 && remove.includes('maintenance')) {
    throw failure('api.bad-request', {
      reason: `${describe(drained)} is drained as a whole host; remove that override in the namespace default`,
    })
  }
  const commands = inPortions(found.map((record) => ({ ...targetOf(record), remove })))
  const last = commands.at(-1)
  if (!last) return removeNothing(context, call.request)
  for (const command of commands.slice(0, -1)) await registry.write(command, call.rights.author)
  return write(context, call.request, last, call.rights.author)
}

function removable(state: StateReader, call: Call): readonly OverrideRecord[] {
  const { query, rights } = call
  const [node = '', service = '', id = ''] = ['node', 'service', 'service-id'].map(
    (name) => query.first(name) ?? '',
  )
  // A script with an unset variable must not remove more than it names.
  const isEmpty = (name: string): boolean => query.has(name) && !query.first(name)
  if ((node === '' && service === '') || ['node', 'service', 'service-id', 'with-tag'].some(isEmpty)) {
    throw failure('api.bad-request', {
      reason:
        'name what to remove: ?node=NAME, ?node=NAME&service-id=ID, or ?service=NAME for all its instances',
    })
  }
  const selection = selectionOf(state, call)
  const found = selection.query.run().value.filter(selection.keep)
  if (service !== '') rights.require('service', 'write', service)
  else if (id === '') rights.require('node', 'write', nodeNameIn(state, node))
  const named = service === '' ? found.filter(({ serviceId }) => serviceId === id) : found
  const writable = named.filter((record) => mayWrite(rights, record))
  if (writable.length === 0 && node !== '') refuseUnwritable(rights, nodeNameIn(state, node), named)
  return writable
}

function partsOf({ query }: Call): readonly Part[] {
  const named = query.all('part').flatMap((value) => value.split(','))
  if (named.length === 0) return parts
  return named.map((name) => {
    const part = parts.find((each) => each === name.toLowerCase())
    if (part) return part
    throw failure('api.bad-request', {
      reason: `?part=${JSON.stringify(name)} is unknown; give one of ${parts.join(', ')}`,
    })
  })
}
