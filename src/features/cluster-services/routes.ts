/** The routes that servers call on the leader. Applications use the agent's routes. */
import type { OwnerContext } from '../../api/agent-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type { OwnerApi } from './leader-handlers.ts'
import type { Coordinator } from './checks/coordinator.ts'
import type * as proberApi from './checks/prober-handlers.ts'

export const agentPrefix = '/v1/agent/'
/** Each route under this prefix mirrors the agent route with the same suffix. */
export const ownerPrefix = '/v1/internal/cluster-services/agent/'

export const presencePath = '/v1/internal/cluster-services/presence'
export const resultsPath = '/v1/internal/cluster-services/results'

const owner = featureRoutes<OwnerApi, OwnerContext>()

export const ownerRoutes: readonly FeatureRoute<OwnerApi, OwnerContext>[] = sharing(
  // An agent ignores `?dc=` on these routes, and some client libraries add it to every request.
  {
    namespaces: 'each',
    permission: 'by-record',
    coversAllDatacenters: true,
    exposes: ['/v1/agent/services', '/v1/agent/checks'],
  },
  [
    ...owner.stamped(
      (api) => api.replayChange,
      [
        owner.put(`${ownerPrefix}service/deregister/`, (api) => api.services.deregister),
        owner.put(`${ownerPrefix}check/deregister/`, (api) => api.checks.deregister),
        owner.put(`${ownerPrefix}service/register`, (api) => api.services.register),
        owner.put(`${ownerPrefix}service/maintenance/`, (api) => api.services.setMaintenance),
        owner.put(`${ownerPrefix}check/register`, (api) => api.checks.register),
      ],
    ),
    // Like the renewal of a session, a heartbeat must not wait for a silent leader.
    ...sharing({ retry: 'always' }, [
      owner.put(`${ownerPrefix}check/pass/`, (api) => api.checks.pass),
      owner.put(`${ownerPrefix}check/warn/`, (api) => api.checks.warn),
      owner.put(`${ownerPrefix}check/fail/`, (api) => api.checks.fail),
      owner.put(`${ownerPrefix}check/update/`, (api) => api.checks.update),
      owner.put(`${ownerPrefix}check/run/`, (api) => api.checks.run),
    ]),
  ],
)

const prober = featureRoutes<typeof proberApi, Coordinator>()

/** These handlers require the servers' shared secret instead of an ACL token. */
export const proberRoutes: readonly FeatureRoute<typeof proberApi, Coordinator>[] = sharing(
  {
    namespaces: 'each',
    permission: 'none',
    scope: 'cluster',
    retry: 'after-loss',
    isRateExempt: true,
    exposes: ['/v1/agent/checks'],
  },
  [prober.put(presencePath, (api) => api.notePresence), prober.put(resultsPath, (api) => api.acceptResults)],
)
