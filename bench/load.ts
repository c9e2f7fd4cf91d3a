/** Generates load with `wrk`, which uses little CPU: it shares two cores with the measured program. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'

export interface Load {
  readonly requests: number
  readonly perSecond: number
  readonly medianMs: number
  readonly p99Ms: number
  /** Responses other than 2xx and 3xx, and broken connections. */
  readonly failed: number
}

export interface LoadRequest {
  readonly url: string
  readonly connections: number
  readonly seconds: number
  /** A wrk script in this folder, for requests other than GET. */
  readonly script?: string
}

/** A fixed number of requests instead of a duration. */
export interface SliceRequest extends Omit<LoadRequest, 'seconds'> {
  readonly requests: number
  /** By earlier slices. The script continues its keys and values from there. */
  readonly sentBefore: number
}

const sliceSecondsMax = 300

export async function loadSlice({
  url,
  connections,
  script,
  requests,
  sentBefore,
}: SliceRequest): Promise<Load> {
  const result = await load(
    { url, connections, seconds: sliceSecondsMax, script: 'slice.lua' },
    {
      SLICE_REQUESTS: String(requests),
      SLICE_CONNECTIONS: String(connections),
      SLICE_SENT_BEFORE: String(sentBefore),
      SLICE_SCRIPT: script && join(import.meta.dirname, script),
    },
  )
  return { ...result, failed: Math.max(result.failed, requests - result.requests) }
}

export async function load(
  { url, connections, seconds, script }: LoadRequest,
  env: NodeJS.ProcessEnv = {},
): Promise<Load> {
  const args = ['-t1', `-c${connections}`, `-d${seconds}s`, '--latency', '--timeout', '10s']
  if (script) args.push('-s', join(import.meta.dirname, script))
  const output = await run('wrk', [...args, url], env)
  const sum = (...patterns: readonly RegExp[]): number =>
    patterns.reduce((total, pattern) => total + Number(pattern.exec(output)?.[1] ?? 0), 0)
  return {
    requests: Number(/(\d+) requests in/.exec(output)?.[1]),
    perSecond: Number(/Requests\/sec: +([\d.]+)/.exec(output)?.[1]),
    medianMs: milliseconds(/50% +([\d.]+)(us|ms|s)/.exec(output)),
    p99Ms: milliseconds(/99% +([\d.]+)(us|ms|s)/.exec(output)),
    failed: sum(
      /Non-2xx or 3xx responses: (\d+)/,
      /connect (\d+)/,
      /read (\d+)/,
      /write (\d+)/,
      /timeout (\d+)/,
    ),
  }
}

function milliseconds(match: RegExpExecArray | null): number {
  const factor = { us: 0.001, ms: 1, s: 1_000 }[match?.[2] ?? ''] ?? Number.NaN
  return Number(match?.[1]) * factor
}

function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  const child = spawn(program, args, {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, ...env },
  })
  let output = ''
  child.stdout.on('data', (chunk) => (output += String(chunk)))
  return new Promise((resolve, reject) => {
    child.on('error', () =>
      reject(new Error(`${program} cannot be started; install it (Debian: apt-get install wrk)`)),
    )
    child.on('close', (code) =>
      code === 0 ? resolve(output) : reject(new Error(`${program} ended with code ${code}`)),
    )
  })
}
