/** Stores the difference between what a peer has sent on one stream and its rows. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { counted } from '../../../base/counted.ts'
import type { Steps } from '../../../base/steps.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { foldCase } from '../../../state/topics.ts'
import { recordBytes } from '../../../state/usage/footprint.ts'
import { diffService, type KnownInstances, type ServiceDiff } from '../core/import-diff.ts'
import {
  commonRoom,
  describeLimit,
  ownRoom,
  planImport,
  type ImportPlan,
  type Usage,
} from '../core/import-plan.ts'
import type { ImportPlace } from '../core/import-row.ts'
import { Inbox } from '../core/inbox.ts'
import { NamedAgents } from '../core/named-agents.ts'
import { Vacancies } from '../core/vacancies.ts'
import { decode, resourceTypes } from '../protocol/messages.ts'
import { PeerError } from '../protocol/peer-error.ts'
import { atPeer, importTable, type ImportData } from '../state/imports.ts'
import type { Peering } from '../state/peerings.ts'
import { ImportBatch } from './import-batch.ts'
import type { ImportQuota } from './quota.ts'
import type { LinkRecord } from './store.ts'
import { sweepImports } from './sweep.ts'
import { Workload } from './workload.ts'

/** Nothing tells when there is room again, or when a node that an address names has become an agent. */
const recheckMs = 5_000

export interface ImporterPorts {
  readonly registry: Pick<Registry, 'state' | 'namespace' | 'datacenter' | 'write'>
  readonly quota: ImportQuota
  readonly clock: Clock
  readonly domains: ImportPlace['domains']
  /** Undefined unless the peer is a namespace of this datacenter. */
  commonAgentsOf(peering: Peering): ImportPlace['isCommonAgent'] | undefined
}

interface ImporterParts extends ImporterPorts {
  readonly record: LinkRecord
  /** Ends the stream. */
  readonly fail: (error: PeerError) => void
}

export class Importer {
  readonly #parts: ImporterParts
  readonly #place: Omit<ImportPlace, 'isCommonAgent'>
  readonly #workload: Workload
  readonly #inbox = new Inbox()
  readonly #vacancies = new Vacancies()
  readonly #known = new Map<string, KnownInstances>()
  readonly #unfit = new Set<string>()
  /** By service. */
  readonly #problems = new Map<string, string>()
  #agents: NamedAgents | undefined
  #names: readonly string[] | undefined
  #isApplied = false
  #retryAtMs = 0
  /** What this peer's rows take, with the waiting writes. Undefined until a pass needs it. */
  #ownBytes: number | undefined
  #lastList: Buffer | undefined
  /** `StateReader.restores` when all rows were last compared. Undefined if they must be compared again. */
  #comparedAt: number | undefined
  #wake = (): void => {}

  constructor(parts: ImporterParts) {
    const { record, registry, domains, clock } = parts
    this.#parts = parts
    this.#workload = new Workload(clock)
    const { namespace, datacenter } = registry
    this.#place = { peer: record.opened.name, namespace, datacenter, domains }
  }

  get problems(): ReadonlyMap<string, string> {
    return this.#problems
  }

  /** As the peer spells them. Undefined until its list has arrived. */
  get names(): readonly string[] | undefined {
    return this.#names
  }

  /** See `StreamView`. */
  get isApplied(): boolean {
    return this.#isApplied
  }

  /** A service that the peer has listed, but not sent on this stream. */
  get missing(): string | undefined {
    return this.#inbox.firstMissing()
  }

  task(): LeaderTask {
    return {
      purpose: `import from the peer ${this.#place.peer}`,
      start: (wake) => {
        this.#wake = wake
        return () => {}
      },
      run: async (life) => {
        try {
          await this.#pass(life)
        } catch (error) {
          // Nobody knows which writes of a failed pass have taken effect.
          this.#comparedAt = undefined
          this.#isApplied = false
          if (!(error instanceof PeerError)) throw error
          this.#parts.fail(error)
        }
        await this.#workload.rest(life)
        return this.#unfit.size > 0 || this.#agents?.isEmpty === false ? recheckMs : undefined
      },
    }
  }

  /** Never waits. Throws a `PeerError` if the peer exports too much. */
  take(type: string, id: string, content: Buffer): void {
    if (type === resourceTypes.service) this.#inbox.takeService(id, content)
    else this.#takeList(content)
    this.#wake()
  }

  /** At once, because a list drops the messages that came before it, but not those that follow. */
  #takeList(content: Buffer): void {
    if (this.#lastList?.equals(content)) return
    this.#lastList = content
    const { names = [] } = decode('Names', content)
    this.#inbox.takeList(names)
    // A list may have several spellings of a name.
    const unseen = new Set(this.#inbox.listed)
    this.#names = names.filter((name) => unseen.delete(foldCase(name)))
  }

  async #pass(life: Cancellation): Promise<void> {
    if (!this.#inbox.listed) return
    const { record, registry, clock } = this.#parts
    const batch = new ImportBatch(registry, record.opened)
    this.#ownBytes = undefined
    if (this.#comparedAt !== registry.state.restores) await this.#startOver(batch, life)
    if (clock.nowMs() >= this.#retryAtMs) {
      for (const name of [...this.#unfit, ...(this.#agents?.outdated() ?? [])]) this.#inbox.due.add(name)
      this.#retryAtMs = clock.nowMs() + recheckMs - 1
    }
    const awaited = new Set(record.current()?.awaited)
    // A copy, so that a service that keeps changing cannot keep the pass from ending.
    for (const name of Array.from(this.#inbox.due)) {
      if (life.cancelled) return
      this.#inbox.due.delete(name)
      const isStored = await this.#importService(name, batch, life)
      if (isStored && awaited.has(name)) batch.noteArrival(name)
      if (batch.isFull && !life.cancelled) await batch.flush()
    }
    if (life.cancelled) return
    await batch.flush()
    for (const [name, reason] of batch.refused) this.#noteUnfit(name, `its changes are refused: ${reason}`)
    // The rows of a service that the peer lists but withholds are as stale as without a stream.
    this.#isApplied ||= this.missing === undefined
  }

  /** Makes every service due that has rows, is listed or is awaited. */
  async #startOver(batch: ImportBatch, life: Cancellation): Promise<void> {
    const { record, registry, commonAgentsOf } = this.#parts
    const { restores } = registry.state
    // A write of the previous stream may still be on its way through the log, and would undo what we compare with.
    await batch.barrier()
    if (record.current()?.isListAwaited) {
      await sweepImports(registry, this.#place.peer, life)
      if (life.cancelled) return
      const patch = { isListAwaited: false, awaited: [...(this.#inbox.listed ?? [])] }
      if (!(await record.change(patch))) throw new PeerError('ended', 'the peering has changed')
    }
    await this.#workload.run(this.#markStoredServices())
    for (const name of [...(this.#inbox.listed ?? []), ...(record.current()?.awaited ?? [])])
      this.#inbox.due.add(name)
    this.#known.clear()
    const isCommonAgent = commonAgentsOf(record.current() ?? record.opened)
    this.#agents = isCommonAgent && new NamedAgents(isCommonAgent)
    this.#comparedAt = restores
  }

  *#markStoredServices(): Steps<void> {
    const rows = this.#parts.registry.state.table(importTable).rows()
    for (const { service } of rows.where('peer', this.#place.peer)) {
      this.#inbox.due.add(foldCase(service.name))
      yield
    }
  }

  /** Resolves with false if the rows of the service stay as they are, because nothing usable is known about it. */
  async #importService(name: string, batch: ImportBatch, life: Cancellation): Promise<boolean> {
    const message = this.#inbox.messageOf(name)
    this.#unfit.delete(name)
    this.#agents?.forget(name)
    if (!message) return false
    const { registry, clock } = this.#parts
    const rows = registry.state.table(importTable).rows().where('service', atPeer(this.#place.peer, name))
    const diff = await this.#diff(name, message, rows)
    if (!diff) return false
    if (diff.removed.length > 0) this.#vacancies.noteRemoval(name, rows.length, clock.nowMs())
    const vacancies = this.#vacancies.count(name, rows.length, clock.nowMs())
    const { writes, unfit } = await this.#plan(diff, vacancies, batch)
    for (const write of writes) {
      if (batch.isFull && !life.cancelled) await batch.flush()
      batch.add(name, write)
      if (this.#ownBytes !== undefined) this.#ownBytes += write.growth
    }
    // The same bytes give another row once a node that they name has become an agent.
    if (diff.known.size > 0 && !this.#agents?.has(name)) this.#known.set(name, diff.known)
    else this.#known.delete(name)
    this.#problems.delete(name)
    if (diff.skipped > 0)
      this.#problems.set(
        name,
        `${counted(diff.skipped, 'instance')} skipped, the first because ${diff.fault}`,
      )
    if (unfit > 0)
      this.#noteUnfit(name, `no room for ${counted(unfit, 'instance')}; ${describeLimit(this.#usage(batch))}`)
    return true
  }

  async #diff(name: string, message: Buffer, rows: readonly ImportData[]): Promise<ServiceDiff | undefined> {
    const isCommonAgent = (node: string): boolean => this.#agents?.isAgent(name, node) ?? false
    try {
      return await this.#workload.run(
        diffService(message, { name, rows, known: this.#known.get(name) }, { ...this.#place, isCommonAgent }),
      )
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      this.#problems.set(name, `it keeps its last instances, because ${error.message}`)
      return undefined
    }
  }

  /** Counting this peer's bytes reads all of its rows, so that happens only if the common room is too small. */
  async #plan(diff: ServiceDiff, vacancies: number, batch: ImportBatch): Promise<ImportPlan> {
    const room = diff.mayGrow ? commonRoom(this.#usage(batch)) : { bytes: 0, reserveBytes: 0 }
    const plan = await this.#workload.run(planImport(diff, room, vacancies))
    const peers = plan.unfit > 0 ? this.#parts.quota.peerCount() : 0
    if (peers < 2) return plan
    const ownBytes = (this.#ownBytes ??= batch.growth + (await this.#workload.run(this.#storedBytes())))
    return this.#workload.run(planImport(diff, ownRoom(this.#usage(batch), { ownBytes, peers }), vacancies))
  }

  *#storedBytes(): Steps<number> {
    const rows = this.#parts.registry.state.table(importTable).rows()
    let bytes = 0
    for (const row of rows.where('peer', this.#place.peer)) {
      bytes += recordBytes(row)
      yield
    }
    return bytes
  }

  #usage(batch: ImportBatch): Usage {
    return this.#parts.quota.usageAfter(batch.growth)
  }

  #noteUnfit(name: string, problem: string): void {
    this.#known.delete(name)
    this.#unfit.add(name)
    this.#problems.set(name, problem)
  }
}
