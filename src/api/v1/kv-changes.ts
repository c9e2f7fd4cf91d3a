/** `/v1/kv-changes`: the writes and transactions that changed keys below a prefix. */
import { noteAllBelow } from '../../access/read-scopes.ts'
import { failure } from '../../base/failure.ts'
import { compareKeys } from '../../base/order.ts'
import { runSteps } from '../../base/steps.ts'
import { exactText } from '../../formats/exact-json.ts'
import { enclosed, encodeRows, type Encoded } from '../../consul-json/encode.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { ApiReply } from '../../ports/request.ts'
import { authorJson } from '../../state/author.ts'
import type { KeyEdit } from '../../state/reader.ts'
import {
  findChangeSet,
  newestChangeSets,
  type ChangeSet,
  type Gap,
} from '../../state/tables/key-change-sets.ts'
import type { Call } from '../call.ts'
import { readOptions, refuseForeign } from '../reading/read-options.ts'
import { freshness, type RegistryContext } from '../reading/registry-context.ts'
import { seesAuthorOf } from '../reading/visibility.ts'
import { encodedReply } from '../replies.ts'
import type { Rights } from '../rights.ts'
import { refuseBadKey } from './kv.ts'

/** Does not use `read`, which caches by index: versions are evicted without any change below the prefix. */
export async function listChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { rest: prefix, query, rights, request } = call
  const { mode, headers } = readOptions(call, context)
  const limit = wholeNumber('limit', query.first('limit'), 1_000) ?? 20
  const wanted = wholeNumber('change', query.first('change'), Number.MAX_SAFE_INTEGER)
  refuseForeign(request, registry.datacenter)
  refuseBadKey(context, prefix)
  await registry.readBarrier(mode)
  await rights.renew()
  noteAllBelow(rights.authorizer, 'key', prefix)
  if (wanted === undefined) rights.requireAllBelow('key', 'read', prefix)
  if (rights.isListingRestricted) rights.require('key', 'list', prefix)
  const { index, value: edits } = registry.state.kvEdits().run()
  const reply = (body: Encoded): Promise<ApiReply> =>
    encodedReply(request, body, { ...freshness(registry, index), ...headers })
  if (wanted === undefined)
    return reply(await encodeList(await runSteps(newestChangeSets(edits, prefix, limit)), rights))
  const { perKey } = registry.state.versionLimits
  const isReadable = (key: string): boolean => rights.allows('key', 'read', key)
  const found = await runSteps(findChangeSet(edits, { prefix, index: wanted, perKey, isReadable }))
  // A pipeline that may not read the secrets beside its keys must still be able to undo its own change. Any
  // other number is denied alike, so that it learns nothing about the changes of hidden keys.
  const isWhollyReadable = found && found.set.keys.size > 0 && found.set.keys.keys().every(isReadable)
  if (!isWhollyReadable) rights.requireAllBelow('key', 'read', prefix)
  // One change comes with its values, which mere readers must not get once they are replaced.
  for (const key of found?.set.keys.keys() ?? []) rights.require('key', 'write', key)
  return reply(found ? await encodeOne(found.set, found.gaps, rights) : Buffer.from('[]'))
}

async function encodeList(sets: readonly ChangeSet[], rights: Rights): Promise<Encoded> {
  return encodeRows(sets, (set) =>
    JSON.stringify({ ...headOf(set, rights), Keys: [...set.keys].sort(compareKeys).map(keyJson) }),
  )
}

async function encodeOne(set: ChangeSet, gaps: readonly Gap[], rights: Rights): Promise<Encoded> {
  const head = JSON.stringify({ ...headOf(set, rights), Complete: gaps.length === 0, Reasons: gaps })
  const keys = await encodeRows([...set.keys].sort(compareKeys), (row) =>
    exactText({ ...keyJson(row), Before: contentJson(row[1].before), After: contentJson(row[1].after) }),
  )
  return enclosed(`[${head.slice(0, -1)},"Keys":`, keys, '}]')
}

function headOf({ index, writtenAt, author, keys }: ChangeSet, { authorizer }: Rights): object {
  const seesAuthor = !authorizer || keys.keys().some((key) => seesAuthorOf(key, authorizer))
  return {
    Index: index,
    Time: timeOfSeconds(writtenAt),
    ...(author !== undefined && seesAuthor && { Author: authorJson(author) }),
  }
}

function keyJson([key, { before, after, wasHeld }]: readonly [
  string,
  Pick<KeyEdit, 'before' | 'after' | 'wasHeld'>,
]): object {
  return {
    Key: key,
    Kind: !after ? 'deleted' : before ? 'changed' : 'created',
    ...(wasHeld !== undefined && { WasHeld: wasHeld }),
  }
}

function contentJson(content: KeyEdit['before']): object | undefined {
  return content && { Flags: content.flags, Value: content.value?.toString('base64') ?? null }
}

function wholeNumber(name: string, text: string | undefined, max: number): number | undefined {
  if (text === undefined) return undefined
  if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text)
  throw failure('api.bad-request', {
    reason: `invalid ${name} ${JSON.stringify(text)}; use a whole number from 1 to ${max}`,
  })
}
