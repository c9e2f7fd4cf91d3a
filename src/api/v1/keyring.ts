/** Manages the gossip encryption keys across all pools and datacenters. */
import type { KeyedPool } from '../../ports/registry.ts'
import { withoutCaller, type ApiReply } from '../../ports/request.ts'
import { routedHeader } from '../../ports/route.ts'
import { badRequest, failure } from '../../base/failure.ts'
import {
  isFingerprint,
  keyFault,
  managedKeysRefusal,
  type KeyReport,
  type KeyTask,
} from '../../domain/gossip-key.ts'
import type { Call } from '../call.ts'
import { decodeBody, object, text } from '../../records/decode.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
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
    if (kind !== 'list' && context.settings.isSecured) throw badRequest(managedKeysRefusal)
    const key = kind === 'list' ? '' : decodeBody(request.body, readKey).Key
    const task = { kind, key, relayFactor: relayFactorOf(query) }
    const localOnly = localOnlyOf(query, kind)
    const isRouted = request.headers[routedHeader] !== undefined
    const all = context.registry.keyedPools()
    const withheld = new Map(all.flatMap((pool) => [...pool.withheldKeys()]))
    const pools = all.filter(({ wan }) => !wan || !(localOnly || isRouted))
    const others = localOnly || isRouted ? [] : context.registry.datacenters().slice(1)
    const askAll: AskAll = async (task) => {
      const found = await Promise.all([
        ...pools.map(async (pool) => [await askPool(pool, task)]),
        ...others.map((datacenter) => askDatacenter(context, datacenter, { task, request })),
      ])
      return found.flat().map((row) => concealed(row, withheld))
    }
    const rows = await (withheld.size > 0 ? whileReplacing(task, withheld, askAll) : askAll(task))
    const problems = rows.flatMap(problemsOf)
    // For a request from another server, that server evaluates the errors.
    if (isRouted || problems.length === 0) return jsonReply(rows)
    throw failure('api.failed', { reason: listed(problems) })
  }
}

type AskAll = (task: KeyTask) => Promise<PoolJson[]>
/** Keys and their fingerprints. */
type Withheld = ReadonlyMap<string, string>

/**
 * While a key from the configuration replaces others, an attacker may be the caller, a member, or a server of another datacenter.
 * So only the fingerprint of that key is sent, and no other key is installed or used.
 */
async function whileReplacing(task: KeyTask, withheld: Withheld, askAll: AskAll): Promise<PoolJson[]> {
  const { kind, key } = task
  const fingerprint = withheld.get(key)
  if (kind === 'list' || kind === 'remove' || isFingerprint(key))
    return askAll({ ...task, key: fingerprint ?? key })
  if (fingerprint === undefined) {
    const reason =
      `the key in encrypt (${[...withheld.values()].join(', ')}) is replacing the others; ` +
      'remove them with keyring -remove before you install or use another key'
    throw failure('api.failed', { reason })
  }
  const rows = (await askAll({ ...task, kind: 'list', key: '' })).map((row) => requireKey(row, fingerprint))
  const isDone = kind === 'install' || rows.some((row) => row.Error !== undefined)
  return isDone ? rows : askAll({ ...task, key: fingerprint })
}

function requireKey(row: PoolJson, fingerprint: string): PoolJson {
  const missing = row.NumNodes - (row.Keys[fingerprint] ?? 0)
  if (row.Error !== undefined || missing === 0) return row
  const reason =
    `${missing}/${row.NumNodes} nodes lack this key, and gossip does not send a key that came from encrypt; ` +
    `set encrypt there and reload, or continue without them with keyring -use=${fingerprint}`
  return { ...row, Error: reason }
}

/** Members that never had an older key answer with the key itself. */
function concealed(row: PoolJson, withheld: Withheld): PoolJson {
  const conceal = (counts: PoolJson['Keys']): PoolJson['Keys'] => {
    const shown = new Map<string, number>()
    for (const [key, count] of Object.entries(counts)) {
      const name = withheld.get(key) ?? key
      shown.set(name, (shown.get(name) ?? 0) + count)
    }
    return Object.fromEntries(shown)
  }
  return { ...row, Keys: conceal(row.Keys), PrimaryKeys: conceal(row.PrimaryKeys) }
}

async function askPool(pool: KeyedPool, task: KeyTask): Promise<PoolJson> {
  const namesWithheld = task.kind !== 'install' && isFingerprint(task.key)
  const fault = task.kind === 'list' || namesWithheld ? undefined : keyFault(task.key)
  const about = { WAN: pool.wan, Datacenter: pool.datacenter, Segment: '' }
  if (fault !== undefined) return { ...about, Keys: {}, PrimaryKeys: {}, NumNodes: 0, Error: fault }
  const report = await pool.manageKeys(task)
  // This operation exists to continue without the members that lack the key.
  const endsWait = task.kind === 'use' && namesWithheld && report.answered > report.failed
  const problem = endsWait ? undefined : problemOf(report)
  return {
    ...about,
    ...(report.remarks.size > 0 && { Messages: Object.fromEntries(report.remarks) }),
    Keys: Object.fromEntries(report.keys),
    PrimaryKeys: Object.fromEntries(report.primaryKeys),
    NumNodes: report.members,
    ...(problem !== undefined && { Error: problem }),
  }
}

function problemOf({ members, answered, failed }: KeyReport): string | undefined {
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
    body: Buffer.from(task.kind === 'list' ? '' : JSON.stringify({ Key: task.key })),
  })
  if (status === 200) return JSON.parse(body.toString()) as PoolJson[]
  const about = { WAN: false, Datacenter: datacenter, Segment: '', Keys: {}, PrimaryKeys: {}, NumNodes: 0 }
  return [{ ...about, Error: body.toString() }]
}

function problemsOf({ WAN, Datacenter, Messages = {}, Error: problem }: PoolJson): string[] {
  if (problem === undefined) return []
  const single = Object.entries(Messages).map(([node, message]) => `${node}: ${message}`)
  return [`${WAN ? 'WAN' : `${Datacenter} (LAN)`} error: ${problem}`, ...single]
}

/** In the format of Go programs. */
function listed(problems: readonly string[]): string {
  const count = problems.length === 1 ? '1 error' : `${problems.length} errors`
  return `${count} occurred:\n${problems.map((problem) => `\t* ${problem}\n`).join('')}\n`
}

function relayFactorOf(query: QueryString): number {
  const given = query.first('relay-factor')
  if (!given) return 0
  if (!/^[+-]?\d+$/.test(given))
    throw badRequest(`Error parsing relay factor: ${JSON.stringify(given)} is not a number`)
  const factor = Number(given)
  if (factor >= 0 && factor <= 5) return factor
  throw badRequest('Invalid relay-factor: Relay factor must be in range: [0, 5]')
}

function localOnlyOf(query: QueryString, kind: KeyTask['kind']): boolean {
  const given = query.first('local-only')
  if (!given) return false
  const localOnly = parseFlag(given)
  if (localOnly === undefined)
    throw badRequest(`Error parsing local-only: ${JSON.stringify(given)} is neither true nor false`)
  if (localOnly && kind !== 'list')
    throw badRequest('Invalid use of local-only: local-only can only be set for list requests')
  return localOnly
}
