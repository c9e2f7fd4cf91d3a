/** Finds the route of each request once, when it arrives. Later layers read the facts from the route. */
import { invariant } from '../../base/invariant.ts'
import type { ApiHandler, ApiRequest } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { agentFolders, agentRoutes } from './agent-routes.ts'
import type { Endpoint } from './route.ts'
import { RouteIndex } from './route-index.ts'
import { registryRoutes } from './routes.ts'
import { scopeOf } from './scope.ts'

export class RouteTable extends RouteIndex {
  /** The table has the routes of the core, and those of all features, enabled or not. */
  constructor(featureRoutes: readonly Endpoint[]) {
    super([...registryRoutes, ...agentRoutes, ...featureRoutes], agentFolders)
    for (const { method, pattern, namespaces } of this.all)
      invariant(
        namespaces,
        `${method} ${pattern} declares 'namespaces'; see RouteFacts in src/ports/route.ts`,
      )
  }

  readonly classify = (request: ApiRequest): ClassifiedRequest => ({
    ...request,
    route: this.routeOf(request),
    scope: scopeOf(request),
  })

  /** Wraps a handler for requests that did not come through a listener: those of other agents, and our own. */
  readonly classified =
    (handler: ClassifiedHandler): ApiHandler =>
    (request) =>
      handler(this.classify(request))
}
