/**
 * Watches the messages of a gRPC call while they arrive. grpc-js limits only the size of each: it buffers an incomplete one forever, on
 * any number of streams, and inflates compressed ones before a handler can object.
 */
import type { ServerHttp2Stream } from 'node:http2'
import {
  Metadata,
  status,
  type ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from '@grpc/grpc-js'

/** What the innermost call of grpc-js has beyond its interface. */
interface BaseCall extends ServerInterceptingCallInterface {
  readonly stream: ServerHttp2Stream
  readonly metadata: Metadata
}

/** The flag for compression, and the length. */
const prefixBytes = 5
/** A chunk takes this much memory, however short it is. */
const chunkBytesMin = 512
/** Time for a client to read the responses before the status. */
const drainMs = 2_000

export class Intake {
  /** Called when `heldBytes` has changed, before the library gets anything. It may call `end`. */
  onChange: () => void = () => {}
  /** Called with the length of each message, before the library gets it. */
  onMessage: (bytes: number) => void = () => {}
  /** Called with the length of each chunk that arrives. */
  onData: (bytes: number) => void = () => {}
  /** The memory of the incomplete message. */
  heldBytes = 0
  /** The length of the complete message; 0 while that is unknown. */
  announcedBytes = 0
  readonly #call: BaseCall
  readonly #deliver: (chunk: Buffer) => void
  readonly #prefix = Buffer.alloc(prefixBytes)
  #chunks: Buffer[] = []
  #arrivedBytes = 0
  #isEnded = false

  constructor(call: BaseCall) {
    const { stream } = call
    this.#call = call
    this.#deliver = stream.listeners('data')[0] as (chunk: Buffer) => void
    stream.on('data', (chunk: Buffer) => this.#take(chunk)).off('data', this.#deliver)
    stream.once('close', () => this.#stop())
  }

  get metadata(): Metadata {
    return this.#call.metadata
  }

  /** Also closes the side of the client, which could otherwise keep the stream open. */
  end(code: status, details: string): void {
    if (this.#isEnded) return
    const { stream } = this.#call
    const hasResponses = stream.headersSent
    this.#stop()
    this.#call.sendStatus({ code, details, metadata: readable(details) })
    if (hasResponses) setTimeout(() => stream.destroy(), drainMs).unref()
    else setImmediate(() => stream.close())
  }

  #take(chunk: Buffer): void {
    if (!this.#isEnded) this.onData(chunk.length)
    for (let at = 0; at < chunk.length && !this.#isEnded;) {
      const start = at
      if (this.#arrivedBytes < prefixBytes) at += chunk.copy(this.#prefix, this.#arrivedBytes, at)
      const hasPrefix = this.#arrivedBytes + at - start >= prefixBytes
      if (hasPrefix && this.#prefix[0] !== 0)
        return this.end(status.UNIMPLEMENTED, 'compressed messages are not supported; disable compression')
      this.announcedBytes = hasPrefix ? this.#prefix.readUInt32BE(1) : 0
      const missing = prefixBytes + this.announcedBytes - this.#arrivedBytes
      at = Math.min(chunk.length, start + missing)
      this.#add(chunk.subarray(start, at))
      if (at - start === missing) this.#complete()
    }
  }

  #add(part: Buffer): void {
    this.#chunks.push(part)
    this.#arrivedBytes += part.length
    this.heldBytes += Math.max(part.length, chunkBytesMin)
    this.onChange()
  }

  #complete(): void {
    if (this.#isEnded) return
    const [chunks, bytes] = [this.#chunks, this.announcedBytes]
    this.#forget()
    this.onMessage(bytes)
    for (const chunk of chunks) this.#deliver(chunk)
  }

  #stop(): void {
    this.#isEnded = true
    this.#forget()
  }

  #forget(): void {
    this.#chunks = []
    this.#arrivedBytes = this.heldBytes = this.announcedBytes = 0
    this.onChange()
  }
}

/** grpc-js escapes even spaces and quotes, and Envoy logs the text as it arrives. This replaces its header. */
function readable(details: string): Metadata {
  const metadata = new Metadata()
  const escaped = details
    .toWellFormed()
    .trim()
    .replace(/[^ -$&-~]+/gu, (part) => encodeURIComponent(part))
  metadata.set('grpc-message', escaped)
  return metadata
}

const intakes = new WeakMap<Metadata, Intake>()

/** For the handler of a call. Undefined if its server lacks `withIntake`. */
export const findIntake = ({ metadata }: { readonly metadata: Metadata }): Intake | undefined =>
  intakes.get(metadata)

/** For the option `interceptors` of a server, as the first one. `begin` runs before the handler. */
export function withIntake(begin: (intake: Intake) => void = () => {}): ServerInterceptor {
  return (_, call) => {
    const intake = new Intake(call as BaseCall)
    intakes.set(intake.metadata, intake)
    begin(intake)
    return call as ServerInterceptingCall
  }
}

export interface MessageLimits {
  readonly messageBytesMax: number
  /** The limit for incomplete messages of all calls combined. Beyond it, the call with the longest one is ended. */
  readonly arrivingBytesMax: number
}

/** One budget for all calls of a server. */
export function withinLimits({ messageBytesMax, arrivingBytesMax }: MessageLimits): ServerInterceptor {
  const arriving = new Set<Intake>()
  let arrivingBytes = 0
  return withIntake((intake) => {
    let counted = 0
    intake.onChange = () => {
      arrivingBytes += intake.heldBytes - counted
      counted = intake.heldBytes
      if (counted === 0) return void arriving.delete(intake)
      arriving.add(intake)
      if (intake.announcedBytes > messageBytesMax) {
        const reason = `a message may have at most ${messageBytesMax} bytes, and this one has ${intake.announcedBytes}`
        return intake.end(status.RESOURCE_EXHAUSTED, reason)
      }
      if (arrivingBytes <= arrivingBytesMax) return
      const longest = [...arriving].reduce((a, b) => (b.heldBytes > a.heldBytes ? b : a))
      const reason = `${arrivingBytesMax} bytes of incomplete messages are already being received`
      longest.end(status.RESOURCE_EXHAUSTED, reason)
    }
  })
}
