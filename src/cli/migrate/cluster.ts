/** A cluster's agents: the addresses that the user gave, and its current servers. */
import type { ResponseOf } from '../../../sdk/src/transport/request.ts'
import type { FlagValues } from '../../config/flags.ts'
import { AgentApi, type reachFlags } from '../agent-api.ts'
import type { AgentSelf } from './agent-status.ts'

export interface ClusterOptions {
  /** One or more agent addresses, as the user typed them. */
  readonly addresses: readonly string[]
  readonly flags: FlagValues<Omit<typeof reachFlags, 'http-addr'>>
  readonly environment: Readonly<Record<string, string | undefined>>
  /** Begins error messages. */
  readonly errorPrefix: string
}

/** The timeout for a request that a healthy agent serves immediately, even on a busy host. */
const answerMs = 10_000

export class Cluster {
  readonly #reach: ClusterOptions
  /** Clients are cached to reuse their connections, because Consul accepts only 200 from one address. */
  readonly #agents = new Map<string, AgentApi>()
  #servers: readonly string[] = []

  constructor(reach: ClusterOptions) {
    this.#reach = reach
  }

  /** As typed. */
  get given(): string {
    return this.#reach.addresses.join(',')
  }

  /** The addresses of all known agents, starting with those that the user gave. */
  get addresses(): readonly string[] {
    return [...new Set([...this.#reach.addresses, ...this.#servers])]
  }

  /** `serverPorts`: the RPC addresses of all servers, such as `10.0.0.1:8300`. */
  learn(serverPorts: readonly string[]): void {
    if (serverPorts.length > 0) this.#servers = serverPorts.map((each) => this.addressOfServer(each))
  }

  /** Where the HTTP API of a server should be: the agents of a cluster usually have the same configuration. */
  addressOfServer(serverPort: string): string {
    const [first = ''] = this.#reach.addresses
    const url = URL.parse(first.includes('://') ? first : `http://${first}`)
    const host = serverPort.replace(/:\d+$/, '')
    const [protocol, port] = url?.host ? [url.protocol, url.port || '8500'] : ['http:', '8500']
    return `${protocol}//${host}:${port}`
  }

  agentAt(address: string): AgentApi {
    const known = this.#agents.get(address)
    if (known) return known
    const { flags, environment, errorPrefix } = this.#reach
    const agent = new AgentApi({
      flags: { ...flags, 'http-addr': address },
      environment,
      errorPrefix,
      remedy: 'specify the address of a running agent',
    })
    this.#agents.set(address, agent)
    return agent
  }

  async self(address: string): Promise<AgentSelf> {
    return this.ask(address, 'GET /v1/agent/self')
  }

  /** Returns the response to a quick request. */
  async ask<R extends 'GET /v1/agent/self' | `GET /v1/status/${'leader' | 'peers'}`>(
    address: string,
    route: R,
  ): Promise<ResponseOf<R>>
  async ask(address: string, route: 'GET /v1/agent/self'): Promise<unknown> {
    return this.agentAt(address).call(route, { signal: AbortSignal.timeout(answerMs) })
  }
}
