/** Manages the gossip encryption keys in all pools and datacenters at once. */
import type { KeyedPool } from '../../ports/registry.ts'
import { withoutCaller, type ApiReply } from '../../ports/request.ts'
import { routedHeader } from '../../ports/route.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import { keyFault, type KeyReport, type KeyTask } from '../../base/rules/gossip-key.ts'
import type { Call } from '../call.ts'
import { decodeBody, object, text } from '../../consul-json/decode.ts'
import { parseFlag } from '../../base/syntax/parse-flag.ts'
import type { QueryString } from '../query-string.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'

/** The response of one pool, in Consul's format. */
interface PoolJson {
  readonly WAN: boolean
  readonly Datacenter: string
  readonly Segment: string
  /** Messages of single members. */
  readonly Messages?: Readonly<Record<string, string>>
  readonly Keys: Readonly<Record<string, number>>
  readonly PrimaryKeys: Readonly<Record<string, number>>
  readonly NumNodes: number
  readonly Error?: string
}

const readKey = object({ Key: text }, { unknown: 'ignored' })
const methods = { list: 'GET', install: 'POST', use: 'PUT', remove: 'DELETE' } as const

/** Any server can handle this. Consul sends no body after a change; we report how many members applied it. */
export function keyring(kind: KeyTask['kind']): (context: RegistryContext, call: Call) => Promise<ApiReply> {
  return async (context, { query, request }) => {
    const key = kind === 'list' ? '' : decodeBody(request.body, readKey).Key
    const task = { kind, key, relayFactor: relayFactorOf(query) }
    const localOnly = localOnlyOf(query, kind)
    const isRouted = request.headers[routedHeader] !== undefined
    const pools = context.registry.keyedPools().filter(({ wan }) => !wan || !(localOnly || isRouted))
    const others = localOnly || isRouted ? [] : context.registry.datacenters().slice(1)
    const found = await Promise.all([
      ...pools.map(async (pool) => [await askPool(pool, task)]),
      ...others.map((datacenter) => askDatacenter(context, datacenter, { task, request })),
    ])
    const rows = found.flat()
    const troubles = rows.flatMap(troublesOf)
    // For a request from another server, that server evaluates the errors.
    if (isRouted || troubles.length === 0) return jsonReply(rows)
    throw failure('api.failed', { reason: listed(troubles) })
  }
}

async function askPool(pool: KeyedPool, task: KeyTask): Promise<PoolJson> {
  const fault = task.kind === 'list' ? undefined : keyFault(task.key)
  const about = { WAN: pool.wan, Datacenter: pool.datacenter, Segment: '' }
  if (fault !== undefined) return { ...about, Keys: {}, PrimaryKeys: {}, NumNodes: 0, Error: fault }
  const report = await pool.manageKeys(task)
  const trouble = troubleOf(report)
  return {
    ...about,
    ...(report.remarks.size > 0 && { Messages: Object.fromEntries(report.remarks) }),
    Keys: Object.fromEntries(report.keys),
    PrimaryKeys: Object.fromEntries(report.primaryKeys),
    NumNodes: report.members,
    ...(trouble !== undefined && { Error: trouble }),
  }
}

function troubleOf({ members, answered, failed }: KeyReport): string | undefined {
  if (failed > 0) return `${failed}/${members} nodes reported failure`
  return answered < members ? `${answered}/${members} nodes reported success` : undefined
}

async function askDatacenter(
  { registry }: RegistryContext,
  datacenter: string,
  { task, request }: { readonly task: KeyTask; readonly request: Call['request'] },
): Promise<PoolJson[]> {
  const query = `relay-factor=${task.relayFactor}`
  const { status, body } = await registry.inDatacenter(datacenter, {
    ...withoutCaller(request),
    method: methods[task.kind],
    query,
  })
  if (status === 200) return JSON.parse(body.toString()) as PoolJson[]
  const about = { WAN: false, Datacenter: datacenter, Segment: '', Keys: {}, PrimaryKeys: {}, NumNodes: 0 }
  return [{ ...about, Error: body.toString() }]
}

function troublesOf({ WAN, Datacenter, Messages = {}, Error: trouble }: PoolJson): string[] {
  if (trouble === undefined) return []
  const single = Object.entries(Messages).map(([node, message]) => `${node}: ${message}`)
  return [`${WAN ? 'WAN' : `${Datacenter} (LAN)`} error: ${trouble}`, ...single]
}

/** In the format of Go programs. */
function listed(troubles: readonly string[]): string {
  const count = troubles.length === 1 ? '1 error' : `${troubles.length} errors`
  return `${count} occurred:\n${troubles.map((trouble) => `\t* ${trouble}\n`).join('')}\n`
}

function relayFactorOf(query: QueryString): number {
  const given = query.first('relay-factor')
  if (!given) return 0
  if (!/^[+-]?\d+$/.test(given))
    throw refusal(`Error parsing relay factor: ${JSON.stringify(given)} is no number`)
  const factor = Number(given)
  if (factor >= 0 && factor <= 5) return factor
  throw refusal('Invalid relay-factor: Relay factor must be in range: [0, 5]')
}

function localOnlyOf(query: QueryString, kind: KeyTask['kind']): boolean {
  const given = query.first('local-only')
  if (!given) return false
  const localOnly = parseFlag(given)
  if (localOnly === undefined)
    throw refusal(`Error parsing local-only: ${JSON.stringify(given)} is neither true nor false`)
  if (localOnly && kind !== 'list')
    throw refusal('Invalid use of local-only: local-only can only be set for list requests')
  return localOnly
}

function refusal(reason: string): RegistryError {
  return failure('api.bad-request', { reason })
}
