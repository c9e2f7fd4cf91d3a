/** The entry point of an HTTP thread: a regular listener for the connections that the main thread hands over. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { parentPort, workerData, type MessagePort } from 'node:worker_threads'
import { Listeners } from '../../../base/listeners.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import type { Endpoint } from '../../routing/route.ts'
import { RouteIndex } from '../../routing/route-index.ts'
import { adoptingListener, type ConnectionSettings, type ListenerParts } from '../listener.ts'
import type { UiFiles } from '../ui-files.ts'
import { receiver, Sender, type Batch } from './channel.ts'
import { ThreadCache } from './thread-cache.ts'
import type { NewConnection, ToMain, ToThread } from './messages.ts'
import { memory as account } from '../../../system/memory.ts'
import { Relay } from './relay.ts'
import { SharedMemory } from './shared-memory.ts'

export interface ThreadSettings {
  /** The routes without their handler functions. */
  readonly routes: readonly Endpoint[]
  readonly ui: UiFiles | undefined
  /** The total number of HTTP threads, which share the memory budget. */
  readonly threads: number
  readonly listener: Pick<
    ConnectionSettings,
    'bodyBytesMax' | 'ordinaryBodyBytesMax' | 'rules' | 'timeLimits'
  >
  readonly handshakeMs: number
  readonly isAudited: boolean
  readonly hasLeases: boolean
}

export interface ThreadData extends ThreadSettings {
  readonly memory: SharedArrayBuffer
}

// As in the main thread: each retained short buffer would pin a whole block.
Buffer.poolSize = 0

const data = workerData as ThreadData
account.threads = data.threads
const port = parentPort as MessagePort
const memory = new SharedMemory(data.memory)
const main = new Sender<ToMain>((batch) => {
  port.postMessage(batch)
  memory.notePosted()
})
const relay = new Relay(main)

const tlsChanges = new Listeners()
const source = {
  current: undefined as TlsSettings | undefined,
  ticketKeys: undefined as Buffer | undefined,
  onChange: (run: () => void) => tlsChanges.add(run),
}
const tls = { source, handshakeMs: data.handshakeMs, log: relay.log({ area: 'tls' }) }

const parts: ListenerParts = {
  handler: data.hasLeases
    ? new ThreadCache({ relay, main, memory }).handler
    : (request) => relay.ask(request),
  routes: new RouteIndex(data.routes, []),
  audit: data.isAudited ? relay.audit : undefined,
  ...(data.ui && { ui: withBuffers(data.ui) }),
}
const plain = adoptingListener(parts, data.listener)
const secure = adoptingListener(parts, { ...data.listener, tls })

/** A cloned `Buffer` arrives as a plain array of bytes. */
function withBuffers(files: UiFiles): UiFiles {
  const asBuffer = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
    Buffer.from(buffer, byteOffset, length)
  return new Map([...files].map(([name, file]) => [name, { ...file, body: asBuffer(file.body) }]))
}

function adopt({ connection, isTls, socket, caller }: NewConnection): void {
  Object.defineProperties(socket, {
    remoteAddress: { value: caller.remoteAddress },
    remotePort: { value: caller.remotePort },
  })
  socket.once('close', () => main.send({ type: 'closed', connection }))
  const listener = isTls ? secure : plain
  listener.adopt(socket)
}

async function stop(): Promise<void> {
  await Promise.all([plain.stop(), secure.stop()])
  main.send({ type: 'stopped' })
}

/** Node.js needs up to this many turns from the arrival of a connection's end to its `close`. */
const closingTurns = 4

async function reportCloses(): Promise<void> {
  for (let turn = 0; turn < closingTurns; turn++) await nextTurn()
  main.send({ type: 'closes-reported' })
}

const receive = receiver<ToThread>((message, bytes) => {
  if (message.type === 'stop') return void stop()
  if (message.type === 'report-closes') return void reportCloses()
  if (message.type !== 'tls') return relay.receive(message, bytes)
  source.current = message.settings
  source.ticketKeys = Buffer.from(bytes)
  tlsChanges.notify()
})

port.on('message', (message: Batch | NewConnection) =>
  'socket' in message ? adopt(message) : receive(message),
)
// A lost message would leave a connection counted, or a request waiting, forever.
port.on('messageerror', (error) => {
  throw error
})
main.send({ type: 'ready' })
