/** Judges the lists of members of client agents, which get them in two steps in a large pool. */
import type { Host } from '../cluster/host.ts'
import { describeReply, jsonOf } from '../cluster/http.ts'
import type { Run } from '../run.ts'

/** By then, every agent has heard of a member that has started or returned. */
const knownMs = 45_000
/** The longest pause between two rounds of a fetch, and such a round. */
const fetchedMs = 35_000

export function watchMembers(run: Run): void {
  run.every(10_000, () => {
    for (const host of run.cluster.hosts) void judgeMembers(run, host)
  })
}

/** Also call it right after a join, because the rest of the pool usually follows within milliseconds. */
export async function judgeMembers(run: Run, host: Host): Promise<void> {
  if (host.isServer) return
  const { cluster, disruptions } = run
  const reply = await host.ask('GET /v1/agent/members')
  if (reply.status === 503 && disruptions.isQuiet(fetchedMs))
    run.fail('all-members', `at ${host.name}, the list of members gets ${describeReply(reply)}`, [host])
  if (reply.status !== 200) return
  const listed = jsonOf<{ Name: string }[]>(reply).map(({ Name }) => Name)
  const settled = cluster.hosts.filter(
    (other) => other.datacenter === host.datacenter && disruptions.isCalm(other, knownMs),
  )
  // An agent without a server has not joined yet, and a server that has just started may itself know few members.
  const servers = cluster.voters(host.datacenter)
  if (!servers.every((server) => settled.includes(server) && listed.includes(server.name))) return
  const missing = settled.find(({ name }) => !listed.includes(name))
  if (missing) run.fail('all-members', `at ${host.name}, the list of members lacks ${missing.name}`, [host])
}
