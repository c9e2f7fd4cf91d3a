/** The endpoints from which applications get root and leaf certificates from their local agent. */
import { anonymousSecret } from '../../../../access/built-in.ts'
import type { Call } from '../../../../api/call.ts'
import { indexOf, waitOf } from '../../../../api/reading/read-options.ts'
import { jsonReply } from '../../../../api/replies.ts'
import { tokenOf } from '../../../../api/rights.ts'
import { Cancellation } from '../../../../base/cancellation.ts'
import { failure } from '../../../../base/failure.ts'
import type { Listeners } from '../../../../base/listeners.ts'
import { pause } from '../../../../base/pause.ts'
import type { ApiReply } from '../../../../ports/request.ts'
import type { AgentBasics, AgentPorts } from '../../../feature.ts'
import { isMeshEnabled, meshDisabled } from '../../settings.ts'
import { dnsNamesMax, heldLeaves, leaf, serviceNameProblem } from '../records.ts'
import { KnownRoots } from './known-roots.ts'
import { Leaves } from './leaves.ts'
import type { LeafName, LeafParts, RenewedLeaf } from './renewed-leaf.ts'

export function openCertificates(
  { config, tools, conditions }: AgentBasics,
  { catalog }: AgentPorts,
): AgentCertificates {
  const settings = { isEnabled: isMeshEnabled(config), datacenter: config.datacenter }
  const certificates = new AgentCertificates({ ...tools, ask: catalog, wallNowMs: Date.now }, settings)
  conditions.add(() => certificates.leaves.conditions())
  return certificates
}

interface Settings {
  readonly isEnabled: boolean
  readonly datacenter: string
}

/** How long to block a caller whose index is from another cluster. It may never accept a lower index, and then keeps polling. */
const aheadMsMax = 5_000
/** How long the first request for a leaf certificate retries while the leader is rate limiting. */
const timeoutMs = 30_000

export class AgentCertificates {
  readonly leaves: Leaves
  readonly #parts: LeafParts
  readonly #settings: Settings

  constructor(parts: Omit<LeafParts, 'roots'>, settings: Settings) {
    this.#parts = { ...parts, roots: new KnownRoots({ ...parts, handler: parts.ask }) }
    this.#settings = settings
    this.leaves = new Leaves(this.#parts)
  }

  readonly listRoots = async (_: unknown, call: Call): Promise<ApiReply> => {
    const { roots, ask } = this.#parts
    this.#requireMesh()
    const [index, waitMs] = [indexOf(call.query), waitOf(call.query)]
    if (this.#isForeign(call) || call.query.has('pem') || call.request.scope.consistency === 'consistent')
      return ask(call.request)
    const isHit = roots.copy !== undefined
    const first = roots.copy?.reply ?? (await roots.fetch())
    if (!roots.copy) return first
    if (index >= roots.copy.index)
      await this.#untilChanged(
        roots.changes,
        index > roots.copy.index ? Math.min(waitMs, aheadMsMax) : waitMs,
        call,
      )
    const { headers, body } = roots.copy.reply
    return { status: 200, headers: { ...headers, 'X-Cache': isHit ? 'HIT' : 'MISS' }, body }
  }

  readonly listLeaves = (_: unknown, { rights }: Call): ApiReply => {
    const { rows, headers } = rights.shown(this.leaves.list(), ({ service }) => ({
      resource: 'service',
      access: 'read',
      name: service,
    }))
    return jsonReply(heldLeaves.toJson(rows), 200, headers)
  }

  /** The route has checked `service:write`. */
  readonly readLeaf = (_: unknown, call: Call): Promise<ApiReply> => {
    this.#requireMesh()
    const name = this.#nameIn(call)
    const isChecked = call.rights.authorizer !== undefined
    // Without a token, the request to the servers would use the agent's own token.
    const token = tokenOf(call.request) || (isChecked ? anonymousSecret : '')
    const [index, waitMs] = [indexOf(call.query), waitOf(call.query)]
    // Servers may have ACLs enabled although this agent does not, so the servers must accept each token once.
    return this.leaves.with(name, isChecked ? '' : token, async (held) => {
      held.use(token)
      const known = held.usable
      if (known && index >= known.modifyIndex)
        await this.#untilRenewed(
          held,
          index > known.modifyIndex ? Math.min(waitMs, aheadMsMax) : waitMs,
          call,
        )
      if (!held.usable && !call.request.cancellation.cancelled) await this.#signPatiently(held, call)
      await call.rights.renew()
      held.use(token)
      const found = held.refusal ? held.usable : held.last
      if (!found && held.refusal) return held.refusal
      if (!found) throw failure('api.cancelled')
      const headers = {
        'X-Consul-Index': String(found.modifyIndex),
        'X-Consul-Knownleader': 'true',
        'X-Consul-Lastcontact': '0',
      }
      return jsonReply(leaf.toJson(found), 200, { ...headers, 'X-Cache': known ? 'HIT' : 'MISS' })
    })
  }

  stop(): void {
    this.leaves.stop()
    this.#parts.roots.stop()
  }

  #requireMesh(): void {
    if (!this.#settings.isEnabled) throw failure('api.failed', { reason: meshDisabled })
  }

  #isForeign({ request }: Call): boolean {
    return (request.scope.datacenter ?? this.#settings.datacenter) !== this.#settings.datacenter
  }

  #nameIn(call: Call): LeafName {
    const { rest: service, query } = call
    const problem = serviceNameProblem(service)
    if (problem !== undefined) throw failure('api.failed', { reason: problem })
    if (this.#isForeign(call)) {
      const reason = `this agent only has leaf certificates for datacenter ${this.#settings.datacenter}; query an agent in ${call.request.scope.datacenter}`
      throw failure('api.bad-request', { reason })
    }
    const dnsNames = [...new Set(query.all('dns-san'))].toSorted()
    if (dnsNames.length <= dnsNamesMax) return { service, dnsNames }
    throw failure('api.bad-request', {
      reason: `a leaf certificate may have ${dnsNamesMax} DNS names, not ${dnsNames.length}`,
    })
  }

  async #signPatiently(held: RenewedLeaf, { request: { cancellation } }: Call): Promise<void> {
    const { clock, random } = this.#parts
    const untilMs = clock.nowMs() + timeoutMs
    do {
      await held.sign()
      if (held.refusal?.status !== 429) return
      await pause(clock, 500 + 2_000 * random.next(), cancellation)
    } while (!held.usable && clock.nowMs() < untilMs && !cancellation.cancelled)
  }

  /** Also returns when a renewal fails after the leaf has expired, so that the caller learns the reason. */
  async #untilRenewed(held: RenewedLeaf, waitMs: number, call: Call): Promise<void> {
    const { clock } = this.#parts
    const [before, untilMs] = [held.usable, clock.nowMs() + waitMs]
    while (held.usable === before && clock.nowMs() < untilMs && !call.request.cancellation.cancelled)
      await this.#untilChanged(held.changes, untilMs - clock.nowMs(), call)
  }

  async #untilChanged(changes: Listeners, waitMs: number, { request }: Call): Promise<void> {
    const waiting = new Cancellation()
    const forget = [
      changes.add(() => waiting.cancel()),
      request.cancellation.onCancel(() => waiting.cancel()),
    ]
    await pause(this.#parts.clock, waitMs, waiting)
    for (const each of forget) each()
  }
}
