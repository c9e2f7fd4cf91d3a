import { failure } from '../../../src/base/failure.ts'
import { replyOf, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import {
  inventoryPath,
  keepTagsHeader,
  ticketPath,
  type NodeStanding,
} from '../../../src/ports/agent-sync.ts'

type Json = Record<string, unknown>

/** The cluster's catalog as one agent sees it: enough of it to register, deregister and read one node. */
export class MemoryCatalog {
  node: Json | null = null
  readonly services = new Map<string, Json>()
  readonly checks = new Map<string, Json>()
  /** What was written, in order; reads are only counted. */
  readonly writes: { readonly path: string; readonly body: Json }[] = []
  reads = 0
  /** The decoded query of each deregistration. */
  readonly causes: string[] = []
  /** Answers every request with this sentence and status 500. */
  refusal: string | undefined
  /** Names of services that are always refused. */
  readonly unwanted = new Set<string>()
  /** Refuses services unless they come with the result of a registered check. */
  isOverQuota = false
  quotaRefusals = 0
  /** Refuses requests without a token of their own. */
  isAgentTokenGone = false
  isNodeFailed = false
  /** The agent's token may not read services. */
  hidesServices = false
  /** Registrations of these services wait for their promise. */
  readonly delays = new Map<string, Promise<void>>()

  readonly handle = async ({ method, path, query, body, headers }: ApiRequest): Promise<ApiReply> => {
    if (this.refusal !== undefined) return reply(500, this.refusal)
    if (path === ticketPath)
      return reply(200, JSON.stringify({ Ticket: 'ticket', Standing: this.#standing() }))
    if (path === inventoryPath) return reply(200, '{"Ticket":"ticket"}')
    if (this.isAgentTokenGone && !headers['x-consul-token']) return replyOf(failure('access.unknown-token'))
    if (method === 'GET') return this.#read(path)
    const json = JSON.parse(body.toString()) as Json
    const delay = this.delays.get((json['Service'] as Json | undefined)?.['ID'] as string)
    if (delay) await delay
    if (path === '/v1/catalog/register') return this.#register(json, keepTagsHeader in headers)
    this.writes.push({ path, body: json })
    this.causes.push(decodeURIComponent(query))
    if (json['ServiceID']) this.#deregisterService(json['ServiceID'] as string)
    else this.checks.delete(json['CheckID'] as string)
    return reply(200, 'true')
  }

  #standing(): NodeStanding {
    if (this.isNodeFailed) return 'failed'
    return this.services.size > 0 ? 'serving' : 'unlisted'
  }

  #read(path: string): ApiReply {
    this.reads += 1
    if (path.startsWith('/v1/health/node/')) return reply(200, JSON.stringify([...this.checks.values()]))
    const Services = this.node && (this.hidesServices ? [] : [...this.services.values()])
    return reply(200, JSON.stringify({ Node: this.node, Services }))
  }

  #register(json: Json, keepsTags: boolean): ApiReply {
    const service = json['Service'] as Json | undefined
    if (service && this.unwanted.has(service['Service'] as string)) return reply(500, 'not wanted')
    const hasResult = (json['Checks'] as Json[] | undefined)?.some(({ CheckID }) =>
      this.checks.has(CheckID as string),
    )
    if (service && this.isOverQuota && !hasResult) {
      this.quotaRefusals += 1
      return replyOf(failure('limits.state-quota', { reason: 'full' }))
    }
    if (!this.node && json['SkipNodeUpdate']) return reply(500, 'the node is not registered')
    this.writes.push({ path: '/v1/catalog/register', body: json })
    const { ID, Node, Address, TaggedAddresses, NodeMeta } = json
    if (!json['SkipNodeUpdate']) this.node = { ID, Node, Address, TaggedAddresses, Meta: NodeMeta }
    const kept = keepsTags && this.services.get(service?.['ID'] as string)
    if (service)
      this.services.set(service['ID'] as string, kept ? { ...service, Tags: kept['Tags'] } : service)
    for (const check of (json['Checks'] as Json[] | undefined) ?? [])
      this.checks.set(check['CheckID'] as string, check)
    return reply(200, 'true')
  }

  #deregisterService(id: string): void {
    this.services.delete(id)
    for (const [checkId, check] of this.checks) if (check['ServiceID'] === id) this.checks.delete(checkId)
  }
}

function reply(status: number, text: string): ApiReply {
  return { status, headers: {}, body: Buffer.from(text) }
}
