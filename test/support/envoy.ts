/** Real Envoy, started as users do: with `connect envoy`. */
import { spawn, type ChildProcess } from 'node:child_process'
import { proconsul } from './agent-process.ts'
import { eventually } from './eventually.ts'
import { findProgram } from './find-program.ts'

export interface EnvoyStart {
  /** The host of its agent, which has the usual HTTP port and an open gRPC port. */
  readonly agent: string
  /** `host:port` of the admin port. */
  readonly admin: string
  /** Flags of the command, such as `-sidecar-for=web`. */
  readonly flags: readonly string[]
  /** Options of Envoy itself. */
  readonly options?: readonly string[]
  /** Another program with this command, such as Consul. */
  readonly program?: string
}

export class EnvoyProcess {
  /** Everything that it wrote; show it when a test fails. */
  output = ''
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>
  readonly #child: ChildProcess
  readonly #admin: string
  #hasEnded = false

  /** Starts it, and does not wait. */
  constructor({ agent, admin, flags, options = [], program = proconsul }: EnvoyStart) {
    const binary = findProgram('envoy')
    if (!binary) throw new Error('Envoy is missing; run scripts/get-programs.sh')
    const own = [
      `-http-addr=${agent}:8500`,
      `-admin-bind=${admin}`,
      `-envoy-binary=${binary}`,
      '-ignore-envoy-compatibility',
    ]
    const args = [
      'connect',
      'envoy',
      ...own,
      ...flags,
      '--',
      '--concurrency',
      '1',
      '-l',
      'warning',
      ...options,
    ]
    this.#admin = admin
    this.#child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.on('data', (chunk) => (this.output += String(chunk)))
    this.ended = new Promise((resolve) =>
      this.#child.on('close', (code) => {
        this.#hasEnded = true
        resolve(code)
      }),
    )
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  /** Resolves when it has its configuration and listens. */
  async ready(): Promise<this> {
    await eventually(
      'Envoy is ready',
      async () => this.#hasEnded || (await this.admin('/ready')) === 'LIVE\n',
    )
    if (this.#hasEnded) throw new Error(`Envoy has ended:\n${this.output}`)
    return this
  }

  /** The text of a page of the admin port, such as `/config_dump?include_eds`. */
  async admin(target: string): Promise<string> {
    return (await fetch(`http://${this.#admin}${target}`)).text()
  }

  /** The counters and gauges whose name matches the pattern. */
  async stats(pattern: string): Promise<Record<string, number>> {
    const text = await this.admin(`/stats?filter=${encodeURIComponent(pattern)}`)
    return Object.fromEntries(
      [...text.matchAll(/^(.+): (\d+)$/gm)].map(([, name = '', value]) => [name, Number(value)]),
    )
  }

  /** The names of the counters that show a rejected update. */
  async rejections(): Promise<string[]> {
    const stats = await this.stats('update_rejected|config_fail')
    return Object.keys(stats).filter((name) => stats[name] !== 0)
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.#child.kill(signal)
    return this.ended
  }
}

/** Resolves when Envoy is ready. Kill it after the test. */
export async function startEnvoy(start: EnvoyStart): Promise<EnvoyProcess> {
  const envoy = new EnvoyProcess(start)
  try {
    return await envoy.ready()
  } catch (error) {
    await envoy.kill()
    throw error
  }
}
