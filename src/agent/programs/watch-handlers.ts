/** Runs the handlers of configured watches. */
import * as http from 'node:http'
import { proxyOf } from '../../base/net/proxy.ts'
import { trusting } from '../../base/net/trust.ts'
import type { WatchUpdate } from '../../watch/plan.ts'
import type { WatchHandler } from '../../config/watches.ts'
import { runProgram } from './program.ts'
import { agentThrough } from '../../base/net/proxy-agent.ts'
import { system } from '../../base/system/system.ts'
import { requestHttps } from '../../base/tls/https.ts'

/** The end of a handler's output is logged, up to this size. */
const outputBytesMax = 4_096

interface RunOptions {
  /** Kills the program, or ends the request. */
  readonly signal?: AbortSignal
  /** Further variables for a program. */
  readonly environment?: Readonly<Record<string, string>>
}

/** The handler has answered: with an HTTP status that is no success, or with an exit status other than 0. */
export class HandlerRefusal extends Error {
  /** Undefined for a program. */
  readonly status: number | undefined
  /** The header `Retry-After`, or empty. */
  readonly retryAfter: string

  constructor(message: string, response?: http.IncomingMessage) {
    super(message)
    this.status = response?.statusCode
    this.retryAfter = response?.headers['retry-after'] ?? ''
  }
}

/** Resolves with the output; rejects with an error message if the handler failed. */
export function runHandler(
  handler: WatchHandler,
  update: WatchUpdate,
  { signal, environment }: RunOptions = {},
): Promise<string> {
  if (handler.kind === 'http') return post(handler, update, signal)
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

function post(
  handler: Extract<WatchHandler, { kind: 'http' }>,
  update: WatchUpdate,
  signal?: AbortSignal,
): Promise<string> {
  const { url, method, headers, timeoutMs, tlsSkipVerify } = handler
  // Errors name only the origin, because the rest of a webhook's URL is often its secret.
  const target = new URL(url)
  const own = Object.entries(headers).map(([name, values]) => [
    name.toLowerCase(),
    values.length === 1 ? values[0] : [...values],
  ])
  const options = {
    method,
    signal: AbortSignal.timeout(timeoutMs),
    headers: {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(update.payload),
      'x-consul-index': update.index,
      ...(Object.fromEntries(own) as http.OutgoingHttpHeaders),
    },
  }
  return new Promise((resolve, reject) => {
    const receive = (response: http.IncomingMessage): void => {
      const { statusCode = 0 } = response
      let output = ''
      response.on('data', (chunk: Buffer) => (output = (output + String(chunk)).slice(-outputBytesMax)))
      response.on('error', reject)
      response.on('end', () => {
        if (statusCode >= 200 && statusCode < 300) resolve(output)
        else
          reject(
            new HandlerRefusal(
              `${target.origin} returned status ${statusCode}${output ? `: ${output}` : ''}`,
              response,
            ),
          )
      })
    }
    const agent = agentThrough(proxyOf(target, process.env), target.protocol, trusting(undefined))
    const request =
      target.protocol === 'https:'
        ? requestHttps(url, { ...options, agent, rejectUnauthorized: !tlsSkipVerify }, receive)
        : http.request(url, { ...options, agent }, receive)
    const abort = (): void => void request.destroy(new Error('the request was cancelled'))
    signal?.addEventListener('abort', abort)
    request.on('close', () => {
      signal?.removeEventListener('abort', abort)
      agent.destroy()
    })
    request.on('error', reject)
    // A protocol switch causes no other event.
    request.on('upgrade', (_response, socket) => {
      socket.destroy()
      reject(new Error(`${target.origin} returned status 101, which switches to another protocol`))
    })
    request.end(update.payload)
  })
}
