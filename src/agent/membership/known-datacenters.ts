/** The other datacenters, each with its status. A server that joins gets only the reachable ones as members, so gossip is not enough. */
import { readFileSync } from 'node:fs'
import pLimit from 'p-limit'
import type { Clock } from '../../base/clock.ts'
import { replaceFile } from '../../system/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'

export interface Datacenter {
  readonly name: string
  /**
   * - `alive`: one of its servers is.
   * - `left`: all of them have left.
   * - `failed`: none is alive, but not all have left.
   * - `missing`: this server knew it before a restart, or other servers know it, but gossip has not had a member of it yet.
   */
  readonly status: 'alive' | 'failed' | 'left' | 'missing'
}

interface Parts {
  readonly pool: Pick<GossipPool, 'members' | 'rumors'>
  /** Undefined without a data directory. */
  readonly file?: string | undefined
  readonly clock: Pick<Clock, 'nowMs'>
  readonly log: Logger
}

/** As long as gossip keeps a failed member by default. */
const retentionMs = 72 * 3_600_000

export class KnownDatacenters {
  readonly #parts: Parts
  readonly #here: string
  /** `removed`: gossip has dropped its members. Other servers may not have heard of that yet, so their rumors no longer count. */
  readonly #statuses = new Map<string, Datacenter['status'] | 'removed'>()
  readonly #untilMs: number
  #text: string
  readonly #saves = pLimit(1)

  constructor(here: string, parts: Parts) {
    this.#here = here
    this.#parts = parts
    this.#text = read(parts.file)
    for (const name of this.#text.split('\n').filter(Boolean)) this.#statuses.set(name, 'missing')
    this.#untilMs = parts.clock.nowMs() + retentionMs
  }

  /** Reads gossip again, because rumors change without an event. Also call it at each event. */
  refresh(): readonly Datacenter[] {
    this.#readMembers()
    this.#readRumors()
    const isExpired = this.#parts.clock.nowMs() >= this.#untilMs
    const list = [...this.#statuses].flatMap(([name, status]): Datacenter[] =>
      name === this.#here || status === 'removed' || (status === 'missing' && isExpired)
        ? []
        : [{ name, status }],
    )
    this.#save(list.flatMap(({ name, status }) => (status === 'left' ? [] : name)))
    return list
  }

  #readMembers(): void {
    for (const [name, status] of this.#statuses) if (status !== 'missing') this.#statuses.set(name, 'removed')
    for (const [name, servers] of Map.groupBy(this.#parts.pool.members(), ({ tags }) => tags['dc'] ?? ''))
      this.#statuses.set(name, statusOf(servers))
  }

  #readRumors(): void {
    for (const [name, servers] of Map.groupBy(
      this.#parts.pool.rumors(),
      ([server]) => /\.([\w-]+)$/.exec(server)?.[1],
    )) {
      if (name === undefined || (this.#statuses.get(name) ?? 'missing') !== 'missing') continue
      if (servers.every(([, status]) => status === 'left')) this.#statuses.delete(name)
      else this.#statuses.set(name, 'missing')
    }
  }

  #save(names: readonly string[]): void {
    const { file, log } = this.#parts
    const text = names.toSorted().join('\n')
    if (file === undefined || text === this.#text) return
    this.#text = text
    this.#saves(() => replaceFile(file, text)).catch((error: unknown) =>
      log.warn('could not save the names of the other datacenters', { file, error }),
    )
  }
}

function statusOf(servers: readonly PoolMember[]): Datacenter['status'] {
  if (servers.some(({ status }) => status === 'alive')) return 'alive'
  return servers.every(({ status }) => status === 'left') ? 'left' : 'failed'
}

/** The file only improves an error message, so a server can start without it. */
function read(file: string | undefined): string {
  try {
    return file === undefined ? '' : readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
