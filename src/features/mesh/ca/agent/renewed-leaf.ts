/** Obtains a leaf certificate, and renews it on schedule and after a root rotation. Its key is generated here and stays in memory. */
import { exponentialBackoff } from '../../../../base/backoff.ts'
import { codeOf } from '../../../../base/error-code.ts'
import { failure } from '../../../../base/failure.ts'
import { Listeners } from '../../../../base/listeners.ts'
import type { Meter } from '../../../../domain/metrics.ts'
import type { Stop } from '../../../../base/stop.ts'
import { newKeyPair } from '../../../../net/tls/keys.ts'
import { decodeJson } from '../../../../follow/follow.ts'
import { apiRequest, replyOf, type ApiHandler, type ApiReply } from '../../../../ports/request.ts'
import type { Tools } from '../../../../ports/tools.ts'
import { parseServiceUri } from '../../names.ts'
import { signPath } from '../paths.ts'
import { leaf, type Leaf } from '../records.ts'
import type { KnownRoots } from './known-roots.ts'

export interface LeafParts extends Tools {
  /** Sends a request to the servers. */
  readonly ask: ApiHandler
  readonly roots: KnownRoots
  readonly wallNowMs: () => number
}

export interface LeafName {
  readonly service: string
  readonly dnsNames: readonly string[]
}

/** Renewals after a rotation are spread over this time. */
export const rotationSpreadMs = 20_000
/** Timers do not run while a machine sleeps, and the wall clock may jump. */
const lookMs = 60_000
const retryDelayMs = exponentialBackoff({ min: 1_000, max: 60_000 })
/** Several applications may share a leaf, and the token of any of them may be deleted. */
const tokensMax = 8

interface Signed {
  readonly leaf: Leaf
  readonly rootId: string
  readonly signingKeyId: string
}

/** One leaf through all its renewals. */
export class RenewedLeaf {
  /** Notified after each attempt to obtain a leaf certificate. */
  readonly changes = new Listeners()
  readonly name: LeafName
  /** The response to the last attempt, if it failed. */
  refusal: ApiReply | undefined
  /** The number of requests that are waiting for this leaf. */
  readers = 0
  askedAtMs = 0
  readonly #parts: LeafParts & { readonly failed: Meter }
  #signed: Signed | undefined
  /** The tokens of callers with write permission on the service, newest first. */
  #tokens: readonly string[] = []
  /** In wall-clock time, like the certificate's dates. */
  #renewAtMs = 0
  /** In monotonic time: when to renew after a root rotation, and the earliest next attempt. */
  #rotateAtMs = Infinity
  #notBeforeMs = 0
  #failures = 0
  /** The number of consecutive leaf certificates that were not valid yet, or were immediately due for renewal. */
  #misdatedOnes = 0
  /** The expiry of the newest leaf certificate, if it had already expired on arrival. */
  #lateEndMs = Infinity
  #signing: Promise<void> | undefined
  #cancelTimer: Stop | undefined
  #isStopped = false

  constructor(name: LeafName, parts: LeafParts & { readonly failed: Meter }) {
    this.name = name
    this.#parts = parts
  }

  get last(): Leaf | undefined {
    return this.#signed?.leaf
  }

  /** Undefined if there is no leaf, or if it has expired and renewal would help. Our own clock may be the wrong one. */
  get usable(): Leaf | undefined {
    return this.isExpired && !this.isLate ? undefined : this.last
  }

  get isExpired(): boolean {
    return (this.last?.validBeforeMs ?? Infinity) <= this.#parts.wallNowMs()
  }

  /** True while leaf certificates are expired on arrival: the signer's clock is behind, or ours is ahead. */
  get isLate(): boolean {
    return this.#lateEndMs <= this.#parts.wallNowMs()
  }

  /** True while the leaf is not valid yet: the clock of its signer was ahead, or ours is behind. */
  get isEarly(): boolean {
    return (this.last?.validAfterMs ?? -Infinity) > this.#parts.wallNowMs()
  }

  /** True if the last attempts failed, and not just because the leader was briefly busy. */
  get isOverdue(): boolean {
    return this.#signed !== undefined && this.#failures >= 3
  }

  /** The caller has checked that the token may write the service. */
  use(token: string): void {
    this.askedAtMs = this.#parts.clock.nowMs()
    const isNew = !this.#tokens.includes(token)
    this.#tokens = [token, ...this.#tokens.filter((other) => other !== token)].slice(0, tokensMax)
    if (isNew && this.refusal?.status === 403) void this.sign()
  }

  /** Requests a new leaf now. Afterwards, `refusal` is set if that failed. */
  sign(): Promise<void> {
    return (this.#signing ??= this.#attempt().finally(() => {
      this.#signing = undefined
      this.plan()
      this.changes.notify()
    }))
  }

  /** Sets the timer for the next renewal. To be called when the roots have changed. */
  plan(): void {
    const { clock, random, roots, wallNowMs } = this.#parts
    this.#cancelTimer?.()
    if (this.#isStopped || !this.#signed || this.#signing) return
    const { rootId, signingKeyId } = this.#signed
    const known = roots.copy?.roots.roots
    const isCurrent =
      !known || known.some((root) => root.active && root.id === rootId && root.signingKeyId === signingKeyId)
    // Nobody accepts a leaf whose root or trust domain is gone, as after a restore.
    const isAccepted =
      known?.some(({ id }) => id === rootId) &&
      parseServiceUri(this.#signed.leaf.serviceUri)?.trustDomain === roots.copy?.roots.trustDomain
    const spreadMs = isAccepted ? rotationSpreadMs : 0
    if (isCurrent) this.#rotateAtMs = Infinity
    else if (this.#rotateAtMs === Infinity || spreadMs === 0)
      this.#rotateAtMs = clock.nowMs() + random.next() * spreadMs
    const renewInMs = this.isEarly || this.isLate ? 0 : this.#renewAtMs - wallNowMs()
    const dueInMs = Math.min(renewInMs, this.#rotateAtMs - clock.nowMs())
    const delayMs = Math.max(dueInMs, this.#notBeforeMs - clock.nowMs())
    if (delayMs <= 0) void this.sign()
    else this.#cancelTimer = clock.after(Math.min(Math.ceil(delayMs), lookMs), () => this.plan())
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer?.()
  }

  async #attempt(): Promise<void> {
    const { privateKey, publicKey } = newKeyPair()
    const PublicKey = publicKey.export({ type: 'spki', format: 'pem' }).toString()
    let reply = await this.#ask({ PublicKey })
    if (codeOf(reply) === 'mesh.needs-proof')
      reply = await this.#ask({ PublicKey, Proof: (await import('../proof.ts')).proofOf(privateKey) })
    if (reply.status !== 200) return this.#fail(reply)
    const json = decodeJson(reply) as { RootID: string; SigningKeyID: string }
    const privateKeyPem = privateKey.export({ type: 'sec1', format: 'pem' }).toString()
    const signed = {
      leaf: { ...leaf.fromJson(json), privateKeyPem },
      rootId: json.RootID,
      signingKeyId: json.SigningKeyID,
    }
    const { roots, log } = this.#parts
    const isKnown = (): boolean =>
      roots.copy?.roots.roots.some((root) => root.active && root.signingKeyId === signed.signingKeyId) ??
      false
    // A client that reads the roots after receiving this leaf must find the leaf's root among them.
    if (!isKnown()) await roots.fetch()
    if (this.isOverdue) log.info('renewed a service certificate', { service: this.name.service })
    this.#take(signed, { isKnown: isKnown() })
  }

  #take(fresh: Signed, { isKnown }: { readonly isKnown: boolean }): void {
    const { clock, random, wallNowMs } = this.#parts
    const held = this.#signed
    this.#lateEndMs = fresh.leaf.validBeforeMs <= wallNowMs() ? fresh.leaf.validBeforeMs : Infinity
    // If our clock is behind, every new leaf is not valid yet, so only keeping the old leaf lets one become valid.
    const isNoBetter =
      held?.signingKeyId === fresh.signingKeyId &&
      held.rootId === fresh.rootId &&
      (this.isEarly ? held.leaf.validAfterMs <= fresh.leaf.validAfterMs : this.isLate && !this.isExpired)
    const signed = isNoBetter ? held : fresh
    const { validAfterMs, validBeforeMs } = signed.leaf
    const lifetimeMs = validBeforeMs - validAfterMs
    this.#signed = signed
    this.#renewAtMs = validAfterMs + lifetimeMs * (0.6 + 0.3 * random.next())
    this.#rotateAtMs = Infinity
    // A wrong clock or outdated roots must not turn into a flood of requests.
    const pauseMs = isKnown ? 0 : Math.max(1_000, Math.min(rotationSpreadMs, lifetimeMs / 10))
    const isMisdated = this.isEarly || this.isLate || this.#renewAtMs <= wallNowMs()
    this.#misdatedOnes = isMisdated ? this.#misdatedOnes + 1 : 0
    const backoffMs = isMisdated ? retryDelayMs(this.#misdatedOnes) * (1 - random.next() / 2) : 0
    this.#notBeforeMs = clock.nowMs() + Math.max(pauseMs, backoffMs)
    this.#failures = 0
    this.refusal = undefined
  }

  async #ask(key: { readonly PublicKey: string; readonly Proof?: string }): Promise<ApiReply> {
    const body = { Service: this.name.service, DNSNames: this.name.dnsNames, ...key }
    let reply = replyOf(failure('access.unresolved'))
    for (const token of this.#tokens) {
      reply = await this.#parts.ask({
        ...apiRequest('POST', signPath, body),
        headers: { 'x-consul-token': token },
      })
      if (reply.status !== 403) break
    }
    return reply
  }

  #fail(reply: ApiReply): void {
    const { clock, random, failed } = this.#parts
    this.refusal = reply
    failed.add(1)
    this.#notBeforeMs = clock.nowMs() + retryDelayMs(++this.#failures) * (1 - random.next() / 2)
  }
}
