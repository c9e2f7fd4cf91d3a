/** The requests of the commands for configuration. Each has a limit in time and size. */
import { setTimeout as sleep } from 'node:timers/promises'
import { locate, type Located, type QueryOf } from '../../../sdk/src/transport/request.ts'
import type { KeyChangeSet } from '../../../sdk/src/gen/api.ts'
import { parseExact } from '../../formats/exact-json.ts'
import type { KeyReply, KeyRequest, Send } from '../../key-plan/apply.ts'
import { storedKeyOf, type StoredKey } from '../../key-plan/content.ts'
import { countsAsAnonymous, mayHideSilently } from '../../key-plan/hidden.ts'
import { observing, type AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import { isMarkedFiltered } from '../keys.ts'
import { checkSize, sideBytesMax, tooLarge } from './limits.ts'
import { refusal } from './report.ts'

const requestMsMax = 120_000

export interface Reply<Json = unknown> extends KeyReply, Pick<Located<Json>, 'response'> {
  readonly isFiltered: boolean
  /** Some agents have not reported all their consumers. */
  readonly isIncomplete: boolean
  /** Those of them that `?nodes-of` asked about. Undefined if the server cannot tell. */
  readonly missingNodes: readonly string[] | undefined
}

interface Bounds {
  readonly timeoutMs?: number
  readonly stop?: AbortSignal | undefined
  /** Of the keys in the reply, whose JSON may be half as large again. */
  readonly bytesMax?: number
}

const namesIn = (header: string | string[] | undefined): string[] | undefined =>
  header?.toString().split(',').filter(Boolean).map(decodeURIComponent)

export async function request<Json>(
  api: AgentApi,
  wanted: KeyRequest<Json>,
  { timeoutMs = requestMsMax, stop, bytesMax = sideBytesMax }: Bounds = {},
): Promise<Reply<Json>> {
  const timeout = AbortSignal.timeout(timeoutMs)
  const signal = stop ? AbortSignal.any([stop, timeout]) : timeout
  try {
    // Without the header, the command would count as a consumer of its own change.
    const response = await api.open({ ...wanted, signal, ...observing })
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of response.body as AsyncIterable<Buffer>) {
      if ((bytes += chunk.length) > 1.5 * bytesMax) throw tooLarge(`The reply to ${wanted.path}`, bytesMax)
      chunks.push(chunk)
    }
    const index = Number(response.headers['x-consul-index']) || undefined
    return {
      status: response.status,
      text: Buffer.concat(chunks).toString(),
      index,
      isFiltered: isMarkedFiltered(response),
      isIncomplete: response.headers['x-proconsul-incomplete'] === 'true',
      missingNodes: namesIn(response.headers['x-proconsul-nodes-missing']),
    }
  } catch (error) {
    if (stop?.aborted) throw refusal('The command was interrupted')
    if (timeout.aborted) throw refusal(`No reply from ${api.address} within ${timeoutMs / 1_000}s`)
    throw error instanceof CliError
      ? error
      : refusal(`The reply from ${api.address} broke off: ${(error as Error).message}`)
  }
}

/** The list in a reply with status 200. */
export function rowsOf<T>({ status, text }: Reply<T[]>): T[] {
  if (status !== 200) throw refusal(`Unexpected response code: ${status} (${text.trim().slice(0, 300)})`)
  try {
    const rows = parseExact(text)
    if (Array.isArray(rows)) return rows as T[]
  } catch {
    // The parser's message would quote values.
  }
  throw refusal('The reply is not that of an agent; check -http-addr')
}

export type Sender = <Json>(wanted: KeyRequest<Json>) => Promise<Reply<Json>>

const retryDelaysMs = [250, 1_000, 3_000]

/** Repeats only reads. They tell what became of a write, often during the election that lost its reply. */
export function sender(api: AgentApi, stop?: AbortSignal): Sender {
  return async (wanted) => {
    for (const delayMs of wanted.method === 'GET' ? retryDelaysMs : []) {
      const reply = await request(api, wanted, { stop, timeoutMs: 15_000 }).catch(() => undefined)
      if (reply && reply.status < 500 && reply.status !== 429) return reply
      await sleep(delayMs, undefined, { signal: stop })
    }
    return request(api, wanted, { stop })
  }
}

export interface Listing {
  readonly keys: readonly StoredKey[]
  /** ACLs have hidden keys, or may have. */
  readonly isFiltered: boolean
}

/** Not with a transaction's `get-tree`, which omits hidden keys silently. */
export async function listKeys(
  api: AgentApi,
  prefix: string,
  query: { readonly consistent?: true; readonly dc?: string },
  bytesMax = sideBytesMax,
): Promise<Listing> {
  const wanted = locate('GET /v1/kv/{key}', { path: { key: prefix }, query: { recurse: true, ...query } })
  const reply = await request(api, wanted, { bytesMax })
  // Status 404 without an index comes from some other program.
  const keys = reply.status === 404 && reply.index !== undefined ? [] : rowsOf(reply).map(storedKeyOf)
  const bytes = keys.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
  checkSize(`The prefix ${prefix || '/'}`, keys.length, bytes, bytesMax)
  return { keys, isFiltered: reply.isFiltered || (await mayHideKeys(api, prefix, query.dc)) }
}

/** For a listing that is not marked as filtered. */
export function mayHideKeys(
  api: AgentApi,
  prefix: string,
  datacenter = api.datacenter,
  bounds?: Bounds,
): Promise<boolean> {
  const send: Send = (wanted) => request(api, wanted, bounds)
  return mayHideSilently(prefix, { datacenter, token: api.token }, send).catch(cannotTell)
}

/** For a command that writes next, which an anonymous caller rarely may. */
export const isAnonymous = (api: AgentApi): Promise<boolean> =>
  countsAsAnonymous(api, (wanted) => request(api, wanted), { trustsToken: true }).catch(cannotTell)

function cannotTell({ message }: Error): never {
  throw refusal(`Cannot tell whether ACLs hide keys: ${reasonOf(message)}; try again`)
}

export async function listChanges(
  api: AgentApi,
  prefix: string,
  query: QueryOf<'GET /v1/kv-changes/{key}'>,
): Promise<KeyChangeSet[]> {
  const wanted = locate('GET /v1/kv-changes/{key}', { path: { key: prefix }, query })
  const reply = await request(api, wanted, { timeoutMs: 30_000 })
  return changesIn(reply, 'to go back, sync the earlier files')
}

export function changesIn(reply: Reply<KeyChangeSet[]>, remedy: string): KeyChangeSet[] {
  if (reply.status !== 404) return rowsOf(reply)
  throw refusal(`This agent does not list changes, so it probably runs Consul; ${remedy}`)
}

/** The message of an error, for use within another sentence. */
export const reasonOf = (message: string): string =>
  message.replace(/^Error(?:!| querying Consul agent:) /, '')
