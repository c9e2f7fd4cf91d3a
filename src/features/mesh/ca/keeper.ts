/** The leader creates the authority, removes old roots, and in a secondary datacenter follows the primary one. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { isObject } from '../../../config/values.ts'
import { createFollow, decodeJson, exponentialBackoff } from '../../../follow/follow.ts'
import type { Registry } from '../../../ports/registry.ts'
import { apiRequest } from '../../../ports/request.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { metadataTopic } from '../../../state/index.ts'
import { tableTopic } from '../../../state/schema/table-topics.ts'
import {
  activeRootOf,
  authorityIn,
  signerOf,
  trustDomainOf,
  versionIn,
  withoutOldRoots,
} from './authority.ts'
import { builtInProvider, defaultConfig, invalid, settingsIn } from './configuration.ts'
import { needsIntermediate, withIntermediate } from './intermediate.ts'
import { roots, type Roots } from './records.ts'
import { configured } from './rotation.ts'
import { agentRootsPath, intermediatePath } from './routes.ts'
import { rootTable, tables, type Authority } from './tables.ts'

export interface KeeperParts {
  readonly registry: Pick<Registry, 'state' | 'datacenter' | 'write' | 'nowMs' | 'inDatacenter'>
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly primaryDatacenter: string
  /** From `connect.ca_provider` and `connect.ca_config`. */
  readonly initial: { readonly provider: string; readonly config: unknown }
  readonly replicationToken: () => string
}

const passMs = 60_000
const retryDelayMs = exponentialBackoff({ min: 500, max: 15_000 })
const answerMsMax = 30_000
const topics = [metadataTopic, ...tables.map(tableTopic)]

export class Keeper {
  /** Why the last pass failed. Undefined on a server that does not lead. */
  problem: string | undefined
  /** Why proxies cannot use the active root, which an earlier release or Consul took without a trial. */
  rootProblem: string | undefined
  #triedRootId: string | undefined
  readonly #parts: KeeperParts
  #primaryRoots: Roots | Error | undefined

  constructor(parts: KeeperParts) {
    this.#parts = parts
  }

  get #isPrimary(): boolean {
    return this.#parts.primaryDatacenter === this.#parts.registry.datacenter
  }

  task(): LeaderTask {
    return {
      purpose: 'keep the authority of the mesh',
      level: rootTable.level,
      topics,
      start: (wake) => {
        const following = new Cancellation()
        if (!this.#isPrimary) void this.#followPrimary(wake, following)
        return () => {
          following.cancel()
          this.problem = this.#primaryRoots = this.rootProblem = this.#triedRootId = undefined
        }
      },
      run: (leading) => this.#pass(leading).then(() => passMs),
      report: (problem) => (this.problem = problem),
    }
  }

  async #pass(leading: Cancellation): Promise<void> {
    const { registry, log } = this.#parts
    const { state } = registry
    const clusterId = state.metadata('cluster-id')
    if (clusterId === undefined) return
    const [before, version] = [authorityIn(state), versionIn(state)]
    await this.#tryRoot(before, leading)
    const after = await this.#next(before, clusterId)
    if (after === before || leading.cancelled) return
    const { result } = await registry.write({ type: 'set-authority', version, ...after })
    if ('done' in result && result.done) logChange(log, before, after)
  }

  async #tryRoot(authority: Authority | undefined, leading: Cancellation): Promise<void> {
    const [id, signer] = [activeRootOf(authority)?.id, signerOf(authority)]
    if (id === this.#triedRootId) return
    this.#triedRootId = id
    this.rootProblem = undefined
    if (!authority || !signer?.isRoot || settingsIn(authority.configuration.config).PrivateKey === '') return
    const { rootProblem } = await import('./trial.ts')
    const trial = { signer, trustDomain: trustDomainOf(authority), nowMs: this.#parts.registry.nowMs() }
    const problem = await rootProblem(trial)
    if (!leading.cancelled) this.rootProblem = problem
  }

  /** One step at a time, because each write leads to another pass. */
  async #next(before: Authority | undefined, clusterId: string): Promise<Authority> {
    const nowMs = this.#parts.registry.nowMs()
    if (!before) return this.#first(clusterId, nowMs)
    const pruned = withoutOldRoots(before, nowMs)
    if (pruned !== before || before.configuration.provider !== builtInProvider) return pruned
    if (!this.#isPrimary) return this.#renewed(before, nowMs)
    if (activeRootOf(before)) return before
    return configured(before, before.configuration, { clusterId, isPrimary: true, nowMs })
  }

  #first(ownId: string, nowMs: number): Promise<Authority> {
    const { provider, config: given } = this.#parts.initial
    if (!isObject(given)) throw invalid('connect.ca_config must be a block')
    // Datacenters often share one file, whose root only concerns the primary one.
    const isUsed = (name: string): boolean => this.#isPrimary || !/^(?:private_?key|root_?cert)$/i.test(name)
    const isId = ([name]: [string, unknown]): boolean => /^cluster_?id$/i.test(name)
    const [, clusterId = ownId] = Object.entries(given).find(isId) ?? []
    if (typeof clusterId !== 'string' || !/^[\da-z-]{1,63}$/i.test(clusterId))
      throw invalid(`connect.ca_config.cluster_id is ${JSON.stringify(clusterId)}; it must be a UUID`)
    const fields = Object.entries(given).filter((each) => !isId(each) && isUsed(each[0]))
    const wanted = {
      provider,
      config: { ...defaultConfig, ...Object.fromEntries(fields) },
      forceWithoutCrossSigning: false,
    }
    return configured(undefined, wanted, {
      clusterId: clusterId.toLowerCase(),
      isPrimary: this.#isPrimary,
      nowMs,
    })
  }

  async #renewed(before: Authority, nowMs: number): Promise<Authority> {
    const known = this.#primaryRoots
    try {
      if (known instanceof Error) throw known
      if (!known || !needsIntermediate(before, known, nowMs)) return before
      const primary = { roots: known, sign: (key: string) => this.#sign(key) }
      return await withIntermediate(before, primary, () => this.#parts.registry.nowMs())
    } catch (cause) {
      const reason = `cannot follow the authority of the primary datacenter ${this.#parts.primaryDatacenter}`
      throw new Error(`${reason}: ${(cause as Error).message}`, { cause })
    }
  }

  async #sign(PublicKey: string): Promise<string> {
    const { registry, clock, primaryDatacenter, replicationToken } = this.#parts
    const request = apiRequest('POST', intermediatePath, { PublicKey })
    const cancelTimer = clock.after(answerMsMax, () => request.cancellation.cancel())
    const headers = { 'x-consul-token': replicationToken() }
    const reply = await registry.inDatacenter(primaryDatacenter, { ...request, headers }).finally(cancelTimer)
    if (reply.status === 403)
      throw new Error(`${reply.body.toString()}; give acl.tokens.replication a token with operator = "write"`)
    if (reply.status === 404) throw new Error('it has no service mesh; upgrade its servers')
    return decodeJson(reply) as string
  }

  async #followPrimary(wake: () => void, cancellation: Cancellation): Promise<void> {
    const { registry, clock, random, primaryDatacenter } = this.#parts
    const take = (found: Roots | Error): void => {
      this.#primaryRoots = found
      wake()
    }
    const follow = createFollow({
      handler: (request) => registry.inDatacenter(primaryDatacenter, request),
      clock,
      random,
    })
    const request = {
      target: () => agentRootsPath,
      retry: { delayMs: retryDelayMs, onFailure: take },
      cancellation,
    }
    for await (const found of follow(request, (reply) => roots.fromJson(decodeJson(reply)))) take(found)
  }
}

export function logChange(log: Logger, before: Authority | undefined, after: Authority): void {
  const [old, active] = [activeRootOf(before), activeRootOf(after)]
  if (active && active.id !== old?.id) {
    const details = { root: active.id, expires: new Date(active.notAfterMs).toISOString() }
    log.info(old ? 'rotated the root of the service mesh' : 'the service mesh has its root', details)
  } else if (active?.signingKeyId !== old?.signingKeyId)
    log.info('renewed the intermediate of the service mesh')
  for (const { id } of before?.roots ?? [])
    if (!after.roots.some((root) => root.id === id))
      log.info('removed an old root of the service mesh', { root: id })
}
