/** The links of one namespace. The leader compares them with the peerings, and stores each change of their state. */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { Namespaces } from '../../../ports/namespaces.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { nextStatus, orphaned, terminated } from '../core/status.ts'
import { atPeer, importTable } from '../state/imports.ts'
import {
  hasImports,
  isSameLink,
  peeringTable,
  roleOf,
  type DialerRole,
  type Peering,
  type PeeringPatch,
  type PeeringRef,
} from '../state/peerings.ts'
import { LinkLog } from './link-log.ts'
import { Link } from './link.ts'
import { fateOfPair, pairedNamespaceOf, peeringsIn } from './pairs.ts'
import type { PeeringStore } from './store.ts'

/** How often the timers of conditions are checked. */
const reviewIntervalMs = 2_000
/** Bounds the log entries of a peer that connects and disconnects in a loop. */
const passPauseMs = 50

interface LinksParts {
  readonly peerings: Pick<PeeringStore, 'all' | 'change' | 'delete' | 'recordOf'>
  readonly registry: Pick<Registry, 'state' | 'namespace' | 'nowMs'>
  readonly namespaces: Namespaces
  readonly clock: Clock
  readonly log: Logger
  /** Keeps dialing until the link is closed. Undefined if peering is disabled. */
  readonly dial: ((link: Link, role: DialerRole) => void) | undefined
}

export class Links {
  readonly #parts: LinksParts
  readonly #byId = new Map<string, Link>()
  /** Undefined unless this server leads. */
  #repeat: Repeat | undefined
  /** Requests a pass. */
  #wake = (): void => {}

  constructor(parts: LinksParts) {
    this.#parts = parts
  }

  get isLeading(): boolean {
    return this.#repeat !== undefined
  }

  /** Undefined unless this server leads. */
  linkOf({ id }: PeeringRef): Link | undefined {
    return this.#byId.get(id)
  }

  /** Like `linkOf`, but opens the link if there is none yet for these secrets. */
  openLink(peering: Peering): Link | undefined {
    const { peerings, registry, clock, log, dial } = this.#parts
    const known = this.#byId.get(peering.id)
    if (!this.#repeat || isSameLink(peering, known?.record.opened)) return known
    known?.close({ isDeleted: false })
    const link = new Link({
      record: peerings.recordOf(peering),
      log: new LinkLog(peering, log, clock),
      repeat: this.#repeat,
      clock,
      wallNowMs: () => registry.nowMs(),
      onChange: () => this.#wake(),
    })
    this.#byId.set(peering.id, link)
    const role = roleOf(peering)
    if (role.kind === 'dialer') dial?.(link, role)
    return link
  }

  lead(repeat: Repeat): Stop {
    const { registry, namespaces } = this.#parts
    const links = this.#byId
    this.#repeat = repeat
    const stopTask = repeat({
      purpose: 'keep peerings connected',
      topics: registry.state.table(peeringTable).all().topics,
      // Without peerings, no timer runs.
      get pauseMs() {
        return links.size > 0 ? passPauseMs : 0
      },
      start: (wake) => {
        this.#wake = wake
        return namespaces.onChange(wake)
      },
      run: () => this.#pass(),
    })
    return stopAll([() => this.#closeAll(), stopTask])
  }

  /** The tasks of a namespace also stop when it is deleted, which ends its peerings. */
  #closeAll(): void {
    const { registry, namespaces } = this.#parts
    const remaining = new Set(peeringsIn(namespaces, registry.namespace)?.map(({ id }) => id))
    this.#repeat = undefined
    for (const [id, link] of this.#byId) link.close({ isDeleted: !remaining.has(id) })
    this.#byId.clear()
  }

  async #pass(): Promise<number | void> {
    const all = this.#parts.peerings.all()
    const ids = new Set(all.map(({ id }) => id))
    for (const [id, link] of this.#byId) {
      if (ids.has(id)) continue
      link.close({ isDeleted: true })
      this.#byId.delete(id)
    }
    if (all.length === 0) return
    // All at once: after an election, no link should wait for the writes of 255 others.
    await Promise.all(all.map((peering) => this.#review(peering)))
    return reviewIntervalMs
  }

  async #review(peering: Peering): Promise<void> {
    const { peerings, registry, namespaces } = this.#parts
    const link = this.openLink(peering)
    if (!link) return
    link.logState()
    const fate = fateOfPair(namespaces, peering)
    if (fate === 'delete') return peerings.delete(peering)
    const isEnded = link.isTerminated || fate !== 'keep'
    const end = fate === 'orphan' ? orphaned : terminated
    const patch = isEnded ? end(peering, registry.nowMs()) : this.#statusOf(peering, link)
    if (sameContent(peering, { ...peering, ...patch })) return
    // The other change wakes the next pass, which decides again.
    const isStored = await peerings.change(peering, patch, { modifyIndex: peering.modifyIndex })
    if (isStored && patch.state && patch.state !== peering.state) link.noteState(patch.state)
  }

  #statusOf(peering: Peering, link: Link): PeeringPatch {
    const { registry, namespaces } = this.#parts
    const status = nextStatus(peering, link.stream?.view, registry.nowMs(), link.shortStreams)
    if (status.state === 'ACTIVE' && link.pairedNamespace === undefined)
      link.notePair(pairedNamespaceOf(namespaces, peering))
    return {
      ...status,
      pairedNamespace: link.pairedNamespace ?? peering.pairedNamespace,
      emptyNames: this.#emptyNames(peering, link),
    }
  }

  /** The shared names that have had no usable instance for too long. */
  #emptyNames(peering: Peering, link: Link): readonly string[] {
    const imports = this.#parts.registry.state.table(importTable)
    const isUsable = (name: string): boolean =>
      hasImports(peering) &&
      imports
        .where('service', atPeer(peering.name, name))
        .run()
        .value.some(({ status }) => status !== 'critical')
    const empty = peering.sharedNames.filter((name) => !isUsable(name))
    const overdue = link.noteEmptyNames(empty)
    const reported = new Set(peering.emptyNames)
    return empty.filter((name) => reported.has(name) || overdue.has(name))
  }
}
