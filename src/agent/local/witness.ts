/** What only this process knows about its instances: which are healthy by its own results, and how they ended. */
import type { Clock } from '../../base/clock.ts'
import { isMaintenanceId } from '../../base/rules/check-ids.ts'
import { type Ending, endingOutputLengthMax } from '../../base/rules/ending.ts'
import { ownerOf } from '../../state/container-marks.ts'
import type { CheckData, ServiceData } from '../../state/records.ts'
import type { Confirmation } from '../membership/confirmation.ts'
import type { LiveCheck } from './checks/live-check.ts'
import type { AntiEntropy } from './sync/anti-entropy.ts'
import { isDenial, type Reading, type Refusal } from './sync/core/types.ts'

interface Parts {
  readonly clock: Clock
  readonly live: ReadonlyMap<string, LiveCheck>
  readonly sync: Pick<AntiEntropy, 'registrations' | 'published' | 'isUnanswered' | 'knownForMs'>
}

/** Must be short, because the leader repeats its query after about 3 s. */
const probeMsMax = 1_000
/** Further probes are queued, because thousands of concurrent probes would make each other fail. */
const probesMax = 256
/** If the node had failed before this process started, a leader will have queried it within this time. */
const newMs = 30_000
/** For a minute after a node returns, the history treats a removal without a cause as a lost instance. */
const returnedMs = 70_000

export class Witness {
  readonly #parts: Parts
  #askedAtMs = -Infinity
  #wasDenied = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** First runs the probes that have no result yet, so that a healthy instance returns together with its node. */
  async confirm(): Promise<Confirmation<ReadonlySet<string>>> {
    const { clock, live, sync } = this.#parts
    this.#askedAtMs = clock.nowMs()
    await this.#probe([...live.values()].filter((check) => !check.isConfirmed))
    const registered = new Set(sync.registrations().services.keys())
    return { isNew: sync.knownForMs() < newMs, registered, healthy: this.healthy() }
  }

  /**
   * The leader queries nobody about a node that it has removed, so saved results that the catalog lacks need a new run too.
   * Undefined if there are none.
   */
  recheckUnlisted(result: Reading | Refusal): Promise<void> | undefined {
    const { clock, live } = this.#parts
    const saved = [...live.values()].filter(
      (check) => check.hasSavedSuccess && check.held.data.serviceId !== '',
    )
    if ('code' in result) {
      // The agent starts writing only after seconds of denials, so these runs need no wait.
      if (isDenial(result) && !this.#wasDenied) void this.#probe(saved)
      this.#wasDenied ||= isDenial(result)
      return undefined
    }
    const due = saved.filter(({ held }) => !result.contents.checks.has(held.data.id))
    if (due.length === 0) return undefined
    return this.#probe(due).then((outputs) => {
      // A hidden check may be serving traffic, so only its run may change it.
      for (const check of result.isPartial ? [] : due) check.discardSavedSuccess(outputs.get(check) ?? '')
      // The aliases of sidecars follow in the next turn.
      return new Promise((resolve) => clock.soon(resolve))
    })
  }

  /** A running agent proves that its host is up, so a node check only counts if it fails. */
  healthy(): ReadonlySet<string> {
    const { live, sync } = this.#parts
    const { services, checks } = sync.registrations()
    const healthy = new Set(services.keys())
    for (const { id, serviceId, status } of checks.values()) {
      if (status === 'critical' && serviceId === '') return new Set()
      if (status === 'critical' || !this.#hasResult(id)) healthy.delete(serviceId)
    }
    // The alias of a sidecar repeats the results of its service, however old they are.
    for (const { action, data } of Array.from(live.values(), ({ held }) => held)) {
      const isLocal = action?.kind === 'alias' && action.node === '' && services.has(action.service)
      if (isLocal && !healthy.has(action.service)) healthy.delete(data.serviceId)
    }
    return healthy
  }

  /** Call before the removal. The servers infer why an instance ended from their own data, so this only adds what they cannot know. */
  endingOf(id: string, given: Ending | undefined): Ending | undefined {
    const { clock, sync } = this.#parts
    const { services, checks } = sync.registrations()
    const service = services.get(id)
    // A probe may notice that a container stops before its agent does.
    if (!service || (given && (given.cause !== 'stopped' || !sync.isUnanswered()))) return given
    const own = [...checks.values()].filter(({ serviceId }) => serviceId === id || serviceId === '')
    const isMaintained = own.some((check) => isMaintenanceId(check.id))
    const failed = isMaintained ? undefined : own.find((check) => this.#hasFailedUnseen(check, service))
    if (failed) return { cause: 'failing', output: failed.output.slice(0, endingOutputLengthMax) }
    const hasReturned = clock.nowMs() < this.#askedAtMs + returnedMs
    return given ?? (hasReturned ? { cause: 'stopped', output: '' } : undefined)
  }

  /** A check that is still starting has not failed. Containers, proxies and aliases have results while they start. */
  #hasFailedUnseen({ id, status, output, type }: CheckData, service: ServiceData): boolean {
    if (status !== 'critical') return false
    const published = this.#parts.sync.published()?.checks.get(id)
    if (published && published.status !== 'critical') return output !== '' || this.#hasResult(id)
    const startsLate = service.kind !== '' || ownerOf(service) !== undefined || type === 'alias'
    return output !== '' && !published?.output && !startsLate
  }

  /** Resolves with the outputs of the runs that finished in time. */
  async #probe(checks: readonly LiveCheck[]): Promise<ReadonlyMap<LiveCheck, string | undefined>> {
    const outputs = new Map<LiveCheck, string | undefined>()
    const run = async (check: LiveCheck): Promise<unknown> =>
      outputs.set(check, (await check.runNow())?.output)
    const { promise, resolve } = Promise.withResolvers<unknown>()
    const cancel = this.#parts.clock.after(probeMsMax, () => resolve(undefined))
    await Promise.race([promise, Promise.all(checks.slice(0, probesMax).map(run))])
    cancel()
    return outputs
  }

  #hasResult(checkId: string): boolean {
    return this.#parts.live.get(checkId)?.isConfirmed ?? false
  }
}
