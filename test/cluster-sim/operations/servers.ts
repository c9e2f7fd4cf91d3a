/** How operators change the set of servers, by docs/operating.md. */
import type { RaftServer } from '../cluster/cluster.ts'
import { dataDir, type Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { followAnswers } from '../users/readers.ts'
import { restart } from './hosts.ts'
import { separate } from './network.ts'
import {
  control,
  drawDuration,
  drawServer,
  fault,
  listOf,
  reconnectMs,
  routine,
  seconds,
  startMs,
  sustain,
  whileSilent,
  type Tell,
} from './operation.ts'

const needs = { servers: 3 } as const
const timeoutMs = 90_000
const serversMax = 6
/** A stopping server waits this long for a leader. */
const leaderlessMs = 5_000

/** The operator makes one change at a time, and only to a healthy cluster. Then they wait until it is healthy again. */
export async function change(run: Run, work: () => Promise<void>): Promise<void> {
  const { cluster } = run
  if (cluster.isChanging) return
  cluster.isChanging = true
  if (await cluster.isHealthy()) {
    await work()
    await awaitHealth(run)
  }
  cluster.isChanging = false
}

async function awaitHealth(run: Run): Promise<boolean> {
  const { cluster } = run
  const isHealthy = await run.until(timeoutMs, () => cluster.isHealthy())
  for (const host of isHealthy ? cluster.voters('east') : []) if (host.isRetired) cluster.group.delete(host)
  for (const host of isHealthy ? cluster.servers : []) cluster.group.add(host)
  return isHealthy
}

/** Until the operator has seen it vote, it counts as a disturbed voter. */
async function startServer(run: Run, host: Host): Promise<void> {
  const { cluster } = run
  const end = run.disruptions.begin([host], { aftermathMs: startMs })
  cluster.group.add(host)
  cluster.publishServers()
  host.start()
  followAnswers(run, host)
  const votes = async (): Promise<boolean> =>
    (await cluster.raftServers())?.some(
      ({ Address, Voter }) => Voter && Address === `${host.address}:8300`,
    ) ?? false
  await run.tokens.provide()
  await run.until(timeoutMs, votes)
  end()
}

/** The host is off for good. It counts as a failed voter until the operator has seen that it is none. */
async function retire(run: Run, host: Host): Promise<void> {
  run.disruptions.begin([host], { aftermathMs: 0, mayShow: ['failing', 'absent'], silence: 'left' })
  for (const instance of run.programs.registered(host)) instance.change({ program: 'dead' })
  await host.powerOff()
  host.isRetired = true
}

async function addServers(run: Run, count: number, tell: Tell): Promise<void> {
  const added = Array.from({ length: count }, () => run.cluster.addServer())
  tell(`the servers ${listOf(added)} are added`)
  await control(added, async () => {
    await Promise.all(added.map((host) => startServer(run, host)))
  })
}

/** If anything disturbs the servers meanwhile, they may not be able to leave. Then the operator starts them again. */
async function removeServers(run: Run, old: readonly Host[], tell: Tell): Promise<void> {
  const { cluster, disruptions, world, settings } = run
  const rest = cluster.servers.filter((host) => !old.includes(host))
  await control(old, async () => {
    const beganMs = world.nowMs
    if (!cluster.servers.every((host) => disruptions.isCalm(host, 0))) return
    tell(
      `${listOf(old)} ${settings.leavesOnTerminate ? 'get SIGTERM' : 'leave one after the other'}, and their hosts are removed`,
    )
    const end = disruptions.begin(old, { aftermathMs: startMs, mayShow: ['failing', 'absent'] })
    const leave = async (host: Host): Promise<void> => {
      const stopped = host.stop()
      await host.ask('PUT /v1/agent/leave', { timeoutMs: 30_000 })
      await Promise.race([stopped, world.sleep(20_000)])
      await host.stop('SIGKILL')
    }
    if (settings.leavesOnTerminate) await Promise.all(old.map((host) => host.stop('SIGTERM')))
    else for (const host of old) await leave(host)
    if (rest.every((host) => disruptions.isCalm(host, world.nowMs - beganMs))) {
      await Promise.all(old.map((host) => retire(run, host)))
      cluster.publishServers()
    } else {
      tell(`${listOf(old)} start again`)
      // Servers that have left remember no members, and must not find only each other.
      cluster.publishServers([...rest, ...old])
      for (const host of old) host.start()
    }
    end()
  })
}

/**
 * No server can hand over its vote while it is cut off, or another fault takes the majority. The operator waits for the end of that fault. Only if the
 * others are then too few for a majority does the server start again, as the manual advises, and stop later.
 */
async function stopBesideOthers(run: Run, old: Host, tell: Tell): Promise<void> {
  const { cluster, disruptions, world } = run
  const others = cluster.servers.filter((host) => host !== old)
  const signalledMs = world.nowMs
  await old.stop('SIGTERM')
  const haveRun = others.every((host) => host.runningSinceMs <= signalledMs)
  const isCutOff = disruptions.silences(old, leaderlessMs).includes('unreachable')
  if (haveRun && !isCutOff && !disruptions.isOngoing(others, leaderlessMs)) return
  const hasLeader = async (): Promise<boolean> => (await cluster.raftServers()) !== undefined
  await run.until(2 * timeoutMs, async () => (await hasLeader()) || !disruptions.isOngoing(others, 0))
  const views = await Promise.all(others.map((host) => lacksMajority(host, others)))
  if (!views.includes(true) || (await hasLeader())) return
  tell(`${old.name} starts again, because the others are no majority`)
  old.start()
  await run.until(timeoutMs, async () => others.every((host) => disruptions.isCalm(host, 0)) && hasLeader())
  return stopBesideOthers(run, old, tell)
}

/** By the Raft configuration that `host` has. */
async function lacksMajority(host: Host, running: readonly Host[]): Promise<boolean> {
  const configuration = await host.get<{ Servers: RaftServer[] }>('/v1/operator/raft/configuration?stale')
  const voters = configuration?.Servers.filter(({ Voter }) => Voter) ?? []
  const present = voters.filter(({ Address }) => running.some(({ address }) => Address === `${address}:8300`))
  return voters.length > 0 && 2 * present.length <= voters.length
}

async function replaceEarly(run: Run, old: Host, gapMs: number, tell: Tell): Promise<void> {
  const { cluster, disruptions } = run
  const successor = cluster.addServer()
  tell(`${successor.name} is added to replace ${old.name}`)
  const started = control([successor], () => startServer(run, successor))
  const isPeer = async (): Promise<boolean> =>
    (await old.get<string[]>('/v1/status/peers'))?.includes(`${successor.address}:8300`) ?? false
  if (!(await run.until(timeoutMs, isPeer))) return started
  await run.world.sleep(gapMs)
  tell(`${old.name} gets SIGTERM, and its host is removed`)
  const end = disruptions.begin([old], { aftermathMs: startMs, mayShow: ['failing', 'absent'] })
  await stopBesideOthers(run, old, tell)
  await retire(run, old)
  cluster.publishServers()
  end()
}

/** The only failed voter of an odd number keeps its place. */
async function forceLeave(run: Run, { name }: Host, tell: Tell): Promise<void> {
  tell(`an operator runs force-leave for ${name}`)
  await run.until(timeoutMs, async () => {
    await run.cluster.anyHost().ask(`PUT /v1/agent/force-leave/${name}`)
    return run.cluster.isHealthy()
  })
}

export const serverOperations = {
  'transfer-leadership': routine({
    draw: () => ({}),
    async perform({ cluster, world }, _, tell) {
      if (cluster.servers.length === 1) return
      cluster.transferredMs = world.nowMs
      tell('an operator transfers the leadership')
      await cluster.anyHost().ask('POST /v1/operator/raft/transfer-leader')
    },
  }),

  'fail-over': fault({
    needs,
    draw: (dice) => ({ how: dice.pick(['killed', 'paused', 'cut off']) }),
    perform: async (run, { how }, tell) =>
      control([await run.cluster.find('leader')], async (leader) => {
        if (run.cluster.servers.length < 3) return
        const forMs = 2_000 * run.settings.raftMultiplier
        tell(`the leader ${leader.name} is ${how} for ${seconds(forMs)}`, leader)
        if (how === 'killed') return restart(run, [leader], 'SIGKILL', forMs)
        const disruption = {
          aftermathMs: reconnectMs,
          mayShow: whileSilent(run),
          silence: 'unreachable',
          failover: 'silent',
        } as const
        if (how === 'cut off') return sustain(run, [leader], disruption, forMs, separate(run, [leader]))
        await Promise.all([leader.pause(forMs), sustain(run, [leader], disruption, forMs)])
      }),
  }),

  'stop-servers': fault({
    draw: (dice) => ({
      forMs: drawDuration(dice),
      signal: dice.pick(['SIGKILL', 'SIGTERM']),
      spares: dice.pick([0, 0, 1]),
    }),
    perform: (run, { forMs, signal, spares }, tell) =>
      control(run.cluster.servers.slice(run.cluster.servers.length > 1 ? spares : 0), (...servers) => {
        tell(`${listOf(servers)} get ${signal}, and start again after ${seconds(forMs)}`)
        return restart(run, servers, signal, forMs)
      }),
  }),

  'empty-server': fault({
    needs,
    draw: (dice) => ({ host: drawServer(dice), forMs: drawDuration(dice) }),
    perform: (run, { host, forMs }, tell) =>
      change(run, async () =>
        control([await run.cluster.find(host)], async (server) => {
          if (run.cluster.servers.length < 3) return
          tell(`${server.name} loses its data directory, and starts again after ${seconds(forMs)}`)
          const end = run.disruptions.begin([server], {
            aftermathMs: reconnectMs,
            mayShow: ['failing', 'absent'],
          })
          await restart(run, [server], 'SIGKILL', forMs, () => server.machine.disk.remove(dataDir))
          for (const instance of run.programs.registered(server)) run.programs.publish(instance)
          await run.world.sleep(5_000)
          await awaitHealth(run)
          end()
        }),
      ),
  }),

  'replace-server': fault({
    needs,
    draw: (dice) => ({ host: drawServer(dice), forMs: drawDuration(dice), keepsAddress: dice.chance(0.5) }),
    perform: (run, { host, forMs, keepsAddress }, tell) =>
      change(run, async () =>
        control([await run.cluster.find(host)], async (server) => {
          if (run.cluster.servers.length < 3) return
          tell(`${server.name} dies for good`)
          await retire(run, server)
          await run.world.sleep(forMs)
          const successor = run.cluster.addServer(keepsAddress ? server.address : undefined)
          tell(`${successor.name} replaces it${keepsAddress ? ' at the same address' : ''}`)
          await control([successor], () => startServer(run, successor))
          if (run.cluster.servers.length % 2 === 0) await forceLeave(run, server, tell)
        }),
      ),
  }),

  grow: fault({
    draw: (dice) => ({ count: dice.pick([1, 2, 2]) }),
    perform: (run, { count }, tell) =>
      change(run, async () => {
        if (run.cluster.servers.length + count <= serversMax) await addServers(run, count, tell)
      }),
  }),

  /** As a rolling update with one surplus host does: each old server ends as soon as a new one is among the peers. */
  'replace-in-turn': fault({
    needs,
    draw: (dice) => ({ count: dice.pick([1, 2, 3, 3]), gapMs: dice.pick([0, 0, 2_000, 12_000]) }),
    perform: (run, { count, gapMs }, tell) =>
      change(run, async () => {
        const { cluster, disruptions } = run
        if (cluster.servers.length !== 3 || !cluster.servers.every((host) => disruptions.isCalm(host, 0)))
          return
        // A fault that met the rollout would be the operator's to repair.
        await control(cluster.servers, async (...servers) => {
          for (const old of servers.slice(0, count)) await replaceEarly(run, old, gapMs, tell)
        })
      }),
  }),

  /** As a StatefulSet does: the servers with the highest numbers end one after the other, and return with their data. */
  'shrink-and-grow': fault({
    needs,
    draw: (dice) => ({ forMs: drawDuration(dice) }),
    perform: (run, { forMs }, tell) =>
      change(run, async () => {
        const { cluster, disruptions } = run
        if (cluster.servers.length === 3) await addServers(run, 2, tell)
        if (!(await awaitHealth(run))) return
        await run.world.sleep(startMs + 1_000)
        await control(cluster.servers.slice(3).toReversed(), async (...surplus) => {
          tell(`${listOf(surplus)} get SIGTERM one after the other, and start again after ${seconds(forMs)}`)
          const end = disruptions.begin(surplus, { aftermathMs: reconnectMs, mayShow: ['failing', 'absent'] })
          for (const host of surplus) await host.stop('SIGTERM')
          await run.world.sleep(forMs)
          for (const host of surplus) host.start()
          await awaitHealth(run)
          end()
        })
      }),
  }),

  /** As an autoscaling group does: it adds new servers, and ends as many of the oldest once all are healthy. */
  'roll-servers': fault({
    needs,
    draw: (dice) => ({ count: dice.pick([1, 2, 3, 3]) }),
    perform: (run, { count }, tell) =>
      change(run, async () => {
        const { servers } = run.cluster
        if (servers.length + count <= serversMax) await addServers(run, count, tell)
        if (!(await awaitHealth(run))) return
        await run.world.sleep(startMs + 1_000)
        const surplus = run.cluster.servers.slice(0, -3)
        if (surplus.length > 0 && (await run.cluster.isHealthy())) await removeServers(run, surplus, tell)
      }),
  }),
}
