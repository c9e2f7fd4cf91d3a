/** Agents with the sync, one server without sockets, and an imitation of Kubernetes. Time passes only in `inTime` and `pass`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import { realEnvironment } from '../../../src/cloud/ask.ts'
import type { Condition } from '../../../src/domain/condition.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { settingsOf } from '../../../src/config/feature-settings.ts'
import { loadConfig } from '../../../src/config/load.ts'
import { schema } from '../../../src/features/features.ts'
import type { Entry } from '../../../src/features/history/records.ts'
import { serviceState } from '../../../src/features/history/states.ts'
import { historyEntries, historyTimelines } from '../../../src/features/history/tables.ts'
import { startSync, type Sync } from '../../../src/features/kubernetes/on-agent.ts'
import { kubernetesSettings, type KubernetesSettings } from '../../../src/features/kubernetes/settings.ts'
import type { ConditionSource } from '../../../src/ports/conditions.ts'
import type { ApiHandler } from '../../../src/ports/request.ts'
import type { ServiceInstance } from '../../../src/state/index.ts'
import { registryWorld } from '../../support/api-world.ts'
import { eventually } from '../../support/eventually.ts'
import type { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakeApi } from './fake-api.ts'

export const load = (hcl: string): ReturnType<typeof loadConfig> =>
  loadConfig(['-dev', '-node=n1', `-hcl=kubernetes { ${hcl} }`], { name: 'n1', addresses: [] }, schema)

export function settingsFrom(hcl = ''): KubernetesSettings {
  const { config, problems } = load(`register = true\nnode = "k8s"\n${hcl}`)
  if (!config) throw new Error(problems.join('\n'))
  return settingsOf(config, kubernetesSettings)
}

export interface Agent extends Sync {
  readonly warnings: readonly string[]
  conditions(): readonly Condition[]
  /** The message of that condition, or ''. */
  says(code: string): string
}

interface AgentOptions extends Partial<KubernetesSettings> {
  readonly name?: string
  readonly datacenter?: string
  readonly agentDefault?: string
  readonly api?: ApiHandler
}

const stepMs = 250

export class World {
  readonly clock = new ManualClock()
  /** The agents that gossip reports as failed. */
  readonly away = new Set<string>()
  readonly registry: LocalRegistry
  readonly api: ApiHandler
  kube!: FakeApi
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-kubernetes-'))
  readonly #stops: (() => Promise<void>)[] = []

  private constructor({ registry, api }: Pick<World, 'registry' | 'api'>) {
    this.registry = registry
    this.api = api
  }

  static async start(server: Pick<World, 'registry' | 'api'> = registryWorld()): Promise<World> {
    const world = new World(server)
    const { registry } = world
    let ids = 0
    registry.newId = () => `bbbbbbbb-0000-4000-8000-${String(++ids).padStart(12, '0')}`
    registry.apply({ type: 'limit-health-history', bytesMax: 1_000_000 })
    onTestFinished(async () => {
      for (const stop of world.#stops.toReversed()) await stop()
      rmSync(world.#folder, { recursive: true })
    })
    world.kube = (await world.addCluster('first')).kube
    return world
  }

  async addCluster(name: string): Promise<{ kube: FakeApi; kubeconfig: string }> {
    const kubeconfig = join(this.#folder, name)
    const kube = await FakeApi.start(kubeconfig)
    this.#stops.push(() => kube.stop())
    return { kube, kubeconfig }
  }

  agent({
    name = 'a',
    datacenter = 'dc1',
    agentDefault = 'default',
    api = this.api,
    ...settings
  }: AgentOptions = {}): Agent {
    const warnings: string[] = []
    const log: Logger = {
      ...silentLogger,
      warn: (_, fields) => warnings.push(String(fields?.['problem'])),
      child: () => log,
    }
    let conditions: ConditionSource = () => []
    const sync = startSync(
      { ...settingsFrom(), kubeconfig: join(this.#folder, 'first'), ...settings },
      {
        tools: { clock: this.clock, log, metrics: silentMetrics, random: seededRandom(1) },
        conditions: { add: (source) => (conditions = source) },
        api,
        agent: name,
        agentDefault,
        datacenter,
        isAway: (other) => this.away.has(other),
        world: realEnvironment({}),
      },
    )
    this.#stops.push(sync.stop)
    const says = (code: string): string => conditions().find((each) => each.code === code)?.message ?? ''
    return { ...sync, warnings, conditions, says }
  }

  /** Waits while time stands still, which shows that no timer is needed. */
  async atOnce(reached: () => unknown): Promise<void> {
    await eventually(String(reached), reached, 20_000)
  }

  async inTime(reached: () => unknown): Promise<void> {
    await this.atOnce(() => reached() || (this.clock.advance(stepMs), false))
  }

  async pass(durationMs: number, everyMs = stepMs): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= everyMs) {
      this.clock.advance(everyMs)
      await sleep(1)
    }
  }

  instances(service = 'web-shop'): readonly ServiceInstance[] {
    return this.registry.state.instances(service).run().value
  }

  /** Such as `web-1 passing, web-2 critical`. */
  pods(service = 'web-shop'): string {
    const all = this.instances(service).map(
      ({ service: { meta, address }, checks }) =>
        `${meta?.['external-k8s-ref-name'] ?? address} ${checks.map(({ status }) => status).join()}`,
    )
    return all.toSorted().join(', ')
  }

  state(service = 'web-shop'): string {
    const timelines = this.registry.state.store(historyTimelines).current()
    const timeline = timelines.service(service) ?? timelines.gone(service)
    return timeline ? serviceState(timeline) : 'absent'
  }

  get history(): readonly Entry[] {
    return this.registry.state.store(historyEntries).current().after(0)
  }

  /** The name of the agent that holds the lock. */
  holder(direction = 'register'): string | undefined {
    const { session, value } =
      this.registry.state.kv(`proconsul/kubernetes/k8s/${direction}`).run().value ?? {}
    return session ? (JSON.parse(String(value)) as { Agent: string }).Agent : undefined
  }
}
