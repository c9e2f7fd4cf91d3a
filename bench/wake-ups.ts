/** Thousands of blocking queries for the same service. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiClient } from '../src/api/client/client.ts'
import { eventually } from '../test/support/eventually.ts'
import type { BenchAgent } from './clusters.ts'

const lastChunk = Buffer.from('0\r\n\r\n')

/** A connection that repeats a blocking query for one service, with minimal overhead. */
export class Watcher {
  readonly #socket: Socket
  readonly #head: string
  /**
   * Remaining bytes of the response; undefined before its headers, `Infinity` if only the end of the connection marks
   * its end.
   */
  #missing: number | undefined
  #answered = (): void => {}

  constructor({ host }: BenchAgent, port: number, token: string | undefined) {
    this.#head = `HTTP/1.1\r\nHost: x\r\n${token === undefined ? '' : `X-Consul-Token: ${token}\r\n`}\r\n`
    this.#socket = connect(port, host).on('data', (chunk: Buffer) => this.#take(chunk))
  }

  ready(): Promise<unknown> {
    return once(this.#socket, 'connect')
  }

  /** Resolves when the response is complete. */
  ask(index: number): Promise<void> {
    this.#missing = undefined
    this.#socket.write(`GET /v1/health/service/watched?index=${index}&wait=10m ${this.#head}`)
    return new Promise((resolve) => (this.#answered = resolve))
  }

  close(): void {
    this.#socket.destroy()
  }

  #take(chunk: Buffer): void {
    if (this.#missing === undefined) {
      const head = chunk.indexOf('\r\n\r\n') + 4
      const length = /content-length: (\d+)/i.exec(chunk.toString('latin1', 0, head))?.[1]
      this.#missing = length === undefined ? Infinity : Number(length) + head
    }
    this.#missing -= chunk.length
    if (this.#missing <= 0 || (this.#missing === Infinity && chunk.subarray(-5).equals(lastChunk))) {
      this.#answered()
    }
  }
}

export async function register(api: ApiClient, service: string, { node = 0, port = 80 }): Promise<void> {
  const body = {
    Node: `node-${node}`,
    Address: `10.0.0.${node + 1}`,
    Service: { ID: service, Service: service, Port: port, Tags: ['v1', 'production'] },
    Check: { Name: 'alive', Status: 'passing', ServiceID: service },
  }
  await registerPatiently(api, body)
}

/** Tries again, so that an election does not end the benchmark. */
export async function registerPatiently(api: ApiClient, json: object): Promise<void> {
  const register = async (): Promise<true> => {
    const { status, body } = await api.request('PUT', '/v1/catalog/register', { body: JSON.stringify(json) })
    if (status !== 200) throw new Error(body.toString())
    return true
  }
  await eventually('a registration is accepted', register, 30_000)
}

export async function indexOf(api: ApiClient, service: string): Promise<number> {
  return Number((await api.request('GET', `/v1/health/service/${service}`)).headers['x-consul-index'])
}

interface Waiting {
  readonly watchers: number
  readonly rounds: number
  /** Used in turn. */
  readonly tokens?: readonly string[]
}

/** Milliseconds from the change until the last query has its complete answer, in each round. */
export async function wakeUps(
  server: BenchAgent,
  port: number,
  { watchers, rounds, tokens = [] }: Waiting,
): Promise<number[]> {
  const { api } = server
  for (let node = 0; node < 50; node++) await register(api, 'watched', { node })
  const all: Watcher[] = []
  while (all.length < watchers) {
    const some = Array.from(
      { length: 100 },
      (_, at) => new Watcher(server, port, tokens[(all.length + at) % tokens.length]),
    )
    await Promise.all(some.map((watcher) => watcher.ready()))
    all.push(...some)
  }
  const times: number[] = []
  for (let round = 0; round < rounds; round++) {
    const index = await indexOf(api, 'watched')
    const answers = all.map((watcher) => watcher.ask(index))
    // It is not visible from outside when all queries are waiting.
    await sleep(3_000)
    const beganMs = performance.now()
    await register(api, 'watched', { node: round, port: 1_000 + round })
    await Promise.all(answers)
    times.push(performance.now() - beganMs)
  }
  for (const watcher of all) watcher.close()
  return times
}
