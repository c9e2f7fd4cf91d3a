/**
 * Keeps a server whose data is below `floorLevel` apart from servers that announce less than that level.
 *
 * An operator upgrades the first server of a cluster that is held at level 9, or that runs an old release. If that
 * server were elected, it would raise the level for good, and stop all the others. So it exits while it starts.
 * Once it runs, it never exits for this: it ignores the old server, and raises the level with the others.
 */
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { serverOf, type ServerMember } from '../../agent/membership/tags.ts'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import { floorLevel } from '../../domain/format-level.ts'
import type { Logger } from '../../base/logger.ts'
import { formatAddress } from '../../base/address.ts'
import type { Stop } from '../../base/stop.ts'
import type { Meeting, GossipPool } from '../../gossip/index.ts'
import type { RaftServer, ServerId } from '../../raft/index.ts'
import type { StateReader } from '../../state/index.ts'

interface Parts {
  readonly state: Pick<StateReader, 'formatLevel'>
  readonly servers: Pick<ServerDirectory, 'alive' | 'byId' | 'changes'>
  readonly clock: Pick<Clock, 'nowMs'>
  readonly log: Logger
  readonly onFatal: (error: Error) => void
}

type Raft = Pick<RaftServer, 'status' | 'hasState'>
type Pool = Pick<GossipPool, 'member' | 'join'>

/** A server with data that has met nobody for this long counts as running. */
const startMsMax = 30_000

const isOld = ({ formatLevel }: ServerMember): boolean => formatLevel < floorLevel

export class OldServers {
  readonly #parts: Parts
  #raft: Raft | undefined
  #startsUntilMs = Infinity
  /** The old servers that have been asked, by ID. */
  readonly #asked = new Set<ServerId>()
  /** How many of them have yet to answer, or have stopped this server. */
  #blockers = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /**
   * Whether Raft may take messages from this server. Without them, it neither votes nor wins an election. A server
   * with old data waits until gossip shows the caller, because the same exchange brings all other servers too.
   */
  readonly admits = (id: ServerId): boolean => {
    const { state, servers } = this.#parts
    if (state.formatLevel >= floorLevel) return true
    const caller = servers.byId(id)
    const isFit = caller ? !isOld(caller) : this.#raft?.hasState() === false
    if (!isFit || this.#blockers > 0) return false
    this.#startsUntilMs = -Infinity
    return true
  }

  start(raft: Raft, pool: Pool): Stop {
    const { state, servers, clock } = this.#parts
    this.#raft = raft
    if (raft.hasState()) this.#startsUntilMs = clock.nowMs() + startMsMax
    const look = (): void => {
      if (state.formatLevel >= floorLevel) return
      const { servers: group } = raft.status().configuration
      // A new server will belong to the group of whichever servers it meets.
      const old = servers
        .alive()
        .filter((server) => isOld(server) && (group.length === 0 || group.some(({ id }) => id === server.id)))
      for (const id of this.#asked) if (!old.some((server) => server.id === id)) this.#asked.delete(id)
      for (const server of old) if (!this.#asked.has(server.id)) void this.#confront(server, pool)
    }
    look()
    return servers.changes.add(look)
  }

  async #confront({ id, node }: ServerMember, pool: Pool): Promise<void> {
    const { state, clock, log, onFatal } = this.#parts
    const isStarting = clock.nowMs() < this.#startsUntilMs
    this.#asked.add(id)
    if (isStarting) this.#blockers += 1
    const server = await describeItself(pool, node)
    const problem = server?.id === id && isOld(server) ? describe(server) : undefined
    if (problem !== undefined && isStarting && state.formatLevel < floorLevel)
      return onFatal(failure('agent.cannot-start', { reason: problem }))
    if (isStarting) this.#blockers -= 1
    if (problem !== undefined) log.warn(`ignoring a server until the format level has risen: ${problem}`)
  }
}

/**
 * After all servers were restarted together, client agents still list them as alive with their old tags. So only
 * the server's own word counts. Undefined if it does not answer.
 */
async function describeItself(pool: Pool, node: string): Promise<ServerMember | undefined> {
  const member = pool.member(node)
  let server: ServerMember | undefined
  const see = ({ from, members }: Meeting): void => {
    const own = members.find(({ host, port }) => host === from.host && port === from.port)
    server = own && serverOf(own)
  }
  await pool.join(member ? [formatAddress(member)] : [], { see }).catch(() => {})
  return server
}

function describe({ node, release = 'an old release', formatLevel }: ServerMember): string {
  return (
    `the server ${node} runs ${release} with format level ${formatLevel}, but this release needs level ${floorLevel}. ` +
    `Run 0.12.0 without format_level on all servers until 'proconsul info' shows format_level = ${floorLevel}; ` +
    'or save a backup, stop all servers, and start them all with this release'
  )
}
