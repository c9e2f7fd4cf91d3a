import { createWriteStream } from 'node:fs'
import { appendFile, mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { locate } from '../../../sdk/src/transport/request.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { exactText } from '../../formats/exact-json.ts'
import type { AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { packFolder } from '../pack-folder.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

/** Data that does not change during the capture, by the name of its file. */
const facts: Readonly<Record<string, Fact>> = {
  agent: 'GET /v1/agent/self',
  host: 'GET /v1/agent/host',
  members: 'GET /v1/agent/members',
}
type Fact = `GET /v1/agent/${'self' | 'host' | 'members' | 'metrics'}`
const everything = [...Object.keys(facts), 'metrics', 'logs']

export const debug = agentCommand({
  purpose: 'Records metrics, the log and other diagnostics of an agent for a while.',
  usage: '[flags]',
  examples: [
    ['Record five minutes', ''],
    [
      'Record only metrics and the log, for 30 seconds',
      '-duration=30s -interval=10s -capture=metrics -capture=logs',
    ],
  ],
  flags: {
    duration: {
      kind: 'duration',
      value: 'TIME',
      help: 'How long to record; Ctrl-C stops it earlier (default 5m)',
    },
    interval: { kind: 'duration', value: 'TIME', help: 'How often to read the metrics (default 30s)' },
    output: {
      kind: 'text',
      value: 'PATH',
      help: 'Name of the archive, without .tar.gz (default: a name with the time)',
    },
    archive: { kind: 'boolean', help: 'Write a .tar.gz archive instead of a directory (default true)' },
    capture: { kind: 'list', value: 'WHAT', help: 'agent, host, members, metrics or logs; can be repeated' },
  },
  errorPrefix: 'Error querying target agent',
  async run({ flags, api, cli }) {
    const { duration: durationMs = 300_000, interval: intervalMs = 30_000, archive = true } = flags
    if (durationMs <= 0 || intervalMs <= 0) throw invalid('duration and interval must be longer than 0s')
    const captured = captureOf(flags.capture)
    const { Config } = await api.call('GET /v1/agent/self')
    const folder = flags.output || `proconsul-debug-${new Date().toISOString().replace(/[:.]/g, '-')}`
    const index = {
      Version: 1,
      AgentVersion: Config.Version,
      Interval: formatDurationMs(intervalMs),
      Duration: formatDurationMs(durationMs),
      Targets: captured,
    }
    cli.print(
      '==> Starting debugger and capturing static information...\n' +
        `      Interval: ${formatDurationMs(intervalMs)}\n` +
        `      Duration: ${formatDurationMs(durationMs)}; stop earlier with Ctrl-C\n` +
        `        Output: ${folder}${archive ? '.tar.gz' : ''}\n`,
    )
    await makeFolder(folder)
    await writeFile(join(folder, 'index.json'), JSON.stringify(index, null, 2))
    await new Capture(api, cli, folder).run(captured, { durationMs, intervalMs })
    if (archive) {
      await packFolder(folder, `${folder}.tar.gz`)
      await rm(folder, { recursive: true })
    }
    cli.print(`Saved debug ${archive ? `archive: ${folder}.tar.gz` : `files: ${folder}`}\n`)
  },
})

/** The directory must be new, because it is archived and then removed with all its files. */
async function makeFolder(folder: string): Promise<void> {
  try {
    await mkdir(dirname(folder), { recursive: true })
    await mkdir(folder)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw invalid(code === 'EEXIST' ? `output directory already exists: ${folder}` : message)
  }
}

/** `cluster` is the older name of `members`. Go programs have profiles; this one has none. */
function captureOf(wanted: readonly string[] = everything): string[] {
  const names = wanted.map((name) => (name === 'cluster' ? 'members' : name))
  for (const name of names) {
    if (name === 'pprof') throw invalid('pprof cannot be captured: this agent is not a Go program')
    if (!everything.includes(name)) throw invalid(`target not found: ${name}`)
  }
  return [...new Set(names)]
}

function invalid(why: string): CliError {
  return new CliError(`==> Capture validation failed: ${why}`)
}

interface Span {
  readonly durationMs: number
  readonly intervalMs: number
}

class Capture {
  readonly #api: AgentApi
  readonly #cli: CliEnvironment
  readonly #folder: string

  constructor(api: AgentApi, cli: CliEnvironment, folder: string) {
    this.#api = api
    this.#cli = cli
    this.#folder = folder
  }

  async run(wanted: readonly string[], { durationMs, intervalMs }: Span): Promise<void> {
    for (const name of wanted) if (facts[name]) await this.#note(`${name}.json`, facts[name])
    const over = new AbortController()
    const interrupted = this.#cli.nextStop().then(() => over.abort())
    const ended = Promise.race([wait(durationMs, undefined, { signal: over.signal }), interrupted])
    const endLog = wanted.includes('logs') ? await this.#followLog() : undefined
    const measuring = wanted.includes('metrics') ? this.#measure(intervalMs, over.signal) : undefined
    await ended.catch(() => {})
    over.abort()
    await measuring
    await endLog?.()
    if (wanted.includes('agent')) await this.#noteNamespaces()
  }

  /** This needs a server, which may be just what the agent lacks, and so comes last. */
  async #noteNamespaces(): Promise<void> {
    const all = await this.#api
      .call('GET /v1/internal/ui/namespaces', { query: { stale: true } })
      .catch(() => [])
    if (Array.isArray(all) && all.some(({ Name }) => Name !== defaultNamespace))
      await writeFile(join(this.#folder, 'namespaces.json'), `${exactText(all)}\n`)
  }

  async #note(file: string, route: Fact): Promise<void> {
    await appendFile(join(this.#folder, file), `${exactText(await this.#api.call(route))}\n`)
  }

  /**
   * Writes one line of JSON per interval. Continues while the agent does not respond: it may come back, and the data so far is what
   * matters.
   */
  async #measure(intervalMs: number, over: AbortSignal): Promise<void> {
    for (let count = 1; !over.aborted; count++) {
      try {
        await this.#note('metrics.json', 'GET /v1/agent/metrics')
        this.#cli.print(`==> Capture successful ${new Date().toISOString()} (${count})\n`)
      } catch (error) {
        if (!(error instanceof CliError)) throw error
        this.#cli.printError(error.message)
      }
      await wait(intervalMs, undefined, { signal: over }).catch(() => {})
    }
  }

  /** Resolves with a function that stops following the log. */
  async #followLog(): Promise<() => Promise<void>> {
    const query = { loglevel: 'debug' } as const
    const { body } = await this.#api.transfer(locate('GET /v1/agent/monitor', { query }))
    const file = createWriteStream(join(this.#folder, 'consul.log'))
    const written = new Promise<void>((resolve, reject) => file.on('finish', resolve).on('error', reject))
    body.on('error', () => file.end()).pipe(file)
    return () => {
      body.destroy()
      file.end()
      return written
    }
  }
}
