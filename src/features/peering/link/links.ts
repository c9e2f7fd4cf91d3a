/** The links of one namespace. The leader compares them with the peerings, and stores each change of their state. */
import type { Cancellation } from '../../../base/cancellation.ts'
import { gates } from '../../../base/format-level.ts'
import { pause } from '../../../base/pause.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import type { ServerPorts } from '../../feature.ts'
import { exportsOf, type Exports } from '../core/exports.ts'
import { nextStatus, terminated, toleratedMs } from '../core/status.ts'
import { atPeer, importTable } from '../state/imports.ts'
import {
  hasImports,
  isDialer,
  isSameLink,
  peeringTable,
  type Expected,
  type Peering,
  type PeeringPatch,
  type PeeringRef,
} from '../state/peerings.ts'
import type { Hub } from './hub.ts'
import { Link } from './link.ts'
import { fateOfPair, pairedNamespaceOf, peeringsIn } from './pairs.ts'

/** How often the timers of conditions are checked. */
const reviewIntervalMs = 2_000
/** Bounds the log entries of a peer that connects and disconnects in a loop. */
const passPauseMs = 50

export class Links {
  readonly ports: ServerPorts
  readonly hub: Hub
  /** Requests a pass. */
  wake = (): void => {}
  /** Undefined unless this server leads. */
  #repeat: Repeat | undefined
  readonly #byId = new Map<string, Link>()

  constructor(ports: ServerPorts, hub: Hub) {
    this.ports = ports
    this.hub = hub
  }

  get isLeading(): boolean {
    return this.#repeat !== undefined
  }

  all(): readonly Peering[] {
    return this.ports.registry.state.table(peeringTable).rows().all()
  }

  get(name: string): Peering | undefined {
    return this.ports.registry.state.table(peeringTable).rows().get(name)
  }

  exportsOf(name: string): Exports {
    const { registry, replicator } = this.ports
    return exportsOf(registry.state, name, registry.namespace === undefined && !replicator)
  }

  /** Undefined unless this server leads. */
  linkOf({ id }: PeeringRef): Link | undefined {
    return this.#byId.get(id)
  }

  /** Like `linkOf`, but opens the link if there is none yet for these secrets. */
  openLink(peering: Peering): Link | undefined {
    const known = this.#byId.get(peering.id)
    if (!this.#repeat || isSameLink(peering, known?.peering)) return known
    known?.close({ isDeleted: false })
    const link = new Link(peering, this.#repeat, () => this.wake())
    this.#byId.set(peering.id, link)
    if (isDialer(peering) && this.hub.isEnabled)
      void import('./dialer.ts').then(({ keepDialing }) => keepDialing(this, link))
    return link
  }

  /** Resolves with false if the peering is gone, or not as expected. */
  async change({ name, id }: PeeringRef, patch: PeeringPatch, expected: Expected): Promise<boolean> {
    const command = { type: 'change-peering', verb: 'update', name, id, patch, expected } as const
    const { result } = await this.ports.registry.write(command)
    return 'done' in result && result.done
  }

  /** For what a peer has sent. After its deletion or a new token, nothing of that may be stored. */
  changeForLink(peering: Peering, patch: PeeringPatch): Promise<boolean> {
    const { streamSecret, activeHash } = peering
    return this.change(peering, patch, { streamSecret, activeHash })
  }

  lead(repeat: Repeat): Stop {
    const { registry, namespaces } = this.ports
    this.#repeat = repeat
    const stopTask = repeat({
      purpose: 'keep peerings connected',
      level: gates.peering,
      topics: registry.state.table(peeringTable).all().topics,
      start: (wake) => namespaces.onChange((this.wake = wake)),
      run: (leading) => this.#pass(leading),
    })
    return stopAll([() => this.#closeAll(), stopTask])
  }

  /** The tasks of a namespace also stop when it is deleted, which ends its peerings. */
  #closeAll(): void {
    const { registry, namespaces } = this.ports
    const remaining = new Set(peeringsIn(namespaces, registry.namespace)?.map(({ id }) => id))
    this.#repeat = undefined
    for (const [id, link] of this.#byId) link.close({ isDeleted: !remaining.has(id) })
    this.#byId.clear()
  }

  async #pass(leading: Cancellation): Promise<number | void> {
    const all = this.all()
    const ids = new Set(all.map(({ id }) => id))
    for (const [id, link] of this.#byId) {
      if (ids.has(id)) continue
      link.close({ isDeleted: true })
      this.#byId.delete(id)
    }
    if (all.length === 0) return
    // All at once: after an election, no link should wait for the writes of 255 others.
    await Promise.all(all.map((peering) => this.#review(peering)))
    await pause(this.ports.tools.clock, passPauseMs, leading)
    return reviewIntervalMs
  }

  async #review(peering: Peering): Promise<void> {
    const { registry, namespaces, tools } = this.ports
    const link = this.openLink(peering)
    if (!link) return
    const { name, id, modifyIndex } = peering
    const fate = fateOfPair(namespaces, peering)
    if (fate === 'delete') {
      await registry.write({ type: 'change-peering', verb: 'delete', name, id, expected: { modifyIndex } })
      return
    }
    const isEnded = link.isTerminated || fate !== 'keep'
    const status = isEnded ? terminated(peering, registry.nowMs()) : this.#statusOf(peering, link)
    const patch = fate === 'orphan' ? { ...status, exports: [] } : status
    if (sameContent(peering, { ...peering, ...patch })) return
    // The other change wakes the next pass, which decides again.
    const isStored = await this.change(peering, patch, { modifyIndex })
    if (isStored && patch.state !== peering.state)
      tools.log.info('the state of a peering has changed', { peer: name, state: patch.state })
  }

  #statusOf(peering: Peering, link: Link): PeeringPatch {
    const { registry, namespaces } = this.ports
    const status = nextStatus(peering, link.session?.view, registry.nowMs())
    if (status.state === 'ACTIVE') link.pairedNamespace ??= pairedNamespaceOf(namespaces, peering)
    return {
      ...status,
      pairedNamespace: link.pairedNamespace ?? peering.pairedNamespace,
      emptyNames: this.#emptyNames(peering, link),
    }
  }

  /** The shared names that have had no usable instance for too long. */
  #emptyNames(peering: Peering, link: Link): readonly string[] {
    const { registry, tools } = this.ports
    const imports = registry.state.table(importTable)
    const isUsable = (name: string): boolean =>
      hasImports(peering) &&
      imports
        .where('service', atPeer(peering.name, name))
        .run()
        .value.some(({ status }) => status !== 'critical')
    const nowMs = tools.clock.nowMs()
    const reported = new Set(peering.emptyNames)
    const empty = peering.sharedNames.filter((name) => !isUsable(name))
    link.emptySinceMs = new Map(empty.map((name) => [name, link.emptySinceMs.get(name) ?? nowMs]))
    return empty.filter(
      (name) => reported.has(name) || nowMs - (link.emptySinceMs.get(name) ?? nowMs) >= toleratedMs,
    )
  }
}
