/** What happens to the clock, the disk and the resolver of a machine. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { followLeaf, judgeWrongClock, triggerExpiry, writeTimedRecords } from '../users/clocks.ts'
import { drawClient, drawDuration, drawHostFault, fault, seconds, startMs, sustain } from './operation.ts'

/** The condition outlasts the last slow write by up to 100 s, of which the observation covers the rest. */
const slowDiskConditionMs = 90_000

export const machineOperations = {
  'clock-jump': fault({
    draw: (dice, settings) => ({
      ...drawHostFault(dice, settings),
      hours: dice.pick([-80, -1, -0.03, 0.03, 1, 80]),
    }),
    async perform(run, { host, forMs, hours }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      const judgeRecords = await writeTimedRecords(run, agent)
      tell(`the clock of ${agent.name} is off by ${hours} h for ${seconds(forMs)}`)
      const jump = (sign: number): void => void (agent.machine.clockOffsetMs += sign * hours * 3_600_000)
      const [end, jumpedMs] = [
        run.disruptions.begin([agent, 'clocks', 'receiver'], { aftermathMs: startMs }),
        run.world.nowMs,
      ]
      jump(1)
      triggerExpiry(agent)
      // Only an error beyond the life of a leaf makes each new one useless.
      const reader = agent.isServer && hours < 0 ? await run.cluster.find('a') : agent
      if (reader && Math.abs(hours) > 72) void followLeaf(run, reader, forMs)
      await run.world.sleep(forMs)
      await judgeWrongClock(run, agent, jumpedMs)
      jump(-1)
      end()
      await judgeRecords()
    },
  }),

  'full-disk': fault({
    draw: drawHostFault,
    async perform(run, { host, forMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      tell(`the disk of ${agent.name} is full for ${seconds(forMs)}`)
      const filledMs = run.world.nowMs
      const lasting = sustain(run, [agent], { aftermathMs: startMs }, forMs, agent.machine.disk.fill())
      // The Raft log has a few megabytes in advance.
      await Promise.all([lasting, agent.isServer && run.keys.writeMany(30, 300_000)])
      await run.world.sleep(startMs)
      if (agent.runningSinceMs > filledMs) registerAgain(run, agent)
    },
  }),

  'slow-disk': fault({
    draw: (dice, settings) => ({ ...drawHostFault(dice, settings), delayMs: dice.pick([30, 400, 8_000]) }),
    async perform(run, { host, forMs, delayMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent) return
      tell(`each operation on the disk of ${agent.name} takes ${delayMs} ms, for ${seconds(forMs)}`)
      await sustain(
        run,
        [agent],
        { aftermathMs: startMs + delayMs },
        forMs,
        agent.machine.disk.slowDown(delayMs),
      )
      await run.world.sleep(slowDiskConditionMs)
    },
  }),

  'slow-resolver': fault({
    needs: { check: 'http-by-name' },
    // Each is below the timeout of a check.
    draw: (dice) => ({
      host: drawClient(dice),
      forMs: drawDuration(dice),
      lookupMs: dice.pick([2_000, 5_000, 8_000]),
    }),
    async perform(run, { host, forMs, lookupMs }, tell) {
      const agent = await run.cluster.find(host)
      if (!agent || agent.machine.lookupMs >= 1_000) return
      tell(`each lookup on ${agent.name} takes ${seconds(lookupMs)}, for ${seconds(forMs)}`, agent)
      const { machine } = agent
      const defaultMs = machine.lookupMs
      machine.lookupMs = lookupMs
      await sustain(run, [agent], { aftermathMs: startMs }, forMs, () => (machine.lookupMs = defaultMs))
    },
  }),
}

/** An agent that restarts before it could save its registrations has earlier ones. */
function registerAgain({ programs, database }: Run, host: Host): void {
  database.registerAgain(host)
  for (const instance of programs.instances) if (instance.definition.host === host) programs.publish(instance)
}
