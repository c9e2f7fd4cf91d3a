/** `Expose.Checks`: assigns each of a service's HTTP and gRPC checks a port on its proxy, and redirects the check there. */
import type { HeldCheck } from '../../../agent/local/checks/held-check.ts'
import type { Redirect } from '../../../agent/local/service-table.ts'
import { formatAddress, parseAddress } from '../../../base/address.ts'
import type { PortRange } from '../../../config/converters.ts'
import { loopback } from '../../../consul-json/proxy-rules.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import type { ExposePath } from '../../../records/proxy.ts'
import type { ServiceData } from '../../../records/service.ts'
import type { SavedPorts } from './saved-ports.ts'

/** The endpoint that a check requests, and a way to send the same check to another address. */
interface Target extends Pick<ExposePath, 'path' | 'localPathPort' | 'protocol'> {
  readonly at: (address: string) => CheckAction
}

export interface Exposure {
  readonly paths: readonly ExposePath[]
  /** The IDs of the checks for which no port was left. They keep their own address. */
  readonly unexposed: readonly string[]
}

export class ExposedChecks {
  readonly #range: PortRange
  /** Keyed by check ID. */
  readonly #exposed = new Map<string, Redirect>()
  readonly #saved: SavedPorts

  constructor(range: PortRange | undefined, saved: SavedPorts) {
    this.#range = range ?? { min: 1, max: 0 }
    this.#saved = saved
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
    const [before, ofOthers] = [this.#saved.of(proxyId), this.#saved.ofAllBut(proxyId)]
    for (const id of before.keys()) this.#exposed.delete(id)
    const targets = checks.flatMap(({ data: { id }, action }) => {
      const target = action && !ofOthers.has(id) ? targetOf(action) : undefined
      return target ? [{ id, target }] : []
    })
    const used = new Set([...taken, ...ofOthers.values()])
    const isUsable = (port: number): boolean =>
      port >= this.#range.min && port <= this.#range.max && !used.has(port)
    const ids = new Set(targets.map(({ id }) => id))
    const ports = new Map([...before].filter(([id, port]) => ids.has(id) && isUsable(port)))
    const free = this.#freePorts(new Set([...used, ...ports.values()]))
    const paths: ExposePath[] = []
    const unexposed: string[] = []
    for (const { id, target } of targets) {
      const port = ports.get(id) ?? free.next().value
      if (port === undefined) {
        unexposed.push(id)
        continue
      }
      const { at, ...path } = target
      ports.set(id, port)
      this.#exposed.set(id, { port, action: at(formatAddress({ host: address || loopback, port })) })
      paths.push({ listenerPort: port, ...path, parsedFromCheck: true })
    }
    this.#saved.set(proxyId, ports)
    return { paths, unexposed }
  }

  release(proxyId: string): void {
    for (const id of this.#saved.of(proxyId).keys()) this.#exposed.delete(id)
    this.#saved.set(proxyId, new Map())
  }

  /** Resolves when the ports are saved, or when the disk stalls. */
  idle(): Promise<void> {
    return this.#saved.idle()
  }

  *#freePorts(taken: ReadonlySet<number>): Generator<number, undefined> {
    for (let port = this.#range.min; port <= this.#range.max; port++) if (!taken.has(port)) yield port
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
