/** How operators go on after servers have lost data, by docs/recovery.md, and what they get wrong. */
import { dataDir, nodeIdFile, peersFile, type Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { restart } from './hosts.ts'
import { expectAdvice, timeoutMs, repair, startReading, stopAndEmpty, withMistake } from './mistakes.ts'
import { control, drawDuration, drawServer, fault, listOf, reconnectMs, seconds } from './operation.ts'
import { change } from './servers.ts'

const needs = { servers: 3 } as const

const mistakes = {
  'replacements-first': 'the empty servers start before the recovery',
  repeated: 'the recovery is repeated',
  'lost-returns': 'one of the lost servers returns with its old data',
}
type Mistake = keyof typeof mistakes

interface Loss {
  readonly survivor: Host
  readonly id: string
  readonly lost: readonly Host[]
}

export const recoveryOperations = {
  /** `isForAll`: the empty servers get the file too, and start first. */
  'recover-with-peers': fault({
    needs,
    draw: (dice): { forMs: number; isForAll: boolean; losesFirst?: boolean; mistake?: Mistake } => ({
      forMs: drawDuration(dice),
      isForAll: dice.chance(0.25),
      losesFirst: dice.chance(0.5),
      ...(dice.chance(0.7) && { mistake: dice.pick(Object.keys(mistakes) as Mistake[]) }),
    }),
    perform: (run, { forMs, isForAll, losesFirst, mistake: drawn }, tell) =>
      change(run, () =>
        control(survivorFirst(run, losesFirst), (survivor, ...lost) =>
          withMistake(run, isForAll ? undefined : drawn, async (mistake) => {
            const id = await nodeIdOf(survivor)
            if (!id || lost.length < 2 || !run.disruptions.isCalm(survivor, 5_000)) return
            tell(
              `${listOf(lost)} lose their data; after ${seconds(forMs)}, ${isForAll ? 'all servers get' : `${survivor.name} gets`} peers.json`,
            )
            if (mistake) tell(mistakes[mistake])
            const rewind = run.backups.rewind(run.backups.pastSince(run.world.nowMs - 5_000))
            await Promise.all(lost.map((host) => host.stop('SIGKILL')))
            await stopAndEmpty(mistake === 'lost-returns' ? lost.slice(1) : lost)
            await run.world.sleep(forMs)
            if (mistake === 'replacements-first') await replaceTooEarly(run, { survivor, id, lost })
            await survivor.stop('SIGTERM')
            await (isForAll ? recoverAll : recoverSurvivor)(run, { survivor, id, lost }, mistake)
            if (await repair(run, lost)) rewind.confirm()
            await run.until(timeoutMs, () => run.cluster.isHealthy())
            rewind.end()
          }),
        ),
      ),
  }),

  /** A tool writes the file of an earlier recovery again, or an operator recovers a cluster that works. Nothing may be lost. */
  'needless-peers': fault({
    needs,
    draw: (dice) => ({ host: drawServer(dice), forMs: dice.pick([200, 2_000, 25_000]) }),
    perform: (run, { host, forMs }, tell) =>
      change(run, async () =>
        control([await run.cluster.find(host)], (server) =>
          withMistake(run, 'needless', async (mistake) => {
            const id = await nodeIdOf(server)
            if (!mistake || !id || run.cluster.servers.length < 3) return
            tell(`${server.name} restarts after ${seconds(forMs)} with a peers.json that has only itself`)
            startReading([server])
            await restart(run, [server], 'SIGKILL', forMs, () => writePeers(server, [peerOf(server, id)]))
            await expectAdvice(run, server, /removed peers.json without applying it/)
            await run.world.sleep(5_000)
          }),
        ),
      ),
  }),

  'lose-raft-files': fault({
    needs,
    draw: (dice) => ({
      host: drawServer(dice),
      forMs: drawDuration(dice),
      path: dice.pick(['raft', 'raft/entries', 'raft/CURRENT']),
    }),
    perform: (run, { host, forMs, path }, tell) =>
      change(run, async () =>
        control([await run.cluster.find(host)], async (server) => {
          if (run.cluster.servers.length < 3) return
          tell(`${server.name} loses ${path}, and starts again after ${seconds(forMs)}`)
          await whileReplaced(run, server, async () => {
            startReading([server])
            await restart(run, [server], 'SIGKILL', forMs, () =>
              server.machine.disk.remove(`${dataDir}/${path}`),
            )
            if (path !== 'raft' || server.config['bootstrap_expect'] !== 1) return
            await expectAdvice(run, server, /move it aside to start as a new server/)
            await stopAndEmpty([server])
            server.start()
          })
        }),
      ),
  }),

  /** The first server has no join addresses, so it founds a second cluster. No other agent may use that. */
  'found-second-cluster': fault({
    needs: { ...needs, firstServerBootstraps: true },
    draw: (dice) => ({ forMs: drawDuration(dice), unnoticedMs: drawDuration(dice) }),
    perform: (run, { forMs, unnoticedMs }, tell) =>
      change(run, () =>
        control(run.cluster.servers.slice(0, 1), (server) =>
          withMistake(run, 'second-cluster', async (mistake) => {
            if (!mistake || run.cluster.servers.length !== 3 || server.config['bootstrap_expect'] !== 1)
              return
            // From a backup, it would be a rebuild, and only an operator could choose between the clusters.
            if (server.config['bootstrap_snapshot']) return
            tell(`${server.name} loses its data, and starts after ${seconds(forMs)} without join addresses`)
            await whileReplaced(run, server, () => foundSecondCluster(run, server, forMs, unnoticedMs))
          }),
        ),
      ),
  }),
}

/** The survivor must be among the join addresses, which have three servers. */
function survivorFirst(run: Run, losesFirst = false): Host[] {
  const { servers } = run.cluster
  return losesFirst && servers.length === 3 ? servers.toReversed() : servers
}

const nodeIdOf = async (host: Host): Promise<string | undefined> =>
  (await host.get<{ Config: { NodeID: string } }>('/v1/agent/self'))?.Config.NodeID

const peerOf = ({ address }: Host, id: string): object => ({
  id,
  address: `${address}:8300`,
  non_voter: false,
})

const writePeers = (host: Host, peers: readonly object[]): void =>
  host.machine.disk.write(peersFile, JSON.stringify(peers))

async function replaceTooEarly(run: Run, { survivor, lost }: Loss): Promise<void> {
  startReading(lost)
  for (const host of lost) host.start()
  await expectAdvice(run, survivor, /use 'proconsul operator raft recover'/)
  for (const host of lost.filter(({ config }) => config['bootstrap_expect']))
    await expectAdvice(run, host, /found an existing cluster.*recover it/)
}

async function recoverSurvivor(run: Run, { survivor, id, lost }: Loss, mistake?: Mistake): Promise<void> {
  for (let count = mistake === 'repeated' ? 2 : 1; count > 0; count--) {
    await survivor.stop('SIGKILL')
    writePeers(survivor, [peerOf(survivor, id)])
    survivor.start()
    await repair(run, [])
  }
  for (const host of lost) host.start()
}

/** If the empty servers refuse the file, the operator follows their message. */
async function recoverAll(run: Run, loss: Loss): Promise<void> {
  const { survivor, id, lost } = loss
  const ids = lost.map(() => run.tokens.newSecret())
  const peers = [peerOf(survivor, id), ...lost.map((host, at) => peerOf(host, ids[at] as string))]
  for (const host of [survivor, ...lost]) writePeers(host, peers)
  startReading(lost)
  for (const [at, host] of lost.entries()) {
    host.machine.disk.write(nodeIdFile, ids[at] as string)
    host.start()
  }
  await run.world.sleep(15_000)
  const isRefused = ({ output }: Host): boolean =>
    output.some((line) => /no Raft data.*remove the file here/.test(line))
  if (run.isOnlyFault() && !lost.every(isRefused))
    run.fail('next-step', `${listOf(lost)} do not refuse peers.json`, lost)
  await stopAndEmpty(lost)
  await recoverSurvivor(run, loss)
}

/** The server may get a new ID, and counts as disturbed until it votes again. */
async function whileReplaced(run: Run, server: Host, work: () => Promise<void>): Promise<void> {
  const end = run.disruptions.begin([server], { aftermathMs: reconnectMs, mayShow: ['failing', 'absent'] })
  await work()
  for (const instance of run.programs.registered(server)) run.programs.publish(instance)
  await run.world.sleep(5_000)
  await run.until(timeoutMs, () => run.cluster.isHealthy())
  end()
}

async function foundSecondCluster(run: Run, server: Host, forMs: number, unnoticedMs: number): Promise<void> {
  // Until it meets another agent, it is like any new single server. So the programs of its own host do not use it.
  const ports = { http: 18_500, dns: -1, ...(!run.settings.hasSecondDatacenter && { serf_wan: -1 }) }
  const mistaken = { retry_join: [], ports, watches: [] }
  run.cluster.expectsFounding = true
  startReading([server])
  await restart(run, [server], 'SIGKILL', forMs, () => {
    server.machine.disk.remove(dataDir)
    Object.assign(server.config, mistaken)
  })
  await run.world.sleep(2_000)
  // The others may have reached it first, or deposed it before its cluster had an ID.
  const hasLogged = (text: string): boolean => server.output.some((line) => line.includes(text))
  const hasFounded = hasLogged('cluster formed') && !hasLogged('leader lost')
  await run.world.sleep(unnoticedMs)
  await run.cluster.servers[1]?.ask(`PUT /v1/agent/join/${server.address}`)
  const advice = /rejects requests; .* restart it without bootstrap_expect/
  if (hasFounded) await expectAdvice(run, server, advice)
  await run.world.sleep(unnoticedMs / 2)
  await stopAndEmpty([server])
  for (const setting of [...Object.keys(mistaken), 'bootstrap_expect']) delete server.config[setting]
  run.cluster.expectsFounding = false
  server.start()
}
