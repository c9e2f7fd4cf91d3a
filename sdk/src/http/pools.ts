/** Finds services by the names that they have in DNS, such as `cart.service.consul`. */
import type { Client } from '../client.ts'
import { NamedService } from './named-service.ts'

/** `[TAG.]NAME.service[.NAMESPACE.ns][.DATACENTER[.dc] or .PEER.peer].consul` */
const serviceName =
  /^((?:[^.]+\.)*[^.]+)\.service(?:\.([^.]+)\.ns)?(?:\.([^.]+)(?:\.(dc|peer))?)?\.consul\.?$/i

export class ServicePools {
  readonly #client: Client
  readonly #pools = new Map<string, NamedService>()
  readonly #onChange: () => void

  constructor(client: Client, onChange: () => void = () => {}) {
    this.#client = client
    this.#onChange = onChange
  }

  /** Undefined for ordinary host names. */
  find(host: string): NamedService | undefined {
    const known = this.#pools.get(host)
    if (known) return known
    const [, name, namespace, place, kind] = serviceName.exec(host) ?? []
    if (name === undefined) return undefined
    const isPeer = kind?.toLowerCase() === 'peer'
    const pool = new NamedService(name, {
      client: this.#client,
      namespace: namespace?.toLowerCase(),
      datacenter: isPeer ? undefined : place,
      peer: isPeer ? place : undefined,
      onChange: this.#onChange,
    })
    this.#pools.set(host, pool)
    return pool
  }

  close(): void {
    for (const pool of this.#pools.values()) pool.close()
    this.#pools.clear()
  }
}

export function noInstance({ name }: NamedService, tried: ReadonlySet<string>, cause: unknown): Error {
  const reason =
    tried.size === 0
      ? `service ${name} has no healthy instance`
      : `none of the instances of service ${name} can be reached: ${[...tried].join(', ')}`
  return Object.assign(new Error(reason, { cause }), { code: 'ENOTFOUND' })
}
