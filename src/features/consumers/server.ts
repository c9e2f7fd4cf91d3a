/** The server part: collects the lists, and records reads from agents that cannot report their readers. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import { failure } from '../../base/failure.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import { forwardedHeader, routedHeader, type ClassifiedRequest, type Layer } from '../../ports/route.ts'
import type { Callers } from '../../ports/access.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { serverDefault } from '../mesh/intentions/server-default.ts'
import { placeOf } from '../peering/core/entry-in-effect.ts'
import * as handlers from './handlers.ts'
import { Inbox } from './inbox.ts'
import type { Read } from './reader-table.ts'
import { RecentReaders } from './recent-readers.ts'
import { Recorder } from './recorder.ts'
import { Rounds } from './rounds.ts'
import { consumerRoutes } from './routes.ts'
import { consumerSettings } from './settings.ts'
import { SharedGraphs } from './shared-graphs.ts'

export interface ServerConsumers extends FeatureOnServer {
  /** Sees the requests that other agents send to this server, before all other layers. */
  readonly fromAgents: Layer
}

export function openServerConsumers(
  { config, registry, namespaces, tools: { clock } }: ServerPorts,
  callers: Callers | undefined,
): ServerConsumers {
  const { readersMax } = settingsOf(config, consumerSettings)
  let joined: ReturnType<handlers.ConsumersContext['cluster']> | undefined
  const accessorOf = async ({ secret }: Read): Promise<string> =>
    (await callers?.of(secret))?.accessorId ?? ''
  const { datacenter } = config
  const recorder = readersMax > 0 ? new Recorder({ clock, datacenter, readersMax, accessorOf }) : undefined
  const inbox = new Inbox(clock)
  const recent = new RecentReaders(clock)
  const cluster: handlers.ConsumersContext['cluster'] = () => {
    if (!joined) throw failure('link.busy', { reason: 'this server is still starting' })
    return joined
  }
  const authorizerOf = (accessorId: string) => callers?.authorizerOf?.(accessorId)
  const intentionPolicy = serverDefault(config, registry.state)
  return {
    handlers: (core) =>
      bindFeatureRoutes(consumerRoutes, handlers, {
        ...core,
        namespaces,
        place: placeOf(registry.namespace, config.primaryDatacenter === datacenter),
        inbox,
        recent,
        failingGraphs: new SharedGraphs(clock),
        recorder,
        cluster,
        authorizerOf,
        intentionPolicy,
      }),
    fromAgents: recorder ? recording(recorder) : (next) => next,
    whileServer({ pool }) {
      joined = { pool, rounds: new Rounds(pool, () => registry.newId(), registry.namespace) }
      return () => {
        inbox.clear()
        recent.clear()
      }
    },
  }
}

function recording(recorder: Recorder): Layer {
  return (next) => (request) => (isUnreported(request) ? recorder.observe(request, next) : next(request))
}

/** Whether no agent of this datacenter has recorded the request on its way here. */
function isUnreported({ peer, headers }: ClassifiedRequest): boolean {
  if (!peer) return false
  return peer.isLegacy || (headers[routedHeader] !== undefined && headers[forwardedHeader] === undefined)
}
