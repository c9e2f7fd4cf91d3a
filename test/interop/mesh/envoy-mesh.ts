/** One agent with real Envoys, small applications behind them, and callers in front. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import {
  Agent,
  createServer,
  request,
  type IncomingHttpHeaders,
  type RequestListener,
  type RequestOptions,
} from 'node:http'
import {
  connect,
  createServer as createTcpServer,
  type ListenOptions,
  type Server,
  type Socket,
} from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { AgentProcess } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'

export class EnvoyMesh {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'proconsul-envoy-'))
  /** Of the agent, the proxies and the applications. */
  readonly host: string
  readonly agent: AgentProcess
  readonly envoys: Map<string, EnvoyProcess> = new Map()
  readonly #servers: Server[] = []
  #adminPort = 19_000

  constructor(net: string) {
    this.host = `${net}.1`
    const settings = '-hcl=ports { grpc = 8502 } default_intention_policy = "deny"'
    this.agent = new AgentProcess(this.host, 'mesh', [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${join(this.folder, 'data')}`,
      settings,
    ])
  }

  async start(): Promise<void> {
    await this.agent.start()
    await eventually('the authority signs', () => this.agent.get('/v1/agent/connect/ca/leaf/first'))
  }

  async write(...entries: readonly object[]): Promise<void> {
    for (const entry of entries) await this.agent.put('/v1/config', entry)
  }

  async remove(kind: string, name: string): Promise<void> {
    const { status, body } = await this.agent.api.request('DELETE', `/v1/config/${kind}/${name}`)
    if (status !== 200) throw new Error(body.toString())
  }

  /** Replaces the intentions for a service. A source has an action, or permissions. */
  intend(Name: string, sources: Readonly<Record<string, string | readonly object[]>>): Promise<void> {
    const Sources = Object.entries(sources).map(([source, effect]) => ({
      Name: source,
      ...(typeof effect === 'string' ? { Action: effect } : { Permissions: effect }),
    }))
    return this.write({ Kind: 'service-intentions', Name, Sources })
  }

  /** It is healthy until `setHealth` says otherwise. */
  async register(ID: string, fields: object): Promise<void> {
    const Check = { CheckID: ID, TTL: '1h', Status: 'passing' }
    await this.agent.put('/v1/agent/service/register', { ID, Name: ID, Address: this.host, Check, ...fields })
  }

  sidecar(id: string, service: string, Port: number, proxy: object, Meta: object = {}): Promise<void> {
    const Proxy = {
      DestinationServiceName: service,
      ...('LocalServicePort' in proxy && { LocalServiceAddress: this.host }),
      ...proxy,
    }
    return this.register(id, { Name: `${service}-sidecar-proxy`, Kind: 'connect-proxy', Port, Proxy, Meta })
  }

  upstream(DestinationName: string, LocalBindPort: number, more: object = {}): object {
    return { DestinationName, LocalBindAddress: this.host, LocalBindPort, ...more }
  }

  async setHealth(id: string, status: 'pass' | 'fail'): Promise<void> {
    await this.agent.put(`/v1/agent/check/${status}/${id}`)
  }

  async startEnvoys(...ids: readonly string[]): Promise<void> {
    for (const id of ids) this.startEnvoy(id)
    await Promise.all([...this.envoys.values()].map((envoy) => envoy.ready()))
  }

  /** A replaced filter chain closes its connections after a second, so that tests notice it. */
  startEnvoy(id: string, grpcPort = 8502, drainSeconds = 1): EnvoyProcess {
    const envoy = new EnvoyProcess({
      agent: this.host,
      admin: `${this.host}:${this.#adminPort++}`,
      flags: [`-proxy-id=${id}`, `-grpc-addr=${this.host}:${grpcPort}`],
      options: ['--drain-time-s', String(drainSeconds), '--disable-hot-restart'],
    })
    this.envoys.set(id, envoy)
    return envoy
  }

  async stat(id: string, pattern: string): Promise<number> {
    const stats = (await this.envoys.get(id)?.stats(pattern)) ?? {}
    return Object.values(stats).reduce((sum, value) => sum + value, 0)
  }

  async rejections(): Promise<string[]> {
    const all = await Promise.all([...this.envoys.values()].map((envoy) => envoy.rejections()))
    return all.flat().length > 0 ? [...all.flat(), this.output()] : []
  }

  async serve(server: Server, at: number | ListenOptions): Promise<void> {
    this.#servers.push(server)
    await once(server.listen(typeof at === 'number' ? { host: this.host, port: at } : at), 'listening')
  }

  /** Gives the authority a new key. Agents take up to 20 s for the new leaves; the result waits for them. */
  async rotateRoot(): Promise<() => Promise<boolean>> {
    const old = new Set(await this.#leafSerials())
    if (old.size === 0) throw new Error('Envoy shows no leaves')
    const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 }
    await this.agent.put('/v1/connect/ca/configuration', { Provider: 'consul', Config })
    return () =>
      eventually('every Envoy has new leaves', async () =>
        (await this.#leafSerials()).every((serial) => !old.has(serial)),
      )
  }

  async #leafSerials(): Promise<string[]> {
    const pages = await Promise.all([...this.envoys.values()].map((envoy) => envoy.admin('/certs')))
    return pages
      .flatMap(
        (page) =>
          (JSON.parse(page) as { certificates: { cert_chain?: { serial_number: string }[] }[] }).certificates,
      )
      .flatMap(({ cert_chain: chain = [] }) => chain)
      .filter((certificate) => JSON.stringify(certificate).includes('spiffe:'))
      .map((certificate) => certificate.serial_number)
  }

  output(): string {
    return [this.agent.output, ...[...this.envoys].map(([id, envoy]) => `--- ${id}\n${envoy.output}`)].join(
      '\n',
    )
  }

  async stop(): Promise<void> {
    await Promise.all([this.agent, ...this.envoys.values()].map((process) => process.kill()))
    for (const server of this.#servers) server.close()
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** Answers with its name, and tells in headers what it received. */
export const describing =
  (name: string): RequestListener =>
  ({ url = '', headers }, response) => {
    response.writeHead(200, { 'seen-url': url, 'seen-headers': JSON.stringify(headers) }).end(name)
  }

/** Also accepts WebSockets, on which it echoes bytes. */
export function httpApplication(name: string): Server {
  return createServer({ keepAliveTimeout: 0 }, describing(name)).on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n')
    socket.on('error', () => {}).pipe(socket)
  })
}

/** Speaks first, as databases do, and then echoes. */
export function tcpApplication(greeting: string): Server {
  return createTcpServer((socket) => {
    socket.on('error', () => {}).write(greeting)
    socket.pipe(socket)
  })
}

export interface Answer {
  readonly status: number
  readonly body: string
  readonly headers: IncomingHttpHeaders
  readonly seenHeaders: Readonly<Record<string, string>>
}

/** Sends the path as it is written. Without an `agent`, it opens a new connection. */
export function call(options: RequestOptions, send: typeof request = request): Promise<Answer> {
  return new Promise((resolve, reject) => {
    send({ agent: false, ...options }, (response) => {
      const { statusCode: status = 0, headers } = response
      const seenHeaders = JSON.parse(String(headers['seen-headers'] ?? '{}')) as Record<string, string>
      text(response).then((body) => resolve({ status, body, headers, seenHeaders }), reject)
    })
      .on('error', reject)
      .end()
  })
}

/** A TCP connection, whose methods resolve with what arrives next, or with `closed`. */
export class Line {
  readonly #socket: Socket
  readonly #chunks: AsyncIterator<unknown>

  constructor(to: Socket | { host: string; port: number } | { path: string }) {
    this.#socket = 'write' in to ? to : connect(to)
    this.#chunks = this.#socket.on('error', () => {})[Symbol.asyncIterator]()
  }

  read(): Promise<string> {
    return this.#chunks.next().then(
      ({ done, value }) => (done ? 'closed' : String(value)),
      () => 'closed',
    )
  }

  ask(message: string): Promise<string> {
    this.#socket.write(message)
    return this.read()
  }

  close(): void {
    this.#socket.destroy()
  }
}

/** What a new connection receives before it has sent anything. */
export async function greetingOf(to: ConstructorParameters<typeof Line>[0]): Promise<string> {
  const line = new Line(to)
  return line.read().finally(() => line.close())
}

/** Repeats some attempts in the background. Each returns true, or what went wrong. */
export class Traffic {
  readonly failures: string[] = []
  readonly pool: Agent = new Agent({ keepAlive: true })
  #rounds = 0
  #isStopped = false
  #loop: Promise<void> = Promise.resolve()

  start(attempts: Readonly<Record<string, () => Promise<true | string>>>, roundMs = 10): void {
    const round = async (): Promise<void> => {
      for (const [name, attempt] of Object.entries(attempts)) {
        const outcome = await attempt().catch(String)
        if (outcome !== true) this.failures.push(`${name}: ${outcome}`)
      }
    }
    this.#loop = (async () => {
      for (; !this.#isStopped; this.#rounds++) await Promise.all([round(), sleep(roundMs)])
    })()
  }

  /** The failures since the last call, after a few more rounds. */
  async takeFailures(): Promise<string[]> {
    const goal = this.#rounds + 3
    await eventually('the traffic flows', () => this.#rounds >= goal)
    return this.failures.splice(0)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
    this.pool.destroy()
  }
}

export const succeeded = ({ status, body }: Answer): true | string => status === 200 || `${status} ${body}`
