import { isFailure, type FailureCode } from '../../src/base/failure.ts'
import { firstLevel, newestLevel } from '../../src/domain/format-level.ts'
import type { Server, ServerId } from '../../src/raft/core/types.ts'
import type { RaftServer } from '../../src/raft/driver/types.ts'
import type { Host } from './host.ts'
import { contentOf, keyCount } from './machine.ts'
import type { TaskKind } from './scenario.ts'
import type { World } from './world.ts'

/** Errors that an operator must expect. All but the last guarantee that nothing happened. */
const acceptable: readonly FailureCode[] = [
  'raft.not-leader',
  'raft.cannot-write',
  'raft.change-refused',
  'raft.transfer-failed',
  'raft.restore-refused',
  'snapshot.damaged',
  'raft.outcome-unknown',
]
const retryMs = 500

/** Performs administrative tasks one after another, whatever the conditions. */
export class Administrator {
  readonly #world: World

  constructor(world: World) {
    this.#world = world
    this.#wait()
  }

  #wait(): void {
    const { heap, random, scenario } = this.#world
    if (scenario.tasks.length === 0) return
    heap.after(2 * scenario.taskEveryMs * random.next(), () => {
      const { tasks } = this.#world.scenario
      const task = tasks[random.below(tasks.length)]
      if (task) void this.#attempt((server) => this.#do(task, server))
      this.#wait()
    })
  }

  async #attempt(act: (leader: RaftServer) => Promise<void>): Promise<void> {
    const { heap, hosts, refute, unanswered } = this.#world
    const host = hosts.find(({ server }) => server?.status().role === 'leader')
    if (!host?.server) return
    const request = { host, server: host.server, atMs: heap.nowMs }
    unanswered.add(request)
    try {
      await act(host.server)
    } catch (error) {
      if (!acceptable.some((code) => isFailure(error, code))) refute(`a task failed: ${String(error)}`)
    } finally {
      unanswered.delete(request)
    }
  }

  #do(task: TaskKind, leader: RaftServer): Promise<void> {
    const { random, servers } = this.#world
    const chosen = servers[random.below(servers.length)] as Server
    if (task === 'restore') return this.#restore(leader)
    if (task === 'transfer') return leader.transferLeadership(random.below(2) === 0 ? undefined : chosen.id)
    return this.#change(leader, chosen)
  }

  /** Adds, removes, promotes or demotes a server. */
  #change(leader: RaftServer, chosen: Server): Promise<void> {
    const { random } = this.#world
    const { servers } = leader.status().configuration
    const others = servers.filter(({ id }) => id !== chosen.id)
    const isRemoved = others.length < servers.length && random.below(2) === 1
    const next = isRemoved ? others : [...others, { ...chosen, voter: random.below(3) > 0 }]
    return leader.changeConfiguration({ servers: next })
  }

  /** Restores a state with a new value for every key. */
  async #restore(leader: RaftServer): Promise<void> {
    const { history, random } = this.#world
    // Possibly a backup of a newer cluster.
    const level = random.below(3) === 0 ? newestLevel : firstLevel
    const operations = Array.from({ length: keyCount }, (_, key) => history.begin(key, undefined))
    async function* content(): AsyncGenerator<Buffer> {
      yield* contentOf(
        operations.map(({ id }) => id),
        level,
      )
    }
    try {
      const index = await leader.restoreSnapshot(content())
      for (const operation of operations) history.wrote(operation, index, true)
    } catch (error) {
      if (!isFailure(error, 'raft.outcome-unknown')) for (const each of operations) history.refused(each)
      throw error
    }
  }

  /** The server at this host lost its data for good, so a new one replaces it in the cluster. */
  replace(host: Host): void {
    const { heap, replaced } = this.#world
    const lost = host.id
    host.succeed()
    replaced.add(host)
    void host.start()
    const { id } = host
    // The leader may disappear without an answer.
    const attempt = (): void => {
      if (!replaced.has(host) || host.id !== id) return
      heap.after(retryMs, attempt)
      void this.#attempt(async (leader) => {
        await this.#exchange(leader, lost, id)
        if (host.id === id) replaced.delete(host)
      })
    }
    attempt()
  }

  /** Attempts may overlap. None removes the new server again, because then the next loss of data would cost the majority. */
  async #exchange(leader: RaftServer, lost: ServerId, id: ServerId): Promise<void> {
    const { servers } = leader.status().configuration
    const others = servers.filter((server) => server.id !== lost && server.id !== id)
    if (servers.some((server) => server.id === lost)) await leader.changeConfiguration({ servers: others })
    await leader.changeConfiguration({ servers: [...others, { id, address: `${id}:8300`, voter: true }] })
  }
}
