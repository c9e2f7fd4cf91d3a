/** Keeps an enrolled host's token, gossip keys and servers current. It needs only the host key, so nothing expires. */
import { publishTag, serverOf, shortId } from '../../../agent/membership/tags.ts'
import { exponentialBackoff } from '../../../base/backoff.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import type { Condition } from '../../../domain/condition.ts'
import { failure } from '../../../base/failure.ts'
import { pause } from '../../../base/pause.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { Meeting, PoolMember } from '../../../gossip/index.ts'
import type { Answer, Grant, Granted } from '../exchange.ts'
import type { Invitation } from '../invitation.ts'
import { generationTag, renewQuery, type RenewalParts, type SecuredParts } from '../secured.ts'
import { askAround, type Round } from './applicant.ts'
import type { Identity } from './identity.ts'

interface Parts extends RenewalParts, Pick<SecuredParts, 'config' | 'tools'> {
  readonly identity: Identity
  /** The one in the settings, which may be long used. */
  readonly invitation: Invitation | undefined
  readonly hasJustEnrolled: boolean
}

const renewMs = 600_000
const retryDelayMs = exponentialBackoff({ min: 500, max: 20_000 })
/** All hosts hear of a new gossip key together. Each handshake costs a server a few milliseconds. */
const spreadMsPerMember = 20
const redeemedMax = 20

export class Renewal {
  readonly #parts: Parts
  readonly #running = new Cancellation()
  #resting = new Cancellation()
  /** The last renewal has failed, or something has called for the next. */
  #isDue: boolean
  #refusal: string | undefined
  #lastLogged = ''

  constructor(parts: Parts) {
    this.#parts = parts
    this.#isDue = !parts.hasJustEnrolled
  }

  conditions(): readonly Condition[] {
    const message = `the servers do not accept this host, so it serves only what it has cached: ${this.#refusal}`
    return this.#refusal ? [{ code: 'not-enrolled', message }] : []
  }

  start(): Stop {
    const { pool, belonging, credentials, identity } = this.#parts
    belonging.enrol(() => ({
      cluster: identity.enrolment.cluster,
      addresses: identity.enrolment.gossipAddresses,
    }))
    this.#announce()
    const hurry = (): undefined => {
      this.#isDue = true
      this.#resting.cancel()
    }
    void this.#run()
    return stopAll([
      credentials.onRefused(hurry),
      pool.onQuery(renewQuery, hurry),
      pool.onEvent(({ member }) => serverOf(member) && this.#isNeeded() && this.#resting.cancel()),
      () => this.#running.cancel(),
      () => this.#resting.cancel(),
    ])
  }

  #isNeeded(): boolean {
    const { pool, belonging, identity } = this.#parts
    const isAhead = (server: PoolMember | undefined): boolean =>
      Number(server?.tags[generationTag]) > identity.enrolment.generation
    return (
      this.#isDue || !belonging.hasServers || belonging.alive().some(({ node }) => isAhead(pool.member(node)))
    )
  }

  async #run(): Promise<void> {
    const { pool, identity } = this.#parts
    const { clock, random } = this.#parts.tools
    const wait = (ms: number): Promise<void> => pause(clock, ms * (0.5 + random.next()), this.#running)
    if (!this.#isDue) await wait(retryDelayMs(4))
    for (let inRow = 1; !this.#running.cancelled; inRow++) {
      if (!this.#isNeeded()) {
        inRow = 1
        await pause(clock, renewMs * (0.9 + random.next() / 10), (this.#resting = new Cancellation()))
      }
      await pause(clock, random.next() * spreadMsPerMember * pool.size(), this.#running)
      if (this.#running.cancelled) return
      const before = identity.enrolment
      this.#isDue = false
      if (!(await this.#renew())) this.#isDue = true
      await this.#followInvitation()
      if (identity.enrolment !== before) inRow = 1
      await wait(retryDelayMs(inRow))
    }
  }

  /** Resolves with false if it has to be repeated. */
  async #renew(): Promise<boolean> {
    const { config, identity, belonging } = this.#parts
    const { cluster, servers, invitedAt, generation } = identity.enrolment
    const { answers, failures } = await this.#ask({
      servers: [
        belonging.alive().map(({ address }) => address),
        belonging.adopters,
        servers,
        this.#invitation?.servers ?? [],
        invitedAt,
      ],
      joining: config,
      isFinal: (answer) => clusterIn(answer) === cluster,
    })
    if (this.#running.cancelled) return true
    const own = answers.find((answer) => clusterIn(answer) === cluster)
    if (own) belonging.noteReply(cluster)
    if (own?.kind === 'removed') return this.#end(own.reason)
    if (own?.kind === 'granted') {
      if (!own.isStale || own.grant.generation > generation) await this.#take(own.grant)
      return true
    }
    const offers = own ? [] : answers.filter((answer) => answer.kind === 'granted')
    const move = belonging.weigh(offers.map(meetingOf))
    const offer = offers.find(({ grant }) => grant.cluster === move?.sighting.cluster)
    if (offer) await this.#take(offer.grant, move?.why)
    else this.#report(answers, failures)
    return offer !== undefined
  }

  /** An invitation to another cluster that this host has never redeemed is an operator's order to move. */
  async #followInvitation(): Promise<void> {
    const { cluster, redeemed } = this.#parts.identity.enrolment
    const invitation = this.#invitation
    if (!invitation || invitation.cluster === cluster || redeemed.includes(invitation.id)) return
    const isInvited = (answer: Answer): answer is Granted =>
      answer.kind === 'granted' && answer.grant.cluster === invitation.cluster
    const { answers, failures } = await this.#ask({
      servers: [invitation.servers],
      joining: undefined,
      isFinal: isInvited,
    })
    const offer = answers.find(isInvited)
    if (offer && !this.#running.cancelled) return this.#take(offer.grant, 'has invited this host')
    const reason =
      answers.flatMap((answer) => ('reason' in answer ? answer.reason : []))[0] ?? failures.join('; ')
    this.#parts.tools.log.warn(
      'this host stays in its cluster, because that of its new invitation has not accepted it',
      { reason },
    )
  }

  /** Undefined if it is from another cluster key or datacenter, whose servers must learn nothing of this host. */
  get #invitation(): Invitation | undefined {
    const { invitation, identity } = this.#parts
    return invitation && fits(invitation, identity.enrolment) ? invitation : undefined
  }

  #ask(round: Pick<Round, 'servers' | 'joining' | 'isFinal'>): ReturnType<typeof askAround> {
    const { identity, tools } = this.#parts
    const { name, nodeId, voucher, datacenter, domain } = identity.enrolment
    const invitation = this.#invitation
    const spare = invitation && { id: invitation.id, secret: invitation.secret }
    return askAround({
      ...round,
      place: { datacenter, domain },
      tls: identity.current,
      application: { name, nodeId, voucher },
      spare,
      random: tools.random,
    })
  }

  async #take(grant: Grant, why = ''): Promise<void> {
    const { identity, belonging, joiner, invitation } = this.#parts
    const { redeemed, invitedAt } = identity.enrolment
    const seen =
      invitation?.cluster === grant.cluster && !redeemed.includes(invitation.id) ? invitation : undefined
    const invited = seen
      ? { redeemed: [seen.id, ...redeemed].slice(0, redeemedMax), invitedAt: seen.servers }
      : { redeemed, invitedAt }
    this.#refusal = undefined
    this.#lastLogged = ''
    // The former cluster can only read a farewell with the former gossip key.
    await identity.change({ ...grant, ...invited }, () => belonging.followEnrolment(why))
    if (this.#running.cancelled) return
    this.#announce()
    if (!belonging.hasServers) await joiner.joinOnce()
  }

  #announce(): void {
    publishTag(this.#parts.pool, generationTag, String(this.#parts.identity.enrolment.generation))
  }

  #report(answers: readonly Answer[], failures: readonly string[]): void {
    const declined = answers.filter((answer) => answer.kind !== 'granted')
    const refusal = declined.find(({ kind }) => kind !== 'later')
    if (answers.length > 0) this.#refusal = refusal?.reason
    const reason = (refusal ?? declined[0])?.reason ?? failures.join('; ')
    if (reason && reason !== this.#lastLogged)
      this.#parts.tools.log.warn("could not renew this host's enrolment; retrying", { reason })
    this.#lastLogged = reason
  }

  async #end(reason: string): Promise<true> {
    const { identity, pool, onFatal, tools } = this.#parts
    this.#running.cancel()
    pool.sayFarewell()
    await identity
      .erase()
      .catch(({ message }: Error) =>
        tools.log.error("could not erase this host's secrets", { error: message }),
      )
    onFatal(failure('agent.cannot-start', { reason: `${reason}; to enrol again, it needs a new invitation` }))
    return true
  }
}

export const fits = ({ authority, datacenter }: Invitation, own: Identity['enrolment']): boolean =>
  datacenter === own.datacenter && own.authorities.includes(authority)

const clusterIn = (answer: Answer): string | undefined =>
  answer.kind === 'granted' ? answer.grant.cluster : answer.cluster

const meetingOf = ({ grant, members, nowMs }: Granted): Meeting => ({
  mark: shortId(grant.cluster),
  members,
  nowMs,
  from: { host: '', port: 0 },
  isAnswer: true,
  isJoin: true,
  isNamed: true,
})
