/** The leader creates the CA, removes old roots, monitors Vault, and in a secondary datacenter syncs with the primary. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { exponentialBackoff } from '../../../base/backoff.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import type { Condition } from '../../../domain/condition.ts'
import { codeOf } from '../../../base/error-code.ts'
import { failure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { createFollow, decodeJson } from '../../../follow/follow.ts'
import type { Registry } from '../../../ports/registry.ts'
import { apiRequest, type ApiReply } from '../../../ports/request.ts'
import type { Tools } from '../../../ports/tools.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { metadataTopic } from '../../../state/index.ts'
import { tableTopic } from '../../../state/schema/table-topics.ts'
import {
  activeRootOf,
  authorityIn,
  issuerOf,
  signerOf,
  trustDomainOf,
  versionIn,
  withoutOldRoots,
} from './authority.ts'
import { builtInProvider, defaultConfig, invalid, settingsIn } from './configuration.ts'
import { needsIntermediate, withIntermediate } from './intermediate.ts'
import { intermediatePath } from './paths.ts'
import type { ProvenKey } from './proof.ts'
import { roots, type Roots } from './records.ts'
import { configured, type RotationContext } from './rotation.ts'
import { tables, type Authority } from './tables.ts'
import { untilRemovalMs } from './validity.ts'
import { vaultProvider } from './vault-configuration.ts'
import type { Vault } from './vault/vault.ts'
import type { Vaults } from './vaults.ts'

export interface CaManagerParts extends Omit<Tools, 'metrics'> {
  readonly registry: Pick<
    Registry,
    'state' | 'datacenter' | 'write' | 'nowMs' | 'isClockTrusted' | 'inDatacenter'
  >
  readonly primaryDatacenter: string
  /** From `connect.ca_provider` and `connect.ca_config`. */
  readonly initial: { readonly provider: string; readonly config: Readonly<Record<string, unknown>> }
  readonly replicationToken: () => string
  readonly vaults: Vaults
}

const passMs = 60_000
/** With Vault, a pass runs when the Vault token is due for renewal, but within these bounds. */
const vaultPassMs = { min: 250, max: 30_000 }
const switchToVault = 'to enable it, pass its settings to proconsul connect ca set-config'
const retryDelayMs = exponentialBackoff({ min: 500, max: 15_000 })
const answerMsMax = 30_000
const topics = [metadataTopic, ...tables.map(tableTopic)]

export class CaManager {
  /** Why the last pass failed. Undefined on followers. */
  problem: string | undefined
  /** Why proxies cannot use the active root, which an earlier release or Consul accepted without testing it. */
  rootProblem: string | undefined
  #triedRootId: string | undefined
  readonly #parts: CaManagerParts
  #primaryRoots: Roots | Error | undefined
  /** The Vault client for the stored configuration. */
  #vault: Vault | undefined
  /** Why Vault did not find the active root in the last pass. */
  #lostRoot: string | undefined
  /** Whether this server has led the cluster before it had an ID. */
  #isFounder = false

  constructor(parts: CaManagerParts) {
    this.#parts = parts
  }

  get #isPrimary(): boolean {
    return this.#parts.primaryDatacenter === this.#parts.registry.datacenter
  }

  vaultConditions(): Condition[] {
    const { registry, initial } = this.#parts
    const stored = authorityIn(registry.state)?.configuration.provider ?? vaultProvider
    if (initial.provider !== vaultProvider || stored === vaultProvider)
      return this.#vault ? [...this.#vault.session.conditions(), ...this.#lostRootConditions()] : []
    const message = `connect.ca_provider = "vault" has no effect, because a configuration file never replaces an existing CA; ${switchToVault}, or else remove it`
    return [{ code: 'mesh-vault-unused', message }]
  }

  #lostRootConditions(): Condition[] {
    if (this.#lostRoot === undefined || this.problem !== undefined) return []
    const message = `leaf certificates are still signed, but the mesh's intermediate certificate cannot be renewed: ${this.#lostRoot}. If the root is permanently lost, run proconsul connect ca set-config -force-without-cross-signing`
    return [{ code: 'mesh-authority', message }]
  }

  task(): LeaderTask {
    const { registry, vaults } = this.#parts
    return {
      purpose: 'maintain the mesh CA',
      topics,
      start: (wake) => {
        const following = new Cancellation()
        this.#isFounder ||= registry.state.metadata('cluster-id') === undefined
        following.onCancel(vaults.failures.add(wake))
        if (!this.#isPrimary) void this.#followPrimary(wake, following)
        return () => {
          following.cancel()
          vaults.clear()
          this.problem = this.#primaryRoots = this.rootProblem = this.#triedRootId = this.#vault = undefined
        }
      },
      run: async (leading) => {
        await this.#pass(leading)
        if (leading.cancelled) this.#vault = undefined
        const removalMs = untilRemovalMs(authorityIn(registry.state)?.roots ?? [], registry.nowMs())
        if (!this.#vault) return Math.min(passMs, removalMs)
        return Math.min(Math.max(this.#vault.session.dueInMs, vaultPassMs.min), vaultPassMs.max, removalMs)
      },
      report: (problem) => (this.problem = problem),
    }
  }

  /**
   * In a secondary datacenter, obtains the intermediate for a new configuration before storing it, so
   * that a bad configuration cannot break leaf signing.
   */
  async ableToSign(before: Authority | undefined, next: Authority): Promise<Authority> {
    if (this.#isPrimary || !issuerOf(before)) return next
    const { config, usesVault } = next.configuration
    const vault = usesVault ? await this.#parts.vaults.of(config) : undefined
    if (vault ? await vault.canSign(next) : signerOf(next)) return next
    const renewed = await this.#renewed(next, this.#parts.registry.nowMs(), vault).catch((error: Error) =>
      Promise.reject(failure('api.failed', { reason: error.message })),
    )
    if (renewed !== next) return renewed
    throw failure('api.busy', { reason: "the leader does not know the primary datacenter's roots yet" })
  }

  async #pass(leading: Cancellation): Promise<void> {
    const { registry, log } = this.#parts
    const { state } = registry
    const clusterId = state.metadata('cluster-id')
    if (clusterId === undefined) return
    const [before, version] = [authorityIn(state), versionIn(state)]
    if (!before?.configuration.usesVault) this.#vault = undefined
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
    const pruned = this.#parts.registry.isClockTrusted() ? withoutOldRoots(before, nowMs) : before
    const { provider, config, usesVault } = before.configuration
    if (pruned !== before || (provider !== builtInProvider && !usesVault)) return pruned
    const vault = (this.#vault = usesVault ? await this.#parts.vaults.of(config) : undefined)
    await vault?.session.keep()
    if (!this.#isPrimary) return this.#renewed(before, nowMs, vault)
    const root = activeRootOf(before)
    if (!root) return configured(before, before.configuration, this.#place(clusterId, nowMs))
    const kept = vault
      ? await (await import('./vault/primary.ts')).ensureVaultIntermediate(vault, before)
      : before
    this.#lostRoot = await vault?.rootProblem(root.rootCert)
    return kept
  }

  #place(clusterId: string, nowMs: number): RotationContext {
    return { clusterId, isPrimary: this.#isPrimary, nowMs, vaults: this.#parts.vaults }
  }

  /** Data from before 0.4.0 has no CA, and its files may name a Vault provider that never had any effect. */
  async #requireNewCluster(): Promise<void> {
    const { registry } = this.#parts
    const key = 'founded-with-vault'
    if (registry.state.metadata(key) !== undefined) return
    if (!this.#isFounder)
      throw new Error(`connect.ca_provider = "vault" applies only to a new cluster; ${switchToVault}`)
    await registry.write({ type: 'set-metadata', key, value: 'yes' })
  }

  async #first(ownId: string, nowMs: number): Promise<Authority> {
    const { provider, config: given } = this.#parts.initial
    if (provider === vaultProvider) await this.#requireNewCluster()
    // Datacenters often share one configuration file, whose root applies only to the primary datacenter.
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
    return configured(undefined, wanted, this.#place(clusterId.toLowerCase(), nowMs))
  }

  async #renewed(before: Authority, nowMs: number, vault: Vault | undefined): Promise<Authority> {
    const isLost = vault !== undefined && !(await vault.canSign(before))
    const known = this.#primaryRoots
    try {
      if (known instanceof Error) throw known
      if (!known || !(isLost || needsIntermediate(before, known.activeRootId, nowMs))) return before
      const primary = { roots: known, sign: (key: ProvenKey) => this.#sign(key) }
      return await withIntermediate(before, primary, () => this.#parts.registry.nowMs(), vault)
    } catch (cause) {
      const reason = `cannot sync with the CA of the primary datacenter ${this.#parts.primaryDatacenter}`
      throw new Error(`${reason}: ${(cause as Error).message}`, { cause })
    }
  }

  #askPrimary(body: object): Promise<ApiReply> {
    const { registry, clock, primaryDatacenter, replicationToken } = this.#parts
    const request = apiRequest('POST', intermediatePath, body)
    const cancelTimer = clock.after(answerMsMax, () => request.cancellation.cancel())
    const headers = { 'x-consul-token': replicationToken() }
    return registry.inDatacenter(primaryDatacenter, { ...request, headers }).finally(cancelTimer)
  }

  async #sign({ publicKey, proof: Proof }: ProvenKey): Promise<string> {
    const PublicKey = publicKey.export({ type: 'spki', format: 'pem' }).toString()
    let reply = await this.#askPrimary({ PublicKey })
    if (codeOf(reply) === 'mesh.needs-proof') reply = await this.#askPrimary({ PublicKey, Proof })
    if (reply.status === 403)
      throw new Error(`${reply.body.toString()}; give acl.tokens.replication a token with operator = "write"`)
    return decodeJson(reply) as string
  }

  async #followPrimary(wake: () => void, cancellation: Cancellation): Promise<void> {
    const { registry, primaryDatacenter } = this.#parts
    const take = (found: Roots | Error): void => {
      this.#primaryRoots = found
      wake()
    }
    const follow = createFollow({
      ...this.#parts,
      handler: (request) => registry.inDatacenter(primaryDatacenter, request),
    })
    const request = {
      subject: "the primary datacenter's roots",
      target: () => urlOf('GET /v1/agent/connect/ca/roots'),
      // The next pass reports it.
      retry: { delayMs: retryDelayMs, onFailure: take, isReported: () => false },
      cancellation,
    }
    for await (const found of follow(request, (reply) => roots.fromJson(decodeJson(reply)))) take(found)
  }
}

export function logChange(log: Logger, before: Authority | undefined, after: Authority): void {
  const [old, active] = [activeRootOf(before), activeRootOf(after)]
  if (active && active.id !== old?.id) {
    const details = { root: active.id, expires: new Date(active.notAfterMs).toISOString() }
    log.info(old ? "rotated the mesh's root certificate" : "initialized the mesh's root certificate", details)
  } else if (active?.signingKeyId !== old?.signingKeyId)
    log.info("renewed the mesh's intermediate certificate")
  for (const { id } of before?.roots ?? [])
    if (!after.roots.some((root) => root.id === id))
      log.info('removed an old mesh root certificate', { root: id })
}
