/** A listener with real threads in front of a handler. Everything stops with the test. */
import type { Worker } from 'node:worker_threads'
import { onTestFinished } from 'vitest'
import { systemClock } from '../../../../src/agent/system-clock.ts'
import { ApiClient, type ApiResponse } from '../../../../src/api/client/client.ts'
import { HttpThreads, type PoolParts, type PoolSettings } from '../../../../src/api/http/threads/pool.ts'
import { startListener } from '../../../../src/api/index.ts'
import { Listeners } from '../../../../src/base/listeners.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { silentMetrics } from '../../../../src/domain/metrics.ts'
import type { Address } from '../../../../src/base/address.ts'
import { ClientConnections } from '../../../../src/net/client-connections.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../../../src/ports/route.ts'
import { eventually } from '../../../support/eventually.ts'
import type { LocalRegistry } from '../../../support/local-registry.ts'
import { routes } from '../../../support/routes.ts'

const host = '127.0.13.7'

interface Wishes
  extends Partial<PoolSettings>, Partial<Pick<PoolParts, 'tls' | 'audit' | 'clients' | 'log' | 'clock'>> {
  /** Without it, there are no leases. */
  readonly registry?: LocalRegistry
  readonly leads?: () => boolean
}

export interface ThreadWorld {
  readonly address: Address
  readonly client: ApiClient
  /** What reached the main thread. */
  readonly handled: ClassifiedRequest[]
  /** Stands for a change of the leader or of the settings. */
  readonly changes: Listeners
  readonly workers: Worker[]
  get(target: string, token?: string): Promise<ApiResponse>
  /** Asks until a thread answers by itself. */
  repeated(target: string, token?: string): Promise<ApiResponse>
  /** Whether each of several equal reads reaches the main thread. */
  isNeverRepeated(target: string, token?: string): Promise<boolean>
  stop(): Promise<void>
}

export async function threadWorld(answer: ClassifiedHandler, wishes: Wishes = {}): Promise<ThreadWorld> {
  const { registry, leads = () => true, audit, log = silentLogger, clock = systemClock } = wishes
  const { count = 1, ui, listener: limits = {}, handshakeMs = 60_000 } = wishes
  const { clients = new ClientConnections(() => Infinity) } = wishes
  const { tls: source = { current: undefined, onChange: () => () => {} } } = wishes
  const [handled, workers, changes] = [new Array<ClassifiedRequest>(), new Array<Worker>(), new Listeners()]
  const handler: ClassifiedHandler = (request) => {
    handled.push(request)
    return answer(request)
  }
  const noteWorker = (worker: Worker): void => void workers.push(worker)
  process.on('worker', noteWorker)
  onTestFinished(() => void process.off('worker', noteWorker))
  const leases = registry && { registry, leads, onChange: (run: () => void) => changes.add(run) }
  const threads = await HttpThreads.start(
    { handler, routes, audit, leases, clients, tls: source, clock, log, metrics: silentMetrics },
    { count, ui, listener: limits, handshakeMs },
  )
  const tls = wishes.tls && { source, handshakeMs, log }
  const listener = await startListener(
    { handler, routes, audit },
    { host, port: 0, clients, ...(tls && { tls }), handOver: (socket) => threads.handOver(socket, !!tls) },
  )
  const stop = async (): Promise<void> => {
    await Promise.all([listener.stop(), threads.stop()])
  }
  onTestFinished(stop)
  const { address } = listener
  const client = new ApiClient({ address: `${host}:${address.port}` })
  const get: ThreadWorld['get'] = (target, token) =>
    client.request('GET', target, token === undefined ? {} : { headers: { 'X-Consul-Token': token } })
  const fromThread = async (target: string, token?: string): Promise<ApiResponse | undefined> => {
    const before = handled.length
    const response = await get(target, token)
    return handled.length === before ? response : undefined
  }
  return {
    address,
    client,
    handled,
    changes,
    workers,
    get,
    stop,
    repeated: async (target, token) =>
      (await fromThread(target, token)) ??
      eventually(`a thread repeats ${target}`, () => fromThread(target, token)),
    async isNeverRepeated(target, token) {
      for (let round = 0; round < 4; round++) if (await fromThread(target, token)) return false
      return true
    },
  }
}
