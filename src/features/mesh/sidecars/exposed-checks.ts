/** `Expose.Checks`: assigns each of a service's HTTP and gRPC checks a port on its proxy, and redirects the check there. */
import type { HeldCheck } from '../../../agent/local/checks/held-check.ts'
import type { Redirect } from '../../../agent/local/service-table.ts'
import { formatAddress, parseAddress } from '../../../base/net/address.ts'
import type { PortRange } from '../../../config/converters.ts'
import { loopback } from '../../../consul-json/proxy-rules.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import type { ExposePath } from '../../../records/proxy.ts'
import type { ServiceData } from '../../../records/service.ts'

/** The endpoint that a check requests, and a way to send the same check to another address. */
interface Target extends Pick<ExposePath, 'path' | 'localPathPort' | 'protocol'> {
  readonly at: (address: string) => CheckAction
}

interface Exposed extends Redirect {
  readonly proxyId: string
}

export interface Exposure {
  readonly paths: readonly ExposePath[]
  /** The IDs of the checks for which no port was left. They keep their own address. */
  readonly unexposed: readonly string[]
}

export class ExposedChecks {
  readonly #range: PortRange | undefined
  /** Keyed by check ID. */
  readonly #exposed = new Map<string, Exposed>()

  constructor(range: PortRange | undefined) {
    this.#range = range
  }

  get(checkId: string): Redirect | undefined {
    return this.#exposed.get(checkId)
  }

  /** Replaces the proxy's exposed checks. A check keeps its port and its proxy. `taken` holds the ports of all services. */
  expose(
    { id: proxyId, address }: ServiceData,
    checks: readonly HeldCheck[],
    taken: ReadonlySet<number>,
  ): Exposure {
    const before = this.release(proxyId)
    const targets = checks.flatMap(({ data: { id }, action }) => {
      const target = action && !this.#exposed.has(id) ? targetOf(action) : undefined
      return target ? [{ id, target }] : []
    })
    const kept = new Map(
      targets.flatMap(({ id }) => (taken.has(before.get(id) ?? 0) ? [] : [[id, before.get(id)] as const])),
    )
    const free = this.#freePorts(new Set([...taken, ...kept.values()]))
    const paths: ExposePath[] = []
    const unexposed: string[] = []
    for (const { id, target } of targets) {
      const port = kept.get(id) ?? free.next().value
      if (port === undefined) {
        unexposed.push(id)
        continue
      }
      const { at, ...path } = target
      this.#exposed.set(id, { proxyId, port, action: at(formatAddress({ host: address || loopback, port })) })
      paths.push({ listenerPort: port, ...path, parsedFromCheck: true })
    }
    return { paths, unexposed }
  }

  /** Returns the released ports, keyed by check ID. */
  release(proxyId: string): ReadonlyMap<string, number> {
    const own = [...this.#exposed].filter(([, exposed]) => exposed.proxyId === proxyId)
    for (const [id] of own) this.#exposed.delete(id)
    return new Map(own.map(([id, { port }]) => [id, port]))
  }

  *#freePorts(taken: ReadonlySet<number | undefined>): Generator<number, undefined> {
    const { min = 1, max = 0 } = this.#range ?? {}
    const assigned = new Set([...this.#exposed.values()].map(({ port }) => port))
    for (let port = min; port <= max; port++) if (!taken.has(port) && !assigned.has(port)) yield port
  }
}

/** Undefined for other check types and for TLS checks, because the proxy serves exposed paths in plaintext. */
function targetOf(action: CheckAction): Target | undefined {
  if (action.kind === 'http') {
    const url = URL.parse(action.url)
    if (url?.protocol !== 'http:') return undefined
    const at = (address: string): CheckAction => ({
      ...action,
      url: Object.assign(new URL(url), { host: address }).href,
    })
    return { path: url.pathname, localPathPort: Number(url.port || 80), protocol: 'http', at }
  }
  if (action.kind !== 'grpc' || action.tls) return undefined
  const [own = ''] = action.address.split('/')
  const localPathPort = parseAddress(own, 0)?.port
  if (!localPathPort) return undefined
  const at = (address: string): CheckAction => ({
    ...action,
    address: address + action.address.slice(own.length),
  })
  return { path: '/grpc.health.v1.Health/Check', localPathPort, protocol: 'http2', at }
}
