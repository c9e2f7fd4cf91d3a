/** What happens to hosts and the processes of their agents. */
import { dataDir, type Host } from '../cluster/host.ts'
import type { Signal } from '../host/world.ts'
import type { Run } from '../run.ts'
import { propagationMs } from '../truth/disruptions.ts'
import {
  control,
  drawClient,
  drawDuration,
  drawHostFault,
  drawTarget,
  fault,
  listOf,
  reconnectMs,
  routine,
  seconds,
  startMs,
  sustain,
  whileSilent,
} from './operation.ts'

/** The others wait 20 s for an agent that has announced a restart. */
const announcedRestartMs = 10_000

/** Stops the agents, and starts them again after `forMs`. */
export async function restart(
  run: Run,
  hosts: readonly Host[],
  signal: Signal,
  forMs: number,
  meanwhile?: () => void,
): Promise<void> {
  const ends = hosts.map((host) => {
    const leaves = signal === 'SIGTERM' && (!host.isServer || run.settings.leavesOnTerminate)
    const isAnnounced =
      signal === 'SIGUSR2' &&
      !host.isServer &&
      forMs < announcedRestartMs &&
      run.disruptions.isConnected(host, 0)
    const mayShow = leaves
      ? (['failing', 'absent'] as const)
      : isAnnounced
        ? []
        : whileSilent(run, meanwhile ? Infinity : forMs)
    return run.disruptions.begin([host], {
      aftermathMs: startMs,
      mayShow,
      silence: leaves ? 'left' : 'dead',
      failover: signal === 'SIGKILL' ? 'killed' : undefined,
    })
  })
  await Promise.all(hosts.map((host) => host.stop(signal)))
  await run.world.sleep(forMs)
  meanwhile?.()
  run.tell(`back: ${listOf(hosts)}`, ...hosts)
  for (const host of hosts) host.start()
  for (const end of ends) end()
}

/** The host and its programs die. `meanwhile` runs before it boots again. */
export async function reboot(run: Run, host: Host, forMs: number, meanwhile?: () => void): Promise<void> {
  const end = run.disruptions.begin([host], {
    aftermathMs: startMs,
    mayShow: whileSilent(run),
    silence: 'dead',
    failover: 'silent',
  })
  for (const instance of run.programs.registered(host)) instance.change({ program: 'dead' })
  await host.powerOff()
  await run.world.sleep(forMs)
  for (const instance of run.programs.registered(host)) instance.noteReboot()
  meanwhile?.()
  run.tell(`back: ${host.name}`, host)
  host.machine.powerOn()
  host.start()
  end()
}

async function startPrograms({ programs, world }: Run, host: Host, afterMs: number): Promise<void> {
  await world.sleep(afterMs)
  for (const instance of programs.registered(host)) if (host.machine.isOn) void programs.start(instance, 0)
}

async function changeAddress(run: Run, host: Host, address: string, forMs: number): Promise<void> {
  const end = run.disruptions.begin([host], { aftermathMs: reconnectMs, mayShow: whileSilent(run) })
  await reboot(run, host, forMs, () => {
    host.machine.address = address
    run.cluster.publishServers()
  })
  end()
  await startPrograms(run, host, 0)
}

const signalled = (signal: Signal, verb: string) =>
  fault({
    draw: drawHostFault,
    perform: async (run, { host, forMs }, tell) =>
      control([await run.cluster.find(host)], (agent) => {
        tell(`the agent ${agent.name} ${verb}, and starts again after ${seconds(forMs)}`)
        return restart(run, [agent], signal, forMs)
      }),
  })

export const hostOperations = {
  kill: signalled('SIGKILL', 'is killed'),
  terminate: signalled('SIGTERM', 'gets SIGTERM'),
  restart: signalled('SIGUSR2', 'stops for a restart'),

  upgrade: fault({
    needs: { oldRelease: 'all' },
    draw: (dice, settings) => ({ host: drawTarget(dice, settings) }),
    perform: async (run, { host }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        if (!agent.isOld) return
        tell(`${agent.name} is upgraded from ${agent.release}`)
        await restart(run, [agent], 'SIGUSR2', 500, () => (agent.isOld = false))
      }),
  }),

  pause: fault({
    draw: drawHostFault,
    perform: async (run, { host, forMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        tell(`the agent ${agent.name} is paused for ${seconds(forMs)}`, agent)
        const disruption = {
          aftermathMs: reconnectMs,
          mayShow: whileSilent(run, forMs),
          silence: 'unreachable',
          failover: 'silent',
        } as const
        await Promise.all([agent.pause(forMs), sustain(run, [agent], disruption, forMs)])
      }),
  }),

  'power-loss': fault({
    draw: (dice, settings) => ({
      ...drawHostFault(dice, settings),
      programsAfterMs: dice.pick([0, 0, 30_000]),
    }),
    perform: async (run, { host, forMs, programsAfterMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        tell(
          `${agent.name} loses power for ${seconds(forMs)}; its programs start ${seconds(programsAfterMs)} after its agent`,
        )
        await reboot(run, agent, forMs)
        await startPrograms(run, agent, programsAfterMs)
      }),
  }),

  /** As when a host runs out of memory. It does not reboot, so the agent has its saved results. */
  'kill-with-programs': fault({
    needs: { hasRemovableInstances: true, probes: 'slow' },
    draw: (dice) => ({
      host: drawClient(dice),
      forMs: drawDuration(dice),
      programsAfterMs: dice.pick([0, 40_000, 70_000]),
    }),
    perform: async (run, { host, forMs, programsAfterMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        tell(
          `${agent.name} and its programs are killed; the agent starts after ${seconds(forMs)}, and they ${seconds(programsAfterMs)} later`,
          agent,
        )
        for (const instance of run.programs.registered(agent)) instance.change({ program: 'dead' })
        await restart(run, [agent], 'SIGKILL', forMs)
        await startPrograms(run, agent, programsAfterMs)
      }),
  }),

  /** As a tool does that renews certificates. The files have not changed. */
  reload: routine({
    draw: (dice, settings) => ({
      host: dice.chance(0.6) ? drawClient(dice) : drawTarget(dice, settings),
      count: dice.pick([1, 1, 8]),
    }),
    async perform(run, { host, count }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      tell(`${agent.name} reloads ${count === 1 ? 'once' : `${count} times, every 5 s`}`, agent)
      for (let done = 0; done < count; done++) await Promise.all([agent.reload(), run.world.sleep(5_000)])
    },
  }),

  blackout: fault({
    draw: (dice) => ({ forMs: drawDuration(dice), spreadMs: dice.pick([0, 3_000, 15_000]) }),
    perform: (run, { forMs, spreadMs }, tell) =>
      control(run.cluster.hosts, async (...hosts) => {
        tell(
          `all hosts lose power for ${seconds(forMs)}, and boot ${seconds(spreadMs)} apart: ${listOf(hosts.toReversed())}`,
        )
        const cycle = (host: Host, at: number): Promise<void> =>
          reboot(run, host, forMs + at * spreadMs).then(() => startPrograms(run, host, 0))
        await Promise.all(hosts.toReversed().map(cycle))
      }),
  }),

  'lose-host': fault({
    draw: (dice) => ({ host: drawClient(dice) }),
    perform: async (run, { host }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        if (
          run.cluster.hosts.filter(({ isServer, datacenter }) => !isServer && datacenter === 'east').length <
          2
        )
          return
        tell(`${agent.name} dies for good`)
        run.disruptions.begin([agent], { aftermathMs: 0, mayShow: whileSilent(run), silence: 'dead' })
        for (const instance of run.programs.registered(agent)) instance.change({ program: 'dead' })
        await agent.powerOff()
        agent.isRetired = true
        await run.world.sleep(reconnectMs)
      }),
  }),

  reinstall: fault({
    draw: (dice) => ({
      host: drawClient(dice),
      forMs: drawDuration(dice),
      tokenAfterMs: dice.pick([0, 30_000]),
    }),
    perform: async (run, { host, forMs, tokenAfterMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        // With neither its name nor its ID in the catalog, it would be a new node, and the old one would stay as failed.
        if (agent.wasRenamed && !run.disruptions.isConnected(agent, propagationMs)) return
        const lateMs = run.settings.hasAccessControl ? tokenAfterMs : 0
        tell(
          `${agent.name} dies, and is installed again without its services after ${seconds(forMs)}; its token comes ${seconds(lateMs)} later`,
          agent,
        )
        await reboot(run, agent, forMs, () => {
          agent.machine.disk.remove(dataDir)
          for (const instance of run.programs.registered(agent)) run.programs.noteEnd(instance, false)
          run.database.registerAgain(agent)
          if (lateMs > 0) agent.tokens.agent = undefined
        })
        const end = run.disruptions.begin([agent], { aftermathMs: startMs, mayShow: ['failing', 'absent'] })
        await run.world.sleep(lateMs)
        if (lateMs > 0) await run.tokens.replace(agent, 'agent')
        end()
      }),
  }),

  rename: fault({
    draw: (dice) => ({
      host: drawClient(dice),
      signal: dice.pick(['SIGKILL', 'SIGTERM', 'SIGUSR2']),
      forMs: dice.pick([200, 2_000]),
    }),
    perform: async (run, { host, signal, forMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        const name = `${agent.name[0]}${Number(agent.name.slice(1) || 1) + 1}`
        tell(`${agent.name} gets ${signal}, and starts as ${name}`, agent)
        const end = run.disruptions.begin([agent], { aftermathMs: startMs, mayShow: ['failing', 'absent'] })
        agent.wasRenamed = true
        await restart(run, [agent], signal, forMs, () => (agent.name = name))
        end()
      }),
  }),

  'new-address': fault({
    draw: drawHostFault,
    perform: async (run, { host, forMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        const { cluster } = run
        // Servers change their addresses one at a time.
        if (
          agent.isServer &&
          (cluster.servers.some((other) => other !== agent && other.isBusy) || !(await cluster.isHealthy()))
        )
          return
        const address = cluster.newAddress(agent.datacenter)
        tell(`${agent.name} reboots, and has the address ${address} after ${seconds(forMs)}`)
        await changeAddress(run, agent, address, forMs)
      }),
  }),

  /** The other cluster still gossips to that address for a while, as soon as it has any news. */
  'reuse-address': fault({
    needs: { hasNeighbour: true },
    draw: (dice) => ({ host: drawClient(dice), forMs: dice.pick([2_000, 15_000, 15_000, 70_000]) }),
    perform: async (run, { host, forMs }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        const address = run.neighbour.loseClient()
        if (!address) return
        run.store.judge()
        tell(
          `a host of the other cluster dies; ${agent.name} reboots, and has its address after ${seconds(forMs)}`,
          agent,
        )
        await changeAddress(run, agent, address, forMs)
        await run.world.sleep(2_000)
        tell('a new host joins the other cluster')
        run.neighbour.addClient()
      }),
  }),

  'force-leave': fault({
    draw: (dice) => ({ host: drawClient(dice), prunes: dice.chance(0.5) }),
    async perform(run, { host, prunes }, tell) {
      // Also a host that has died for good.
      const agent = run.cluster.everyHost.find(({ name }) => name.startsWith(host))
      if (!agent) return
      tell(`an operator runs force-leave${prunes ? ' -prune' : ''} for ${agent.name}`)
      const end = run.disruptions.begin([agent], { aftermathMs: reconnectMs, mayShow: ['failing', 'absent'] })
      await run.cluster.anyHost().ask(`PUT /v1/agent/force-leave/${agent.name}${prunes ? '?prune' : ''}`)
      end()
    },
  }),
}
