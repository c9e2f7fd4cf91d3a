/** Plays a script on both paths of HTTP/1.1. A Unix domain socket delivers at once, so each run is deterministic. */
import { deepStrictEqual } from 'node:assert'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { defaultRules } from '../../../../src/api/http/http-rules.ts'
import { adoptingListener } from '../../../../src/api/http/listener.ts'
import { memory } from '../../../../src/base/system/memory.ts'
import type { ApiReply, ApiRequest } from '../../../../src/ports/request.ts'
import { routes } from '../../../support/routes.ts'
import { limits, type Action, type Script } from './scripts.ts'

async function* chunks(isBroken: boolean): AsyncGenerator<Buffer> {
  yield Buffer.from('first')
  if (isBroken) throw new Error('broken')
  yield Buffer.from('second')
}

const heldBytes = (): number =>
  memory.heldBy('requests') + memory.heldBy('incoming') + memory.heldBy('answers')
const lateHead = Object.assign(new Error('late'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' })

/** One connection to a listener of its own. */
class Run {
  readonly #client: Socket
  readonly #accepted: Socket
  readonly #listener: ReturnType<typeof adoptingListener>
  readonly #waiting: (() => void)[] = []
  readonly #events: string[] = []
  readonly #heldBefore = heldBytes()
  #received = ''

  constructor(client: Socket, accepted: Socket, isLean: boolean) {
    this.#client = client
      .on('error', () => {})
      .on('data', (bytes) => (this.#received += bytes.toString('latin1')))
    this.#accepted = accepted
    this.#listener = adoptingListener(
      {
        routes,
        handler: (request) => this.#handle(request),
        audit:
          ({ method, path, query, headers }) =>
          (status) =>
            this.#note('audit', method, path, query, headers, status),
      },
      { ...limits, rules: { ...defaultRules, ...limits, blockedPaths: ['/v1/acl'], isLean } },
    )
    this.#listener.adopt(accepted)
  }

  /** What can be observed after each step. */
  async play(script: Script): Promise<unknown[]> {
    const observations: unknown[] = []
    const step = async (each: Script[number]): Promise<void> => {
      if (typeof each === 'string') this.#actions[each]()
      else if (this.#client.writable) this.#client.write(each.send, 'latin1')
      await this.#settle()
      observations.push({ step: each, ...this.#observe() })
    }
    for (const each of [...script, 'read'] as const) await step(each)
    while (this.#waiting.length > 0) await step('release')
    for (const each of ['timeout', 'close'] as const) await step(each)
    this.#accepted.destroy()
    await this.#listener.stop()
    await this.#settle()
    return observations
  }

  readonly #actions: Record<Action, () => unknown> = {
    release: () => this.#waiting.shift()?.(),
    stall: () => this.#client.pause(),
    read: () => this.#client.resume(),
    'late-head': () => this.#accepted.destroyed || this.#accepted.emit('error', lateHead),
    'half-close': () => this.#client.end(),
    close: () => this.#client.destroy(),
    stop: () => this.#listener.stop(),
    timeout: () => {
      const { timeout, destroyed } = this.#accepted
      if (!timeout || destroyed) return
      this.#accepted.emit('timeout')
      if (this.#accepted.destroyed) this.#note('closed after', timeout)
    },
  }

  async #handle({ method, path, query, headers, body, stream, cancellation }: ApiRequest): Promise<ApiReply> {
    const content = stream ? await buffer(stream).catch(() => Buffer.from('aborted')) : body
    this.#note('handle', method, path, query, headers, content.toString('latin1'))
    cancellation.onCancel(() => this.#note('cancel', path))
    const wishes = new URLSearchParams(query)
    if (wishes.has('wait'))
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve)
        cancellation.onCancel(resolve)
      })
    const [, name, value = ''] = /^([\w.-]+):([\wé]+)$/.exec(wishes.get('header') ?? '') ?? []
    return {
      status: Number(/status=([2-5]\d\d)/.exec(query)?.[1] ?? 200),
      headers: { 'X-Consul-Index': '7', ...(name && { [name]: value }) },
      body: wishes.has('size')
        ? Buffer.alloc(Number(/size=(\d{1,6})/.exec(query)?.[1] ?? 0), 'é')
        : Buffer.from(path),
      ...(wishes.has('stream') && { stream: chunks(wishes.get('stream') === 'broken') }),
    }
  }

  #note(...parts: unknown[]): void {
    this.#events.push(JSON.stringify(parts))
  }

  /** Waits until nothing has moved for some turns of the event loop. */
  async #settle(): Promise<void> {
    const stateOf = ({ bytesRead, writableLength, readyState, closed }: Socket) =>
      [bytesRead, writableLength, readyState, closed].join()
    for (let [quiet, last] = [0, '']; quiet < 3;) {
      await nextTurn()
      const now = `${stateOf(this.#client)} ${stateOf(this.#accepted)} ${this.#events.length}`
      quiet = now === last ? quiet + 1 : 0
      last = now
    }
  }

  #observe(): object {
    const received = this.#received.replaceAll(/Date: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT/g, 'Date: now')
    this.#received = ''
    const { destroyed, writableEnded } = this.#accepted
    const state = destroyed ? 'closed' : writableEnded ? 'ending' : 'open'
    return { received, state, events: this.#events.splice(0), heldBytes: heldBytes() - this.#heldBefore }
  }
}

export class Comparison {
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-lean-'))
  readonly #path = join(this.#folder, 'socket')
  readonly #server = createServer({ allowHalfOpen: true }).listen(this.#path)

  async play(script: Script, isLean: boolean): Promise<unknown[]> {
    const client = connect({ path: this.#path, allowHalfOpen: true })
    const [[accepted]] = await Promise.all([once(this.#server, 'connection'), once(client, 'connect')])
    return new Run(client, accepted as Socket, isLean).play(script)
  }

  /** Rejects with the first difference. */
  async check(script: Script, name: string): Promise<void> {
    const [standard, lean] = [await this.play(script, false), await this.play(script, true)]
    try {
      for (const [at, expected] of standard.entries()) deepStrictEqual(lean[at], expected)
    } catch (error) {
      const report = `the paths differ for ${name}: ${JSON.stringify(script)}\n${(error as Error).message}`
      throw new Error(report.replaceAll(/(.{1,8}?)\1{20,}/g, '$1…'), { cause: error })
    }
  }

  close(): void {
    this.#server.close()
    rmSync(this.#folder, { recursive: true })
  }
}
