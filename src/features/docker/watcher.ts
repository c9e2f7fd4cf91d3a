/** Watches an engine's containers. Events and lists only indicate which container to inspect. */
import {
  askEngine,
  type EngineAddress,
  EngineRefusal,
  sendToEngine,
} from '../../agent/local/docker-engine.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { type Ending, isExitCode } from '../../domain/ending.ts'
import type { Stop } from '../../base/stop.ts'
import {
  type Container,
  containerOf,
  type Inspection,
  type Network,
  type NetworkSettings,
  networksOf,
  remainsOf,
  remainsOfLabels,
  signalNumber,
  stopSignalOf,
} from './container.ts'
import { endingOf, killSignal, paused, type ExitEvidence, stopped } from './endings.ts'
import { type ContainerEvent, eventsPath, readEvents } from './events.ts'
import { isPodman, PodmanPoll } from './podman.ts'

export interface WatcherParts {
  readonly engine: EngineAddress
  readonly clock: Clock
  /** Called with each running container's networks, after each list and before the inspections that follow it. */
  readonly onListed: (networks: readonly (readonly Network[])[]) => void
  /** `container` is undefined if it should have no services. `ending` gives the reason, if known. */
  readonly onContainer: (id: string, container: Container | undefined, ending?: Ending) => void
  readonly hasServices: (id: string) => boolean
  /** Called when a container crashed before its services were registered. */
  readonly onEarlyCrash: (container: Container, ending: Ending) => void
  /** The engine failed; the watcher retries automatically. `id` names the container if only that one is affected. */
  readonly onError: (error: Error, id?: string) => void
}

/** An entry of `GET /containers/json`. */
interface Summary {
  readonly Id: string
  readonly Names?: readonly string[]
  readonly State?: string
  readonly Status?: string
  readonly Ports?: readonly object[] | null
  readonly NetworkSettings?: NetworkSettings | null
}

interface Reading {
  readonly container?: Container | undefined
  readonly ending?: Ending | undefined
}

export const compareEveryMs = 30_000
export const requestTimeoutMs = 10_000
export const retryMs = 1_000
/** `docker stop --time` may wait longer than the container's own timeout, and no event reports how long. */
export const stoppingMsMin = 60_000
/** The `stop` event may follow the `die` event, within milliseconds. */
export const stopEventMsMax = 250
const inspectionsMax = 8

export class ContainerWatcher {
  readonly #parts: WatcherParts
  /** The containers that may have services. The value is undefined for a container from before the agent started. */
  readonly #known = new Map<string, Container | undefined>()
  /** Each container's fingerprint in the last list. */
  #listed = new Map<string, string>()
  readonly #queue = new Set<string>()
  /** The inspections in progress. An event marks their response as outdated. */
  readonly #inspecting = new Map<string, { isOutdated: boolean }>()
  /** The containers that received their stop signal. */
  readonly #stopping = new Map<string, { readonly startedAt: string; readonly cancel: Stop }>()
  /** The containers that exited after a signal. Until a `stop` event arrives or the time is up, the cause is unknown. */
  readonly #undecided = new Map<string, { readonly exit: ContainerEvent; readonly cancel: Stop }>()
  /** The exit evidence that events have provided for each container since it started. */
  readonly #signs = new Map<string, Partial<Omit<ExitEvidence, 'stopSignal'>>>()
  /** The containers that have started, and have not been seen with services since. */
  readonly #unregistered = new Set<string>()
  /** Undefined unless the engine is Podman. */
  #podman: PodmanPoll | undefined
  #connectedAtMs = 0
  #connection = new Cancellation()
  #hasListed = false
  #cancelTimer: Stop = () => {}

  constructor(parts: WatcherParts, knownIds: Iterable<string>) {
    this.#parts = parts
    for (const id of knownIds) this.#known.set(id, undefined)
    void this.#connect()
  }

  stop(): void {
    this.#disconnect()
    for (const { cancel } of [...this.#stopping.values(), ...this.#undecided.values()]) cancel()
  }

  #disconnect(): void {
    this.#connection.cancel()
    this.#cancelTimer()
    this.#podman?.stop()
    this.#hasListed = false
    this.#listed.clear()
  }

  /** Subscribes before it lists, so that no change falls between the two. */
  async #connect(): Promise<void> {
    this.#connection = new Cancellation()
    const { signal } = this.#connection
    // Some Podman releases send no response until the first event. If the engine hangs, the list request fails too.
    const cancel = this.#parts.clock.after(requestTimeoutMs, () => signal.aborted || this.#follow(true))
    try {
      const events = await sendToEngine(this.#parts.engine, { path: eventsPath, signal }).finally(cancel)
      if (!signal.aborted) this.#follow(isPodman(events.headers))
      await readEvents(events.setEncoding('utf8'), (event) => signal.aborted || this.#onEvent(event))
      throw new Error('the engine closed the connection')
    } catch (error) {
      if (!signal.aborted) this.#reconnect(error as Error)
    }
  }

  #follow(needsPolls: boolean): void {
    this.#connectedAtMs = this.#parts.clock.nowMs()
    this.#podman?.stop()
    this.#podman = needsPolls ? this.#pollPodman() : undefined
    void this.#compare()
  }

  #pollPodman(): PodmanPoll {
    return new PodmanPoll({
      clock: this.#parts.clock,
      list: (path) => this.#get<readonly Summary[]>(path),
      knownIds: () => this.#known,
      inspect: (id) => this.#inspectSoon(id),
      onStopping: ({ id, stopSignal }) => this.#onSignal(id, stopSignal),
    })
  }

  #reconnect(error: Error): void {
    this.#disconnect()
    this.#parts.onError(error)
    this.#cancelTimer = this.#parts.clock.after(retryMs, () => void this.#connect())
  }

  /** Aborts the request if it takes too long, or when the connection ends. */
  async #request<T>(send: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const timeout = new Cancellation()
    const cancel = this.#parts.clock.after(requestTimeoutMs, () => timeout.cancel())
    try {
      return await send(AbortSignal.any([this.#connection.signal, timeout.signal]))
    } catch (error) {
      throw timeout.cancelled ? new Error(`no response within ${requestTimeoutMs / 1_000} s`) : error
    } finally {
      cancel()
    }
  }

  #get<T>(path: string): Promise<T> {
    return this.#request((signal) => askEngine<T>(this.#parts.engine, { path, signal }))
  }

  /** Finds the changes whose events were lost. A list may be older than an event, so it removes nothing itself. */
  async #compare(): Promise<void> {
    const { signal } = this.#connection
    const startedBefore = [...this.#unregistered]
    try {
      const summaries = await this.#get<readonly Summary[]>('/containers/json')
      if (signal.aborted) return
      const before = this.#listed
      this.#listed = new Map(summaries.map((summary) => [summary.Id, fingerprint(summary)]))
      this.#parts.onListed(summaries.map((summary) => networksOf(summary.NetworkSettings)))
      this.#hasListed = true
      for (const id of this.#known.keys()) if (!this.#listed.has(id)) this.#queue.add(id)
      for (const id of startedBefore) if (!this.#listed.has(id)) this.#unregistered.delete(id)
      for (const [id, print] of this.#listed) if (before.get(id) !== print) this.#queue.add(id)
      for (const { id } of this.#guests()) this.#queue.add(id)
      this.#inspectQueued()
      this.#cancelTimer()
      this.#cancelTimer = this.#parts.clock.after(compareEveryMs, () => void this.#compare())
    } catch (error) {
      if (!signal.aborted) this.#reconnect(error as Error)
    }
  }

  /** The containers that share another container's network. Neither their events nor the list show when their address changes. */
  #guests(): Container[] {
    return [...this.#known.values()]
      .filter((each) => each !== undefined)
      .filter(({ id, networkOwnerId }) => id !== networkOwnerId)
  }

  #onEvent(event: ContainerEvent): void {
    const { id, action, signal } = event
    if (action === 'stop') this.#noteSigns(id, { stop: 'reported' })
    if (['stop', 'start', 'destroy'].includes(action)) this.#decide(id)
    if (action === 'stop') return
    if (action === 'kill') return this.#onSignal(id, signalNumber(signal))
    if (action === 'oom') return this.#noteSigns(id, { ranOutOfMemory: true })
    if (action === 'health_status') this.#podman?.noteHealthEvent(id)
    if (action === 'start') {
      this.#signs.set(id, { stop: 'no' })
      this.#unregistered.add(id)
    }
    const inspection = this.#inspecting.get(id)
    if (inspection) inspection.isOutdated = true
    this.#listed.delete(id)
    for (const guest of this.#guests()) if (guest.networkOwnerId === id) this.#inspectSoon(guest.id)
    if (action !== 'die' && action !== 'destroy') return this.#inspectSoon(id)
    const signs = this.#signsOf(id)
    const mayBeStop = signs.wasSignalled && endingOf(event.exit, signs).cause === 'crashed'
    if (action === 'destroy' || !mayBeStop) return this.#onGone(event)
    const cancel = this.#parts.clock.after(stopEventMsMax, () => this.#decide(id))
    this.#undecided.set(id, { exit: event, cancel })
  }

  #decide(id: string): void {
    const undecided = this.#undecided.get(id)
    if (!undecided) return
    undecided.cancel()
    this.#undecided.delete(id)
    this.#onGone(undecided.exit)
  }

  #onGone({ id, action, exit, attributes }: ContainerEvent): void {
    this.#queue.delete(id)
    const ending = action === 'die' ? endingOf(exit, this.#signsOf(id)) : undefined
    const lastSeen = this.#known.get(id)
    this.#report(id, { ending })
    if (this.#unregistered.delete(id) && ending?.cause === 'crashed')
      void this.#reportEarlyCrash(id, ending, lastSeen ?? remainsOfLabels(id, exit.name, attributes))
  }

  /** `fallback` stands in if the engine cannot describe the container any more. */
  async #reportEarlyCrash(id: string, ending: Ending, fallback: Container | undefined): Promise<void> {
    const { signal } = this.#connection
    const container = await this.#inspection(id)
      .then(remainsOf)
      .catch(() => fallback)
    if (container && !signal.aborted) this.#parts.onEarlyCrash(container, ending)
  }

  #inspection(id: string): Promise<Inspection> {
    return this.#get<Inspection>(`/containers/${encodeURIComponent(id)}/json`)
  }

  #noteSigns(id: string, signs: Partial<ExitEvidence>): void {
    if (this.#known.has(id) || this.#signs.has(id)) this.#signs.set(id, { ...this.#signs.get(id), ...signs })
  }

  #signsOf(id: string, stopSignal = this.#known.get(id)?.stopSignal ?? signalNumber('TERM')): ExitEvidence {
    const mayHaveMissedStop = this.#parts.clock.nowMs() < this.#connectedAtMs + stoppingMsMin
    const stop = mayHaveMissedStop ? 'possible' : 'no'
    const signs: ExitEvidence = {
      stopSignal,
      stop,
      wasKilled: false,
      ranOutOfMemory: false,
      ...this.#signs.get(id),
    }
    // A Podman container can stop between two polls.
    return this.#podman && signs.stop === 'no' ? { ...signs, stop: 'possible' } : signs
  }

  /** Deregisters a stopping container while it can still serve requests. Other signals, such as a reload, change nothing. */
  #onSignal(id: string, signal: number): void {
    const container = this.#known.get(id)
    if (signal === this.#signsOf(id).stopSignal) this.#noteSigns(id, { stop: 'seen' })
    if (signal > 0) this.#noteSigns(id, { wasSignalled: true })
    if (signal === killSignal) this.#noteSigns(id, { wasKilled: true })
    if (!container || signal !== container.stopSignal || this.#stopping.has(id)) return
    const cancel = this.#parts.clock.after(Math.max(container.stopTimeoutMs + 5_000, stoppingMsMin), () => {
      // The container ignored the signal.
      this.#stopping.delete(id)
      this.#inspectSoon(id)
    })
    this.#stopping.set(id, { startedAt: container.startedAt, cancel })
    this.#report(id, { container, ending: stopped(container.name) })
  }

  #inspectSoon(id: string): void {
    this.#queue.add(id)
    this.#inspectQueued()
  }

  #inspectQueued(): void {
    for (const id of this.#queue) {
      if (!this.#hasListed || this.#inspecting.size >= inspectionsMax) return
      if (this.#inspecting.has(id)) continue
      this.#queue.delete(id)
      void this.#inspect(id)
    }
  }

  async #inspect(id: string): Promise<void> {
    const { signal } = this.#connection
    const inspection = { isOutdated: false }
    this.#inspecting.set(id, inspection)
    try {
      const reading = await this.#read(id)
      if (!inspection.isOutdated && !signal.aborted && !this.#undecided.has(id)) this.#report(id, reading)
    } catch (error) {
      // The services stay as they are, and the next comparison tries again.
      this.#listed.delete(id)
      if (!inspection.isOutdated && !signal.aborted) this.#parts.onError(error as Error, id)
    }
    this.#inspecting.delete(id)
    this.#inspectQueued()
  }

  async #read(id: string): Promise<Reading> {
    try {
      const inspection = await this.#inspection(id)
      const container = containerOf(inspection)
      const [, owner] = /^container:(.+)$/.exec(inspection.HostConfig?.NetworkMode ?? '') ?? []
      if (!container) return { ending: this.#endingIn(inspection) }
      return { container: owner ? containerOf(inspection, await this.#inspection(owner)) : container }
    } catch (error) {
      if (isAbsence(error)) return {}
      throw error
    }
  }

  /** Derives the ending from an inspection, for an exit whose event was lost or has not arrived yet. */
  #endingIn(inspection: Inspection): Ending | undefined {
    const { Id, Name, State } = inspection
    if (!this.#known.has(Id) || State.Status === 'running') return undefined
    const name = Name.replace(/^\//, '')
    if (State.Status === 'paused') return paused(name)
    if (State.Status === 'stopping') return stopped(name)
    const exitCode = isExitCode(State.ExitCode) ? State.ExitCode : undefined
    const exit = { name, exitCode, ranOutOfMemory: State.OOMKilled === true }
    return endingOf(exit, this.#signsOf(Id, stopSignalOf(inspection)))
  }

  #report(id: string, { container, ending }: Reading): void {
    if (this.#unregistered.has(id) && this.#parts.hasServices(id)) this.#unregistered.delete(id)
    if (container) this.#known.set(id, container)
    else for (const each of [this.#known, this.#signs]) each.delete(id)
    const stopping = this.#stopping.get(id)
    if (stopping && stopping.startedAt !== container?.startedAt) {
      stopping.cancel()
      this.#stopping.delete(id)
    }
    this.#parts.onContainer(id, this.#stopping.has(id) ? undefined : container, ending)
  }
}

const isAbsence = (error: unknown): boolean => error instanceof EngineRefusal && error.status === 404

/** A value that changes whenever the container's services may have changed. The engine lists ports in arbitrary order. */
function fingerprint({ Names, State, Status = '', Ports, NetworkSettings }: Summary): string {
  const health = /^[^(]*(\(.*\))/.exec(Status)?.[1]
  const ports = (Ports ?? []).map((port) => JSON.stringify(port)).toSorted()
  return JSON.stringify([Names, State, health, ports, networksOf(NetworkSettings)])
}
