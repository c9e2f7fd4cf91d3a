/** The cluster that receives the copy. Any of its agents can serve a copy, so another takes over if one stops. */
import type { AgentApi } from '../agent-api.ts'
import { primaryError, TransientCliError, CliError } from '../cli-error.ts'
import { isConsul, type AgentSelf } from './agent-status.ts'
import type { Cluster } from './cluster.ts'
import { isWrongPort } from './retry-policy.ts'

export class NewCluster {
  readonly #clusters: readonly Cluster[]
  /** The agent that responded last. */
  #current: string | undefined
  /** Agents that were verified not to run Consul, which a copy would damage. */
  readonly #checked = new Set<string>()

  /** `clusters`: the same cluster with different tokens, because a copy replaces the tokens. */
  constructor(clusters: readonly Cluster[]) {
    this.#clusters = clusters
  }

  self(): Promise<AgentSelf> {
    return this.ask((agent) => agent.call('GET /v1/agent/self'))
  }

  /** Tries each agent in turn until the request succeeds. */
  async ask<T>(request: (agent: AgentApi) => Promise<T>): Promise<T> {
    const problems: unknown[] = []
    for (const address of this.#addresses()) {
      for (const cluster of this.#clusters) {
        try {
          await this.#check(cluster, address)
          const answer = await request(cluster.agentAt(address))
          this.#current = address
          return answer
        } catch (error) {
          if (isWrongPort(error)) throw error
          problems.push(error)
          // Another token would not help.
          if (error instanceof TransientCliError) break
        }
      }
    }
    throw primaryError(problems)
  }

  /** Records the current servers, as a fallback in case this agent stops. */
  async learn(): Promise<void> {
    const [cluster] = this.#clusters as [Cluster]
    if (this.#current === undefined) return
    const servers = await cluster.ask(this.#current, 'GET /v1/status/peers').catch(() => [])
    for (const each of this.#clusters) each.learn(servers)
  }

  #addresses(): Iterable<string> {
    const { addresses } = this.#clusters[0] as Cluster
    return new Set(this.#current === undefined ? addresses : [this.#current, ...addresses])
  }

  async #check(cluster: Cluster, address: string): Promise<void> {
    if (this.#checked.has(address)) return
    if (isConsul(await cluster.self(address))) {
      throw new CliError(
        `The agent at ${address}, which should receive the copy, is Consul too; give the addresses of the new cluster with -http-addr`,
      )
    }
    this.#checked.add(address)
  }
}
