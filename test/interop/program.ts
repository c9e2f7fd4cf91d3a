/** Programs that others wrote, and ours beside them, as real processes. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { isAbsolute, join } from 'node:path'
import { ApiClient } from '../../src/api/client/client.ts'
import { proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { preparedQueries, registrations, type Registration } from './catalog.ts'

/** Where it is; a test that needs it fails without it. */
export function need(name: string): string {
  if (isAbsolute(name)) return name
  const file = name === 'proconsul' ? proconsul : findProgram(name)
  if (file === undefined)
    throw new Error(
      `${name} is not on this machine: install it from Debian, or run scripts/get-peers.sh or scripts/get-programs.sh`,
    )
  return file
}

export class Program {
  readonly name: string
  /** Everything it wrote, for the message of a failed test. */
  output = ''
  readonly #child
  readonly ended: Promise<void>
  #running = true

  constructor(name: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    this.name = name
    const env = { ...process.env, ...variables }
    this.#child = spawn(need(name), args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on('data', (chunk) => (this.output += String(chunk)))
    this.ended = new Promise((resolve) => {
      this.#child.on('error', (error) => (this.output += String(error)))
      this.#child.on('close', () => {
        this.#running = false
        resolve()
      })
    })
  }

  /** Resolves once `look` sees something true; fails with what the program wrote if it ends before. */
  async ready(look: () => Promise<unknown>, limitMs?: number): Promise<void> {
    // While it starts, it may answer with something other than JSON.
    const serves = () =>
      look().catch((cause: unknown) => {
        throw cause instanceof SyntaxError ? new Error(String(cause), { cause }) : cause
      })
    await eventually(`${this.name} serves`, async () => !this.#running || (await serves()), limitMs)
    if (!this.#running) throw new Error(`${this.name} ended early:\n${this.output}`)
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name)
  }

  stop(): Promise<void> {
    this.signal('SIGKILL')
    return this.ended
  }
}

/** Runs a program to its end. */
export async function endOf(
  name: string,
  args: readonly string[],
): Promise<{ code: number; output: string }> {
  const child = spawn(need(name), args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
  const code = await new Promise<number>((resolve, reject) => {
    child.on('error', reject)
    child.on('close', resolve)
  })
  return { code, output }
}

/** What a program printed until its end, whatever its exit code. */
export const outputOf = async (name: string, args: readonly string[]): Promise<string> =>
  (await endOf(name, args)).output

/** A folder for the configuration files of a test. */
export class Folder {
  readonly path = mkdtempSync(join(tmpdir(), 'proconsul-interop-'))

  write(name: string, text: string): string {
    const file = join(this.path, name)
    writeFileSync(file, text)
    return file
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true })
  }
}

export interface RegistrySettings {
  readonly product: 'consul' | 'proconsul'
  readonly host: string
  readonly config?: object
  /** Instead of the whole catalog. */
  readonly instances?: readonly Registration[]
}

/** One server in memory, of ours or of Consul, that holds the catalog. */
export async function startRegistry(
  { product, host, config = {}, instances = registrations }: RegistrySettings,
  folder: Folder,
): Promise<Program> {
  const file = folder.write(`${host}.json`, JSON.stringify({ disable_update_check: true, ...config }))
  const args = ['agent', '-dev', `-bind=${host}`, `-client=${host}`, '-node=server-1', `-config-file=${file}`]
  const program = new Program(product, args)
  const api = new ApiClient({ address: `http://${host}:8500` })
  const serves = async (): Promise<boolean> => {
    const { status, body } = await api.request('GET', '/v1/catalog/service/consul')
    return status === 200 && body.toString().includes('server-1')
  }
  try {
    await program.ready(serves)
    const writes = [
      ...instances.map((body) => ['PUT', '/v1/catalog/register', JSON.stringify(body)] as const),
      ...preparedQueries.map((body) => ['POST', '/v1/query', JSON.stringify(body)] as const),
    ]
    for (const [method, path, body] of writes) {
      const reply = await api.request(method, path, { body })
      if (reply.status !== 200) throw new Error(`${product} refuses ${body}: ${reply.body.toString()}`)
    }
  } catch (error) {
    await program.stop()
    throw error
  }
  return program
}
