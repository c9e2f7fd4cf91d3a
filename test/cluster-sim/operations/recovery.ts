/** How operators go back to an earlier state, by docs/operating.md. */
import { backupFile, dataDir, nodeIdFile, peersFile, type Host } from '../cluster/host.ts'
import { describeReply } from '../cluster/http.ts'
import type { Run } from '../run.ts'
import { restart } from './hosts.ts'
import { control, drawDuration, fault, listOf, routine, seconds } from './operation.ts'
import { change } from './servers.ts'

const patienceMs = 90_000

/** Waits for a leader, and gives back what the earlier state or an empty data directory lacks. */
async function repair(run: Run, emptied: readonly Host[]): Promise<boolean> {
  const hasLeader = await run.until(patienceMs, async () => (await run.cluster.raftServers()) !== undefined)
  if (hasLeader) await run.tokens.provide()
  for (const instance of emptied.flatMap((host) => run.programs.registered(host)))
    run.programs.publish(instance)
  return hasLeader
}

export const recoveryOperations = {
  backup: routine({
    draw: () => ({}),
    perform(run, _, tell) {
      tell('an operator takes a backup')
      return run.backups.take(run.cluster.anyHost())
    },
  }),

  restore: fault({
    draw: () => ({}),
    perform: (run, _, tell) =>
      change(run, async () => {
        const { latest } = run.backups
        if (!latest) return
        tell('an operator restores the latest backup')
        const rewind = run.backups.rewind(latest.past)
        const reply = await run.cluster
          .anyHost()
          .ask('PUT /v1/snapshot', { body: latest.bytes, timeoutMs: 120_000 })
        if (reply.status === 200) rewind.confirm()
        else run.tell(`the restore fails with ${describeReply(reply)}`)
        await repair(run, [])
        rewind.end()
      }),
  }),

  rebuild: fault({
    draw: (dice) => ({ forMs: drawDuration(dice) }),
    perform: (run, { forMs }, tell) =>
      change(run, () =>
        control(run.cluster.servers, async (...servers) => {
          const { latest } = run.backups
          if (!latest || servers.length !== run.settings.servers) return
          tell(`all servers lose their data, and start from the latest backup after ${seconds(forMs)}`)
          const rewind = run.backups.rewind(latest.past)
          await restart(run, servers, 'SIGKILL', forMs, () => {
            for (const { machine, config } of servers) {
              machine.disk.remove(dataDir)
              machine.disk.write(backupFile, latest.bytes)
              Object.assign(config, { bootstrap_snapshot: backupFile, bootstrap_expect: servers.length })
            }
          })
          run.receiver.forget()
          if (await repair(run, servers)) rewind.confirm()
          // The manual gives client agents a minute.
          await run.world.sleep(40_000)
          rewind.end()
        }),
      ),
  }),

  /** The manual says to give `peers.json` only to the survivor. Operators also give it to the empty servers, and start those first. */
  'recover-with-peers': fault({
    needs: { servers: 3, firstServerBootstraps: false },
    draw: (dice) => ({ forMs: drawDuration(dice), isForAll: dice.chance(0.3) }),
    perform: (run, { forMs, isForAll }, tell) =>
      change(run, () =>
        control(run.cluster.servers, async (survivor, ...lost) => {
          const self = await survivor.get<{ Config: { NodeID: string } }>('/v1/agent/self')
          if (!self || lost.length < 2 || !run.disruptions.isCalm(survivor, 5_000)) return
          tell(
            `${listOf(lost)} lose their data; after ${seconds(forMs)}, ${isForAll ? 'all servers get' : `${survivor.name} gets`} peers.json`,
          )
          const rewind = run.backups.rewind(run.backups.pastSince(run.world.nowMs - 5_000))
          await Promise.all(lost.map((host) => host.stop('SIGKILL')))
          for (const host of lost) host.machine.disk.remove(dataDir)
          await run.world.sleep(forMs)
          await survivor.stop('SIGTERM')
          await (isForAll ? recoverAll : recoverSurvivor)(run, survivor, self.Config.NodeID, lost)
          if (await repair(run, lost)) rewind.confirm()
          await run.until(patienceMs, () => run.cluster.isHealthy())
          rewind.end()
        }),
      ),
  }),
}

const peerOf = ({ address }: Host, id: string): object => ({
  id,
  address: `${address}:8300`,
  non_voter: false,
})

async function recoverSurvivor(run: Run, survivor: Host, id: string, lost: readonly Host[]): Promise<void> {
  survivor.machine.disk.write(peersFile, JSON.stringify([peerOf(survivor, id)]))
  survivor.start()
  await repair(run, [])
  for (const host of lost) host.start()
}

/** If the empty servers refuse the file, the operator follows the manual. */
async function recoverAll(run: Run, survivor: Host, id: string, lost: readonly Host[]): Promise<void> {
  const ids = lost.map(() => run.tokens.newSecret())
  const peers = [peerOf(survivor, id), ...lost.map((host, at) => peerOf(host, ids[at] as string))]
  for (const host of [survivor, ...lost]) host.machine.disk.write(peersFile, JSON.stringify(peers))
  for (const [at, host] of lost.entries()) {
    host.machine.disk.write(nodeIdFile, ids[at] as string)
    host.start()
  }
  const startedMs = run.world.nowMs
  await run.world.sleep(15_000)
  if (lost.every(({ runningSinceMs }) => runningSinceMs <= startedMs)) return survivor.start()
  await Promise.all(lost.map((host) => host.stop('SIGKILL')))
  for (const host of lost) host.machine.disk.remove(dataDir)
  await recoverSurvivor(run, survivor, id, lost)
}
