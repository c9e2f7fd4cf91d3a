/** Runs the handlers of configured watches. */
import { HttpClient, type OpenResponse } from '../../net/http/client.ts'
import { anyRedirect, type RedirectRule } from '../../net/http/redirects.ts'
import type { WatchUpdate } from '../../watch/plan.ts'
import type { WatchHandler } from '../../config/watches.ts'
import { runProgram } from './program.ts'
import { system } from '../../system/system.ts'

/** The end of a handler's output is logged, up to this size. */
const outputBytesMax = 4_096

interface RunOptions {
  /** Kills the program, or aborts the request. */
  readonly signal?: AbortSignal
  /** Further variables for a program. */
  readonly environment?: Readonly<Record<string, string>>
  /** Default: all are followed, as in Consul. */
  readonly redirects?: RedirectRule
}

/** The handler returned an HTTP error status or a non-zero exit status. */
export class HandlerRefusal extends Error {
  /** Undefined for a program. */
  readonly status: number | undefined
  /** The header `Retry-After`, or empty. */
  readonly retryAfter: string
  /** The end of the response's body. */
  readonly answer: string

  constructor(message: string, response?: OpenResponse, answer = '') {
    super(message)
    this.answer = answer
    this.status = response?.status
    this.retryAfter = response?.headers['retry-after'] ?? ''
  }
}

/** Resolves with the output; rejects with an error message if the handler failed. */
export function runHandler(
  handler: WatchHandler,
  update: WatchUpdate,
  { signal, environment, redirects = anyRedirect }: RunOptions = {},
): Promise<string> {
  if (handler.kind === 'http') return post(handler, update, redirects, signal)
  const args = handler.kind === 'program' ? handler.args : system.programs.shell(handler.line, process.env)
  return new Promise((resolve, reject) => {
    const task = {
      args,
      input: `${update.payload}\n`,
      environment: { ...environment, CONSUL_INDEX: update.index },
    }
    const program = runProgram(task, outputBytesMax, ({ code, problem }) => {
      signal?.removeEventListener('abort', program.kill)
      const output = program.output()
      if (code === 0) return resolve(output)
      const how = code === undefined ? 'it was killed' : `exit status ${code}`
      const text = problem ?? (output === '' ? how : `${how}: ${output}`)
      reject(code === undefined || problem !== undefined ? new Error(text) : new HandlerRefusal(text))
    })
    signal?.addEventListener('abort', program.kill)
  })
}

async function post(
  { url, method, headers: own, timeoutMs, tlsSkipVerify }: Extract<WatchHandler, { kind: 'http' }>,
  { index, payload: body }: WatchUpdate,
  redirects: RedirectRule,
  signal?: AbortSignal,
): Promise<string> {
  const client = new HttpClient({ tls: { rejectUnauthorized: !tlsSkipVerify } })
  const headers = { 'content-type': 'application/json', 'x-consul-index': index, ...own }
  const response = await client.open({ url, method, headers, body, redirects, timeoutMs, signal })
  let output = ''
  for await (const text of response.body.setEncoding('utf8')) output = (output + text).slice(-outputBytesMax)
  const { status } = response
  if (status >= 200 && status < 300) return output
  // Only the origin, because the rest of a webhook's URL is often its secret.
  const refusal = `${new URL(url).origin} returned status ${status}${output ? `: ${output}` : ''}`
  throw new HandlerRefusal(refusal, response, output)
}
