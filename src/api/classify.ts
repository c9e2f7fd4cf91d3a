/** Finds the route of each request once, when it arrives. Later layers read the facts from the route. */
import type { ApiHandler, ApiRequest } from '../ports/request.ts'
import {
  isWriteMethod,
  type ClassifiedHandler,
  type ClassifiedRequest,
  type RouteFacts,
} from '../ports/route.ts'
import { RouteTable } from './route-table.ts'
import {
  agentFolders,
  agentRoutes,
  pathsBeforeSecret,
  pathsBeforeTokenName,
  registryRoutes,
} from './routes.ts'

export const routeTable = new RouteTable([...registryRoutes, ...agentRoutes])

/** For unknown paths and methods. Servers may be newer than this agent and know them. */
const unknown = (answeredBy: 'this-agent' | 'any-server', isWrite: boolean): RouteFacts => ({
  pattern: '',
  answeredBy,
  isWrite,
})
const unknownHere = [unknown('this-agent', false), unknown('this-agent', true)] as const
const unknownElsewhere = [unknown('any-server', false), unknown('any-server', true)] as const

export function routeOf(request: Pick<ApiRequest, 'method' | 'path'>): RouteFacts {
  const route = routeTable.find(request)
  if (route) return route
  const { method, path } = request
  return (isAboutAgent(path) ? unknownHere : unknownElsewhere)[isWriteMethod(method) ? 1 : 0]
}

/** Also true if only the method is wrong, so that the error comes from the right place. */
function isAboutAgent(path: string): boolean {
  const [method] = routeTable.methodsOf(path) ?? []
  if (method !== undefined) return routeTable.find({ method, path })?.answeredBy === 'this-agent'
  return agentFolders.some((folder) => path.startsWith(folder))
}

export function classify(request: ApiRequest): ClassifiedRequest {
  return { ...request, route: routeOf(request) }
}

/** Wraps a handler for requests that did not come through a listener: those of other agents, and our own. */
export function classified(handler: ClassifiedHandler): ApiHandler {
  return (request) => handler(classify(request))
}

/** All other paths belong to the web page. */
export function isApiPath(path: string): boolean {
  return path.startsWith('/v1/')
}

/** Whether an ID in this path may be a secret. Also for views of the web page. */
export const isAboutAccess = (path: string): boolean =>
  /^(?!\/v1\/kv\/).*\/(acls?|access|tokens?)\//i.test(path)

/** These endpoints fail unless the name at the end of the path exists. */
export const isAccessRecordPath = (path: string): boolean => /^\/v1\/(acl|agent\/token)\//.test(path)

/** The part of the path before something that may be a secret and is no UUID: those in the configuration have any form. */
export function secretStartIn(path: string): string | undefined {
  const normal = path.replace(/\/{2,}/g, '/')
  const isBefore = (prefix: string): boolean => normal.startsWith(prefix) && normal !== prefix
  const beforeName = pathsBeforeTokenName.find(isBefore)
  if (beforeName === undefined) return pathsBeforeSecret.find(isBefore)
  const isUsual = /^(self|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(\/clone)?)$/i.test(
    normal.slice(beforeName.length),
  )
  return isUsual ? undefined : beforeName
}
