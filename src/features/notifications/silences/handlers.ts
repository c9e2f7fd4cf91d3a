/** Sets, lists and removes silences. */
import type { Call } from '../../../api/call.ts'
import { countMaxFor } from '../../../api/count-limit.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { read, removeNothing, write, type RegistryContext } from '../../../api/reading/registry-context.ts'
import {
  readsTokens,
  seesNode,
  seesNodes,
  seesService,
  type Visibility,
} from '../../../api/reading/visibility.ts'
import { withWarnings } from '../../../api/replies.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import { badRequest } from '../../../base/failure.ts'
import { namespaceFault } from '../../../domain/namespace.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeRows } from '../../../consul-json/encode.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { decodeBody, duration, each, object, text } from '../../../records/decode.ts'
import { authorFields } from '../../../state/author.ts'
import { changeTable } from '../../../state/schema/change-table.ts'
import { seesPeers } from '../conditions.ts'
import { hostSilences, withHostSilences, wokenByRoot, type ListedSilence } from './of-hosts.ts'
import {
  hasOneSubject,
  silence,
  silenceKey,
  silencesMax,
  silenceTable,
  subjectOf,
  type Silence,
  type Target,
} from './table.ts'

export { replayChange } from '../../../api/reading/registry-context.ts'

/** `?peer` would ask for the data of a peer. */
const parameters = ['service', 'node', 'peering']
const nameLengthMax = 512
const reasonLengthMax = 1_024
const ttlMs = { min: 1_000, max: 30 * 86_400_000 }

const visibleSilences: Visibility<readonly ListedSilence[]> = {
  isOpenTo: (authorizer) =>
    readsTokens(authorizer) &&
    seesNodes(authorizer) &&
    seesPeers(authorizer) &&
    authorizer.allowsAllBelow('service', 'read', ''),
  lacksRows: (all, part) => part.length < all.length,
  async partFor(all, authorizer) {
    const part = await filterInSteps(all, ({ service, node, peer }) => {
      if (peer) return seesPeers(authorizer)
      return service === '' ? seesNode(authorizer, node) : seesService(authorizer, service)
    })
    return readsTokens(authorizer) ? part : part.map((row) => ({ ...row, description: '' }))
  },
}

/** `root` is the state of `default`, and undefined within `default`. */
export function listSilences(
  context: RegistryContext,
  call: Call,
  root?: Registry['state'],
): Promise<ApiReply> {
  const { state } = context.registry
  const key = parameters.some((name) => call.query.has(name)) ? silenceKey(targetIn(call)) : ''
  const keep = (row: Silence): boolean => key === '' || silenceKey(row) === key
  const jsonOf = (row: ListedSilence): string =>
    JSON.stringify({ ...(silence.toJson(row) as object), IsOfHost: row.isOfHost })
  return read(root ? { ...context, blocking: wokenByRoot(context.blocking, root) } : context, call, {
    query: root ? withHostSilences(state, root) : state.table(silenceTable).all(),
    form: key,
    visible: visibleSilences,
    encode: (all) => encodeRows(all.filter(keep), jsonOf),
  })
}

const readBody = object({ ...each(text, 'Service', 'Node', 'Peer', 'Reason'), TTL: duration })

export async function setSilence(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const {
    Service: service,
    Node: node,
    Peer: peer,
    Reason: reason,
    TTL,
  } = decodeBody(call.request.body, readBody)
  const target = checked({ service, node, ...(peer && { peer }) }, 'Service, Node or Peer')
  if (reason.trim() === '')
    throw badRequest('a silence needs a Reason, which tells others why alerts are suppressed')
  if (reason.length > reasonLengthMax)
    throw badRequest(`Reason has ${reason.length} characters; shorten it to ${reasonLengthMax}`)
  if (TTL < ttlMs.min || TTL > ttlMs.max)
    throw badRequest(`TTL is ${formatDurationMs(TTL)}; use a duration from "1s" to "720h", such as "2h"`)
  await authorize(context, call, target)
  const rows = registry.state.table(silenceTable).rows()
  const count = rows.size + 1
  const countMax = countMaxFor(silencesMax, call.rights, { count, isUrgent: () => false })
  if (count > countMax && !rows.get(silenceKey(target)))
    throw badRequest(`there are ${rows.size} silences, and at most ${countMax} are allowed; remove some`)
  const setAt = Math.floor(registry.nowMs())
  const put = {
    ...target,
    reason,
    setAt,
    expiresAt: setAt + Math.round(TTL),
    ...authorFields(call.rights.author),
  }
  const reply = await write(context, call.request, changeTable(silenceTable, [{ put }]))
  return withWarnings(reply, prefixWarnings(context, target))
}

/** Alerts write `prod/cart`, so people copy that. A name may have a slash and may be registered later, so it is not refused. */
function prefixWarnings({ registry: { state } }: RegistryContext, target: Target): readonly string[] {
  const [kind, given] = subjectOf(target)
  const [, namespace = '', name] = /^([^/]+)\/(.+)$/.exec(given) ?? []
  const exists =
    kind === 'node'
      ? state.catalog.nodeRecord(given) !== undefined
      : kind === 'service' && state.remembersService(given)
  if (exists || namespaceFault(namespace)) return []
  return [
    `no ${kind} is called ${JSON.stringify(given)}, so this silences nothing; for one in a namespace, use -namespace=${namespace} -${kind}=${name}, or ?ns=${namespace} in the API`,
  ]
}

/** Returns `false` if there was nothing to remove. */
export async function removeSilence(
  context: RegistryContext,
  call: Call,
  root?: Registry['state'],
): Promise<ApiReply> {
  const target = targetIn(call)
  await authorize(context, call, target)
  const key = silenceKey(target)
  const { state } = context.registry
  if (state.table(silenceTable).rows().get(key))
    return write(context, call.request, changeTable(silenceTable, [{ delete: key }]))
  if (root && hostSilences(state, root).some((row) => silenceKey(row) === key))
    throw badRequest(
      `${JSON.stringify(target.node)} is silenced as a whole host; remove that silence in the namespace default`,
    )
  return removeNothing(context, call.request)
}

/** Anyone who may put something into maintenance may also silence it. So may operators, who are on call for everything. */
async function authorize({ registry }: RegistryContext, call: Call, target: Target): Promise<void> {
  const { rights, request } = call
  refuseForeign(request, registry.datacenter)
  await registry.readBarrier('default')
  if (rights.areOutdated) await rights.renew()
  const [kind, subject] = subjectOf(target)
  const [resource, name] = kind === 'peer' ? (['peering', ''] as const) : [kind, subject]
  if (!rights.allows(resource, 'write', name) && !rights.allows('operator', 'write'))
    throw rights.refusal(resource, 'write', name)
}

function targetIn({ query }: Call): Target {
  const [service = '', node = '', peer = ''] = parameters.map((name) => query.first(name))
  return checked({ service, node, peer }, '?service, ?node or ?peering')
}

function checked(target: Target, fields: string): Target {
  if (!hasOneSubject(target))
    throw badRequest(`a silence applies to one service, node or peer; specify either ${fields}`)
  const [kind, name] = subjectOf(target)
  if (name.length > nameLengthMax)
    throw badRequest(`the name has ${name.length} characters, and may have ${nameLengthMax}`)
  if (name === '*') throw badRequest(`silences do not support wildcards; specify the name of a ${kind}`)
  return target
}
