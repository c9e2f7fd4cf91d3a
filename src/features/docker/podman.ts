/** Polls for the changes that Podman's events omit. */
import type { IncomingHttpHeaders } from 'node:http'
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { Container } from './container.ts'

export const isPodman = (headers: IncomingHttpHeaders): boolean => 'libpod-api-version' in headers

export const pollMs = 1_000
const stoppingPath = `/containers/json?all=1&filters=${encodeURIComponent('{"status":["stopping"]}')}`

interface PollParts {
  readonly clock: Clock
  readonly list: (path: string) => Promise<readonly { readonly Id: string }[]>
  readonly knownIds: () => ReadonlyMap<string, Container | undefined>
  readonly onStopping: (container: Container) => void
  readonly inspect: (id: string) => void
}

export class PodmanPoll {
  readonly #parts: PollParts
  /** Podman announces a `HEALTHCHECK` result before storing it. The first set is due at the next poll, the second at the one after. */
  #announced: [Set<string>, Set<string>] = [new Set(), new Set()]
  #cancel: Stop
  #isStopped = false

  constructor(parts: PollParts) {
    this.#parts = parts
    this.#cancel = parts.clock.after(pollMs, () => void this.#poll())
  }

  noteHealthEvent(id: string): void {
    this.#announced[1].add(id)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel()
  }

  /** No event reports that a container is stopping, and newer releases list it as `running`. Only a list filter reveals it. */
  async #poll(): Promise<void> {
    const { clock, list, knownIds, inspect, onStopping } = this.#parts
    const [due, later] = this.#announced
    this.#announced = [later, new Set()]
    const before = new Map(knownIds())
    // Errors are ignored here, because the event stream and the comparisons report a failing engine.
    const stopping = knownIds().size > 0 ? await list(stoppingPath).catch(() => []) : []
    if (this.#isStopped) return
    for (const { Id } of stopping) {
      const container = knownIds().get(Id)
      // The list may predate a restart of the container.
      if (container && container.startedAt === before.get(Id)?.startedAt) onStopping(container)
    }
    for (const id of due) if (knownIds().has(id)) inspect(id)
    this.#cancel = clock.after(pollMs, () => void this.#poll())
  }
}
