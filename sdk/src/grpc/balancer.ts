/** Spreads calls over the connected instances, by weight and zone. */
import { connectivityState as states, experimental } from '@grpc/grpc-js'
import { Choice, type Place } from '../discovery/choice.ts'

const name = 'consul_instances'

/** What the resolver knows about the instances, besides their addresses. */
export interface BalancerConfig {
  readonly zone: string
  readonly instances: readonly Place[]
}

export const balancingConfig = (config: BalancerConfig): { readonly [name: string]: object } => ({
  [name]: config,
})

/** Formats an endpoint's address the way the registry does. */
const hostOf = ({ addresses: [address] }: experimental.Endpoint): string =>
  address ? experimental.subchannelAddressToString(address) : ''

class Config implements experimental.TypedLoadBalancingConfig {
  readonly zone: string
  readonly instances: ReadonlyMap<string, Place>

  constructor({ zone, instances }: BalancerConfig) {
    this.zone = zone
    this.instances = new Map(instances.map((instance) => [instance.host, instance]))
  }

  static createFromJson(json: BalancerConfig): Config {
    return new Config(json)
  }

  getLoadBalancerName(): string {
    return name
  }

  toJsonObject(): object {
    return balancingConfig({ zone: this.zone, instances: [...this.instances.values()] })
  }
}

interface Connection extends Place {
  readonly leaf: experimental.LeafLoadBalancer
}

class Balancer implements experimental.LoadBalancer {
  readonly #helper: experimental.ChannelControlHelper
  readonly #connections = new Map<string, Connection>()
  readonly #choice = new Choice<Connection>()
  #zone = ''
  #isUpdating = false
  #lastError = 'none was tried'

  constructor(helper: experimental.ChannelControlHelper) {
    this.#helper = helper
  }

  updateAddressList(
    endpoints: experimental.StatusOr<experimental.Endpoint[]>,
    config: experimental.TypedLoadBalancingConfig,
    options: ConstructorParameters<typeof experimental.LeafLoadBalancer>[2],
    note: string,
  ): boolean {
    if (!(config instanceof Config)) return false
    if (!endpoints.ok) {
      // Known instances stay in use while the agent is unavailable.
      if (this.#connections.size === 0) this.#fail(endpoints.error.details)
      return true
    }
    this.#zone = config.zone
    this.#isUpdating = true
    const wanted = new Set(endpoints.value.map(hostOf))
    for (const [key, { leaf }] of this.#connections) {
      if (wanted.has(key)) continue
      this.#connections.delete(key)
      // The connection's pending calls finish first.
      leaf.destroy()
    }
    for (const endpoint of endpoints.value) {
      const key = hostOf(endpoint)
      const place = config.instances.get(key) ?? { host: key, weight: 1, zone: '' }
      const leaf = this.#connections.get(key)?.leaf ?? this.#connect(endpoint, options, note)
      this.#connections.set(key, { ...place, leaf })
      leaf.startConnecting()
    }
    this.#isUpdating = false
    if (wanted.size === 0) this.#fail(note)
    else this.#update()
    return true
  }

  #connect(
    endpoint: experimental.Endpoint,
    options: ConstructorParameters<typeof experimental.LeafLoadBalancer>[2],
    note: string,
  ): experimental.LeafLoadBalancer {
    const updateState = (_: states, __: experimental.Picker, error: string | null): void => {
      if (error) this.#lastError = error
      this.#update()
    }
    const helper = experimental.createChildChannelControlHelper(this.#helper, { updateState })
    return new experimental.LeafLoadBalancer(endpoint, helper, options, note)
  }

  #update(): void {
    if (this.#isUpdating || this.#connections.size === 0) return
    const all = [...this.#connections.values()]
    const inState = (state: states): readonly Connection[] =>
      all.filter(({ leaf }) => leaf.getConnectivityState() === state)
    const ready = inState(states.READY)
    this.#choice.update(ready, this.#zone)
    if (ready.length > 0) this.#helper.updateState(states.READY, { pick: (call) => this.#pick(call) }, null)
    else if (inState(states.TRANSIENT_FAILURE).length === all.length) {
      this.#fail(`none of ${all.length} instances can be reached; last error: ${this.#lastError}`)
    } else this.#helper.updateState(states.CONNECTING, new experimental.QueuePicker(this), null)
    // A connection that was lost is reopened immediately, not on the next call.
    for (const { leaf } of inState(states.IDLE)) leaf.exitIdle()
  }

  #pick(call: experimental.PickArgs): experimental.PickResult {
    const connection = this.#choice.next()
    return (connection?.leaf.getPicker() ?? new experimental.QueuePicker(this)).pick(call)
  }

  #fail(details: string): void {
    this.#helper.updateState(
      states.TRANSIENT_FAILURE,
      new experimental.UnavailablePicker({ details }),
      details,
    )
  }

  exitIdle(): void {
    for (const { leaf } of this.#connections.values()) leaf.exitIdle()
  }

  resetBackoff(): void {}

  destroy(): void {
    for (const { leaf } of this.#connections.values()) leaf.destroy()
    this.#connections.clear()
  }

  getTypeName(): string {
    return name
  }
}

export const registerBalancer = (): void => experimental.registerLoadBalancerType(name, Balancer, Config)
