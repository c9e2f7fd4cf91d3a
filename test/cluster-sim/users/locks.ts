/** Programs that compete for one lock, by the recipe of docs/keys.md. */
import { Dice } from '../../model/run/dice.ts'
import type { Host } from '../cluster/host.ts'
import { jsonOf, type Reply } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'

const [ttlMs, lockDelayMs, renewEveryMs, holdMsMax] = [10_000, 10_000, 3_000, 20_000]

/** A holder that hangs loses the lock after twice the TTL and the lock delay. Each election restarts both. */
export const handoverMs = holdMsMax + 2 * ttlMs + lockDelayMs + 15_000

interface Holder {
  readonly host: Host
  readonly sinceMs: number
  /** It counts on the lock until then. */
  untilMs: number
  /** It has ended without a release. Nobody gets the lock before `untilMs`, if its host has been undisturbed since `sinceMs`. */
  delay?: { readonly sinceMs: number; readonly untilMs: number }
}

export class Lock {
  holder: Holder | undefined
  /** The last acquisition that took effect or is in doubt. Its session may hold the lock for as long as its renewals arrive. */
  acquiredMs = 0
  /** The greatest `LockIndex` so far, and when it was read. */
  fence = { index: 0, readMs: 0 }
}

/** Runs for as long as its host exists. */
export async function contend(run: Run, host: Host): Promise<void> {
  const dice = new Dice(run.seed + run.cluster.everyHost.indexOf(host))
  let connectedMs = run.world.nowMs
  for (; !host.isRetired; await run.world.sleep(dice.pick([1_000, 4_000]))) {
    const body = {
      TTL: `${ttlMs}ms`,
      LockDelay: `${lockDelayMs}ms`,
      ...(dice.chance(0.5) && { NodeChecks: [] }),
    }
    const createdMs = run.world.nowMs
    if (run.disruptions.isConnected(host, 0)) connectedMs = createdMs
    const reply = await host.ask('PUT /v1/session/create', { body, token: secrets.programs })
    if (reply.status !== 200) continue
    const turn = new Turn(run, host, jsonOf<{ ID: string }>(reply).ID, { createdMs, connectedMs })
    if (await turn.hold(dice.pick([3_000, holdMsMax])))
      await turn.end(dice.pick(['release', 'release', 'destroy', 'hang']))
  }
}

/** The life of one session. */
class Turn {
  readonly #run: Run
  readonly #host: Host
  readonly #session: string
  readonly #createdMs: number
  /** A later fault of the host may be news to the servers, and then end the session. */
  readonly #connectedMs: number
  #renewedMs: number
  #holder: Holder | undefined

  constructor(
    run: Run,
    host: Host,
    session: string,
    { createdMs, connectedMs }: Record<'createdMs' | 'connectedMs', number>,
  ) {
    this.#run = run
    this.#host = host
    this.#session = session
    this.#createdMs = this.#renewedMs = createdMs
    this.#connectedMs = connectedMs
  }

  /** Resolves with false if the session has ended before. */
  async hold(forMs: number): Promise<boolean> {
    const { world } = this.#run
    for (; world.nowMs < (this.#holder?.sinceMs ?? Infinity) + forMs; await world.sleep(renewEveryMs)) {
      if (this.#host.isRetired || !(await this.#renew())) return false
      if (!this.#holder) await this.#acquire()
    }
    return true
  }

  async end(how: 'release' | 'destroy' | 'hang'): Promise<void> {
    if (!this.#holder) return
    const expiresMs = this.#renewedMs + 2 * ttlMs
    const endsMs = how === 'hang' ? expiresMs : Math.min(expiresMs, this.#run.world.nowMs)
    if (how !== 'release') this.#holder.delay = { sinceMs: this.#connectedMs, untilMs: endsMs + lockDelayMs }
    if (how === 'hang') return
    this.#holder.untilMs = Math.min(this.#holder.untilMs, this.#run.world.nowMs)
    if (how === 'release') await this.#ask(`PUT /v1/kv/lock?release=${this.#session}`)
    await this.#ask(`PUT /v1/session/destroy/${this.#session}`)
  }

  async #renew(): Promise<boolean> {
    const { world, disruptions } = this.#run
    const sentMs = world.nowMs
    const { status } = await this.#ask(`PUT /v1/session/renew/${this.#session}`)
    if (status === 200) this.#renewedMs = sentMs
    // However its session ends, the lock delay covers that time.
    if (this.#holder) this.#holder.untilMs = this.#renewedMs + Math.min(ttlMs, lockDelayMs)
    if (status !== 404) return true
    const isInTime = world.nowMs < this.#renewedMs + ttlMs
    if (isInTime && disruptions.isCalm(this.#host, world.nowMs - this.#connectedMs))
      this.#run.fail(
        'session-lasts',
        `the session of ${this.#host.name} ends, although it was renewed in time`,
        [this.#host],
      )
    return false
  }

  async #acquire(): Promise<void> {
    const { world, lock, backups, disruptions } = this.#run
    const reply = await this.#ask(`PUT /v1/kv/lock?acquire=${this.#session}`)
    const isAcquired = reply.status === 200 && jsonOf<boolean>(reply)
    const isInDoubt = reply.status !== 200 && !disruptions.isConnected(this.#host, 0)
    if (isAcquired || isInDoubt) lock.acquiredMs = world.nowMs
    if (!isAcquired) return this.#checkHandover()
    const untilMs = this.#renewedMs + Math.min(ttlMs, lockDelayMs)
    if (untilMs <= world.nowMs) return
    const { holder } = lock
    if (holder && holder.untilMs > world.nowMs && backups.rewoundMs < holder.sinceMs - ttlMs)
      this.#run.fail(
        'one-holder',
        `${this.#host.name} gets the lock while ${holder.host.name} still holds it`,
      )
    if (holder) this.#checkDelay(holder)
    lock.holder = this.#holder = { host: this.#host, sinceMs: world.nowMs, untilMs }
    await this.#checkFence()
  }

  #checkDelay({ host, delay }: Holder): void {
    const { world, disruptions } = this.#run
    if (!delay || world.nowMs >= delay.untilMs || !disruptions.isCalm(host, world.nowMs - delay.sinceMs))
      return
    const earlyMs = Math.ceil(delay.untilMs - world.nowMs)
    this.#run.fail(
      'one-holder',
      `${this.#host.name} gets the lock ${earlyMs} ms before its lock delay is over`,
    )
  }

  async #checkFence(): Promise<void> {
    const { world, lock, backups } = this.#run
    const [{ fence }, readMs] = [lock, world.nowMs]
    const [key] = (await this.#host.get<{ Session?: string; LockIndex: number }[]>('/v1/kv/lock')) ?? []
    if (key?.Session !== this.#session) return
    if (key.LockIndex <= fence.index && backups.rewoundMs < fence.readMs)
      this.#run.fail(
        'one-holder',
        `${this.#host.name} gets the LockIndex ${key.LockIndex} after ${fence.index}`,
      )
    lock.fence = { index: key.LockIndex, readMs }
  }

  #checkHandover(): void {
    const { world, lock, cluster, disruptions } = this.#run
    const waitingSinceMs = Math.max(this.#createdMs, lock.acquiredMs, cluster.transferredMs)
    const isCalm = cluster.voters('east').every((server) => disruptions.isCalm(server, handoverMs))
    if (world.nowMs > waitingSinceMs + handoverMs && isCalm && disruptions.isCalm(this.#host, handoverMs))
      this.#run.fail(
        'lock-passes',
        `${this.#host.name} has waited ${handoverMs / 1_000} s for a lock that nobody uses`,
      )
  }

  #ask(line: string): Promise<Reply> {
    return this.#host.ask(line, { token: secrets.programs, timeoutMs: 5_000 })
  }
}
