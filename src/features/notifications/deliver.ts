/** Sends one message to the receiver of a watch. */
import { createHmac } from 'node:crypto'
import { HandlerRefusal, runHandler } from '../../agent/programs/watch-handlers.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { sameMethod } from '../../net/http/redirects.ts'
import type { WatchHandler } from '../../config/watches.ts'
import { formats, isRefusal, type Format } from './formats.ts'
import type { Outgoing } from './records.ts'
import type { HealthWatch } from './settings.ts'
import { render } from './template.ts'
import { oneLine } from './text.ts'
import { viewOf } from './view.ts'

export interface Attempt {
  readonly datacenter: string
  /** The current wall-clock time. */
  readonly nowMs: number
  /** The log index that queued the message. */
  readonly index: number
  /** Whether to send the message without check output. */
  readonly isShort: boolean
  readonly signal: AbortSignal
}

/** Resolves with the receiver's response, or rejects with an `Undelivered`. Neither contains any of the watch's secrets. */
export type Deliver = (watch: HealthWatch, message: Outgoing, attempt: Attempt) => Promise<string>

export class Undelivered extends Error {
  /** The receiver is reachable, and may accept other messages. */
  readonly isRefusal: boolean
  readonly retryAfterMs: number

  constructor(reason: string, { isRefusal = false, retryAfterMs = 0 } = {}) {
    super(reason)
    this.isRefusal = isRefusal
    this.retryAfterMs = retryAfterMs
  }
}

const programTimeoutMs = 60_000
/** A failure stays valid long enough for Alertmanager to keep it through an election or a restart of the cluster. */
const validMsMin = 900_000
const retryAfterMsMax = 3_600_000

export function bodyOf(
  watch: HealthWatch,
  message: Outgoing,
  { datacenter, nowMs, isShort }: Pick<Attempt, 'datacenter' | 'nowMs' | 'isShort'>,
): string {
  const { escape }: Format = formats[watch.format]
  const validUntil = Math.ceil((nowMs + Math.max(validMsMin, 4 * watch.repeatMs)) / 1_000)
  const room = {
    bytesMax: watch.textBytesMax,
    bytesOf: (text: string): number => Buffer.byteLength(escape(text)),
  }
  const isForTemplate = watch.template !== undefined
  const view = viewOf(message, { datacenter, validUntil, uiUrl: watch.uiUrl, room, isShort, isForTemplate })
  return watch.template ? render(watch.template, view, escape) : JSON.stringify(view)
}

export const deliver: Deliver = async (watch, message, attempt) => {
  const { nowMs, index, signal } = attempt
  const { errorIn }: Format = formats[watch.format]
  const timeoutMs = watch.handler.kind === 'http' ? watch.handler.timeoutMs : programTimeoutMs
  const timeout = AbortSignal.timeout(timeoutMs)
  const shown = (text: string): string => oneLine(redact(text, watch))
  let answer: string
  try {
    const { handler, payload } = signed(watch, bodyOf(watch, message, attempt), nowMs)
    answer = await runHandler(
      handler.kind === 'http'
        ? { ...handler, headers: { ...handler.headers, [idHeader]: [message.id] } }
        : handler,
      { index: String(index), payload },
      {
        signal: AbortSignal.any([signal, timeout]),
        environment: { PROCONSUL_MESSAGE_ID: message.id },
        redirects: sameMethod,
      },
    )
  } catch (error) {
    // A failed connection to a hostname with several addresses has an error code but no message.
    const { message: text, code = 'failed' } = error as NodeJS.ErrnoException
    const reason = shown(timeout.aborted ? `no response within ${formatDurationMs(timeoutMs)}` : text || code)
    throw new Undelivered(reason, verdictOn(error, nowMs, errorIn))
  }
  const problem = watch.handler.kind === 'http' ? errorIn?.(answer) : undefined
  if (!problem) return shown(answer)
  const reason = shown(`the receiver did not accept the message: ${answer || 'its response is empty'}`)
  throw new Undelivered(reason, { isRefusal: problem === 'refused' })
}

function verdictOn(
  error: unknown,
  nowMs: number,
  errorIn: Format['errorIn'],
): Partial<Pick<Undelivered, 'isRefusal' | 'retryAfterMs'>> {
  // A template that yields invalid JSON for this message may still work for the next.
  if (error instanceof SyntaxError) return { isRefusal: true }
  // Firewalls and some servers reset the connection instead of responding to a message that they reject.
  if (!(error instanceof HandlerRefusal))
    return { isRefusal: ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '') }
  const { status, retryAfter, answer } = error
  const delayMs = /^\d+(\.\d+)?$/.test(retryAfter)
    ? Number(retryAfter) * 1_000
    : Date.parse(retryAfter) - nowMs
  if (delayMs > 0) return { retryAfterMs: Math.min(delayMs, retryAfterMsMax) }
  return { isRefusal: status === undefined || (isRefusal(status) && errorIn?.(answer) !== 'busy') }
}

const idHeader = 'X-Proconsul-Message-Id'

/** DingTalk expects a fresh signature for each attempt in the URL, and Feishu in the body. PagerDuty takes the key itself. */
function signed(
  { handler, format, secret }: HealthWatch,
  payload: string,
  nowMs: number,
): { readonly handler: WatchHandler; readonly payload: string } {
  if (secret === undefined || handler.kind !== 'http') return { handler, payload }
  if (format === 'pagerduty')
    return { handler, payload: JSON.stringify({ routing_key: secret, ...(JSON.parse(payload) as object) }) }
  if (format === 'feishu') {
    const timestamp = String(Math.floor(nowMs / 1_000))
    const sign = createHmac('sha256', `${timestamp}\n${secret}`).digest('base64')
    return { handler, payload: JSON.stringify({ ...(JSON.parse(payload) as object), timestamp, sign }) }
  }
  const url = new URL(handler.url)
  const timestamp = String(Math.floor(nowMs))
  url.searchParams.set('timestamp', timestamp)
  url.searchParams.set(
    'sign',
    createHmac('sha256', secret).update(`${timestamp}\n${secret}`).digest('base64'),
  )
  return { handler: { ...handler, url: url.href }, payload }
}

/** Names the receiver. The rest of a webhook's URL, and the arguments of a program, are secrets. */
export function receiverOf(handler: WatchHandler): string {
  if (handler.kind === 'http') return new URL(handler.url).origin
  return handler.kind === 'program' ? (handler.args[0] ?? '') : 'shell'
}

/** Shorter parts of a URL or a header are words such as `api`, and hiding them would garble the message. */
const secretLengthMin = 8

/** Receivers and programs may repeat parts of the request in their response. */
function redact(text: string, { handler, secret }: HealthWatch): string {
  const withoutPaths = text.replaceAll(/(https?:\/\/)(?:[^\s/]*@)?([^\s/?#]+)\S*/gi, '$1$2')
  const parts = secretsOf(handler).filter((part) => part.length >= secretLengthMin)
  return [...parts, ...(secret === undefined ? [] : [secret])]
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, part) => rest.replaceAll(part, '***'), withoutPaths)
}

function secretsOf(handler: WatchHandler): readonly string[] {
  if (handler.kind !== 'http') return handler.kind === 'program' ? handler.args.slice(1) : []
  const { password, pathname, search, searchParams } = new URL(handler.url)
  const headerWords = Object.values(handler.headers).flatMap((values) =>
    values.flatMap((each) => each.split(' ')),
  )
  return [
    password,
    ...pathname.split('/'),
    ...search.split(/[?&=]/),
    ...searchParams.values(),
    ...headerWords,
  ]
}
