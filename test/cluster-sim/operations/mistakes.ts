/** What the recoveries of docs/recovery.md have in common. */
import { dataDir, type Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'

export const timeoutMs = 90_000

/** Waits for a leader, and gives back what the earlier state or an empty data directory lacks. */
export async function repair(run: Run, emptied: readonly Host[]): Promise<boolean> {
  const hasLeader = await run.until(timeoutMs, async () => (await run.cluster.raftServers()) !== undefined)
  if (hasLeader) await run.tokens.provide()
  for (const instance of emptied.flatMap((host) => run.programs.registered(host)))
    run.programs.publish(instance)
  return hasLeader
}

/** Recovers with the mistake if nothing else is wrong, and otherwise without it. */
export async function withMistake<Mistake extends string>(
  run: Run,
  mistake: Mistake | undefined,
  recover: (mistake?: Mistake) => Promise<void>,
): Promise<void> {
  if (!(mistake && (await run.exclusively(() => recover(mistake))))) await recover()
}

/** The operator reads the log from now on. */
export function startReading(hosts: readonly Host[]): void {
  for (const host of hosts) host.output.length = 0
}

/** In the log, or in a condition. Other faults may delay it. */
export async function expectAdvice(run: Run, host: Host, advice: RegExp): Promise<void> {
  const isGiven = async (): Promise<boolean> =>
    [...host.output, ...Object.values((await host.conditions()) ?? {})].some((line) => advice.test(line))
  if ((await run.until(timeoutMs, isGiven)) || !run.isOnlyFault()) return
  run.fail(
    'next-step',
    `the log of ${host.name} lacks ${String(advice)}; it ends with ${host.output.at(-1)}`,
    [host],
  )
}

export async function stopAndEmpty(hosts: readonly Host[]): Promise<void> {
  await Promise.all(hosts.map((host) => host.stop('SIGKILL')))
  for (const host of hosts) host.machine.disk.remove(dataDir)
}
