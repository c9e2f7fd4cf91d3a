/** Agents as users run them: real processes on loopback addresses, started with the real command. */
import { spawn, type ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { ApiClient } from '../../src/api/client/client.ts'
import { eventually, PermanentError, statusError } from './eventually.ts'
import { testNamespace } from './test-namespace.ts'

/** The command of the clone, which runs the sources. */
export const fromSources = join(import.meta.dirname, '../../bin/proconsul')
/** The bundle that `build-bundle.ts` made for this run, or the program that `PROCONSUL=FILE` names. */
export const proconsul = process.env['PROCONSUL'] ?? fromSources

export interface Outcome {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Runs `proconsul ARGS`, or another program, to its end. */
export function run(
  args: readonly string[],
  environment: Record<string, string> = {},
  program = proconsul,
): Promise<Outcome> {
  const child = spawn(program, args, {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const output = { stdout: '', stderr: '' }
  child.stdout.on('data', (chunk) => (output.stdout += String(chunk)))
  child.stderr.on('data', (chunk) => (output.stderr += String(chunk)))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', (code) => resolve({ code, ...output }))
  })
}

/** All clients of a test have one address, and the longer it polls, the more connections some of them leave open. */
const manyConnections = '-hcl=limits { http_max_conns_per_client = -1 }'

export const agentFlags = (host: string, name: string): string[] => [
  `-bind=${host}`,
  `-client=${host}`,
  `-node=${name}`,
  manyConnections,
]

/** No test needs the authorities of this machine, and reading them takes a tenth of an agent's start. */
const noAuthorities = { SSL_CERT_FILE: '/dev/null', SSL_CERT_DIR: '', NODE_EXTRA_CA_CERTS: '' }

export class AgentProcess {
  readonly host: string
  readonly name: string
  readonly api: ApiClient
  /** Everything it wrote since its first start; shown when a test fails. */
  output = ''
  /** What the next start runs: another release takes over the data directory. */
  program: string = proconsul
  /** Further variables for the next start. */
  environment: Readonly<Record<string, string>> = {}
  readonly #args: readonly string[]
  #child: ChildProcess | undefined
  #exited: Promise<number | null> = Promise.resolve(null)
  #hasCrashed = false

  constructor(host: string, name: string, args: readonly string[]) {
    this.host = host
    this.name = name
    this.#args = args
    this.api = new ApiClient({ address: `http://${host}:8500` })
  }

  /** Resolves when its HTTP API answers. */
  async start(): Promise<void> {
    const args = ['agent', ...agentFlags(this.host, this.name), ...this.#args]
    if (testNamespace) args.push(`-hcl=default_namespace = "${testNamespace}"`)
    const env = { ...process.env, ...noAuthorities, ...this.environment }
    const child = spawn(this.program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child = child
    this.#hasCrashed = false
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (this.output += String(chunk)))
    // Not `exit`, which may come before the last lines that it wrote.
    this.#exited = new Promise((resolve) =>
      child.on('close', (code, signal) => {
        if (signal && !child.killed) this.output += `--- ended by ${signal}, which no test sent\n`
        this.#hasCrashed = code !== 0 && !child.killed
        resolve(code)
      }),
    )
    let ended = false
    const endedEarly = this.#exited.then((code) => {
      ended = true
      throw new Error(`${this.name} ended with code ${code}:\n${this.output}`)
    })
    const answers = eventually(`${this.name} answers`, async () => {
      // 403: it checks what callers may do.
      return ended || [200, 403].includes((await this.api.request('GET', '/v1/agent/self')).status)
    })
    // Once it answers, its end is the business of whoever kills it.
    endedEarly.catch(() => {})
    await Promise.race([answers, endedEarly])
    if (!testNamespace) return
    const entered = eventually(`${this.name} is in ${testNamespace}`, () => ended || this.#enterNamespace())
    // Any other agent may have to wait for servers that the test has yet to start.
    if (args.includes('-dev')) await entered
    else entered.catch(() => {})
  }

  /** Whether nothing is left to do. A test with ACLs must create the namespace itself. */
  async #enterNamespace(): Promise<boolean> {
    const { status, body } = await this.api.request('GET', `/v1/health/node/${this.name}`)
    if (status !== 400) return body.includes('serfHealth')
    const created = await this.api.request('PUT', '/v1/namespace', {
      body: JSON.stringify({ Name: testNamespace }),
    })
    return created.status === 403
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  get dataDir(): string {
    const flag = this.#args.find((arg) => arg.startsWith('-data-dir='))
    return flag?.slice('-data-dir='.length) ?? ''
  }

  /** Resolves with the exit code when the process ends. */
  get ended(): Promise<number | null> {
    return this.#exited
  }

  /** Resolves with the exit code when the process is gone. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.#child?.kill(signal)
    return this.#exited
  }

  /** The parsed answer of a GET; throws unless the status is 200. */
  async get<T>(target: string): Promise<T> {
    return JSON.parse(await this.#send('GET', target)) as T
  }

  /** Throws unless the status is 200; returns the body's text. */
  put(target: string, body: string | object = ''): Promise<string> {
    return this.#send('PUT', target, { body: typeof body === 'string' ? body : JSON.stringify(body) })
  }

  async #send(method: string, target: string, options: { readonly body?: string } = {}): Promise<string> {
    // A refused connection would count as "not yet".
    if (this.#hasCrashed) throw new PermanentError(`${this.name} has crashed:\n${this.output}`)
    const [path = '', query = ''] = target.split('?')
    const { status, body } = await this.api.request(method, path, { query, ...options })
    if (status !== 200)
      throw statusError(status, `${this.name}: ${method} ${target}: ${status} ${body.toString()}`)
    return body.toString()
  }
}
