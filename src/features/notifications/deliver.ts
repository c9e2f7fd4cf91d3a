/** Sends one message to the receiver of a watch. */
import { createHmac } from 'node:crypto'
import { runHandler } from '../../agent/programs/watch-handlers.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { isObject } from '../../config/values.ts'
import type { WatchHandler } from '../../config/watches.ts'
import { formats, type Format } from './formats.ts'
import type { Message } from './records.ts'
import type { HealthWatch } from './settings.ts'
import { render } from './template.ts'
import { oneLine, viewOf } from './view.ts'

export interface Attempt {
  readonly datacenter: string
  /** By the wall clock. */
  readonly nowMs: number
  /** The log index that queued the message. */
  readonly index: number
  readonly signal: AbortSignal
}

/** Rejects with a message that contains no secret of the watch. */
export type Deliver = (watch: HealthWatch, message: Message, attempt: Attempt) => Promise<void>

const programTimeoutMs = 60_000
/** A failure stays valid long enough for Alertmanager to keep it through an election or a restart of the cluster. */
const validMsMin = 900_000

export const deliver: Deliver = async (watch, message, { datacenter, nowMs, index, signal }) => {
  const format: Format = formats[watch.format]
  const validUntil = Math.ceil((nowMs + Math.max(validMsMin, 4 * watch.repeatMs)) / 1_000)
  const view = viewOf(message, { datacenter, validUntil })
  const body = watch.template ? render(watch.template, view, format.escape) : JSON.stringify(view)
  const timeoutMs = watch.handler.kind === 'http' ? watch.handler.timeoutMs : programTimeoutMs
  const timeout = AbortSignal.timeout(timeoutMs)
  try {
    const { handler, payload } = signed(watch, body, nowMs)
    const answer = await runHandler(
      handler.kind === 'http'
        ? { ...handler, headers: { ...handler.headers, [idHeader]: [message.id] } }
        : handler,
      { index: String(index), payload },
      { signal: AbortSignal.any([signal, timeout]), environment: { PROCONSUL_MESSAGE_ID: message.id } },
    )
    if (handler.kind === 'http' && format.codeFields) requireSuccess(answer, format.codeFields)
  } catch (error) {
    // A failed connection to a name with several addresses has only a code.
    const { message: text, code = 'failed' } = error as NodeJS.ErrnoException
    const reason = timeout.aborted ? `no answer within ${formatDurationMs(timeoutMs)}` : text || code
    // oxlint-disable-next-line preserve-caught-error -- The cause contains the secret URL.
    throw new Error(oneLine(redact(reason, watch)))
  }
}

const idHeader = 'X-Proconsul-Message-Id'

/** DingTalk takes the signature in the URL, and Feishu in the body. Each attempt needs a new one. */
function signed(
  { handler, format, secret }: HealthWatch,
  payload: string,
  nowMs: number,
): { readonly handler: WatchHandler; readonly payload: string } {
  if (secret === undefined || handler.kind !== 'http') return { handler, payload }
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

function requireSuccess(answer: string, codeFields: readonly string[]): void {
  let json: unknown
  try {
    json = JSON.parse(answer)
  } catch {
    json = undefined
  }
  const code = codeFields
    .map((name) => (isObject(json) ? json[name] : undefined))
    .find((each) => each !== undefined)
  if (code !== 0)
    throw new Error(`the receiver did not accept the message: ${answer || 'its answer is empty'}`)
}

/** Names the receiver. The rest of a webhook's URL, and the arguments of a program, are secrets. */
export function receiverOf(handler: WatchHandler): string {
  if (handler.kind === 'http') return new URL(handler.url).origin
  return handler.kind === 'program' ? (handler.args[0] ?? '') : 'shell'
}

/** Shorter parts of a URL or a header are words such as `api`, and hiding them would garble the message. */
const secretLengthMin = 8

/** Receivers and programs may repeat parts of the request in their answer. */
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
