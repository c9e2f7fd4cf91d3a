import { type ClientRequest, type IncomingMessage, type RequestOptions, request } from 'node:http'
import { Tail } from '../checks/check-output.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { dialErrorText } from './dial.ts'
import { failedWith, type Probe, type ProbeResult } from './probe.ts'
import { statusOf } from './script.ts'

type DockerAction = Extract<CheckAction, { kind: 'docker' }>

const answerBytesMax = 65_536

/** Runs a program inside a container, through the API of the container engine. */
export function dockerProbe(action: DockerAction, outputBytesMax: number): Probe {
  const engine = engineAt(process.env['DOCKER_HOST'] || 'unix:///var/run/docker.sock')
  return (done) => {
    const run = new DockerRun(engine, action, new Tail(outputBytesMax))
    void run.result().then(done)
    return () => run.stop()
  }
}

function engineAt(address: string): RequestOptions {
  if (address.startsWith('unix://')) return { socketPath: address.slice('unix://'.length), host: 'docker' }
  const url = URL.parse(address)
  return { host: url?.hostname || 'localhost', port: url?.port || 2375 }
}

class DockerRun {
  readonly #engine: RequestOptions
  readonly #action: DockerAction
  readonly #tail: Tail
  #request: ClientRequest | undefined
  #late = false

  constructor(engine: RequestOptions, action: DockerAction, tail: Tail) {
    this.#engine = engine
    this.#action = action
    this.#tail = tail
  }

  stop(): void {
    this.#late = true
    this.#request?.destroy(late())
  }

  async result(): Promise<ProbeResult> {
    const { container, args } = this.#action
    try {
      const wish = { AttachStdout: true, AttachStderr: true, Cmd: args }
      const path = `/containers/${encodeURIComponent(container)}/exec`
      const { Id } = await this.#ask<{ Id: string }>('POST', path, wish)
      const output = await this.#send('POST', `/exec/${Id}/start`, { Detach: false, Tty: false })
      await readFrames(output, (chunk) => this.#tail.add(chunk))
      const { ExitCode } = await this.#ask<{ ExitCode: number | null }>('GET', `/exec/${Id}/json`)
      return { status: statusOf(ExitCode ?? undefined), output: this.#tail.text() }
    } catch (error) {
      // An aborted response does not say why.
      const reason = dialErrorText(this.#late ? late() : (error as Error), 'docker')
      return failedWith(error, `exec in container ${container} failed: ${reason}`)
    }
  }

  async #ask<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse(await textOf(await this.#send(method, path, body))) as T
  }

  /** Resolves with a successful response, otherwise rejects with the error message of the engine. */
  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    if (this.#late) throw late()
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { 'Content-Type': 'application/json' }
      this.#request = request({ ...this.#engine, method, path, headers, agent: false }, resolve)
      this.#request.on('error', reject).end(body && JSON.stringify(body))
    })
    const { statusCode = 0 } = answer
    if (statusCode < 300) return answer
    throw new Error(`the container engine returned status ${statusCode}: ${(await textOf(answer)).trim()}`)
  }
}

const late = (): Error => new Error('i/o timeout')

async function textOf(answer: IncomingMessage): Promise<string> {
  let text = ''
  for await (const chunk of answer.setEncoding('utf8'))
    if (text.length < answerBytesMax) text += String(chunk)
  return text
}

/** Both outputs arrive in frames with an 8-byte header, whose last 4 bytes are the length. */
async function readFrames(answer: IncomingMessage, take: (chunk: Buffer) => void): Promise<void> {
  let head = Buffer.alloc(0)
  let leftBytes = 0
  for await (const chunk of answer) {
    let rest = chunk as Buffer
    while (rest.length > 0) {
      if (leftBytes === 0) {
        const missing = 8 - head.length
        head = Buffer.concat([head, rest.subarray(0, missing)])
        rest = rest.subarray(missing)
        if (head.length < 8) break
        leftBytes = head.readUInt32BE(4)
        head = Buffer.alloc(0)
      }
      take(rest.subarray(0, leftBytes))
      const taken = Math.min(leftBytes, rest.length)
      leftBytes -= taken
      rest = rest.subarray(taken)
    }
  }
}
