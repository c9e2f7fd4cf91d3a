import { parseFlags, type FlagValues } from '../../config/flags.ts'
import { clusterFlags, idleFlags, reachFlags } from '../agent-api.ts'
import { scheduleFlags, storeFlags, storeOf } from '../backup/agent-flags.ts'
import { flagsIn } from '../backup/config-file.ts'
import { readKeyFileForNewBackups } from '../backup/encryption.ts'
import { parseMetricsAddress, renderMetrics, serveMetrics } from '../backup/metrics.ts'
import { Registration } from '../backup/registration.ts'
import { SnapshotAgent } from '../backup/snapshot-agent.ts'
import { newStatus } from '../backup/status.ts'
import { removeOldBackups, takeBackup, type BackupPlan } from '../backup/take-backup.ts'
import { agentCommand, type Command } from '../command.ts'
import { LockKeys } from '../lock/lock-keys.ts'
import { Mutex } from '../lock/mutex.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { pinnedToDefault, stayInDefault } from '../namespaces.ts'

const flagTable = { ...scheduleFlags, ...storeFlags, ...clusterFlags }

const command = agentCommand({
  purpose: 'Takes backups at an interval, in a directory or an S3-compatible store, and verifies each.',
  usage: '[flags]',
  examples: [
    ['Back up every hour, and keep 30 backups', '-local-path=/var/backups/consul'],
    [
      'Back up to a bucket every 15 minutes, encrypted',
      '-interval=15m -aws-s3-bucket=backups -aws-s3-region=eu-west-1 -encryption-key-file=backup.key',
    ],
    ['Take one backup now, for example from cron', '-interval=0 -local-path=/var/backups/consul'],
  ],
  flags: flagTable,
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
    const { interval: intervalMs = 3_600_000, retain = 30 } = flags
    if (intervalMs !== 0 && intervalMs < 1_000) throw new CliError('-interval: expected 0 or at least 1s')
    if (retain < 0) throw new CliError(`-retain=${retain}: expected 0 or more`)
    const key = readKeyFileForNewBackups(flags)
    const plan = { api, store: await storeOf(flags, cli.environment), key, retain }
    await (intervalMs === 0 ? runOnce(plan, cli) : runForever({ plan, intervalMs, flags, cli }))
  },
})

async function runOnce(plan: BackupPlan, cli: CliEnvironment): Promise<void> {
  try {
    const { signal } = new AbortController()
    const { name, index } = await takeBackup(plan, signal)
    cli.print(`Saved and verified ${name} to index ${index}, in ${plan.store.place}\n`)
    await removeOldBackups(plan, signal)
  } catch (error) {
    if (error instanceof CliError) throw error
    throw new CliError(`Error taking a backup: ${(error as Error).message}`)
  }
}

interface Schedule {
  readonly plan: BackupPlan
  readonly intervalMs: number
  readonly flags: FlagValues<typeof flagTable>
  readonly cli: CliEnvironment
}

async function runForever({ plan, intervalMs, flags, cli }: Schedule): Promise<void> {
  const { store } = plan
  const { 'max-failures': maxFailures = 3, 'deregister-after': deregisterAfterMs = 72 * 3_600_000 } = flags
  if (maxFailures < 0) throw new CliError(`-max-failures=${maxFailures}: expected 0 or more`)
  if (flags.datacenter) throw new CliError('-datacenter: only possible with -interval=0')
  // Needs no permission, and shows whether an agent responds. After a boot, it may still be looking for a server, and return 500.
  await plan.api.send('GET /v1/status/leader', { accept: 500 })
  // A backup covers all namespaces. With a lock in each, several instances would be active at once.
  const { api, notServed } = stayInDefault(await pinnedToDefault(plan.api))
  const status = newStatus(intervalMs)
  const address = flags['metrics-addr'] ? parseMetricsAddress(flags['metrics-addr']) : undefined
  const metrics = address && (await serveMetrics(address, () => renderMetrics(status)))
  const stop = new AbortController()
  void cli.nextStop().then(() => stop.abort())
  const report = (line: string): void => cli.printError(`${new Date().toISOString()} ${line}`)
  report(`Backups go to ${store.place}`)
  const service = flags.service || 'consul-snapshot'
  const registration = new Registration({ api, service, address, deregisterAfterMs })
  const contest = new Mutex(new LockKeys(api), flags['lock-key'] || 'consul-snapshot/lock')
  const agent = new SnapshotAgent({ api, plan, contest, registration, status, maxFailures, report })
  await agent.run(AbortSignal.any([stop.signal, notServed]))
  metrics?.close()
  notServed.throwIfAborted()
}

/** Command-line flags take precedence over config files. */
export const snapshotAgent: Command = {
  help: command.help,
  run(argv, cli) {
    const { values } = parseFlags(argv, { ...flagTable, ...reachFlags, ...idleFlags })
    const inFiles = (values['config-file'] ?? []).flatMap((file) => flagsIn(file))
    return command.run([...inFiles, ...argv], cli)
  },
}
