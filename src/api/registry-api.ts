/** Handles requests for the replicated registry, on a server. */
import { noNamespaces, type OtherNamespaces } from '../ports/namespaces.ts'
import type { Registry } from '../ports/registry.ts'
import type { ClassifiedHandler } from '../ports/route.ts'
import type { Clock } from '../base/clock.ts'
import type { Metrics } from '../domain/metrics.ts'
import type { Random } from '../base/random.ts'
import type { ApiConfig } from '../config/config.ts'
import { Answers } from './reading/answers.ts'
import { BlockingQueries } from './reading/blocking-queries.ts'
import { copiedReads } from './reading/copied-reads.ts'
import { withConfirmedRefusals } from './confirmed-refusals.ts'
import { dispatcher, type DispatchParts } from './dispatch.ts'
import type { RegistryContext } from './reading/registry-context.ts'
import { recentCallers } from './recent-callers.ts'
import { bindRoutes, type Handlers } from './routing/route.ts'
import { registryRoutes } from './routing/routes.ts'

export interface RegistryApiParts extends DispatchParts {
  readonly registry: Registry
  readonly namespaces?: OtherNamespaces
  readonly clock: Clock
  readonly random: Random
  readonly metrics: Metrics
  readonly addressOwnerAt: RegistryContext['addressOwnerAt']
  /** The handlers of the features that run on this server. */
  readonly features?: readonly Handlers<RegistryContext>[]
  /** Only counts while ACLs are enabled. */
  readonly defaultPolicy?: 'allow' | 'deny'
  /** Memory for encoded answers. */
  readonly answerBytesMax?: number
}

export function createRegistryApi(parts: RegistryApiParts, settings: ApiConfig): ClassifiedHandler {
  const { registry, clock, random, log, metrics, addressOwnerAt, routes, access, features = [] } = parts
  const { answerBytesMax = 64 * 1_048_576, defaultPolicy } = parts
  const context: RegistryContext = {
    registry,
    namespaces: parts.namespaces ?? noNamespaces,
    clock,
    random,
    log,
    answers: new Answers({ bytesMax: answerBytesMax }, registry.state),
    blocking: new BlockingQueries({
      state: registry.state,
      onOutdated: (run) => registry.onOutdated(run),
      clock,
      random,
    }),
    copiedReads: (target, rights) => copied(target, rights),
    dispatch: (request) => dispatch(routes.classify(request)),
    settings,
    addressOwnerAt,
    defaultPolicy: (access && defaultPolicy) ?? 'allow',
  }
  const { answers, blocking } = context
  metrics.gauge('answers.bytes', () => answers.counters.bytes)
  metrics.gauge('answers.shared', () => answers.counters.hits)
  metrics.gauge('answers.encoded', () => answers.counters.encoded)
  metrics.gauge('answers.evicted', () => answers.counters.evicted)
  metrics.gauge('rpc.queries_blocking', () => blocking.waiting)
  metrics.gauge('rpc.queries_woken', () => blocking.woken)
  const reads = metrics.meter('rpc.query')
  const countRead = (): void => reads.add(1)
  const applied = (): number => registry.state.applied
  const bound = [...bindRoutes(registryRoutes, context), ...features.flatMap((handlers) => handlers(context))]
  const copied = copiedReads(routes, bound)
  const dispatch = dispatcher(bound, {
    routes,
    log,
    mayRetry: true,
    access: access && { ...access, applied, callers: recentCallers(access.callers, { clock, applied }) },
  })
  const answer = access ? withConfirmedRefusals(dispatch, registry, access) : dispatch
  return (request) => {
    if (!request.route.isWrite) reads.add(1)
    request.lease?.onRepeat(countRead)
    return answer(request)
  }
}
