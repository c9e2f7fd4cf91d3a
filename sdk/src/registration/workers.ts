/**
 * Tells whether other processes serve the same instance, as the workers of `node:cluster` do. Each listens on one of a fixed list of
 * local sockets. The system closes the socket of a process that dies, so the answer needs no heartbeat and no agent.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const workersMax = 256
const batchSize = 32
/** These sockets have no file. On Linux they belong to the network namespace, as the shared port does. */
const namespaces: Readonly<Record<string, string>> = { linux: '\0', win32: '\\\\.\\pipe\\' }

export class Workers {
  readonly #prefix: string
  readonly #hasFiles: boolean
  #own: Server | undefined

  constructor(identity: readonly unknown[], platform: string = process.platform) {
    const name = `proconsul-${createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 20)}-`
    const namespace = namespaces[platform]
    this.#hasFiles = namespace === undefined
    this.#prefix = namespace === undefined ? join(tmpdir(), name) : namespace + name
  }

  /** Where local sockets are forbidden, this process stays invisible to the others. */
  async join(): Promise<void> {
    for (let slot = 0; slot < workersMax && !this.#own; slot += 1) {
      const path = this.#prefix + slot
      try {
        if (this.#hasFiles && (await probe(path)) === 'ECONNREFUSED') rmSync(path, { force: true })
        const server = createServer((socket) => socket.destroy()).on('error', () => {})
        // Otherwise the primary of a cluster would own the socket.
        await once(server.listen({ path, exclusive: true }).unref(), 'listening')
        this.#own = server
      } catch (error) {
        if ((error as { code?: string }).code !== 'EADDRINUSE') return
      }
    }
  }

  leave(): void {
    this.#own?.close()
    this.#own = undefined
  }

  /** Leaves first, so that of several workers that stop together, at least one finds nobody. */
  async othersRemain(): Promise<boolean> {
    this.leave()
    // Each attempt takes a turn of a busy event loop, so they run in batches.
    for (let first = 0; first < workersMax; first += batchSize) {
      const batch = Array.from({ length: batchSize }, (_, at) => probe(this.#prefix + (first + at)))
      if ((await Promise.all(batch)).includes('open')) return true
    }
    return false
  }
}

/** Resolves with `open`, or an error code. */
function probe(path: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy()
      resolve('open')
    })
    socket.on('error', (error) => resolve((error as { code?: string }).code))
  })
}
