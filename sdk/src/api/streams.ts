/** Endless responses: lines of text, and server-sent events. */
import type { IncomingMessage } from 'node:http'
import { ApiError, ConnectionError, isServerFault } from '../transport/errors.ts'
import type { Http } from '../transport/http.ts'
import { backoff, pause } from '../transport/pause.ts'
import type { Located } from '../transport/request.ts'
import { parametersOf, type RequestOptions } from './options.ts'
import { isPassing } from './read.ts'

interface StreamOptions extends RequestOptions {
  readonly headers?: Readonly<Record<string, string>>
  /** The stream counts as broken after this time without data. */
  readonly silenceMs?: number
  readonly onOpen?: () => void
}

export async function* linesIn(
  http: Http,
  { method, path, query }: Located,
  { headers, silenceMs, onOpen, ...options }: StreamOptions = {},
): AsyncGenerator<string, void, void> {
  const { signal, token } = options
  const silent = new AbortController()
  const signals = signal ? [signal, silent.signal] : [silent.signal]
  const parameters = parametersOf({ ...options, query: { ...query, ...options.query } })
  const request = { method, path, query: parameters, headers, token }
  const reason = new Error(`no data for ${silenceMs} ms`)
  const watchdog = silenceMs && setTimeout(() => silent.abort(reason), silenceMs)
  const decoder = new TextDecoder()
  let rest = ''
  let response: IncomingMessage | undefined
  try {
    response = await http.open({ ...request, signal: AbortSignal.any(signals) })
    http.endless.add(response)
    onOpen?.()
    for await (const chunk of response) {
      if (watchdog) watchdog.refresh()
      const lines = (rest + decoder.decode(chunk as Buffer, { stream: true })).split('\n')
      rest = lines.pop() ?? ''
      yield* lines
    }
    if (rest !== '') yield rest
  } catch (error) {
    signal?.throwIfAborted()
    if (error instanceof ApiError || error instanceof ConnectionError) throw error
    throw new ConnectionError(http.target.address, silent.signal.aborted ? reason : interrupted(error))
  } finally {
    if (watchdog) clearTimeout(watchdog)
    if (response) http.endless.delete(response)
    response?.destroy()
  }
}

/** Node.js only reports "aborted". An agent also closes a stream when it loses the server that sends it. */
function interrupted(cause: unknown): Error {
  const error = new Error('the stream was interrupted, because the agent or its server went away', { cause })
  return Object.assign(error, { code: (cause as { readonly code?: string }).code })
}

/** Connects again when the agent restarts. Lines in between are lost, which is reported as a problem. */
export async function* endlessLinesIn(
  http: Http,
  place: Located,
  options: RequestOptions = {},
): AsyncGenerator<string, never, void> {
  let wasOpen = false
  let failures = 0
  const onOpen = (): void => {
    wasOpen = true
    failures = 0
  }
  for (;;) {
    try {
      yield* linesIn(http, place, { ...options, onOpen })
      http.problem(new Error(`the agent at ${http.target.address} ended ${place.path}; reconnecting`))
    } catch (error) {
      options.signal?.throwIfAborted()
      if (!wasOpen || !(isPassing(error) || isServerFault(error))) throw error
      http.problem(error)
    }
    await pause(backoff(failures++), options.signal, options.unref)
  }
}

export interface ServerEvent {
  readonly name: string
  readonly data: string
  /** Everything up to here was received, once this event is handled. */
  readonly id: string | undefined
}

/** An event without a name only confirms its `id`. */
export async function* eventsIn(lines: AsyncIterable<string>): AsyncGenerator<ServerEvent, void, void> {
  let event: { name: string; data: string; id?: string } = { name: '', data: '' }
  for await (const line of lines) {
    if (line === '') {
      if (event.name !== '' || event.id !== undefined) yield { id: undefined, ...event }
      event = { name: '', data: '' }
      continue
    }
    const [, field, value = ''] = /^(\w*):? ?(.*)$/s.exec(line) ?? []
    if (field === 'event') event.name = value
    else if (field === 'data') event.data += value
    else if (field === 'id') event.id = value
  }
}
