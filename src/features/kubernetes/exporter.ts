/** Maintains a Kubernetes Service for each exported service, for one term of the lock. */
import { urlOf, type ResponseOf } from '../../../sdk/src/transport/request.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { isPartial, type ApiReply } from '../../ports/request.ts'
import { proxyKind } from '../../records/proxy.ts'
import { isImported } from '../mesh/watch/endpoints.ts'
import { isRefusal } from './api-server.ts'
import {
  exportOf,
  isServiceName,
  leftBehind,
  writesFor,
  type Export,
  type Row,
  type Write,
} from './exports.ts'
import type { Term } from './lock.ts'
import type { Service } from './objects.ts'
import { conflictWith, isOwn, type Site } from './ownership.ts'
import { jsonIn, RegistryRefusal } from './registry.ts'
import { Wakeup } from './wakeup.ts'
import type { WriterParts } from './writer.ts'

export interface ExporterParts extends Omit<WriterParts, 'ask'>, Site {
  readonly tag: string
}

interface Followed {
  readonly cancellation: Cancellation
  /** Undefined before the first response, and while the token can see none of the instances. `empty` if there are none to export. */
  wanted?: Export | 'empty' | undefined
  isHidden?: boolean
}

export const servicesMax = 2_000
/** Clients cache a Service's address, so the Service must outlast a restart of its only instance. */
const retentionMs = 600_000
const passEveryMs = 10_000
const retryMs = 2_000
/** Batches the changes of a busy service or catalog. */
const intervalMs = 200
const waitMs = 300_000
/** Granting a permission does not wake a blocking query, so a filtered response is requested again after this time. */
const hiddenWaitMs = 5_000

export class Exporter {
  readonly #parts: ExporterParts
  readonly #term: Term
  readonly #wakeup: Wakeup
  /** Names in lower case. Undefined until the catalog has responded. */
  #tagged: ReadonlySet<string> | undefined
  readonly #followed = new Map<string, Followed>()
  #listProblems: readonly string[] = []
  #emptySinceMs = new Map<string, number>()
  /** Objects that the API server rejected, and when to retry them. */
  #refused = new Map<string, { readonly problem: string; readonly untilMs: number }>()

  constructor(parts: ExporterParts, term: Term) {
    this.#parts = parts
    this.#term = term
    this.#wakeup = new Wakeup(parts.clock)
  }

  async run(): Promise<void> {
    const { cluster, reports } = this.#parts
    const { cancellation } = this.#term
    cancellation.onCancel(cluster.changes.add(this.#wakeup.wake))
    void this.#follow(urlOf('GET /v1/catalog/services', { query: { local: true } }), cancellation, (reply) =>
      this.#setNames(reply),
    )
    while (!cancellation.cancelled) {
      const hasWorked = await reports.attempt('exporter', this.#pass())
      await this.#wakeup.sleep(hasWorked && this.#refused.size === 0 ? passEveryMs : retryMs, cancellation)
    }
    this.#followOnly(new Set())
    reports.forget('exporter')
  }

  async #follow(target: string, cancellation: Cancellation, take: (reply: ApiReply) => void): Promise<void> {
    const decode = (reply: ApiReply): void => {
      if (reply.status !== 200) throw new RegistryRefusal(reply)
      request.waitMs = isPartial(reply) ? hiddenWaitMs : waitMs
      take(reply)
    }
    const retry = { delayMs: () => retryMs }
    const subject = `${target} for Kubernetes`
    const request = { subject, target: () => target, waitMs, intervalMs, retry, cancellation }
    for await (const _ of this.#parts.follow(request, decode)) this.#wakeup.wake()
  }

  #setNames(reply: ApiReply): void {
    const { tag } = this.#parts
    const tagged = Object.entries(jsonIn<ResponseOf<'GET /v1/catalog/services'>>(reply))
      .filter(([, tags]) => tags.some((each) => each.toLowerCase() === tag.toLowerCase()))
      .map(([name]) => name.toLowerCase())
    const names = (this.#tagged = new Set(tagged.filter(isServiceName).slice(0, servicesMax)))
    this.#listProblems = tagged
      .filter((name) => !names.has(name))
      .map((name) =>
        isServiceName(name)
          ? `The service ${name} is not exported: at most ${servicesMax} can be`
          : `The service ${name} is not exported: give it a name of at most 63 letters, digits and dashes that begins with a letter`,
      )
    if (tagged.length === 0 && isPartial(reply))
      this.#listProblems = [hidden(`any service with the tag ${tag}`)]
  }

  #followOnly(names: ReadonlySet<string>): void {
    for (const [name, { cancellation }] of this.#followed) {
      if (names.has(name)) continue
      cancellation.cancel()
      this.#followed.delete(name)
    }
    for (const name of names)
      if (!this.#followed.has(name)) this.#followed.set(name, this.#followService(name))
  }

  #followService(name: string): Followed {
    const { node, tag } = this.#parts
    const followed: Followed = { cancellation: new Cancellation() }
    void this.#follow(
      urlOf('GET /v1/health/service/{service}', { path: { service: name }, query: { tag } }),
      followed.cancellation,
      (reply) => {
        const local = jsonIn<readonly Row[]>(reply).filter((row) => !isImported(row))
        // A sidecar inherits its service's tags, but accepts no plaintext traffic.
        const rows = local.filter(
          ({ Node, Service }) => Node.Node.toLowerCase() !== node.toLowerCase() && Service.Kind !== proxyKind,
        )
        followed.isHidden = isPartial(reply)
        if (rows.length > 0) followed.wanted = exportOf(name, rows)
        else followed.wanted = followed.isHidden ? undefined : 'empty'
      },
    )
    return followed
  }

  async #pass(): Promise<void> {
    if (!this.#tagged || !this.#term.isInformed()) return
    const { writes, problems } = this.#plan(this.#tagged)
    const pending = new Set(writes.map(({ what }) => what))
    this.#refused = new Map([...this.#refused].filter(([what]) => pending.has(what)))
    const due = writes.filter(
      ({ what }) => (this.#refused.get(what)?.untilMs ?? 0) <= this.#parts.clock.nowMs(),
    )
    // Kubernetes cannot check our lock, and a former holder would undo the writes of the new one.
    if (due.length > 0 && (await this.#term.confirm())) for (const write of due) await this.#send(write)
    const refusals = [...this.#refused.values()].map(({ problem }) => problem)
    this.#parts.reports.setProblems('exporter', [...this.#listProblems, ...problems, ...refusals])
  }

  #plan(tagged: ReadonlySet<string>): { writes: readonly Write[]; problems: readonly string[] } {
    const site = this.#parts
    const { cluster, namespace, clock } = site
    const serviceOf = (name: string): Service | undefined =>
      cluster.services.objects.get(`${namespace}/${name}`)
    const slicesOf = Map.groupBy(
      [...cluster.slices.objects.values()].filter((each) => each.namespace === namespace && each.owner),
      ({ service }) => service,
    )
    const made = [...cluster.services.objects.values()]
      .filter((each) => each.namespace === namespace && isOwn(each, site))
      .map(({ name }) => name)
    const writes = [] as Write[]
    const problems = [] as string[]
    const emptySinceMs = new Map<string, number>()
    // The service list cannot distinguish a deleted service from one that the token may no longer read.
    this.#followOnly(new Set([...tagged, ...made]))
    for (const name of new Set([...this.#followed.keys(), ...slicesOf.keys()])) {
      const { wanted, isHidden }: Partial<Followed> = this.#followed.get(name) ?? { wanted: 'empty' }
      if (isHidden) problems.push(hidden(`all instances of ${name}`))
      if (!wanted) continue
      const service = serviceOf(name)
      // Without the lock's record, an export from 0.5.0 counts as ours if we have its instances.
      const owner = wanted === 'empty' ? site : { ...site, ownsUnmarked: true }
      const isMade = service !== undefined && isOwn(service, owner)
      const slices = slicesOf.get(name)?.filter((each) => isOwn(each, owner, service)) ?? []
      if (wanted === 'empty') emptySinceMs.set(name, this.#emptySinceMs.get(name) ?? clock.nowMs())
      else if (!service || (isMade && !service.hasOwnTarget)) problems.push(...wanted.problems)
      else problems.push(conflictWith(service, site))
      const isOver = clock.nowMs() - (emptySinceMs.get(name) ?? Infinity) >= retentionMs
      writes.push(...writesFor(name, isOver ? 'absent' : wanted, { service, isMade, slices }, site))
    }
    this.#emptySinceMs = emptySinceMs
    return { writes, problems: [...problems, ...leftBehind(cluster.services.objects.values(), site)] }
  }

  async #send({ what, method, path, json }: Write): Promise<void> {
    const { server, clock, namespace } = this.#parts
    try {
      await server.ask(path, { method, json, cancellation: this.#term.cancellation })
      this.#refused.delete(what)
    } catch (error) {
      // Our cache is stale, often because of our own last write. The watch event for that write triggers another pass.
      if (isRefusal(error, 409) || (method !== 'POST' && isRefusal(error, 404))) return
      const remedy = isRefusal(error, 403)
        ? `; bind a Role in ${namespace} with create, update and delete on services and endpointslices to the agent's account`
        : ''
      this.#refused.set(what, {
        problem: `Cannot write ${what}: ${(error as Error).message}${remedy}`,
        untilMs: clock.nowMs() + retryMs,
      })
    }
  }
}

const hidden = (what: string): string =>
  `kubernetes.token cannot read ${what}; for exports it needs service:read, and node:read on their nodes`
