/** Changes the lists of a peering, and deletes it. */
import type { Call } from '../../../api/call.ts'
import { doneReply, emptyReply, jsonReply } from '../../../api/replies.ts'
import { badRequest } from '../../../base/failure.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { decodeBody, object, optional } from '../../../records/decode.ts'
import { texts } from '../../../records/types.ts'
import { foldCase } from '../../../state/topics.ts'
import { peeringTable, type Peering, type PeeringPatch } from '../state/peerings.ts'
import type { PeeringContext } from './context.ts'
import { requireExporting, requireSharing } from './rights.ts'
import { currentPeering, notFound, storePeering } from './store.ts'

const namesMax = 4_096
const nameLengthMax = 256

const readLists = object({
  SharedNames: optional(texts.fromJson),
  ListedNames: optional(texts.fromJson),
  Exports: optional(texts.fromJson),
})

export async function setLists(context: PeeringContext, call: Call): Promise<ApiReply> {
  const name = call.rest
  const { SharedNames, ListedNames, Exports } = decodeBody(call.request.body, readLists)
  const cas = casOf(call)
  await currentPeering(context, call, name)
  const index = await storePeering(context, name, (before) => {
    if (!before) throw notFound(name)
    if (cas !== undefined && cas !== before.modifyIndex) return undefined
    const sharedNames = SharedNames && newSharedNames(context, call, before, SharedNames)
    const patch = {
      ...(sharedNames && { sharedNames }),
      ...(ListedNames && listingPatch(call, before, sharedNames ?? before.sharedNames, ListedNames)),
      ...(Exports && { exports: newExports(context, call, before, Exports) }),
    }
    return { verb: 'update', id: before.id, patch }
  })
  return index === undefined ? jsonReply(false) : doneReply(true, index)
}

function casOf({ query }: Call): number | undefined {
  const given = query.first('cas')
  if (given !== undefined && !/^\d+$/.test(given))
    throw badRequest(`cas ${JSON.stringify(given)} is invalid; use the ModifyIndex of the peering`)
  return given === undefined ? undefined : Number(given)
}

function requireNames(list: string, names: readonly string[]): void {
  if (names.length > namesMax) throw badRequest(`${list} has ${names.length} names; use at most ${namesMax}`)
  const wrong = names.find((name) => name === '' || name.length > nameLengthMax || /\p{Cc}/u.test(name))
  if (wrong !== undefined) {
    const remedy = `use service names of 1 to ${nameLengthMax} printable characters`
    throw badRequest(`${list}: ${JSON.stringify(wrong.slice(0, 80))} is invalid; ${remedy}`)
  }
}

function newSharedNames(
  { registry }: PeeringContext,
  { rights }: Call,
  before: Peering,
  given: readonly string[],
): readonly string[] {
  requireNames('SharedNames', given)
  const old = new Set(before.sharedNames)
  const names = new Set(given.map(foldCase))
  requireSharing(rights, names.symmetricDifference(old))
  const owners = registry.state.table(peeringTable).rows()
  for (const name of names.difference(old)) {
    if (name === '*' || name === 'consul')
      throw badRequest(`"${name}" cannot be a shared name; name one service of the peer`)
    const [owner] = owners.where('shared', name)
    if (owner) throw badRequest(`${name} is a shared name of the peer ${owner.name}; remove it there first`)
    if (registry.state.instances(name).run().value.length > 0)
      throw badRequest(`${name} has local instances, which a shared name would hide; deregister them first`)
  }
  return [...names]
}

/** Empty if nothing changes. */
function listingPatch(
  { rights }: Call,
  before: Peering,
  sharedNames: readonly string[],
  given: readonly string[],
): Pick<PeeringPatch, 'listedNames'> {
  requireNames('ListedNames', given)
  const names = new Set(given.map(foldCase))
  const old = new Set(before.listedNames)
  // A client that removes a shared name may send the other lists back as it has read them.
  const [unshared] = names.difference(old).difference(new Set(sharedNames))
  if (unshared !== undefined)
    throw badRequest(
      `ListedNames: ${unshared} is not a shared name of ${before.name}; add it to SharedNames too`,
    )
  const changed = names.symmetricDifference(old)
  requireSharing(rights, changed)
  return changed.size > 0 ? { listedNames: [...names] } : {}
}

function newExports(
  { registry }: PeeringContext,
  { rights }: Call,
  before: Peering,
  given: readonly string[],
): readonly string[] {
  requireNames('Exports', given)
  const old = new Set(before.exports)
  const names = new Set(given)
  if (names.symmetricDifference(old).size > 0) rights.require('mesh', 'write')
  requireExporting(rights, registry.state, names.difference(old))
  return [...names]
}

export async function deletePeering(context: PeeringContext, call: Call): Promise<ApiReply> {
  const name = call.rest
  if (name === '') throw badRequest('Must specify a name to delete.')
  await currentPeering(context, call, name)
  const index = await storePeering(context, name, (before) => {
    if (before) requireSharing(call.rights, before.sharedNames)
    return before && { verb: 'delete', id: before.id }
  })
  return index === undefined ? emptyReply : { ...emptyReply, appliedIndex: index }
}
