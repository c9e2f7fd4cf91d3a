/** The process that simulates the requests of all clients. It sends its parent the number of each host whose return is confirmed. */
import { setTimeout as sleep } from 'node:timers/promises'
import { clusterScale } from '../../src/agent/local/sync/core/schedule.ts'
import { ConsulAgent } from '../consul-agent.ts'
import { instancesPerHost, type Client, type ClientSetup, type Order } from './orders.ts'
import { ourClients } from './our-client.ts'

/** How long news takes to reach every member of a large pool. */
const spreadMs = 2_000

const setup = JSON.parse(process.argv[2] as string) as ClientSetup
const hosts = setup.servers.map(({ host }) => host)

/** Consul's agents sync at their start and when a server appears, and retry after 15 s and more. */
function consulClient(number: number): Client {
  const scale = clusterScale(setup.size)
  const agent = new ConsulAgent({
    number,
    servers: hosts,
    members: setup.size,
    services: instancesPerHost,
    followed: 0,
  })
  let [isStopped, isSyncing, known] = [false, false, hosts.length]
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
    knowServers({ length }) {
      if (length > known && !isSyncing) void sync(3_000 * scale * Math.random())
      known = length
    },
    noteNewLeader() {},
    syncOnRequest() {},
    stop() {
      isStopped = true
      agent.stop()
    },
  }
}

const start = setup.isConsul ? consulClient : await ourClients(setup, (number) => process.send?.(number))
const clients = new Map<number, Client>()
let alive: readonly string[] = hosts

function spread(tell: (client: Client) => void, withinMs: number): void {
  for (const client of clients.values()) setTimeout(tell, withinMs * Math.random(), client)
}

process.on('disconnect', () => process.exit())
process.on('message', (order: Order) => {
  switch (order.kind) {
    case 'start':
      return void clients.set(order.number, start(order.number))
    case 'stop':
      clients.get(order.number)?.stop()
      return void clients.delete(order.number)
    case 'sync':
      return clients.get(order.number)?.syncOnRequest(order.namespace)
    case 'new-leader':
      return spread((client) => client.noteNewLeader(), spreadMs)
    case 'servers':
      alive = order.alive
      return spread((client) => client.knowServers(alive), spreadMs)
  }
})
process.send?.('ready')
