/** A command line without a process: everything a command does to the outside is kept. */
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { runCommandLine } from '../../src/cli/run.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'

export interface Outcome {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export async function runWith(
  argv: readonly string[],
  changes: Partial<CliEnvironment> = {},
): Promise<Outcome> {
  const printed: Buffer[] = []
  let stderr = ''
  const world: CliEnvironment = {
    program: 'proconsul',
    environment: {},
    print: (data) => void printed.push(Buffer.from(data as Uint8Array)),
    printError: (line) => void (stderr += `${line}\n`),
    readInput: async () => Buffer.from('from stdin'),
    readLines: () => {},
    color: false,
    startAgent: () => Promise.reject(new Error('no agent in this test')),
    recovery: {
      read: () => Promise.reject(new Error('no data directories in this test')),
      write: () => Promise.reject(new Error('no data directories in this test')),
    },
    startProgram: () => {
      throw new Error('no programs in this test')
    },
    nextStop: () => new Promise(() => {}),
    onStop: () => {},
    onSignal: () => {},
    ...changes,
  }
  const code = await runCommandLine(argv, world)
  return { code, stdout: Buffer.concat(printed).toString(), stderr }
}

/** An agent that knows its answers by heart: `GET /path?query` to a status and JSON, or plain text. */
export type Answers = Readonly<Record<string, readonly [status: number, body: unknown]>>

export class RecordedAgent {
  /** Method, path and query, then the body if there was one. */
  readonly asked: string[] = []
  readonly #server: Server

  constructor(answers: Answers, headers: Readonly<Record<string, string>> = {}) {
    this.#server = createServer((request, response) => {
      const chunks: Buffer[] = []
      request.on('data', (chunk: Buffer) => chunks.push(chunk))
      request.on('end', () => {
        const question = `${request.method} ${request.url}`
        const token = request.headers['x-consul-token']
        this.asked.push([question, Buffer.concat(chunks).toString(), token ?? ''].filter(Boolean).join(' '))
        const [status, body] = answers[question] ?? [500, `not recorded: ${question}`]
        if (status === 301) response.setHeader('Location', String(body))
        response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body))
      })
    })
  }

  async start(): Promise<void> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.15.1', resolve))
  }

  get address(): string {
    return `127.0.15.1:${(this.#server.address() as AddressInfo).port}`
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }
}
