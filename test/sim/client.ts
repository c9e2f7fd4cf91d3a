import { isFailure } from '../../src/base/failure.ts'
import type { RaftServer } from '../../src/raft/driver/types.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

/** How long a client waits for one server, in simulated time. */
const timeoutMs = 1_000
const refusals = ['raft.not-leader', 'raft.overloaded', 'raft.cannot-write'] as const

/** Writes, compares-and-sets and reads one after another, at the server that it considers the leader. */
export class Client {
  readonly #world: World
  #host: Host
  /** Counts turns, so that a late answer does not start another one. */
  #turn = 0

  constructor(world: World, host = world.hosts[world.random.below(world.hosts.length)] as Host) {
    this.#world = world
    this.#host = host
    this.#next(0)
  }

  #next(turn: number): void {
    if (turn !== this.#turn) return
    this.#turn++
    const { heap, random, scenario } = this.#world
    heap.after(2 * scenario.thinkMs * random.next(), () => this.#act(this.#turn))
  }

  #act(turn: number): void {
    const { random, heap } = this.#world
    const { server } = this.#host
    heap.after(timeoutMs, () => this.#next(turn))
    if (!server) return this.#moveOn(turn)
    const request = { host: this.#host, server, atMs: heap.nowMs }
    this.#world.unanswered.add(request)
    const acted = random.below(3) === 0 ? this.#read(server) : this.#write(server)
    void acted.then((isContent) => {
      this.#world.unanswered.delete(request)
      if (isContent) this.#next(turn)
      else this.#moveOn(turn)
    })
  }

  /** Moves to the leader if this server knows one, else to another member of a cluster. */
  #moveOn(turn: number): void {
    const { hosts, random } = this.#world
    const leader = this.#host.server?.status().leader
    const others = hosts.filter((host) => host !== this.#host)
    const members = others.filter(({ server }) => server?.hasState())
    const known = members.length > 0 ? members : others
    const next = others.find(({ id }) => id === leader) ?? known[random.below(known.length)]
    this.#host = next ?? this.#host
    this.#next(turn)
  }

  async #read(server: RaftServer): Promise<boolean> {
    const host = this.#host
    const { id, machine } = host
    const { random, history, refute } = this.#world
    const floor = history.known
    const key = random.below(5)
    const call = history.recording.call(String(key), { kind: 'get' })
    try {
      await server.readBarrier(timeoutMs)
      if (host.server === server) this.#world.oldCopies.read(host)
      history.read(id, floor, machine.applied)
      history.recording.answer(call, history.sightOf(machine.read(key)))
      return true
    } catch (error) {
      if (!isFailure(error, 'raft.no-leader')) refute(`a read failed: ${String(error)}`)
      return false
    }
  }

  async #write(server: RaftServer): Promise<boolean> {
    const { random, history, hosts, refute } = this.#world
    const key = random.below(5)
    const operation = history.begin(key, random.below(2) === 0 ? undefined : this.#peek(key))
    const data = Buffer.alloc(4 + random.below(100))
    data.writeUInt32LE(operation.id)
    // The parts of large commands differ too.
    data.fill(operation.id % 251, 4)
    try {
      const { index, result } = await server.propose(data)
      history.wrote(operation, index, result)
      this.#reportTo(hosts[random.below(hosts.length)] as Host, index, server.status().term)
      return true
    } catch (error) {
      const isRefused = refusals.some((code) => isFailure(error, code))
      if (isRefused) history.refused(operation)
      else if (!isFailure(error, 'raft.outcome-unknown')) refute(`a write failed: ${String(error)}`)
      return false
    }
  }

  /** As if this server had forwarded the write to the leader, whose reply says what it has applied. */
  #reportTo({ server }: Host, index: number, term: number): void {
    void server?.waitApplied(index, timeoutMs, term).catch(() => {})
  }

  /** Returns the operation that last wrote a key, as far as this server knows. */
  #peek(key: number): number {
    const { history } = this.#world
    const id = this.#host.machine.read(key)
    history.recording.answer(history.recording.call(String(key), { kind: 'stale-get' }), history.sightOf(id))
    return id
  }
}
