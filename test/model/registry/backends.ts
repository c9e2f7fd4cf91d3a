/** The programs behind the instances of a run: their health endpoints, and their ends of calls through the mesh. */
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import type { Server } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import {
  keyOf,
  owners,
  services,
  type Registration,
  type Service,
  type Status,
  type World,
} from '../spec/world.ts'
import { json } from '../run/http.ts'
import { sidecarOffset, type Names } from './names.ts'

const statusCodes = { passing: 200, warning: 429, critical: 503 }

export class Backends {
  /** What the HTTP check of each instance finds, by `keyOf`. */
  readonly health = new Map<string, Status>()
  readonly #names: Names
  readonly #healthPort: number
  readonly #servers = new Map<string, Server>()
  readonly #leaves = new Map<Service, { cert: string; key: string }>()

  constructor(names: Names, healthPort = 9999) {
    this.#healthPort = healthPort
    this.#names = names
  }

  async start(): Promise<void> {
    const { site, namespace } = this.#names
    for (const service of namespace ? [] : services) {
      const line = `GET /v1/agent/connect/ca/leaf/${this.#names.real(service)}`
      const leaf = await json<{ CertPEM: string; PrivateKeyPEM: string }>(site.address('s1'), line)
      this.#leaves.set(service, { cert: leaf.CertPEM, key: leaf.PrivateKeyPEM })
    }
    for (const node of ['h1', 'h2'] as const) {
      const server = createHttpServer(({ url = '' }, response) => {
        response
          .writeHead(statusCodes[this.health.get(node + url) ?? 'passing'], { connection: 'close' })
          .end()
      })
      await this.#listen(server, site.address(node), this.#healthPort)
    }
  }

  /** A restore brings back instances, whose programs must be as they were. */
  follow({ instances }: World): void {
    for (const instance of instances) this.health.set(keyOf(instance), instance.status)
  }

  healthUrl({ node, id }: Registration): string {
    return `http://${this.#names.site.address(node)}:${this.#healthPort}/${id}`
  }

  /** It answers each call with its port until the run ends, so a call that should not reach it shows. */
  async add(instance: Registration): Promise<void> {
    const { node, port, service, status, isInMesh } = instance
    this.health.set(keyOf(instance), status)
    const [host, meshPort] = [
      this.#names.site.address(node),
      owners[node] === 'agent' ? port + sidecarOffset : port,
    ]
    const hasCallers = this.#names.site.options.machines.program !== undefined
    if (!isInMesh || !hasCallers || this.#servers.has(`${host}:${meshPort}`)) return
    const server = createTlsServer({ ...this.#leaves.get(service) }, (socket) => {
      socket
        .on('error', () => {})
        .resume()
        .end(String(port))
    })
    await this.#listen(server, host, meshPort)
  }

  stop(): void {
    for (const server of this.#servers.values()) server.close()
  }

  async #listen(server: Server, host: string, port: number): Promise<void> {
    this.#servers.set(`${host}:${port}`, server)
    await once(server.listen(port, host), 'listening')
  }
}
