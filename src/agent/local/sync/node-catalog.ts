import { Cancellation } from '../../../base/cancellation.ts'
import { codeOf } from '../../../base/error-code.ts'
import { endingQuery } from '../../../base/rules/ending.ts'
import type { Clock } from '../../../base/clock.ts'
import type { CheckData, NodeData, ServiceData } from '../../../state/records.ts'
import { type ApiHandler, type ApiReply, apiRequest } from '../../../ports/request.ts'
import { readService, serviceJson } from '../../../consul-json/service.ts'
import { checkDataJson, readCheck } from '../../../consul-json/check.ts'
import { membersOf } from '../../../records/decode.ts'
import { outerNodeJson, readNode } from '../../../consul-json/node.ts'
import type { CatalogChange, NodeContents } from './compare.ts'
import type { SentChange } from './denials.ts'
import { answerWithin } from './answer-within.ts'

export interface NodeCatalogParts {
  readonly clock: Clock
  readonly catalog: ApiHandler
  readonly datacenter: string
  readonly node: NodeData
}

/** The catalog entries of one node. Updated in place with every acknowledged change. */
export interface KnownContents extends NodeContents {
  node: NodeData | undefined
  readonly services: Map<string, ServiceData>
  readonly checks: Map<string, CheckData>
}

/** After this time without a response, the request is repeated later. */
export interface Refusal {
  readonly reason: string
  /** The token lacks a permission, so it is pointless to try again soon. */
  readonly isDenied: boolean
  /** The catalog has no room for more data, which is just as lasting. */
  readonly isOverQuota: boolean
  /** The servers may be too old for a field of the change. */
  readonly isUnsupported: boolean
}

const replyMsMax = 10_000

/** The part of the cluster's catalog that belongs to this node. Rejections are returned as text, not thrown. */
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

  async read(): Promise<KnownContents | Pick<Refusal, 'reason' | 'isDenied'>> {
    const name = encodeURIComponent(this.#parts.node.name)
    const replies = await Promise.all([
      this.#ask('GET', `/v1/catalog/node-services/${name}?registered`),
      this.#ask('GET', `/v1/health/node/${name}?registered`),
    ])
    const [registered, checks] = replies.map(parseReply)
    if (typeof registered === 'string') return { reason: registered, isDenied: replies.some(isDenial) }
    if (typeof checks === 'string') return { reason: checks, isDenied: replies.some(isDenial) }
    const { Node, Services } = membersOf(registered)
    return {
      node: readNode(Node),
      services: byId(Services, readService),
      checks: byId(checks, readCheck),
    }
  }

  /** Undefined when the catalog accepted the change, which `known` then includes. */
  async apply({ change, token, isResults }: SentChange, known: KnownContents): Promise<Refusal | undefined> {
    const deregisters = change.kind === 'deregister-service' || change.kind === 'deregister-check'
    const ending = change.kind === 'deregister-service' && change.ending
    const query = ending ? `?${endingQuery(ending)}` : isResults ? '?results' : ''
    const target = `/v1/catalog/${deregisters ? 'deregister' : 'register'}${query}`
    const reply = await this.#ask('PUT', target, { body: this.#bodyOf(change), token })
    if (reply.status !== 200) {
      const code = codeOf(reply)
      return {
        reason: reply.body.toString(),
        isDenied: isDenial(reply),
        isOverQuota: code === 'limits.state-quota',
        isUnsupported: code === 'cluster.too-old' || code === 'api.bad-request',
      }
    }
    note(change, known)
    return undefined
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
    { body, token = '' }: { readonly body?: unknown; readonly token?: string } = {},
  ): Promise<ApiReply> {
    const headers = token === '' ? {} : { 'x-consul-token': token }
    const request = { ...apiRequest(method, target, body), headers }
    const forget = this.#stopped.onCancel(() => request.cancellation.cancel())
    try {
      return await answerWithin(replyMsMax, this.#parts, request)
    } finally {
      forget()
    }
  }
}

const isDenial = (reply: ApiReply): boolean => codeOf(reply)?.startsWith('access.') ?? false

function note(change: CatalogChange, known: KnownContents): void {
  switch (change.kind) {
    case 'register-node':
      known.node = change.node
      return
    case 'register':
      if (change.service) known.services.set(change.service.id, change.service)
      for (const check of change.checks) known.checks.set(check.id, check)
      return
    case 'deregister-service':
      known.services.delete(change.id)
      for (const check of known.checks.values())
        if (check.serviceId === change.id) known.checks.delete(check.id)
      return
    case 'deregister-check':
      known.checks.delete(change.id)
  }
}

/** A string is the reason why there is no result. */
function parseReply({ status, body }: ApiReply): unknown {
  if (status !== 200) return body.toString() || `status ${status}`
  try {
    const json: unknown = JSON.parse(body.toString())
    return Array.isArray(json) ? json : membersOf(json)
  } catch (error) {
    return `the catalog's answer is not JSON: ${String(error)}`
  }
}

function byId<T extends { readonly id: string }>(
  values: unknown,
  read: (value: unknown) => T | undefined,
): Map<string, T> {
  const records = Array.isArray(values) ? values.map(read).filter((record) => record !== undefined) : []
  return new Map(records.map((record) => [record.id, record]))
}
