/**
 * When a local address gets another upstream, Envoy drains the old listener for minutes, and its open
 * connections keep using the old routes. Their clusters are removed at once, so every pooled call would get
 * 503. While Envoy subscribes to those routes, they therefore lead to the address's new upstream. An upstream
 * without a successor gets no such routes, so its calls still end. Pure.
 */
import type { Resource } from '../envoy/resource.ts'
import { isOutboundListener } from '../envoy/transparent.ts'
import type { Protocol, Request, Snapshot } from './protocol.ts'

const rememberedMax = 4_096

/** An upstream's listener is named after its routes and its address, as in `db:127.0.0.1:9191`. */
function partsOf(listener: string): { readonly route: string; readonly address: string } {
  const [route = ''] = /^(?:prepared_query:)?[^:]*/.exec(listener) ?? []
  return { route, address: listener.slice(route.length + 1) }
}

export class ReplacedRoutes {
  readonly #protocol: Pick<Protocol, 'namesOf'>
  /**
   * The address at which each route has been used. Undefined if there were several: their connections share
   * the route, so a successor at one address would get the calls of the other too.
   */
  readonly #addresses = new Map<string, string | undefined>()
  /** The current listeners of upstreams, by address. */
  #listeners = new Map<string, Resource>()
  #currentRoutes = new Set<string>()
  #isLoading: Snapshot['isLoading']
  #served = ''
  #hasListenerRequest = false
  /** Calls to a service's virtual IP use the routes of its listed upstream, and must never reach a successor. */
  #isTransparent = false

  constructor(protocol: Pick<Protocol, 'namesOf'>) {
    this.#protocol = protocol
  }

  /** Returns the resources, together with the routes of the upstreams that they replace. */
  addTo(resources: readonly Resource[], isLoading: Snapshot['isLoading']): readonly Resource[] {
    this.#isTransparent ||= resources.some(
      ({ type, name }) => type === 'listener' && isOutboundListener(name),
    )
    const listeners = resources.filter(({ routesNamed }) => routesNamed)
    for (const { name } of listeners) this.#remember(name)
    this.#listeners = new Map(listeners.map((each) => [partsOf(each.name).address, each]))
    this.#currentRoutes = new Set(listeners.map(({ name }) => partsOf(name).route))
    this.#isLoading = isLoading
    const successors = this.#successors()
    this.#served = [...successors.keys()].join()
    if (successors.size === 0) return resources
    return [
      ...resources,
      ...[...successors].flatMap(([route, { routesNamed }]) => routesNamed?.(route) ?? []),
    ]
  }

  /** Call after the protocol has received it. Returns true if `addTo` would now add other routes. */
  noteRequest({ type, initialVersions }: Request): boolean {
    if (type === 'route') this.#forgetDrained()
    else if (type === 'listener' && !this.#hasListenerRequest) {
      this.#hasListenerRequest = true
      this.#isTransparent ||= Object.keys(initialVersions).some(isOutboundListener)
      // The upstream may have changed while the agent was down, and only Envoy knows the former one.
      for (const name of Object.keys(initialVersions)) this.#remember(name)
    } else return false
    return [...this.#successors().keys()].join() !== this.#served
  }

  #remember(listener: string): void {
    const { route, address } = partsOf(listener)
    if (this.#addresses.has(route)) {
      if (this.#addresses.get(route) !== address) this.#addresses.set(route, undefined)
    } else if (this.#addresses.size < rememberedMax) this.#addresses.set(route, address)
  }

  #forgetDrained(): void {
    const subscribed = this.#protocol.namesOf('route')
    for (const route of this.#addresses.keys())
      if (!subscribed.has(route) && !this.#currentRoutes.has(route)) this.#addresses.delete(route)
  }

  /** The new listener for each route that only a replaced listener still uses. */
  #successors(): Map<string, Resource> {
    const subscribed = this.#protocol.namesOf('route')
    const successors = new Map<string, Resource>()
    if (this.#isTransparent) return successors
    for (const [route, address] of this.#addresses) {
      if (address === undefined || this.#currentRoutes.has(route) || !subscribed.has(route)) continue
      const successor = this.#listeners.get(address)
      if (successor && !this.#isLoading?.('route', route)) successors.set(route, successor)
    }
    return successors
  }
}
