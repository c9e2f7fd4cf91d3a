/** Sends requests to the agents of a Consul cluster, and detects which of its servers are still running. */
import { dial } from '../../net/dial/connect.ts'
import { parseAddress } from '../../base/address.ts'
import { primaryError, CliError } from '../cli-error.ts'
import { isConsul, serverStatusOf, type AgentSelf, type ServerStatus } from './agent-status.ts'
import { Cluster } from './cluster.ts'
import type { Presence } from './last-server.ts'

const probeMs = 1_000

export class Consul extends Cluster {
  override async self(address: string): Promise<AgentSelf> {
    const self = await super.self(address)
    if (isConsul(self)) return self
    throw new CliError(
      `The agent at ${address} is Proconsul. Give the address of a Consul agent; to copy another Proconsul cluster, use snapshot save and restore`,
    )
  }

  /** The first agent that responds. */
  async find(): Promise<{ readonly address: string; readonly self: AgentSelf }> {
    const problems: unknown[] = []
    for (const address of this.addresses) {
      try {
        return { address, self: await this.self(address) }
      } catch (error) {
        problems.push(error)
      }
    }
    throw primaryError(problems)
  }

  /** Returns a server's status, or only the leader if the address is a client agent. */
  async status(address: string): Promise<ServerStatus | { readonly leads: false; leaderAddress: string }> {
    const status = serverStatusOf(await this.self(address))
    if (status) return status
    return { leads: false, leaderAddress: await this.ask(address, 'GET /v1/status/leader') }
  }
}

/** Whether anything is listening on the server port. */
export function presenceOf(serverPort: string): Promise<Presence> {
  const address = parseAddress(serverPort, 8300)
  if (!address) return Promise.resolve('unknown')
  return dial(address, { signal: AbortSignal.timeout(probeMs) }).then(
    (socket) => {
      socket.destroy()
      return 'running'
    },
    ({ code }: NodeJS.ErrnoException) => (code === 'ECONNREFUSED' ? 'stopped' : 'unknown'),
  )
}
