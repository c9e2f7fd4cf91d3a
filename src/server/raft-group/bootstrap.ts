/**
 * `-bootstrap-expect=N`: the first configuration is written once, when N servers have found each other and none of
 * them has ever belonged to a cluster. Only the server with the lowest ID writes it. The others have an empty log,
 * vote for it, and receive the configuration with the log.
 */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { compareText } from '../../base/order.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import { describeMissing, describeSnapshots } from '../../agent/membership/formation.ts'
import type { AgentLink } from '../../agent/link/index.ts'
import { apiRequest } from '../../ports/request.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import type { ServerMember } from '../../agent/membership/tags.ts'

interface BootstrapParts {
  readonly raft: RaftServer
  readonly pool: GossipPool
  readonly servers: ServerDirectory
  readonly link: AgentLink
  readonly clock: Clock
  readonly log: Logger
}

const askAgainMs = 250
/** Gossip spreads a new member within less time. */
const settledMs = 500

/** Watches the pool until a cluster is formed or found. The returned function stops this. */
export function bootstrapWhenComplete(parts: BootstrapParts, expect: number): () => void {
  const { raft, pool, servers, clock, log } = parts
  let done = false
  let looking = false
  let disagreeing = ''
  let missing: string | undefined
  let known = { ids: '', sinceMs: 0 }
  let cancelTimer = (): void => {}

  const finish = (): void => {
    done = true
    forgetEvents()
    cancelTimer()
  }

  /** Resolves with true when there is a cluster. */
  const look = async (): Promise<boolean> => {
    const found = servers.alive().toSorted((a, b) => compareText(a.id, b.id))
    const other = found.find((server) => server.expect !== 0 && server.expect !== expect)
    if (other) {
      const fields = { here: expect, [other.node]: other.expect }
      if (other.node !== disagreeing)
        log.error('servers have different values of -bootstrap-expect, so no cluster can form', fields)
      disagreeing = other.node
      return false
    }
    // Clients of Consul would find two clusters in one pool.
    if (servers.foreign().length > 0) return false
    const nowMissing = describeMissing(servers)
    if (nowMissing !== undefined && nowMissing !== missing) log.info(`no cluster yet: ${nowMissing}`)
    missing = nowMissing
    const ids = found.map(({ id }) => id).join()
    if (ids !== known.ids) known = { ids, sinceMs: clock.nowMs() }
    if (found.length < expect || found[0]?.id !== raft.status().id) return false
    if (describeSnapshots(servers) !== undefined) return false
    // If more servers are started than expected, one that we do not see yet may be about to form a cluster with
    // others.
    if (found.length > 1 && clock.nowMs() < known.sinceMs + settledMs) return false
    const answers = await Promise.all(found.map((server) => peersOf(parts, server)))
    if (answers.some((peers) => peers !== undefined && peers.length > 0)) {
      log.info('found an existing cluster; waiting for its leader to add this server')
      return true
    }
    if (answers.includes(undefined) || raft.hasState()) return raft.hasState()
    await raft.bootstrap({ servers: found.map(({ id, address }) => ({ id, address, voter: true })) })
    log.info('cluster formed', { servers: found.map(({ node }) => node) })
    return true
  }

  const check = (): void => {
    if (done || looking) return
    cancelTimer()
    if (raft.hasState()) return finish()
    looking = true
    void look().then((settled) => {
      looking = false
      if (settled) finish()
      else if (!done) cancelTimer = clock.after(askAgainMs, check)
    })
  }

  const forgetEvents = pool.onEvent(check)
  check()
  return finish
}

/** The Raft group that a server belongs to; undefined if it does not respond. */
async function peersOf(
  { raft, link, log }: BootstrapParts,
  server: ServerMember,
): Promise<string[] | undefined> {
  if (server.id === raft.status().id) return []
  try {
    const { status, body } = await link.request(server.address, apiRequest('GET', '/v1/status/peers?stale'))
    return status === 200 ? (JSON.parse(body.toString()) as string[]) : undefined
  } catch (error) {
    log.debug('a server does not respond yet', { server: server.node, error: String(error) })
    return undefined
  }
}
