/** Why a call to or from a peer has failed. Pure. */
import { ownText } from '../../../base/own-text.ts'
import { printable } from '../../../formats/printable.ts'

/** From the least to the most telling. Of several servers, the one with the most telling failure explains a link. */
export const causes = [
  'unreachable',
  'closed-port',
  'not-leader',
  'ended',
  'unknown-peering',
  'certificate',
  'protocol',
  'limit',
  'taken',
  'denied',
] as const

export type Cause = (typeof causes)[number]

export class PeerError extends Error {
  override readonly name = 'PeerError'
  readonly kind: Cause
  /** What the peer has sent, of which the message has only an excerpt. */
  readonly status: CallStatus | undefined

  constructor(kind: Cause, message: string, status?: CallStatus) {
    super(message)
    this.kind = kind
    this.status = status
  }
}

export const asPeerError = (error: unknown): PeerError =>
  error instanceof PeerError ? error : new PeerError('ended', (error as Error).message)

/** A peer may quote the request in its error, which we show to everybody who may read the peering. */
export function withoutSecret(error: unknown, secret: string): PeerError {
  const hide = (text: string): string => text.replaceAll(secret, '(hidden)')
  const { kind, message, status } = asPeerError(error)
  // The excerpt may end inside the secret, so it is taken again.
  return new PeerError(kind, status ? errorOf({ ...status, text: hide(status.text) }).message : hide(message))
}

/** The status with which the acceptor ends a gRPC call. */
export interface CallStatus {
  readonly code: number
  readonly text: string
}

const codes = { denied: 7, limit: 8, elsewhere: 9, protocol: 12 } as const

export const success: CallStatus = { code: 0, text: '' }

/** After status 9, Consul dials again within milliseconds. After any other, it waits for up to 64 s. */
export function statusOf({ kind, message }: PeerError): CallStatus {
  const isOwnCode = kind === 'denied' || kind === 'limit' || kind === 'protocol'
  return { code: isOwnCode ? codes[kind] : codes.elsewhere, text: message }
}

/** Consul answers an unknown peering with 3, 5 or 10, depending on its release and the call. */
const kindsByCode: Readonly<Record<number, Cause>> = {
  3: 'unknown-peering',
  5: 'unknown-peering',
  10: 'unknown-peering',
  [codes.denied]: 'denied',
  [codes.limit]: 'limit',
  [codes.elsewhere]: 'not-leader',
  [codes.protocol]: 'protocol',
}

export function errorOf(status: CallStatus): PeerError {
  const { code, text } = status
  const message = `the peer says: ${excerpt(text) || `status ${code}`}`
  const isTaken = code === codes.elsewhere && text.startsWith(takenText)
  return new PeerError(isTaken ? 'taken' : (kindsByCode[code] ?? 'ended'), message, status)
}

const takenText = 'a working stream with the same secret comes from'

/** It has status 9, because the holder may be a deposed leader that is about to end its stream. */
export const taken = (holder: string): PeerError => new PeerError('taken', `${takenText} ${holder}`)

/** Consul's own hint names its RPC port, which no peer can dial, so ours is a part of the text. */
export const notLeader = (leaderAddress?: string): PeerError =>
  new PeerError(
    'not-leader',
    `this server is not the leader${leaderAddress ? `, which is at ${leaderAddress}` : ''}`,
  )

export const leaderHintIn = ({ kind, message }: PeerError): string | undefined =>
  kind === 'not-leader' ? /, which is at (\S+)$/.exec(message)?.[1] : undefined

/** Text of a peer, short and harmless enough for logs, alerts and terminals. */
export const excerpt = (text: string, length = 200): string =>
  ownText(printable(text.slice(0, length).toWellFormed()))
