/** How operators go back to a backup, by docs/operating.md and docs/recovery.md, and what they get wrong. */
import { backupFile, dataDir, type Host } from '../cluster/host.ts'
import { describeReply } from '../cluster/http.ts'
import type { Run } from '../run.ts'
import { services, type Instance } from '../truth/instance.ts'
import { restart } from './hosts.ts'
import { expectAdvice, repair, startReading, stopAndEmpty, withMistake } from './mistakes.ts'
import { control, drawDuration, fault, routine, seconds } from './operation.ts'
import { change } from './servers.ts'

const mistakes = {
  'file-late': 'the last server gets the file only after its start',
  'first-bootstraps': 'only the first server has bootstrap_expect, and it is 1',
  'old-server-runs': 'the last server keeps running at first',
  'old-server-returns': 'the last server returns later with its old data',
}
type Mistake = keyof typeof mistakes

export const rebuildOperations = {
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

  /** `bootstrap_snapshot` stays in the files afterwards. */
  rebuild: fault({
    draw: (dice): { forMs: number; mistake?: Mistake } => ({
      forMs: drawDuration(dice),
      ...(dice.chance(0.7) && { mistake: dice.pick(Object.keys(mistakes) as Mistake[]) }),
    }),
    perform: (run, { forMs, mistake: drawn }, tell) =>
      change(run, () =>
        control(run.cluster.servers, (...servers) =>
          withMistake(run, servers.length === 3 ? drawn : undefined, async (mistake) => {
            const { latest } = run.backups
            if (!latest || servers.length !== run.settings.servers) return
            tell(`all servers lose their data, and start from the latest backup after ${seconds(forMs)}`)
            if (mistake) tell(mistakes[mistake])
            const rewind = run.backups.rewind(latest.past)
            run.cluster.expectsFounding = true
            await rebuild(run, { servers, backup: latest.bytes, forMs }, mistake)
            run.receiver.forget()
            if (await repair(run, servers)) rewind.confirm()
            run.cluster.expectsFounding = false
            // The manual gives client agents a minute.
            await run.world.sleep(40_000)
            if (mistake === 'old-server-returns') await returnWithOldData(run, servers.at(-1) as Host)
            rewind.end()
            await expectLosses(run, latest.healthy)
          }),
        ),
      ),
  }),
}

async function expectLosses(
  { programs, receiver }: Run,
  healthyInBackup: readonly Instance[],
): Promise<void> {
  const isLost = (instance: Instance): boolean =>
    instance.definition.host.isRetired && healthyInBackup.includes(instance)
  const lost = services.filter((service) => programs.of('east', service).every(isLost))
  await Promise.all(lost.map((service) => receiver.expectLoss(service)))
}

interface Rebuild {
  readonly servers: readonly Host[]
  readonly backup: Buffer
  readonly forMs: number
}

async function rebuild(run: Run, { servers, backup, forMs }: Rebuild, mistake?: Mistake): Promise<void> {
  const last = servers.at(-1) as Host
  const keepsLast = mistake === 'old-server-runs' || mistake === 'old-server-returns'
  const emptied = keepsLast ? servers.slice(0, -1) : servers
  const prepare = ({ machine, config }: Host, at: number): void => {
    const expected = mistake === 'old-server-returns' ? emptied.length : servers.length
    const bootstrapExpect = mistake === 'first-bootstraps' ? Number(at === 0) : expected
    for (const path of [dataDir, backupFile]) machine.disk.remove(path)
    if (mistake !== 'file-late' || machine !== last.machine) machine.disk.write(backupFile, backup)
    Object.assign(config, { bootstrap_snapshot: backupFile, bootstrap_expect: bootstrapExpect })
  }
  if (mistake === 'old-server-returns') await last.stop('SIGKILL')
  startReading(servers)
  await restart(run, emptied, 'SIGKILL', forMs, () => emptied.forEach(prepare))
  if (mistake === 'file-late') {
    await expectAdvice(run, last, /until you replace the file/)
    last.machine.disk.write(backupFile, backup)
  }
  if (mistake === 'old-server-runs') {
    for (const host of emptied) await expectAdvice(run, host, /found an existing cluster.*stop its servers/)
    await restart(run, [last], 'SIGKILL', 2_000, () => prepare(last, emptied.length))
  }
  // Two would found a cluster of their own after a later loss.
  if (mistake === 'old-server-returns')
    for (const { config } of emptied) config['bootstrap_expect'] = servers.length
}

async function returnWithOldData(run: Run, host: Host): Promise<void> {
  startReading([host])
  host.start()
  await expectAdvice(run, host, /stop the servers of the wrong one, and keep their data directories/)
  await stopAndEmpty([host])
  delete host.config['bootstrap_snapshot']
  host.start()
  await repair(run, [host])
  await run.world.sleep(20_000)
}
