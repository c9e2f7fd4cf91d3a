/** Connects the parts of the sync to each other and to the agent. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { realEnvironment, type CloudContext } from '../../cloud/ask.ts'
import { onNewLeader } from '../../agent/membership/user-events.ts'
import { withToken } from '../../api/with-token.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import { createFollow } from '../../follow/follow.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { AgentBasics, FeatureOnAgent } from '../feature.ts'
import { ApiServer } from './api-server.ts'
import { Cluster } from './cluster.ts'
import { Exporter } from './exporter.ts'
import { leaveFormerNamespaces } from './former-namespaces.ts'
import { sharedSettings } from './holder.ts'
import { Lock, type Term } from './lock.ts'
import type { Direction } from './marks.ts'
import { asking } from './registry.ts'
import { Reports } from './reports.ts'
import { kubernetesSettings, type KubernetesSettings } from './settings.ts'
import { Writer } from './writer.ts'

export function openKubernetes(agent: AgentBasics): FeatureOnAgent {
  const settings = settingsOf(agent.config, kubernetesSettings)
  let { token } = settings
  let pool: GossipPool | undefined
  let sync: Sync | undefined
  return {
    start(ports) {
      pool = ports.pool
      return () => {}
    },
    async serve({ apiInAgentDefault: api }) {
      const { datacenter, defaultNamespace: agentDefault } = agent.config
      sync = startSync(settings, {
        ...agent,
        api: withToken(api, () => token?.reveal() ?? ''),
        agent: agent.config.nodeName,
        agentDefault,
        // It marks the exported Services, which the sync of another namespace must leave alone.
        datacenter: agentDefault === defaultNamespace ? datacenter : `${datacenter}/${agentDefault}`,
        isAway: (name) =>
          pool?.members().some((each) => each.name === name && each.status !== 'alive') ?? false,
        world: realEnvironment(),
      })
      const { compareSoon, stop } = sync
      // The leader also announces itself after a restore, which a busy node's index would not reveal.
      const stopListening = pool && onNewLeader(pool, compareSoon)
      return () => {
        stopListening?.()
        return stop()
      }
    },
    reconfigure(config) {
      ;({ token } = settingsOf(config, kubernetesSettings))
      sync?.compareSoon()
    },
  }
}

export interface SyncParts extends Omit<AgentBasics, 'config'> {
  readonly api: ApiHandler
  /** The name of this agent. */
  readonly agent: string
  /** The namespace in which `api` works. */
  readonly agentDefault: string
  readonly datacenter: string
  readonly isAway: (agent: string) => boolean
  readonly world: CloudContext
}

export interface Sync {
  readonly compareSoon: () => void
  /** Resolves when the lock is free for the next agent. */
  readonly stop: () => Promise<void>
}

export function startSync(settings: KubernetesSettings, parts: SyncParts): Sync {
  const { api, agent, datacenter, isAway, world, conditions } = parts
  const { clock, metrics } = parts.tools
  const { node = '', exportNamespace: namespace, exportTag: tag } = settings
  const log = parts.tools.log.child({ area: 'kubernetes' })
  const running = new Cancellation()
  const server = new ApiServer(settings.kubeconfig, world, clock)
  const cluster = new Cluster(server, settings, clock)
  const reports = new Reports(node, clock, log)
  const follow = createFollow({ ...parts.tools, handler: api })
  const shared = { server, cluster, node, clock, reports, follow }
  let writer: Writer | undefined

  function register(term: Term): void {
    writer = new Writer({ ...shared, ask: asking(api, term.cancellation) }, term)
    term.cancellation.onCancel(() => (writer = undefined))
    void writer.run()
  }

  const lockFor = (direction: Direction, onTerm: (term: Term) => void): Lock =>
    new Lock({
      ...shared,
      direction,
      settings: sharedSettings(settings, direction),
      ask: asking(api),
      agent,
      isAway,
      log: log.child({ direction }),
      onTerm,
    })
  const locks = [
    ...(settings.register ? [lockFor('register', register)] : []),
    ...(namespace
      ? [
          lockFor(
            'export',
            (term) =>
              void new Exporter(
                { ...shared, datacenter, namespace, tag, ownsUnmarked: term.ownsUnmarked },
                term,
              ).run(),
          ),
        ]
      : []),
  ]
  conditions.add(() =>
    reports.conditions(
      server.address,
      cluster.mirrors.map(({ kind, failure }) => [kind.resource, failure]),
    ),
  )
  metrics.gauge('kubernetes.locks', () => locks.filter(({ isHeld }) => isHeld).length)
  metrics.gauge('kubernetes.instances', () => writer?.instanceCount ?? 0)
  metrics.gauge('kubernetes.problems', () => reports.problems().length)
  void cluster.run(running)
  if (settings.register) void leaveFormerNamespaces({ ...parts, ...shared }, running)
  for (const lock of locks) void lock.run(running)
  return {
    compareSoon: () => writer?.compareSoon(),
    async stop() {
      running.cancel()
      await Promise.all(locks.map((lock) => lock.release('the agent is stopping')))
    },
  }
}
