/** Reads and changes the peerings of one namespace. */
import type { Stop } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import { effectTopics, isEntryInEffect, type Place } from '../core/entry-in-effect.ts'
import { exportsOf, type Exports } from '../core/exports.ts'
import {
  peeringTable,
  type Expected,
  type Peering,
  type PeeringPatch,
  type PeeringRef,
} from '../state/peerings.ts'

/** The record of one link. */
export interface LinkRecord {
  /** As it was when the link was opened. */
  readonly opened: Peering
  /** The peering that has its name now. For a moment, that may be a successor. */
  current(): Peering | undefined
  /** For what the peer has sent. Resolves with false, and stores nothing, after a deletion or a new secret. */
  change(patch: PeeringPatch): Promise<boolean>
}

interface StoreParts {
  readonly registry: Pick<Registry, 'state' | 'write'>
  readonly place: Place
}

export class PeeringStore {
  readonly #parts: StoreParts

  constructor(parts: StoreParts) {
    this.#parts = parts
  }

  all(): readonly Peering[] {
    return this.#parts.registry.state.table(peeringTable).rows().all()
  }

  get(name: string): Peering | undefined {
    return this.#parts.registry.state.table(peeringTable).rows().get(name)
  }

  /** Calls `run` once, at the next change of any peering. */
  watch(run: () => void): Stop {
    const { state } = this.#parts.registry
    return state.watch(state.table(peeringTable).all().topics, run)
  }

  exportsOf(name: string): Exports {
    const { state } = this.#parts.registry
    const { names, topics } = exportsOf(state, name, isEntryInEffect(state, this.#parts.place))
    return { names, topics: [...topics, ...effectTopics(state)] }
  }

  /** Resolves with false if the peering is gone, or not as expected. */
  async change({ name, id }: PeeringRef, patch: PeeringPatch, expected: Expected): Promise<boolean> {
    const command = { type: 'change-peering', verb: 'update', name, id, patch, expected } as const
    const { result } = await this.#parts.registry.write(command)
    return 'done' in result && result.done
  }

  /** Does nothing if the peering has changed since. */
  async delete({ name, id, modifyIndex }: Peering): Promise<void> {
    await this.#parts.registry.write({
      type: 'change-peering',
      verb: 'delete',
      name,
      id,
      expected: { modifyIndex },
    })
  }

  recordOf(opened: Peering): LinkRecord {
    const { name, streamSecret, activeHash } = opened
    return {
      opened,
      current: () => this.get(name),
      change: (patch) => this.change(opened, patch, { streamSecret, activeHash }),
    }
  }
}
