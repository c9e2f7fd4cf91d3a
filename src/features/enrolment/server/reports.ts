/** Servers ask each other which keys they have. Each question opens a connection, so only a key that is trusted now can answer. */
import type { Network } from '../../../agent/network.ts'
import type { Registry } from '../../../ports/registry.ts'
import { ask, connectionMsMax } from '../exchange.ts'
import type { KeyState, ServerKeys } from './server-keys.ts'

export interface ServerQuestion {
  readonly about: 'server' | 'datacenter'
}

export interface Report {
  readonly node: string
  readonly datacenter: string
  /** The fingerprints in its key file. Empty if it has not answered. */
  readonly keys: readonly string[]
  /** See `KeyRecord`. */
  readonly needed: readonly string[]
  readonly cluster?: string | undefined
  readonly state?: KeyState | undefined
  readonly error?: string
}

interface ReportParts {
  readonly keys: ServerKeys
  readonly registry: Pick<Registry, 'state' | 'raft'>
  readonly network: Pick<Network, 'servers' | 'datacenters'>
  readonly own: {
    readonly nodeId: string
    readonly node: string
    readonly datacenter: string
    readonly domain: string
  }
}

const silent = (node: string, datacenter: string, error: string): Report => ({
  node,
  datacenter,
  keys: [],
  needed: [],
  error,
})

export class Reports {
  readonly #parts: ReportParts

  constructor(parts: ReportParts) {
    this.#parts = parts
  }

  answer({ about }: ServerQuestion): Promise<readonly Report[]> {
    return about === 'datacenter' ? this.#ofDatacenter() : Promise.resolve([this.#own()])
  }

  async ofServer(address: string, node = address): Promise<Report> {
    const { datacenter } = this.#parts.own
    const [report] = await this.#ask(address, datacenter, { about: 'server' }).catch(({ message }: Error) => [
      silent(node, datacenter, message),
    ])
    return report as Report
  }

  /** Has an entry for each server of each Raft group, and for each datacenter that does not answer. */
  async ofAll(): Promise<readonly Report[]> {
    const others = this.#parts.network.datacenters.others().filter(({ status }) => status !== 'left')
    return (
      await Promise.all([this.#ofDatacenter(), ...others.map(({ name }) => this.#ofOther(name))])
    ).flat()
  }

  #own(): Report {
    const { keys, registry, own } = this.#parts
    const { node, datacenter } = own
    const cluster = registry.state.metadata('cluster-id')
    // A server without data only repeats what others have told it.
    return {
      node,
      datacenter,
      keys: keys.fingerprints,
      needed: keys.record.needed,
      cluster,
      state: cluster ? keys.state : undefined,
    }
  }

  async #ofDatacenter(): Promise<readonly Report[]> {
    const { registry, network, own } = this.#parts
    const others = registry.raft().servers.filter(({ id }) => id !== own.nodeId)
    const asked = others.map(({ id, node, address }) =>
      this.ofServer(network.servers.addressOf(id, address), node),
    )
    return [this.#own(), ...(await Promise.all(asked))]
  }

  async #ofOther(datacenter: string): Promise<readonly Report[]> {
    const servers = this.#parts.network.datacenters.clusters(datacenter)?.[0]?.servers ?? []
    let error = 'none of its servers is alive'
    for (const { address } of servers) {
      try {
        return await this.#ask(address, datacenter, { about: 'datacenter' })
      } catch (reason) {
        error = (reason as Error).message
      }
    }
    return [silent('', datacenter, error)]
  }

  async #ask(address: string, datacenter: string, question: ServerQuestion): Promise<readonly Report[]> {
    const { keys, own } = this.#parts
    const timeoutMs = question.about === 'server' ? connectionMsMax / 4 : connectionMsMax / 2
    const answer = await ask<unknown>(address, question, {
      datacenter,
      domain: own.domain,
      tls: keys.current,
      timeoutMs,
    })
    if (Array.isArray(answer)) return answer as Report[]
    throw new Error(`it does not trust the cluster key ${keys.first.fingerprint}`)
  }
}
