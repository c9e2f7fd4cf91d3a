import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { ReplyError } from '../../../base/reply-error.ts'
import { endingQuery } from '../../../domain/ending.ts'
import { markKindOf } from '../../../domain/marks.ts'
import { stopAll } from '../../../base/stop.ts'
import type { Clock } from '../../../base/clock.ts'
import type { NodeData } from '../../../state/records.ts'
import {
  type ApiHandler,
  type ApiReply,
  type ApiRequest,
  apiRequest,
  isPartial,
} from '../../../ports/request.ts'
import { omissionsHeader } from '../../../ports/route.ts'
import { readService, serviceJson } from '../../../consul-json/service.ts'
import { checkDataJson, readCheck } from '../../../consul-json/check.ts'
import { membersOf, text, list } from '../../../records/decode.ts'
import { outerNodeJson, readNode } from '../../../consul-json/node.ts'
import type { CatalogChange } from './core/compare.ts'
import { isDenial, type Reading, type Refusal, type SentChange, type TicketResult } from './core/types.ts'
import {
  inventoryPath,
  keepTagsHeader,
  listedInHeader,
  processHeader,
  readTargetsOf,
  syncHeader,
  ticketHeader,
  ticketPath,
  type Inventory,
  type InventoryResult,
} from '../../../ports/agent-sync.ts'

export interface NodeCatalogParts {
  readonly clock: Clock
  readonly catalog: ApiHandler
  readonly datacenter: string
  readonly node: NodeData
  readonly processSecret: string
  readonly isOutsideDefault?: boolean
  /** The sync begins with the agent, and not for a caller who waits for it. */
  readonly isStart?: boolean
  readonly onListedIn?: ((namespaces: readonly string[]) => void) | undefined
}

/** After this time without a response, the request is retried later. */
const replyMsMax = 10_000
const timedOut: ApiReply = { status: 504, headers: {}, body: Buffer.from('no answer from the cluster') }

/**
 * The part of the cluster's catalog that belongs to this node. Rejections are returned with a code, not
 * thrown.
 */
export class NodeCatalog {
  readonly #parts: NodeCatalogParts
  readonly #stopped = new Cancellation()
  #isStart: boolean

  constructor(parts: NodeCatalogParts) {
    this.#parts = parts
    this.#isStart = parts.isStart ?? false
  }

  /** Cancels all pending requests. */
  stop(): void {
    this.#stopped.cancel()
  }

  async fetchTicket(): Promise<TicketResult | Refusal> {
    const { node, processSecret } = this.#parts
    const reply = await this.#ask('PUT', ticketPath, {
      body: { Node: node.name, ID: node.id, IsStart: this.#isStart, WantsReads: true },
      headers: { [processHeader]: processSecret },
    })
    if (reply.status === 200) this.#isStart = false
    decoded(reply, ({ Namespaces }) => this.#parts.onListedIn?.(list(text)(Namespaces)))
    return decoded(reply, ({ Ticket, Standing, IsReplaced, Reads }) => ({
      ticket: text(Ticket),
      // An unknown value counts as `serving`, the only one that holds back no check result.
      standing: Standing === 'failed' || Standing === 'unlisted' ? Standing : 'serving',
      isReplaced: IsReplaced === true,
      reading: Reads === undefined ? undefined : readingIn(Reads),
    }))
  }

  async sendInventory(
    { serviceIds, checkIds, unconfirmedIds, hasLostData }: Inventory,
    ticket: string,
  ): Promise<InventoryResult | Refusal> {
    const body = {
      Node: this.#parts.node.name,
      ServiceIDs: serviceIds,
      CheckIDs: checkIds,
      UnconfirmedIDs: unconfirmedIds,
      HasLostData: hasLostData,
    }
    const reply = await this.#ask('PUT', inventoryPath, { body, headers: { [ticketHeader]: ticket } })
    return decoded(reply, ({ Ticket, HasRemoved }) => ({
      ticket: text(Ticket),
      hasRemoved: HasRemoved === true,
    }))
  }

  async read(): Promise<Reading | Refusal> {
    const headers = { [omissionsHeader]: '1' }
    const read = (target: string): Promise<ApiReply> => this.#ask('GET', `${target}&consistent`, { headers })
    const [services, checks] = readTargetsOf(this.#parts.node.name)
    const replies = await Promise.all([read(services), read(checks)])
    const listedIn = replies[0].headers[listedInHeader]
    if (listedIn) this.#parts.onListedIn?.(listedIn.split(','))
    const refusals = replies.flatMap((reply) => refusalOf(reply) ?? [])
    // A denial goes first: after one, the sync may still write with the tokens of its services.
    return refusals.find(isDenial) ?? refusals[0] ?? readingOf(...replies)
  }

  /** Undefined when the catalog accepted the change. */
  async write(sent: SentChange, ticket: string | undefined): Promise<Refusal | undefined> {
    const headers = {
      // Without this header, the agent's own token applies.
      ...(sent.token !== '' && { 'x-consul-token': sent.token }),
      // The ticket lets the leader reject this write if it arrives late. The leader may have issued none.
      ...(ticket !== undefined && { [ticketHeader]: ticket }),
      ...(sent.keepsTags && { [keepTagsHeader]: '1' }),
    }
    return refusalOf(await this.#ask('PUT', targetOf(sent), { body: this.#bodyOf(sent.change), headers }))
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
    const { clock, catalog, isOutsideDefault } = this.#parts
    const marked = isOutsideDefault ? { ...headers, [syncHeader]: '1' } : headers
    const request = { ...apiRequest(method, target, body), headers: marked }
    const cancelled = new Promise<ApiReply>((resolve) =>
      request.cancellation.onCancel(() => resolve(timedOut)),
    )
    const cancel = (): void => request.cancellation.cancel()
    const stop = stopAll([this.#stopped.onCancel(cancel), clock.after(replyMsMax, cancel)])
    return Promise.race([catalog(request), cancelled]).finally(stop)
  }
}

/** `?results` needs only write permission on the node. */
function targetOf({ change, isResults }: SentChange): string {
  if (change.kind === 'register' || change.kind === 'register-node')
    return `/v1/catalog/register${isResults ? '?results' : ''}`
  const ending = change.kind === 'deregister-service' && change.ending
  return urlOf('PUT /v1/catalog/deregister', { query: ending ? endingQuery(ending) : {} })
}

const byErrorCode: Readonly<Record<string, Refusal['code']>> = {
  'access.denied': 'forbidden',
  'limits.state-quota': 'over-quota',
  'api.bad-request': 'conflict',
  'sync.ticket-void': 'void-ticket',
  'sync.name-taken': 'name-taken',
  'raft.no-leader': 'no-leader',
  'catalog.unknown-id': 'absent',
  'api.failed': 'conflict',
}

function refusalOf(reply: ApiReply): Refusal | undefined {
  if (reply.status === 200) return undefined
  const { code = '', message: reason } = new ReplyError(reply)
  // Every access error but a missing permission is about the token itself. After any other unknown error, the
  // change may have taken effect.
  return { code: byErrorCode[code] ?? (code.startsWith('access.') ? 'bad-token' : 'failed'), reason }
}

function decoded<T>(reply: ApiReply, decode: (json: ReturnType<typeof membersOf>) => T): T | Refusal {
  try {
    return refusalOf(reply) ?? decode(membersOf(JSON.parse(reply.body.toString())))
  } catch (error) {
    return { code: 'failed', reason: `the catalog's answer is not JSON: ${String(error)}` }
  }
}

function readingOf(services: ApiReply, checks: ApiReply): Reading | Refusal {
  return decoded(services, (node) => ({
    contents: contentsOf(node, checks.body.toString()),
    isPartial: [services, checks].some(isPartial),
  }))
}

/** The same two answers, as a ticket brings them. */
function readingIn(reads: unknown): Reading {
  const { Services, Checks, IsPartial } = membersOf(reads)
  const contents = contentsOf(membersOf(JSON.parse(text(Services))), text(Checks))
  return { contents, isPartial: IsPartial !== false }
}

function contentsOf({ Node, Services }: ReturnType<typeof membersOf>, checks: string): Reading['contents'] {
  const found = byId(JSON.parse(checks), readCheck)
  // The leader's marks are not leftovers, and do not show that a failure is written.
  for (const check of found.values()) if (markKindOf(check)) found.delete(check.id)
  return { node: readNode(Node), services: byId(Services, readService), checks: found }
}

function byId<T extends { readonly id: string }>(
  values: unknown,
  read: (value: unknown) => T | undefined,
): Map<string, T> {
  const records = Array.isArray(values) ? values.map(read).filter((record) => record !== undefined) : []
  return new Map(records.map((record) => [record.id, record]))
}
