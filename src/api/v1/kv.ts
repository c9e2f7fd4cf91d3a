import { noteAllBelow } from '../../access/read-scopes.ts'
import type { Permission } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import { expiryGuard } from '../../domain/key-expiry.ts'
import { observerHeader } from '../../ports/route.ts'
import type { Command } from '../../state/commands/command.ts'
import type { ListQuery, Query } from '../../state/reader.ts'
import type { KvRecord } from '../../state/records.ts'
import type { Call } from '../call.ts'
import { type Encoded, encodeRows } from '../../consul-json/encode.ts'
import { kvText, versionText } from '../../consul-json/kv.ts'
import type { QueryString } from '../query-string.ts'
import { refuseForeign } from '../reading/read-options.ts'
import { read, write, type ReadContext, type RegistryContext } from '../reading/registry-context.ts'
import {
  visibleFoldersBelow,
  visibleKeysBelow,
  visibleRecordsBelow,
  visibleToAll,
} from '../reading/visibility.ts'
import { expiryOf } from './kv-expiry.ts'

type EncodedList = Encoded | undefined | Promise<Encoded>

/** Prevents browsers from running stored content. */
const rawHeaders = {
  'Content-Type': 'text/plain',
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': 'sandbox',
}

const encodeRecord = (record: KvRecord | undefined, namespace: string): Buffer | undefined =>
  record && Buffer.from(`[${kvText(record, namespace)}]`)
const encodeValue = (record: KvRecord | undefined): Buffer | undefined => record && (record.value ?? noValue)
const encodeKeys = (keys: readonly string[]): EncodedList => encodeRows(keys, JSON.stringify)
const encodeFoundKeys = (keys: readonly string[]): EncodedList =>
  keys.length > 0 ? encodeKeys(keys) : undefined
const noValue = Buffer.alloc(0)

export function readKv(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { rest: key, query } = call
  const { state } = context.registry
  refuseBadKey(context, key)
  if (query.has('keys') || query.has('recurse')) {
    return query.has('keys') ? readKeys(context, call) : answerRecords(context, call, state.kvList(key))
  }
  requireKey(key)
  if (query.has('history')) return readHistory(context, call)
  return answerKey(context, call, state.kv(key))
}

export function answerKey(
  context: ReadContext,
  call: Call,
  query: Query<KvRecord | undefined>,
): Promise<ApiReply> {
  const { rest: key } = call
  const isRaw = call.query.has('raw')
  const reply = read(context, call, {
    query,
    form: isRaw ? 'raw ' : '',
    visible: visibleToAll,
    permission: () => ({ resource: 'key', access: 'read', name: key }),
    encode: isRaw ? encodeValue : (record) => encodeRecord(record, call.request.namespace),
  })
  return isRaw ? reply.then(asRaw) : reply
}

const asRaw = (reply: ApiReply): ApiReply =>
  reply.status === 200 ? { ...reply, headers: { ...reply.headers, ...rawHeaders } } : reply

/** The latest versions of a key, even if it was deleted. Not for mere readers: an old value may be a secret. */
function readHistory(context: RegistryContext, call: Call): Promise<ApiReply> {
  // Writes to other keys can evict versions, so this response must not be cached.
  call.request.lease?.end()
  // The web UI asks for each key that it shows. Trial mode would suggest `key:write` for all who only look.
  const isLookOnTrial = call.rights.authorizer?.isTrial && observerHeader in call.request.headers
  return read(context, call, {
    query: context.registry.state.kvVersions(call.rest),
    form: '',
    visible: visibleToAll,
    permission: () => ({ resource: 'key', access: isLookOnTrial ? 'read' : 'write', name: call.rest }),
    encode: (versions) => (versions.length > 0 ? encodeRows(versions, versionText) : undefined),
  })
}

/** Checked again after each wait, like all permissions of a read. */
function listPermission({ rest: name, rights }: Call): { readonly permission?: () => Permission } {
  return rights.isListingRestricted ? { permission: () => ({ resource: 'key', access: 'list', name }) } : {}
}

function readKeys(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteAllBelow(call.rights.authorizer, 'key', call.rest)
  const { rest: prefix, query } = call
  const { state } = context.registry
  const separator = query.first('separator') ?? query.first('seperator') ?? ''
  const keys = state.kvKeys(prefix, separator)
  return read(context, call, {
    query: keys,
    form: '',
    ...listPermission(call),
    visible:
      separator === ''
        ? visibleKeysBelow(prefix)
        : visibleFoldersBelow(prefix, separator, state.kvKeys(prefix, '')),
    encode: prefix === '' ? encodeKeys : encodeFoundKeys,
    long: { pages: () => keys.pages(), rowText: JSON.stringify },
  })
}

export function answerRecords(
  context: ReadContext,
  call: Call,
  records: ListQuery<KvRecord>,
): Promise<ApiReply> {
  noteAllBelow(call.rights.authorizer, 'key', call.rest)
  const { namespace } = call.request
  const rowText = (record: KvRecord): string => kvText(record, namespace)
  return read(context, call, {
    query: records,
    form: '',
    ...listPermission(call),
    visible: visibleRecordsBelow(call.rest),
    encode: (all) => (all.length > 0 ? encodeRows(all, rowText) : undefined),
    long: { pages: () => records.pages(), rowText },
  })
}

export function writeKv(
  context: RegistryContext,
  { rest: key, query, request, rights }: Call,
): Promise<ApiReply> {
  refuseForeign(request, context.registry.datacenter)
  requireKey(key)
  refuseBadKey(context, key)
  refuseConflicts(query, ['cas', 'acquire', 'release'])
  const expireMs = expiryOf(query)
  const flags = unsigned(query.all('flags').find((text) => text !== expiryGuard)) ?? 0n
  const cas = unsigned(query.first('cas'))
  const { kvValueBytesMax: bytesMax } = context.settings.limits
  const bytes = request.body.length
  if (bytes > bytesMax) {
    const limit = `max size: ${bytesMax} bytes. See limits.kv_max_value_size.`
    throw failure('api.too-large', { reason: `Request body(${bytes} bytes) too large, ${limit}` })
  }
  const entry = {
    key,
    value: request.body,
    flags: flags <= Number.MAX_SAFE_INTEGER ? Number(flags) : flags,
  }
  // Consul reads session IDs as numbers, so their case does not matter.
  const [acquirer, releaser] = ['acquire', 'release'].map((name) => query.first(name)?.toLowerCase())
  if (acquirer !== undefined)
    return write(context, request, { type: 'kv-lock', ...entry, session: acquirer }, rights.author)
  if (releaser !== undefined)
    return write(context, request, { type: 'kv-unlock', ...entry, session: releaser }, rights.author)
  const expected = cas === undefined ? undefined : Number(cas)
  if (expireMs !== undefined)
    return write(
      context,
      request,
      { type: 'kv-set-expiring', ...entry, cas: expected, expireMs },
      rights.author,
    )
  return write(context, request, { type: 'kv-set', ...entry, cas: expected }, rights.author)
}

export function deleteKv(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { rest: key, query, rights, request } = call
  refuseForeign(request, context.registry.datacenter)
  refuseBadKey(context, key)
  // Consul refuses any `cas` with `recurse`. No listing has the index 0.
  if (!Number(query.first('cas'))) refuseConflicts(query, ['recurse', 'cas'])
  const recurse = query.has('recurse')
  if (recurse) rights.requireAllBelow('key', 'write', key)
  else {
    requireKey(key)
    rights.require('key', 'write', key)
  }
  const cas = unsigned(query.first('cas'))
  const index = cas === undefined ? undefined : Number(cas)
  const command: Command =
    recurse && index !== undefined
      ? { type: 'kv-delete', key, recurse, cas: undefined, upTo: index }
      : { type: 'kv-delete', key, recurse, cas: index }
  return write(context, request, command, rights.author)
}

/** Not a parameter of the deletion, which Consul would ignore, and then report success. */
export function purgeKv(
  context: RegistryContext,
  { rest: key, query, rights, request }: Call,
): Promise<ApiReply> {
  refuseForeign(request, context.registry.datacenter)
  refuseBadKey(context, key)
  if (query.has('cas'))
    throw failure('api.bad-request', { reason: 'a purge takes no cas; delete with cas first' })
  const recurse = query.has('recurse')
  if (recurse) rights.requireAllBelow('key', 'write', key)
  else {
    requireKey(key)
    rights.require('key', 'write', key)
  }
  return write(context, request, { type: 'kv-purge', key, recurse }, rights.author)
}

export function requireKey(key: string): void {
  if (key === '') throw failure('api.bad-request', { reason: 'Missing key name' })
}

/** If enabled, rejects names that a proxy might read as another path. */
export function refuseBadKey({ settings }: RegistryContext, key: string): void {
  if (!settings.checksKeyNames || !/^[ /]| $|\.\.|%/.test(key)) return
  const reasons: readonly (readonly [RegExp, string])[] = [
    [/^\//, `must not begin with a '/'`],
    [/^ | $/, 'must not begin or end with a space'],
    [/(^|[/\\])\.\.([/\\]|$)/, `must not have '..' between slashes`],
    [/%(25)*(2e|2f|5c)/i, 'must not have encoded dots or slashes in it'],
  ]
  const found = reasons.find(([pattern]) => pattern.test(key))
  if (found) {
    const reason = `key ${JSON.stringify(key)} ${found[1]}; set disable_kv_key_validation = true to allow it`
    throw failure('api.bad-request', { reason })
  }
}

function refuseConflicts(query: QueryString, names: readonly string[]): void {
  if (names.filter((name) => query.has(name)).length < 2) return
  throw failure('api.bad-request', { reason: `Conflicting flags: ${query}` })
}

const unsignedMax = 2n ** 64n - 1n

/** Undefined if absent. The error messages are Go's, because Consul's clients know them. */
function unsigned(text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined
  const value = /^\d+$/.test(text) ? BigInt(text) : undefined
  if (value !== undefined && value <= unsignedMax) return value
  const why = value === undefined ? 'invalid syntax' : 'value out of range'
  throw failure('api.failed', { reason: `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}` })
}
