/**
 * Runs commands for `proconsul exec`. The caller writes a task to the key/value store under a session and sends an
 * event with its location. Each agent writes its output and exit code there. Everything is deleted when the session
 * ends.
 */
import type { ChildProcess } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { killGroup } from './program.ts'
import { type ApiHandler, apiRequest } from '../../ports/request.ts'
import { system } from '../../system/system.ts'

interface ExecutionParts {
  readonly api: ApiHandler
  readonly nodeName: string
  readonly clock: Clock
  readonly log: Logger
}

/** These field names, and those below, are Consul's. */
interface Order {
  readonly Prefix: string
  readonly Session: string
}

interface Task {
  readonly Command?: string
  readonly Args?: readonly string[]
  /** In base 64. */
  readonly Script?: string
  /** Nanoseconds without output after which an agent counts as lost. */
  readonly Wait?: number
}

/** Exit code for a program that could not be started. */
const notStarted = 255
const outputBytesMax = 65_536

export async function executeOrder(payload: Buffer, parts: ExecutionParts): Promise<void> {
  const { log } = parts
  try {
    const order = JSON.parse(payload.toString()) as Order
    const keys = new TaskKeys(order, parts)
    const task = await keys.task()
    log.info('running a remote exec command', { session: order.Session, command: task.Command ?? task.Args })
    if (!(await keys.write('ack'))) return
    const exitCode = await run(task, keys, parts).catch((error: Error) => {
      log.warn('could not start a remote exec command', { reason: error.message })
      return notStarted
    })
    await keys.write('exit', String(exitCode))
  } catch (error) {
    log.warn('a remote exec command did not finish', { reason: (error as Error).message })
  }
}

/** The keys of a task and its results. */
class TaskKeys {
  readonly #api: ApiHandler
  readonly #folder: string
  readonly #session: string
  readonly #node: string

  constructor({ Prefix, Session }: Order, { api, nodeName }: ExecutionParts) {
    this.#api = api
    this.#folder = `/v1/kv/${Prefix.split('/').map(encodeURIComponent).join('/')}/${encodeURIComponent(Session)}`
    this.#session = encodeURIComponent(Session)
    this.#node = encodeURIComponent(nodeName)
  }

  async task(): Promise<Task> {
    const { status, body } = await this.#api(apiRequest('GET', `${this.#folder}/job?raw`))
    if (status !== 200) throw new Error(`the task does not exist: ${status} ${body.toString()}`)
    return JSON.parse(body.toString()) as Task
  }

  /** False if the caller no longer waits. */
  async write(name: string, body: string | Buffer = ''): Promise<boolean> {
    const request = apiRequest('PUT', `${this.#folder}/${this.#node}/${name}?acquire=${this.#session}`)
    const reply = await this.#api({ ...request, body: Buffer.from(body) })
    return reply.status === 200 && reply.body.toString() === 'true'
  }
}

/** Resolves with the exit code. */
async function run(task: Task, keys: TaskKeys, { clock }: ExecutionParts): Promise<number> {
  const silenceMs = Math.max(100, (task.Wait ?? 0) / 1e6)
  if (!task.Script) return follow(commandOf(task), { keys, clock, silenceMs })
  const folder = await mkdtemp(join(tmpdir(), 'proconsul-exec-'))
  try {
    system.files.restrictFolder(folder)
    const file = join(folder, system.programs.scriptName)
    await writeFile(file, Buffer.from(task.Script, 'base64'), { mode: 0o700 })
    return await follow(commandOf({ Command: `"${file}"` }), { keys, clock, silenceMs })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

interface Reporting {
  readonly keys: TaskKeys
  readonly clock: Clock
  /** Something is written at least this often, so that the caller does not consider this agent lost. */
  readonly silenceMs: number
}

async function follow(
  [program = '', ...args]: readonly string[],
  { keys, clock, silenceMs }: Reporting,
): Promise<number> {
  const child = system.programs.spawn([program, ...args], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const ended = new Promise<number>((resolve) => {
    child.on('error', () => resolve(notStarted))
    child.on('close', (code) => resolve(code ?? notStarted))
  })
  let number = 0
  const send = async (output: Buffer | string): Promise<void> => {
    const isWanted = await keys.write(`out/${(number++).toString(16).padStart(5, '0')}`, output)
    if (!isWanted) killGroup(child)
  }
  let cancelTimer = (): void => {}
  const beat = (): void => {
    void send('')
    cancelTimer = clock.after(silenceMs, beat)
  }
  cancelTimer = clock.after(silenceMs, beat)
  try {
    for await (const chunk of outputOf(child, ended)) await send(chunk as Buffer)
    return await ended
  } finally {
    cancelTimer()
  }
}

function commandOf({ Command = '', Args }: Task): readonly string[] {
  return Args?.length ? Args : system.programs.shell(Command, process.env)
}

/** Both outputs combined. Output that arrives during a write is sent as one piece. */
function outputOf({ stdout, stderr }: ChildProcess, ended: Promise<number>): PassThrough {
  const output = new PassThrough({ highWaterMark: outputBytesMax })
  stdout?.pipe(output, { end: false })
  stderr?.pipe(output, { end: false })
  void ended.then(() => output.end())
  return output
}
