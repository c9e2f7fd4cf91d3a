/**
 * Explains why there is no leader yet, based on gossip. This is the most frequent question, so every error message
 * and API can use it.
 */
import { codeOf } from '../../base/error-code.ts'
import type { ClassifiedHandler } from '../../ports/route.ts'
import type { ServerDirectory } from './server-directory.ts'
import { noDigest } from './tags.ts'

type Known = Pick<ServerDirectory, 'alive' | 'foreign'>

/** Consul servers use an incompatible Raft protocol. They cannot replicate our log or vote for our servers. */
export function describeForeign(servers: Pick<Known, 'foreign'>): string | undefined {
  const names = servers.foreign().toSorted()
  if (names.length === 0) return undefined
  const [subject, them] = names.length === 1 ? ['is a server', 'it'] : ['are servers', 'them']
  return (
    `${names.join(', ')} ${subject} of Consul and cannot be in one cluster with servers of Proconsul; stop ${them}, ` +
    'and start Proconsul there with another data directory'
  )
}

/** Why the servers cannot start from their `bootstrap_snapshot` yet; undefined if all have the same one, or none. */
export function describeSnapshots(servers: Pick<Known, 'alive'>): string | undefined {
  const groups = Map.groupBy(servers.alive(), ({ snapshot }) => snapshot)
  const namesWith = (snapshot: string | undefined): string =>
    (groups.get(snapshot) ?? [])
      .map(({ node }) => node)
      .toSorted()
      .join(', ')
  if (groups.has(noDigest.unusable))
    return `bootstrap_snapshot cannot be used on ${namesWith(noDigest.unusable)}; see the log there for the reason`
  if (groups.has(undefined) && groups.size > 1)
    return `bootstrap_snapshot is set on some servers, but not on ${namesWith(undefined)}; set it on all of them or on none`
  if (groups.has(noDigest.reading))
    return `bootstrap_snapshot is being read on ${namesWith(noDigest.reading)}`
  if (groups.size <= 1) return undefined
  const files = [...groups.keys()].map((digest) => `one on ${namesWith(digest)}`).toSorted()
  return `the servers have different files as bootstrap_snapshot (${files.join('; ')}); give all of them the same`
}

/** What the first election is waiting for; undefined if a cluster exists, or all expected servers are present. */
export function describeMissing(servers: Known): string | undefined {
  const foreign = describeForeign(servers)
  if (foreign) return foreign
  const alive = servers.alive()
  if (alive.length === 0 || alive.some(({ cluster }) => cluster !== '')) return undefined
  const expected = expectedOf(servers)
  if (expected === 0) return 'no server was started with -bootstrap-expect, so none can form a cluster'
  if (alive.length >= expected) return describeSnapshots(servers)
  const names = alive.map(({ node }) => node).toSorted()
  return `found ${alive.length} of ${expected} servers: ${names.join(', ')}`
}

function describeRestore(servers: Known): string | undefined {
  const alive = servers.alive()
  if (alive.length === 0 || alive.some(({ cluster, snapshot }) => cluster !== '' || !snapshot))
    return undefined
  return "the servers have not restored their bootstrap_snapshot yet; see the leader's log for details"
}

/** Whether these servers already have a cluster, or include all servers that are expected to form one. */
export function isComplete(servers: Known): boolean {
  const alive = servers.alive()
  if (servers.foreign().length > 0 || alive.some(({ cluster }) => cluster !== '')) return true
  const expected = expectedOf(servers)
  return expected > 0 && alive.length >= expected
}

function expectedOf(servers: Known): number {
  return Math.max(0, ...servers.alive().map(({ expect }) => expect))
}

/** Adds an explanation for users, once: on the agent where the request came in. */
export function withExplanation(handler: ClassifiedHandler, servers: Known): ClassifiedHandler {
  return async (request) => {
    const reply = await handler(request)
    const code = codeOf(reply)
    if (code !== 'raft.no-leader' && code !== 'agent.no-servers') return reply
    const reason = describeMissing(servers) ?? describeRestore(servers)
    return reason ? { ...reply, body: Buffer.from(`${reply.body.toString()}: ${reason}`) } : reply
  }
}
