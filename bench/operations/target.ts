/** Runs steps against one cluster. A step that fails throws, so it never has a time. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { ApiClient } from '../../src/api/client/client.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { BenchAgent } from '../clusters.ts'
import { managementToken } from '../products.ts'
import type { Step } from './rows.ts'

const stepMsMax = 120_000

export interface Place {
  readonly product: string
  /** The number of keys. */
  readonly size: number
  readonly agent: Pick<BenchAgent, 'host' | 'url'>
  /** Runs the commands. */
  readonly program: string
  /** The working directory and the home of commands. */
  readonly folder: string
}

export class Target {
  readonly place: Place
  /** A reply is kept as its bytes. */
  readonly variables = new Map<string, string | Buffer>()
  partner: Target = this
  readonly #api: ApiClient

  constructor(place: Place) {
    this.place = place
    this.#api = new ApiClient({ address: place.agent.url, token: managementToken })
  }

  /** Returns the milliseconds that it took. */
  async run(step: Step): Promise<number> {
    const act = this.#prepare(step)
    const beganMs = performance.now()
    const reply = await (step.markers.includes('until') ? eventually(step.rest, act, 20_000) : act())
    const tookMs = performance.now() - beganMs
    this.variables.set(step.name ?? 'reply', reply)
    return tookMs
  }

  /** Rejects a refused write, which has status 200 too, and a read that has found nothing to work on. */
  async request(
    method: string,
    target: string,
    body: string | Buffer = '',
    mayBeEmpty = false,
  ): Promise<Buffer> {
    const reply = await this.#api.request(method, target, { body, signal: AbortSignal.timeout(stepMsMax) })
    const start = reply.body.toString('utf8', 0, 300).trim()
    const isEmpty = method === 'GET' && !mayBeEmpty && /^(?:|null|\[\]|\{\})$/.test(start)
    if (reply.status !== 200 || start === 'false' || isEmpty)
      throw new Error(`${method} ${target}: ${reply.status} ${start}`)
    return reply.body
  }

  /** Does all that must not be timed. */
  #prepare({ verb, rest, markers }: Step): () => Promise<Buffer> {
    const target = markers.includes('partner') ? this.partner : this
    const words = rest.split(' ')
    if (verb === '$') {
      const args = words.map((word) => this.#fill(word))
      return () => target.#command(args)
    }
    const [path, text] = [this.#fill(words[0] as string), words.slice(1).join(' ')]
    // A snapshot is not text.
    const body = this.variables.get(/^\{(\w+)\}$/.exec(text)?.[1] ?? '') ?? this.#fill(text)
    if (verb === '>') return async () => target.#write(path, Buffer.from(body))
    if (markers.includes('stream')) return () => target.#firstBytes(path)
    return () => target.request(verb, path, body, markers.includes('empty'))
  }

  #fill(text: string): string {
    return text.replaceAll(/\{(\w+)((?:\.\w+)*)\}/g, (whole, name: string, fields: string) => {
      const value = this.variables.get(name)?.toString().trim()
      const path = fields.split('.').slice(1)
      const found = value && fields ? path.reduce((part, key) => part?.[key], JSON.parse(value)) : value
      if (found === undefined) throw new Error(`${whole} has no value`)
      return String(found)
    })
  }

  #write(name: string, content: Buffer): Buffer {
    const file = join(this.place.folder, name)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, content)
    return content
  }

  async #firstBytes(path: string): Promise<Buffer> {
    const { status, body } = await this.#api.open('GET', path, { signal: AbortSignal.timeout(stepMsMax) })
    if (status === 200) for await (const chunk of body) return chunk as Buffer
    throw new Error(`GET ${path}: ${status} ${String(await buffer(body))}`)
  }

  async #command(args: readonly string[]): Promise<Buffer> {
    const { program, folder, agent } = this.place
    const child = spawn(program, args, {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: stepMsMax,
      killSignal: 'SIGKILL',
      env: {
        PATH: process.env['PATH'],
        HOME: folder,
        CONSUL_HTTP_ADDR: agent.url,
        CONSUL_HTTP_TOKEN: managementToken,
      },
    })
    const [output, errors, [code]] = await Promise.all([
      buffer(child.stdout),
      buffer(child.stderr),
      once(child, 'close'),
    ])
    if (code === 0) return output
    throw new Error(
      `${args.join(' ')}: code ${code}, ${`${String(errors)}${String(output)}`.slice(0, 1_000)}`,
    )
  }
}
