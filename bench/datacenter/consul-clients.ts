/** The requests of Consul's client agents. They sync at their start and when a server appears, and retry after 15 s and more. */
import { setTimeout as sleep } from 'node:timers/promises'
import { clusterScale } from '../../src/agent/local/sync/core/schedule.ts'
import { ConsulAgent } from '../consul-agent.ts'
import { instancesPerHost, spread, type ClientSetup, type Simulator } from './orders.ts'

interface Client {
  /** Gossip has told the client how many servers are alive. */
  knowServers(count: number): void
  stop(): void
}

function startClient(number: number, { servers, size }: ClientSetup): Client {
  const scale = clusterScale(size)
  const agent = new ConsulAgent({ number, servers, members: size, services: instancesPerHost, followed: 0 })
  let [isStopped, isSyncing, known] = [false, false, servers.length]
  const sync = async (afterMs: number): Promise<void> => {
    isSyncing = true
    await sleep(afterMs)
    await agent
      .synchronize()
      .catch(() => (isStopped ? undefined : sync(15_000 * (1 + scale * Math.random()))))
    isSyncing = false
  }
  void sync(0)
  agent.live()
  return {
    knowServers(count) {
      if (count > known && !isSyncing) void sync(3_000 * scale * Math.random())
      known = count
    },
    stop() {
      isStopped = true
      agent.stop()
    },
  }
}

export function consulClients(setup: ClientSetup): Simulator {
  const clients = new Map<number, Client>()
  let aliveServers = setup.servers.length
  return (order) => {
    if (order.kind === 'start') clients.set(order.number, startClient(order.number, setup))
    else if (order.kind === 'stop') {
      clients.get(order.number)?.stop()
      clients.delete(order.number)
    } else if (order.kind === 'real-members') {
      const alive = order.members.filter(({ status }) => status === 'alive')
      aliveServers = alive.filter(({ host }) => setup.servers.includes(host)).length
      spread(clients.values(), (client) => client.knowServers(aliveServers))
    }
  }
}
