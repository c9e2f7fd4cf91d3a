/** The service behind a name such as `v1.cart`. Tags and services may both contain dots, so a name has several interpretations. */
import type { Client } from '../client.ts'
import { isUsable, type Instance } from '../discovery/instance.ts'
import { ServicePool } from '../discovery/pool.ts'
import { ApiError } from '../transport/errors.ts'

interface Reading {
  readonly service: string
  readonly tag: string
  /** Created once all earlier interpretations have turned out not to exist. */
  pool?: ServicePool
}

/** Each interpretation of a host name may need its own watch. */
const serviceLabelsMax = 16

/** In the order of the agent's DNS: the last label as the service, then the longest name. */
function readingsOf(name: string): readonly Reading[] {
  const labels = name.split('.')
  const all = labels.map((_, at) => ({
    service: labels.slice(at).join('.'),
    tag: labels.slice(0, at).join('.'),
  }))
  return [...all.slice(-1), ...all.slice(-serviceLabelsMax, -1)]
}

interface Origin {
  readonly client: Client
  readonly namespace: string | undefined
  readonly datacenter: string | undefined
  readonly peer: string | undefined
  readonly onChange: () => void
}

export class NamedService {
  readonly name: string
  readonly #readings: readonly Reading[]
  readonly #origin: Origin
  #isClosed = false

  constructor(name: string, origin: Origin) {
    this.name = name
    this.#readings = readingsOf(name)
    this.#origin = origin
  }

  /** An instance of the first service that exists. If none of them is healthy, no other service takes its requests. */
  async next(tried: ReadonlySet<string>, signal?: AbortSignal): Promise<Instance | undefined> {
    let denial: ApiError | undefined
    for (const reading of this.#readings) {
      const pool = (reading.pool ??= this.#follow(reading))
      try {
        const instance = await pool.next(tried, signal)
        if (pool.exists) return instance
      } catch (error) {
        // The token needs no permission for a service that the caller did not mean.
        if (pool.exists || !(error instanceof ApiError) || error.status !== 403) throw error
        denial ??= error
      }
    }
    if (denial) throw denial
    return undefined
  }

  has(host: string): boolean {
    return this.#readings.some(({ pool }) => pool?.has(host))
  }

  rest(host: string): void {
    for (const { pool } of this.#readings) pool?.rest(host)
  }

  close(): void {
    this.#isClosed = true
    for (const { pool } of this.#readings) pool?.close()
  }

  #follow({ service, tag }: Reading): ServicePool {
    const { client, namespace, datacenter, peer, onChange } = this.#origin
    const wanted = tag.toLowerCase()
    const select = (instance: Instance): boolean =>
      isUsable(instance) && (wanted === '' || instance.tags.some((each) => each.toLowerCase() === wanted))
    const pool = new ServicePool(client, service, { namespace, datacenter, peer, critical: true, select })
    pool.onChange(onChange)
    if (this.#isClosed) pool.close()
    return pool
  }
}
