/** A leader and one agent with a simulated clock, without sockets. */
import { expect, onTestFinished } from 'vitest'
import { dispatcher } from '../../../../src/api/dispatch.ts'
import { createRegistryApi } from '../../../../src/api/index.ts'
import type { AccessControl } from '../../../../src/api/rights.ts'
import { bindFeatureRoutes } from '../../../../src/api/routing/route.ts'
import type { AgentContext } from '../../../../src/api/agent-context.ts'
import { failure } from '../../../../src/base/failure.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../../../src/domain/metrics.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import { AgentCertificates } from '../../../../src/features/mesh/ca/agent/certificates.ts'
import { activeRootOf, authorityIn } from '../../../../src/features/mesh/ca/authority.ts'
import { conditionsOf } from '../../../../src/features/mesh/ca/expiry.ts'
import { CaManager, type CaManagerParts } from '../../../../src/features/mesh/ca/ca-manager.ts'
import { leaf, roots, type Leaf, type Roots } from '../../../../src/features/mesh/ca/records.ts'
import { agentRoutes } from '../../../../src/features/mesh/ca/routes.ts'
import { caHandlers } from '../../../../src/features/mesh/ca/server.ts'
import { Vaults } from '../../../../src/features/mesh/ca/vaults.ts'
import { replyOf, type ApiHandler } from '../../../../src/ports/request.ts'
import type { ClassifiedHandler } from '../../../../src/ports/route.ts'
import { apiConfig } from '../../../support/api-config.ts'
import { ask } from '../../../support/api-world.ts'
import { LocalRegistry } from '../../../support/local-registry.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import type { Identity } from '../../../support/mesh-certificates.ts'
import { classified, routes } from '../../../support/routes.ts'
import { repeatOn } from '../../../support/task-loop.ts'

export const clusterId = '11111111-2222-3333-4444-555555555555'
export const hourMs = 3_600_000

interface Options {
  readonly access?: AccessControl
  readonly initial?: CaManagerParts['initial']
  /** The cluster gets its ID under this leader. */
  readonly isNew?: boolean
  readonly credentialDirs?: readonly string[]
  readonly isEnabled?: boolean
  /** Makes this the datacenter dc2, with the clock of the other one. */
  readonly primary?: CaWorld
  readonly replicationToken?: string
  /** By the wall clock. Now by default. */
  readonly startMs?: number
}

const turn = (): Promise<void> => new Promise((resume) => setImmediate(resume))

export class CaWorld {
  readonly registry = new LocalRegistry()
  readonly clock: ManualClock
  readonly startMs: number
  readonly keeper: CaManager
  readonly server: ApiHandler
  readonly agent: ClassifiedHandler
  readonly certificates: AgentCertificates
  /** Whether the agent reaches the server. */
  isConnected = true
  /** How far the clock of the server is ahead. */
  skewMs = 0
  /** What the agent has asked the leader to sign. */
  readonly sent: { readonly body: string; readonly token: string | undefined }[] = []

  constructor({ access, primary, isEnabled = true, replicationToken = '', ...options }: Options = {}) {
    const { registry } = this
    const clock = (this.clock = primary?.clock ?? new ManualClock())
    this.startMs = primary?.startMs ?? options.startMs ?? Date.now()
    const datacenter = primary ? 'dc2' : 'dc1'
    Object.assign(registry, { datacenter, nowMs: () => this.nowMs() + this.skewMs })
    if (primary) registry.others.set('dc1', primary.server)
    const found = () =>
      registry.apply({ type: 'set-metadata', key: 'cluster-id', value: primary ? 'second' : clusterId })
    if (!options.isNew) found()
    const tools = { clock, random: seededRandom(1), log, metrics }
    const initial = options.initial ?? { provider: 'consul', config: {} }
    const { credentialDirs = [] } = options
    const vaults = new Vaults({ clock, wallNowMs: this.nowMs, credentialDirs, initialConfig: initial.config })
    const place = { primaryDatacenter: 'dc1', vaults }
    this.keeper = new CaManager({
      ...tools,
      ...place,
      registry,
      initial,
      replicationToken: () => replicationToken,
    })
    const asked = {
      problem: () => this.keeper.problem,
      ableToSign: this.keeper.ableToSign.bind(this.keeper),
    }
    const features = [caHandlers({ ...place, ...asked, isEnabled, domain: 'consul' }, metrics)]
    const parts = { ...tools, registry, routes, access, features, addressOwnerAt: () => undefined }
    this.server = classified(createRegistryApi({ ...parts, defaultPolicy: 'deny' }, apiConfig))
    this.certificates = new AgentCertificates(
      { ...tools, ask: this.#forward, wallNowMs: this.nowMs },
      { isEnabled, datacenter },
    )
    const bound = bindFeatureRoutes(agentRoutes, this.certificates, {} as AgentContext)
    this.agent = dispatcher(bound, { routes, log, access })
    const stop = repeatOn(registry.state, clock)(this.keeper.task())
    if (options.isNew) found()
    onTestFinished(() => {
      stop()
      this.certificates.stop()
    })
  }

  static async founded(options?: Options): Promise<CaWorld> {
    const world = new CaWorld(options)
    await world.until(() => world.root !== undefined)
    return world
  }

  readonly nowMs = (): number => this.startMs + this.clock.nowMs()

  readonly #forward: ApiHandler = async (request) => {
    if (!this.isConnected) return replyOf(failure('agent.no-servers'))
    if (request.method === 'POST')
      this.sent.push({ body: request.body.toString(), token: request.headers['x-consul-token'] })
    return this.server(request)
  }

  get root(): ReturnType<typeof activeRootOf> {
    return activeRootOf(authorityIn(this.registry.state))
  }

  get conditions(): ReturnType<typeof conditionsOf> {
    return conditionsOf(authorityIn(this.registry.state), this.keeper, this.nowMs())
  }

  /** Lets work go on. The clock moves only with `stepMs`. */
  until(reached: () => boolean, stepMs = 0): Promise<void> {
    return this.clock.advanceUntil(reached, stepMs)
  }

  async pass(ms: number, stepMs = ms): Promise<void> {
    for (let left = ms; left > 0; left -= stepMs) {
      this.clock.advance(Math.min(left, stepMs))
      for (let turns = 0; turns < 3; turns++) await turn()
    }
  }

  /** Moves the clock until there is a result. */
  async waitFor<T>(work: Promise<T>, stepMs: number): Promise<T> {
    let isDone = false
    const result = work.finally(() => (isDone = true))
    await this.until(() => isDone, stepMs)
    return result
  }

  configure(Config: object, more: object = {}): ReturnType<typeof ask> {
    return ask(this.server, 'PUT /v1/connect/ca/configuration', {
      body: { Provider: 'consul', Config, ...more },
    })
  }

  askLeaf(target: string, token?: string): ReturnType<typeof ask> {
    return ask(this.agent, `GET /v1/agent/connect/ca/leaf/${target}`, {
      headers: token ? { 'x-consul-token': token } : {},
    })
  }

  async leaf(target: string, token?: string): Promise<Leaf> {
    const { status, text, json } = await this.askLeaf(target, token)
    expect(status, text).toBe(200)
    return leaf.fromJson(json)
  }

  /** As the leader has them. */
  async roots(): Promise<Roots> {
    return roots.fromJson((await ask(this.server, 'GET /v1/agent/connect/ca/roots')).json)
  }

  async identity(service: string): Promise<Identity> {
    return { leaf: await this.leaf(service), roots: await this.roots() }
  }

  /** Follows the leaf with blocking queries, as a proxy does, until there is another. */
  async renewed(old: Leaf, stepMs: number, token?: string): Promise<Leaf> {
    for (;;) {
      const next = await this.waitFor(
        this.leaf(`${old.service}?index=${old.modifyIndex}&wait=10m`, token),
        stepMs,
      )
      if (next.serialNumber !== old.serialNumber) return next
    }
  }
}
