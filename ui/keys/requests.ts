/** The reads and writes behind key plans. Each names its scope, because the user may switch to another meanwhile. */
import type { Send } from '../../src/key-plan/apply.ts'
import { storedKeyOf, type KeyJson, type Steps, type StoredKey } from '../../src/key-plan/content.ts'
import { searchBytesMax } from '../../src/key-plan/search.ts'
import { codeOf, fetchApi, isFiltered, isForeign, parseBody, reasonOf } from '../data/client.ts'
import { queryText } from '../../sdk/src/transport/request.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { inScope, type Scope } from '../data/scope.ts'
import { say } from '../parts/language.tsx'
import { hasAccessControl, selfWhenKnown } from '../parts/self.ts'
import { secret } from '../parts/session.ts'
import { inSlices } from '../parts/task.ts'
import { isPartial } from '../parts/visibility.tsx'

const requestMsMax = 120_000
/** Leaves room for Base64 and the other members. */
const replyBytesMax = 1.5 * searchBytesMax

export interface Place extends Scope {
  /** Empty, or with a final slash. */
  readonly folder: string
}

/** Another token might succeed. */
export class Denied extends Error {}

async function fetchIn(scope: Scope, wanted: ApiRequest<unknown>, stop?: AbortSignal): Promise<Response> {
  const signal = AbortSignal.any([AbortSignal.timeout(requestMsMax), ...(stop ? [stop] : [])])
  const url = inScope(wanted.url, scope)
  const response = await fetchApi({ ...wanted, url }, { signal, isLocal: true }).catch(() => undefined)
  if (!response || isForeign(response)) throw new Error(say('noResponse'))
  return response
}

async function limitedText({ body }: Response): Promise<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
  let text = ''
  while (text.length <= replyBytesMax) {
    const chunk = await reader?.read().catch(() => Promise.reject(new Error(say('noResponse'))))
    if (!chunk || chunk.done) return text
    text += chunk.value
  }
  await reader?.cancel()
  throw new Error(say('folderTooLarge', { size: searchBytesMax / 2 ** 20 }))
}

export interface Rows<Row> {
  /** Undefined after status 404. */
  readonly rows: readonly Row[] | undefined
  readonly isFiltered: boolean
  readonly index: number
}

export async function readRows<Row>(
  scope: Scope,
  list: ApiRequest<Row[]>,
  signal?: AbortSignal,
): Promise<Rows<Row>> {
  const response = await fetchIn(scope, list, signal)
  const body = await limitedText(response)
  const index = Number(response.headers.get('X-Consul-Index'))
  if (response.ok || response.status === 404)
    return { rows: response.ok ? parseBody(list, body) : undefined, isFiltered: isFiltered(response), index }
  const message = say('keysNotRead', { reason: reasonOf(response, body) })
  throw codeOf(response).startsWith('access.') ? new Denied(message) : new Error(message)
}

export interface FolderKeys {
  readonly keys: readonly StoredKey[]
  /** ACLs have hidden keys, or may have. */
  readonly isPartial: boolean
}

export function* decoded(rows: readonly KeyJson[]): Steps<StoredKey[]> {
  const keys: StoredKey[] = []
  for (const row of rows) yield void keys.push(storedKeyOf(row))
  return keys
}

export async function readFolder(
  { folder, ...scope }: Place,
  { signal, stale }: { readonly signal?: AbortSignal | undefined; readonly stale?: true } = {},
): Promise<FolderKeys> {
  const list = request('GET /v1/kv/{key}', { path: { key: folder }, query: { recurse: true, stale } })
  const [found] = await Promise.all([readRows(scope, list, signal), selfWhenKnown()])
  return {
    keys: await inSlices(decoded(found.rows ?? []), signal),
    isPartial: isPartial(found) || mayHideKeys(),
  }
}

/** Without a token, a listing is never marked as filtered. In doubt it lacks keys, so that no copy deletes them. */
const mayHideKeys = (): boolean => secret() === '' && hasAccessControl() !== false

/** Those that exist. */
export async function readKeys(scope: Scope, names: readonly string[]): Promise<StoredKey[]> {
  const found = await Promise.all(
    names.map((key) => readRows(scope, request('GET /v1/kv/{key}', { path: { key } }))),
  )
  return inSlices(decoded(found.flatMap(({ rows = [] }) => rows)))
}

export const senderTo =
  (scope: Scope): Send =>
  async ({ method, path, query, body }) => {
    const wanted = { method, url: path + queryText(query), body: body as ApiRequest<unknown>['body'] }
    const response = await fetchIn(scope, wanted)
    const index = Number(response.headers.get('X-Consul-Index')) || undefined
    return { status: response.status, text: await response.text(), index }
  }
