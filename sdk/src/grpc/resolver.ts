/** Finds the instances for targets such as `consul:///cart?tag=v1`. */
import {
  experimental,
  status as codes,
  Metadata,
  type ChannelOptions,
  type ServiceConfig,
} from '@grpc/grpc-js'
import { Client } from '../client.ts'
import type { ServicePool } from '../discovery/pool.ts'
import type { FindOptions } from '../discovery/watch.ts'
import { balancingConfig, registerBalancer } from './balancer.ts'

export interface ChannelSettings {
  /** Default: the agent that the target names, as in `consul://10.0.0.4:8500/cart`, or the one on this host. */
  readonly client?: Client | undefined
  /**
   * Services and methods, such as `shop.Cart` and `shop.Orders/List`, whose calls are idempotent. They are sent to another instance if
   * one fails during the call. Calls that have not reached an instance are always sent to another one.
   */
  readonly repeatable?: readonly string[] | undefined
}

const clientOption = 'proconsul.client'

/** Options for the channel of a client whose target begins with `consul:`. */
export function consulChannel({ client, repeatable = [] }: ChannelSettings = {}): ChannelOptions {
  register()
  const config = { loadBalancingConfig: [], methodConfig: repeatable.length > 0 ? [retried(repeatable)] : [] }
  return {
    ...(client && { [clientOption]: client }),
    'grpc.service_config': JSON.stringify(config),
    // Otherwise grpc-js sends the name of the service to the proxy in `https_proxy`, and never calls our resolver.
    'grpc.enable_http_proxy': 0,
  }
}

function retried(repeatable: readonly string[]): ServiceConfig['methodConfig'][number] {
  return {
    name: repeatable.map((name) => {
      const [service = '', method] = name.split('/')
      return method === undefined ? { service } : { service, method }
    }),
    retryPolicy: {
      maxAttempts: 5,
      initialBackoff: '0.05s',
      maxBackoff: '1s',
      backoffMultiplier: 2,
      retryableStatusCodes: ['UNAVAILABLE'],
    },
  }
}

interface Target extends FindOptions {
  readonly name: string
}

/** Throws an error for parameters that would have no effect. */
function targetOf(path: string): Target {
  const [name = '', query = ''] = path.split('?')
  const parameters = new URLSearchParams(query)
  const unknown = [...parameters.keys()].find(
    (key) => !['tag', 'dc', 'peer', 'ns', 'near', 'filter'].includes(key),
  )
  if (name === '') throw new TypeError('consul: the target has no service name')
  if (unknown !== undefined) throw new TypeError(`consul:///${path}: unknown parameter ${unknown}`)
  return {
    name: decodeURIComponent(name),
    tags: parameters.getAll('tag'),
    datacenter: parameters.get('dc') ?? undefined,
    peer: parameters.get('peer') ?? undefined,
    namespace: parameters.get('ns') ?? undefined,
    near: parameters.get('near') ?? undefined,
    filter: parameters.get('filter') ?? undefined,
  }
}

class Resolver implements experimental.Resolver {
  readonly #target: Target
  readonly #client: Client
  readonly #listener: experimental.ResolverListener
  readonly #config: Pick<ServiceConfig, 'methodConfig' | 'retryThrottling'>
  #pool: ServicePool | undefined

  constructor(
    { authority = '', path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    this.#target = targetOf(path)
    const chosen = options[clientOption] as Client | undefined
    this.#client = chosen ?? new Client(authority === '' ? {} : { address: authority })
    this.#listener = listener
    const given = JSON.parse(options['grpc.service_config'] ?? '{}') as Partial<ServiceConfig>
    this.#config = { methodConfig: [], ...given }
  }

  updateResolution(): void {
    if (this.#pool) return
    const { name, ...options } = this.#target
    this.#pool = this.#client.pool(name, options)
    this.#pool.onChange(() => void this.#tell())
  }

  destroy(): void {
    this.#pool?.close()
    this.#pool = undefined
  }

  async #tell(): Promise<void> {
    const pool = this.#pool
    if (!pool) return
    const { name } = this.#target
    // Known instances stay in use.
    if (pool.failure !== undefined && pool.instances.length === 0) {
      const details = `cannot find the instances of ${name}: ${(pool.failure as Error).message}`
      const error = { code: codes.UNAVAILABLE, details, metadata: new Metadata() }
      this.#listener(experimental.statusOrFromError(error), {}, null, details)
      return
    }
    const zone = await this.#client.zone()
    if (this.#pool !== pool) return
    const { instances } = pool
    const { methodConfig, retryThrottling } = this.#config
    const config: ServiceConfig = {
      methodConfig,
      ...(retryThrottling && { retryThrottling }),
      loadBalancingConfig: [
        balancingConfig({
          zone,
          instances: instances.map(({ host, weight, zone, status, isProtected }) => ({
            host,
            weight,
            zone,
            status,
            ...(isProtected && { isProtected }),
          })),
        }),
      ],
    }
    const endpoints = instances.map(({ address, port }) => ({ addresses: [{ host: address, port }] }))
    const note = `${name} has no healthy instance`
    this.#listener(
      experimental.statusOrFromValue(endpoints),
      {},
      experimental.statusOrFromValue(config),
      note,
    )
  }

  /** The name that a certificate must have, unless the options of the channel set another. */
  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return targetOf(path).name
  }
}

let isRegistered = false

/** Makes targets that begin with `consul:` available to all gRPC clients of this process. */
export function register(): void {
  if (isRegistered) return
  isRegistered = true
  registerBalancer()
  experimental.registerResolver('consul', Resolver)
}
