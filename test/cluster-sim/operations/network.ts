/** What happens between machines. */
import type { Host } from '../cluster/host.ts'
import type { Undo } from '../host/world.ts'
import type { Run } from '../run.ts'
import { stallMs } from '../truth/disruptions.ts'
import {
  drawDuration,
  drawHostFault,
  drawServer,
  drawTarget,
  fault,
  listOf,
  reconnectMs,
  seconds,
  sustain,
  whileSilent,
} from './operation.ts'

/** Cuts both ways between `some` and all other hosts, also those that are added meanwhile. */
export function separate({ world, cluster }: Run, some: readonly Host[]): Undo {
  const undos = new Map<Host, Undo[]>()
  const cutNewHosts = (): void => {
    for (const other of cluster.hosts.filter((host) => !some.includes(host) && !undos.has(host)))
      undos.set(
        other,
        some.flatMap(({ machine }) => [
          world.network.cut(machine, other.machine),
          world.network.cut(other.machine, machine),
        ]),
      )
  }
  cutNewHosts()
  cluster.onNewHost.add(cutNewHosts)
  return () => {
    cluster.onNewHost.delete(cutNewHosts)
    for (const undo of [...undos.values()].flat()) undo()
  }
}

/** A leader goes on leading, because the answers of its followers are small. But a large write stalls its connection. */
async function stallForwarding(run: Run, server: Host, forMs: number): Promise<void> {
  const untilMs = run.world.nowMs + forMs
  const leads = async (): Promise<boolean> => (await run.cluster.find('leader')) === server
  while (await run.until(untilMs - run.world.nowMs, leads)) {
    run.tell(`${server.name} leads without large packets`, server)
    const end = run.disruptions.begin(['forwarding'], { aftermathMs: stallMs })
    await run.until(untilMs - run.world.nowMs, async () => !(await leads()))
    end()
  }
}

export const networkOperations = {
  isolate: fault({
    draw: drawHostFault,
    async perform(run, { host, forMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      tell(`${agent.name} is cut off for ${seconds(forMs)}`, agent)
      const disruption = { aftermathMs: reconnectMs, mayShow: whileSilent(run, forMs) }
      // The others cannot notice the silence of a server without which there is no majority.
      const others =
        run.cluster.voters(agent.datacenter).length === 1 && agent.isServer
          ? run.cluster.hosts.filter(({ datacenter }) => datacenter === agent.datacenter)
          : []
      await Promise.all([
        sustain(
          run,
          [agent],
          { ...disruption, silence: 'unreachable', failover: 'silent' },
          forMs,
          separate(run, [agent]),
        ),
        sustain(run, others, disruption, forMs),
      ])
    },
  }),

  partition: fault({
    needs: { servers: 3 },
    draw: (dice) => ({ server: drawServer(dice), client: dice.pick(['a', 'b']), forMs: drawDuration(dice) }),
    async perform(run, { server, client, forMs }, tell) {
      const side = [await run.cluster.find(server), await run.cluster.find(client)].filter(
        (host) => host !== undefined,
      )
      if (side.length < 2) return
      tell(`${listOf(side)} are cut off from the others for ${seconds(forMs)}`, ...side)
      await sustain(
        run,
        side,
        {
          aftermathMs: reconnectMs,
          mayShow: whileSilent(run, forMs),
          silence: 'unreachable',
          failover: 'silent',
        },
        forMs,
        separate(run, side),
      )
    },
  }),

  'split-servers': fault({
    needs: { servers: 3 },
    draw: (dice) => ({ server: drawServer(dice), forMs: drawDuration(dice) }),
    async perform(run, { server, forMs }, tell) {
      const { cluster, world } = run
      const alone = await cluster.find(server)
      if (!alone || cluster.servers.length < 3) return
      tell(
        `${alone.name} is cut off from the other servers, but not from client agents, for ${seconds(forMs)}`,
      )
      const undos = cluster.servers.flatMap(({ machine }) => [
        world.network.cut(machine, alone.machine),
        world.network.cut(alone.machine, machine),
      ])
      await sustain(
        run,
        [alone],
        { aftermathMs: reconnectMs, mayShow: whileSilent(run, forMs), failover: 'silent' },
        forMs,
        ...undos,
      )
    },
  }),

  'one-way-cut': fault({
    draw: (dice, settings) => ({
      from: drawTarget(dice, settings),
      to: drawTarget(dice, settings),
      forMs: drawDuration(dice),
    }),
    async perform(run, { from, to, forMs }, tell) {
      const [sender, receiver] = [await run.cluster.find(from), await run.cluster.find(to)]
      if (!sender || !receiver || sender === receiver) return
      tell(`nothing from ${sender.name} reaches ${receiver.name} for ${seconds(forMs)}`)
      const undo = run.world.network.cut(sender.machine, receiver.machine)
      await sustain(
        run,
        [sender, receiver],
        { aftermathMs: reconnectMs, mayShow: whileSilent(run, forMs) },
        forMs,
        undo,
      )
    },
  }),

  'lose-large-packets': fault({
    draw: drawHostFault,
    async perform(run, { host, forMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      tell(`large packets to ${agent.name} are lost for ${seconds(forMs)}`, agent)
      // TCP repeats a lost segment with growing pauses.
      const aftermathMs = Math.max(reconnectMs, forMs)
      const undo = run.world.network.dropLargePackets(agent.machine)
      await Promise.all([
        sustain(run, [agent], { aftermathMs, mayShow: whileSilent(run, forMs) }, forMs, undo),
        agent.isServer && stallForwarding(run, agent, forMs),
      ])
    },
  }),

  'lose-datagrams': fault({
    draw: (dice) => ({ share: dice.pick([0.2, 0.6, 1]), forMs: drawDuration(dice) }),
    perform(run, { share, forMs }, tell) {
      tell(`${100 * share} % of the datagrams are lost for ${seconds(forMs)}`)
      // Gossip also probes over TCP, so nobody may fail.
      return sustain(
        run,
        ['gossip'],
        { aftermathMs: reconnectMs },
        forMs,
        run.world.network.dropDatagrams(share),
      )
    },
  }),
}
