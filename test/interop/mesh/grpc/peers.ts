/**
 * Programs with gRPC's libraries. Each reads lines `TARGET METHOD COUNT`, makes that many calls, and prints a line with
 * the answers, which are the names of servers, or else the numbers of the statuses.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { Server, ServerCredentials, status, type sendUnaryData } from '@grpc/grpc-js'
import { exclusively } from '../../../support/port-lock.ts'
import { endOf, need } from '../../program.ts'

const here = import.meta.dirname
const built = join(here, 'target')

const commands = {
  node: [process.execPath, join(here, 'peer.mjs')],
  python: ['python3', join(here, 'peer.py')],
  go: [join(built, 'peer')],
  java: ['java', '-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', join(built, 'lib/*'), join(here, 'Peer.java')],
} as const

export type Language = keyof typeof commands

export const allLanguages = Object.keys(commands) as readonly Language[]

/** Go and Java take minutes to download and compile, so they run only with `GRPC_LANGUAGES=node,python,go,java`. */
export const languages: readonly Language[] = (process.env['GRPC_LANGUAGES'] ?? 'node,python')
  .split(',')
  .map((name) => {
    if (Object.hasOwn(commands, name)) return name as Language
    throw new Error(`GRPC_LANGUAGES: ${name} is none of ${Object.keys(commands).join(', ')}`)
  })

export async function buildPeers(): Promise<void> {
  const build = async (program: string, ...args: string[]): Promise<void> => {
    const { code, output } = await endOf(program, args)
    if (code !== 0) throw new Error(`${program} cannot build its peer:\n${output}`)
  }
  if (languages.includes('go')) await build('go', 'build', '-C', here, '-o', join(built, 'peer'), '.')
  if (languages.includes('java'))
    await exclusively('the repository of Maven', () =>
      build(
        'mvn',
        '--quiet',
        '--batch-mode',
        `--file=${here}`,
        'dependency:copy-dependencies',
        `-DoutputDirectory=${built}/lib`,
      ),
    )
}

export class Peer {
  readonly language: Language
  /** The end of what it wrote to stderr. */
  output = ''
  readonly #child
  readonly #lines: AsyncIterator<string>
  readonly #ended: Promise<unknown>

  /** With an address, it also serves there, and answers with its language. */
  constructor(language: Language, bootstrapFile: string, address?: string) {
    const [program, ...args] = commands[language]
    const env = {
      ...process.env,
      GRPC_XDS_BOOTSTRAP: bootstrapFile,
      GRPC_XDS_EXPERIMENTAL_RBAC: language === 'node' ? 'true' : undefined,
      PYTHONPATH: [process.env['PYTHONPATH'] ?? [], join(here, '../../../../.peers/grpcio')]
        .flat()
        .join(delimiter),
    }
    this.language = language
    this.#child = spawn(need(program), address ? [...args, address] : args, { env })
    this.#child.stderr.on('data', (chunk) => (this.output = (this.output + String(chunk)).slice(-1_500)))
    this.#child.stdin.on('error', () => {})
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    this.#ended = once(this.#child, 'close')
  }

  /** How often each answer came. A failed call counts under the name of its status. */
  async call(name: string, count: number, method = 'Name'): Promise<Record<string, number>> {
    this.#child.stdin.write(`xds:///${name} /shop.Shop/${method} ${count}\n`)
    const line = await this.#lines.next()
    if (line.done) throw new Error(`the peer in ${this.language} has ended:\n${this.output}`)
    const answers = line.value
      .trim()
      .split(' ')
      .map((answer) => status[Number(answer)] ?? answer)
    return Object.fromEntries([...Map.groupBy(answers, String)].map(([answer, all]) => [answer, all.length]))
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#ended
  }
}

/** A server without xDS and TLS, which answers with its name. */
export async function startBackend(name: string, host: string): Promise<{ server: Server; port: number }> {
  const server = new Server()
  const same = (bytes: Buffer): Buffer => bytes
  const answer = (_: unknown, reply: sendUnaryData<Buffer>): void =>
    reply(null, Buffer.concat([Buffer.of(0x0a, name.length), Buffer.from(name)]))
  for (const method of ['Name', 'Admin']) server.register(`/shop.Shop/${method}`, answer, same, same, 'unary')
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync(`${host}:0`, ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  )
  return { server, port }
}
