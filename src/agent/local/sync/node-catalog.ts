import { Cancellation } from '../../../base/cancellation.ts'
import { codeOf } from '../../../base/error-code.ts'
import { endingQuery } from '../../../base/rules/ending.ts'
import type { Clock } from '../../../base/clock.ts'
import type { NodeData } from '../../../state/records.ts'
import { type ApiHandler, type ApiReply, type ApiRequest, apiRequest } from '../../../ports/request.ts'
import { omissionsHeader } from '../../../ports/route.ts'
import { readService, serviceJson } from '../../../consul-json/service.ts'
import { checkDataJson, readCheck } from '../../../consul-json/check.ts'
import { membersOf } from '../../../records/decode.ts'
import { outerNodeJson, readNode } from '../../../consul-json/node.ts'
import type { CatalogChange } from './core/compare.ts'
import { isDenial, type Reading, type Refusal, type SentChange } from './core/types.ts'
import { answerWithin } from './answer-within.ts'

export interface NodeCatalogParts {
  readonly clock: Clock
  readonly catalog: ApiHandler
  readonly datacenter: string
  readonly node: NodeData
}

/** After this time without a response, the request is repeated later. */
const replyMsMax = 10_000

/** The part of the cluster's catalog that belongs to this node. Refusals are returned with a code, not thrown. */
export class NodeCatalog {
  readonly #parts: NodeCatalogParts
  readonly #stopped = new Cancellation()

  constructor(parts: NodeCatalogParts) {
    this.#parts = parts
  }

  /** Cancels all pending requests. */
  stop(): void {
    this.#stopped.cancel()
  }

  async read(): Promise<Reading | Refusal> {
    const name = encodeURIComponent(this.#parts.node.name)
    const headers = { [omissionsHeader]: '1' }
    const replies = await Promise.all([
      this.#ask('GET', `/v1/catalog/node-services/${name}?registered`, { headers }),
      this.#ask('GET', `/v1/health/node/${name}?registered`, { headers }),
    ])
    const refusals = replies.flatMap((reply) => refusalOf(reply) ?? [])
    return refusals.find(isDenial) ?? refusals[0] ?? readingOf(...replies)
  }

  /** Undefined when the catalog accepted the change. */
  async write({ change, token, isResults }: SentChange): Promise<Refusal | undefined> {
    const deregisters = change.kind === 'deregister-service' || change.kind === 'deregister-check'
    const ending = change.kind === 'deregister-service' && change.ending
    const query = ending ? `?${endingQuery(ending)}` : isResults ? '?results' : ''
    const target = `/v1/catalog/${deregisters ? 'deregister' : 'register'}${query}`
    const headers = token === '' ? {} : { 'x-consul-token': token }
    return refusalOf(await this.#ask('PUT', target, { body: this.#bodyOf(change), headers }))
  }

  #bodyOf(change: CatalogChange): unknown {
    const { datacenter, node } = this.#parts
    const about = { Datacenter: datacenter, Node: node.name }
    switch (change.kind) {
      case 'register-node':
        return outerNodeJson(change.node, datacenter)
      case 'register': {
        const { service, checks } = change
        const Checks = checks.map((check) => ({ ...checkDataJson(check), Node: node.name }))
        const Service = service && serviceJson(service)
        return { ...outerNodeJson(node, datacenter), SkipNodeUpdate: true, Service, Checks }
      }
      case 'deregister-service':
        return { ...about, ServiceID: change.id }
      case 'deregister-check':
        return { ...about, CheckID: change.id }
    }
  }

  async #ask(
    method: string,
    target: string,
    { body, headers }: { readonly body?: unknown; readonly headers: ApiRequest['headers'] },
  ): Promise<ApiReply> {
    const request = { ...apiRequest(method, target, body), headers }
    const forget = this.#stopped.onCancel(() => request.cancellation.cancel())
    try {
      return await answerWithin(replyMsMax, this.#parts, request)
    } finally {
      forget()
    }
  }
}

const byErrorCode: Readonly<Record<string, Refusal['code']>> = {
  'access.denied': 'forbidden',
  'limits.state-quota': 'over-quota',
  'cluster.too-old': 'unsupported',
  'api.bad-request': 'unsupported',
  'raft.no-leader': 'no-leader',
}

/** The only place that reads the text of an error: these are Consul's, and not every server gives them a code of their own. */
const byText: readonly (readonly [RegExp, Refusal['code']])[] = [
  [/No cluster leader/, 'no-leader'],
  [/^Unknown (?:service|check) ID '/, 'absent'],
]

function refusalOf(reply: ApiReply): Refusal | undefined {
  if (reply.status === 200) return undefined
  const reason = reply.body.toString() || `status ${reply.status}`
  const given = codeOf(reply) ?? ''
  const code = byErrorCode[given] ?? (given.startsWith('access.') ? 'bad-token' : undefined)
  return { code: code ?? byText.find(([text]) => text.test(reason))?.[1] ?? 'failed', reason }
}

function readingOf(services: ApiReply, checks: ApiReply): Reading | Refusal {
  const indexOf = ({ headers }: ApiReply): number => Number(headers['X-Consul-Index']) || 0
  try {
    const { Node, Services } = membersOf(JSON.parse(services.body.toString()))
    return {
      contents: {
        node: readNode(Node),
        services: byId(Services, readService),
        checks: byId(JSON.parse(checks.body.toString()), readCheck),
      },
      isPartial: [services, checks].some(({ headers }) => headers['X-Consul-Results-Filtered-By-Acls']),
      indexes: { service: indexOf(services), check: indexOf(checks) },
    }
  } catch (error) {
    return { code: 'failed', reason: `the catalog's answer is not JSON: ${String(error)}` }
  }
}

function byId<T extends { readonly id: string }>(
  values: unknown,
  read: (value: unknown) => T | undefined,
): Map<string, T> {
  const records = Array.isArray(values) ? values.map(read).filter((record) => record !== undefined) : []
  return new Map(records.map((record) => [record.id, record]))
}
