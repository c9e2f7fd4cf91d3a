/** Judges whether the leader learns the lasting conditions of client agents, and whether stalled replication has one. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'

/** An agent reports after 30 s, and repeats that every 10 s. After an outage the 30 s begin again. */
const reportedMs = 60_000

interface Row {
  readonly Code: string
  readonly Role?: string
  readonly Nodes?: readonly string[]
}

/** The codes that the leader has for a client agent. Undefined if the agent does not answer. */
export async function reportedFor(host: Host): Promise<string[] | undefined> {
  const rows = await host.get<Row[]>('/v1/internal/conditions')
  return rows
    ?.filter(({ Role, Nodes }) => Role === 'client' && Nodes?.includes(host.name))
    .map(({ Code }) => Code)
}

export function watchConditions(run: Run): void {
  const unknownSinceMs = new Map<Host, ReadonlyMap<string, number>>()
  const judge = async (host: Host): Promise<void> => {
    const [before, { nowMs }] = [unknownSinceMs.get(host), run.world]
    const since = new Map((await unknownCodes(host)).map((code) => [code, before?.get(code) ?? nowMs]))
    unknownSinceMs.set(host, since)
    for (const [code, sinceMs] of since) {
      const isLate = nowMs > Math.max(sinceMs, host.runningSinceMs) + reportedMs
      // Reports take the same way as writes.
      const canReport = run.disruptions.isCalm('forwarding', reportedMs)
      if (isLate && canReport && run.disruptions.hasQuorum(host.datacenter, reportedMs))
        run.fail('has-condition', `the leader does not know that ${host.name} has the condition ${code}`, [
          host,
        ])
    }
  }
  run.every(10_000, () => {
    for (const host of run.cluster.hosts) if (!host.isServer) void judge(host)
  })
}

/** A waiting query fails within 5 s, a new one within 10 s, and the leader tolerates that for 30 s. */
const stalledMs = 50_000

/** Call it when the secondary datacenter is cut off from the primary. Only with access control does it have one. */
export async function expectStalledReplication(run: Run, west: Host, cutMs: number): Promise<void> {
  if (!run.settings.hasAccessControl || cutMs <= stalledMs) return
  await run.world.sleep(stalledMs)
  const conditions = await west.conditions()
  const isJudged = run.disruptions.isCalm(west, stalledMs)
  if (isJudged && conditions && !conditions['replication-stalled'])
    run.fail('has-condition', `${west.name} cannot replicate, and has no condition for that`, [west])
}

/** Empty unless the agent reaches a leader for which its node is alive. */
async function unknownCodes(host: Host): Promise<string[]> {
  const codes = Object.keys((await host.conditions()) ?? {})
  if (codes.length === 0) return []
  const checks = await host.get<{ CheckID: string; Status: string }[]>(
    `/v1/health/node/${host.name}?consistent`,
  )
  if (!checks?.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'passing')) return []
  const known = await reportedFor(host)
  return codes.filter((code) => known && !known.includes(code))
}
