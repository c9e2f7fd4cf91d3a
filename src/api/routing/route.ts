/** Declares routes. Patterns are Consul's: one that ends in `/` matches every path below it. */
import type { ApiReply } from '../../ports/request.ts'
import { isWriteMethod, type AnsweredBy, type RetryPolicy, type RouteFacts } from '../../ports/route.ts'
import type { Call } from '../call.ts'
import type { Receipt } from '../../ports/stamp.ts'

export type Run<Context> = (context: Context, call: Call) => ApiReply | Promise<ApiReply>

/** Builds the reply to a write that another attempt has executed. */
export type Replay<Context> = (context: Context, call: Call, receipt: Receipt) => ApiReply | Promise<ApiReply>

type Method = 'GET' | 'PUT' | 'POST' | 'DELETE'

/** What every agent knows about an endpoint, whether it has the handler or not. */
export interface Endpoint extends RouteFacts {
  readonly method: Method
}

interface WithHandler<Handler> extends Endpoint {
  readonly handler: Handler
}

export type Route<Context> = WithHandler<Run<Context>> & { readonly replay?: Replay<Context> }

/**
 * The route of a feature picks its handler from a module, of which it imports only the type: `get('/v1/things', (api) =>
 * api.listThings)`. Agents that do not serve the route therefore do not load the handler.
 */
export type FeatureRoute<Module, Context> = WithHandler<(module: Module) => Run<Context>> & {
  readonly replay?: (module: Module) => Replay<Context>
}

type Exceptions = Partial<Omit<RouteFacts, 'pattern' | 'isWrite' | 'retry'>> & {
  readonly retry?: Exclude<RetryPolicy, 'stamped'>
}

type Declare<Handler> = (pattern: string, handler: Handler, exceptions?: Exceptions) => WithHandler<Handler>

function routes(method: Method) {
  const isWrite = isWriteMethod(method)
  const answeredBy: AnsweredBy = isWrite ? 'leader' : 'any-server'
  return <Handler>(pattern: string, handler: Handler, exceptions: Exceptions = {}): WithHandler<Handler> => ({
    method,
    pattern,
    handler,
    isWrite,
    answeredBy,
    ...exceptions,
  })
}

/** `put('/v1/session/renew/', renewSession, { retry: 'always' })`: only deviations from the defaults are listed. */
export const get = routes('GET')
export const put = routes('PUT')
export const post = routes('POST')
export const del = routes('DELETE')

/**
 * Writes that take effect at most once, however often agents send them. Their handlers pass the request's `guard` to the registry, as
 * `write` does.
 */
export function stamped<R extends Endpoint, P>(
  replay: P,
  group: readonly R[],
): readonly (R & { readonly replay: P })[] {
  return group.map((route) => ({ ...route, retry: 'stamped', replay }))
}

type Stamped<R extends { readonly replay?: unknown }> = (
  replay: NonNullable<R['replay']>,
  group: readonly R[],
) => readonly R[]

/** The same helpers for a feature, typed with the module from which its routes pick their handlers. */
export function featureRoutes<Module, Context>(): Readonly<
  Record<'get' | 'put' | 'post' | 'del', Declare<FeatureRoute<Module, Context>['handler']>> & {
    stamped: Stamped<FeatureRoute<Module, Context>>
  }
> {
  return { get, put, post, del, stamped }
}

/** Adds common facts to several routes. */
export function sharing<R extends Endpoint>(
  facts: Omit<Exceptions, 'answeredBy'>,
  group: readonly R[],
): readonly R[] {
  return group.map((route) => ({ ...facts, ...route }))
}

/** The same routes, handled by the agent that receives the request. */
export function answeredHere<R extends Endpoint>(group: readonly R[]): readonly R[] {
  return group.map((route) => ({ ...route, answeredBy: 'this-agent' }))
}

/** A route with its handler, which already has its context. */
export type BoundRoute = readonly [
  route: RouteFacts,
  answer: (call: Call) => ApiReply | Promise<ApiReply>,
  replay?: BoundReplay | undefined,
  /** The handler gets the route's requests with `?peer`, and no others. */
  only?: 'with-peer',
]

export type BoundReplay = (call: Call, receipt: Receipt) => ApiReply | Promise<ApiReply>

/** The handlers of a running feature. It adds its own parts and settings to the context of the core. */
export type Handlers<CoreContext> = (core: CoreContext) => readonly BoundRoute[]

export function bindRoutes<Context>(all: readonly Route<Context>[], context: Context): readonly BoundRoute[] {
  return all.map((route) => [
    route,
    (call) => route.handler(context, call),
    route.replay?.bind(undefined, context),
  ])
}

export function bindFeatureRoutes<Module, Context>(
  all: readonly FeatureRoute<Module, Context>[],
  module: NoInfer<Module>,
  context: NoInfer<Context>,
): readonly BoundRoute[] {
  return all.map((route) => {
    const run = route.handler(module)
    return [route, (call) => run(context, call), route.replay?.(module).bind(undefined, context)]
  })
}
