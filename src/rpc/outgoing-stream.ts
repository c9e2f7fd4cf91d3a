import {
  Client,
  Metadata,
  status,
  type ChannelOptions,
  type ClientDuplexStream,
  type StatusObject,
} from '@grpc/grpc-js'
import type { CallTarget, ChannelSecurity, OutgoingCredentials } from './credentials.ts'
import { windowBytes } from './receive-window.ts'
import { watchTransport, type CallTransport } from './call-transport.ts'

/** For both ends; a server adds its limits in `serverOptions`. */
export const streamOptions: ChannelOptions = {
  // Only affects clients. For servers, see `widenReceiveWindows`.
  'grpc-node.flow_control_window': windowBytes,
  'grpc.max_receive_message_length': 67_108_864,
  // Detects hosts that disappeared silently. On a slow connection, the response may have to wait for a
  // full window of data, so the timeout is long.
  'grpc.keepalive_time_ms': 3_000,
  'grpc.keepalive_timeout_ms': 10_000,
}

/** For an end that does not depend on gRPC's pings to notice a failure soon. */
export const rarePingOptions: ChannelOptions = { 'grpc.keepalive_time_ms': 60_000 }

const clientOptions: ChannelOptions = {
  ...streamOptions,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_channelz': 0,
}

/** The part of a method in a loaded .proto file that a stream needs. */
interface StreamMethod<Sent, Received> {
  readonly path: string
  readonly requestSerialize: (message: Sent) => Buffer
  readonly responseDeserialize: (bytes: Buffer) => Received
}

export interface SecuredTarget extends CallTarget {
  readonly credentials: OutgoingCredentials
}

export interface StreamTarget<Sent, Received> extends SecuredTarget {
  readonly method: StreamMethod<Sent, Received>
  readonly metadata?: Readonly<Record<string, string>>
  /** How long to wait for the server's first response. */
  readonly openTimeoutMs: number
  /** The owner calls `ping` when it needs to. */
  readonly rarePings?: boolean
}

export interface StreamEvents<Received> {
  /** The server accepted the stream, by sending its initial metadata. */
  readonly onOpen: (metadata: Metadata) => void
  readonly onMessage: (message: Received) => void
  /** A part of a message has arrived. */
  readonly onData?: () => void
  /**
   * Called once, whichever side ended the stream and whether or not
   * it was ever open. Not called after `close`.
   */
  readonly onEnd: (reason: string) => void
}

/**
 * A long-lived stream with its own connection. Both start and end together. So gRPC never delays a new stream
 * because of an earlier connection, and no other traffic is queued in front of it.
 */
export class OutgoingStream<Sent, Received> {
  readonly #client: Client
  readonly #call: ClientDuplexStream<Sent, Received>
  readonly #events: StreamEvents<Received>
  readonly #transport: CallTransport | undefined
  readonly #openTimer: NodeJS.Timeout
  readonly #follow: ChannelSecurity['follow']
  /** Undefined once the stream is open. */
  #onFailure: ChannelSecurity['onFailure']
  #forget = (): void => {}
  #ended = false

  constructor(target: StreamTarget<Sent, Received>, events: StreamEvents<Received>) {
    const { method, metadata = {}, openTimeoutMs } = target
    const security = target.credentials.to(target)
    const { channel, options } = security
    this.#events = events
    this.#follow = security.follow
    this.#onFailure = security.onFailure
    this.#transport = events.onData && watchTransport(events.onData)
    const pings = target.rarePings && rarePingOptions
    this.#client = new Client(target.address, channel, { ...clientOptions, ...pings, ...options })
    this.#call = this.#client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      Metadata.fromHttp2Headers({ ...metadata, ...this.#transport?.metadata }),
    )
    this.#openTimer = setTimeout(() => this.#end(`no answer within ${openTimeoutMs} ms`), openTimeoutMs)
    this.#call.on('metadata', (metadata: Metadata) => this.#opened(metadata))
    this.#call.on('data', events.onMessage)
    this.#call.on('status', ({ code, details }: StatusObject) => {
      // The keepalive has given up, or the connection is gone anyway.
      if (code === status.UNAVAILABLE) this.reset()
      this.#end(details || `${status[code]}`)
    })
    // Every error is also reported as a status.
    this.#call.on('error', () => {})
  }

  /**
   * Calls `written` when gRPC has sent the message, or when the message was lost. gRPC buffers up to 1 MiB
   * for each call. If this returns false, wait for `drain` before writing more.
   */
  write(message: Sent, written?: () => void): boolean {
    return this.#call.write(message, written)
  }

  once(event: 'drain', run: () => void): void {
    this.#call.once(event, run)
  }

  /** False if no ping can be sent. Only works on streams with `onData`. */
  ping(onAnswer: () => void): boolean {
    return !this.#ended && (this.#transport?.ping(onAnswer) ?? false)
  }

  /**
   * Call before `close` if the server no longer responds. After an orderly close, the kernel keeps
   * retransmitting, with growing pauses. When the network returns, a write that has already failed would then
   * arrive after its successor, and overwrite it. Only affects streams with `onData`.
   */
  reset(): void {
    if (!this.#ended) this.#transport?.reset()
  }

  close(): void {
    if (this.#ended) return
    this.#ended = true
    clearTimeout(this.#openTimer)
    this.#forget()
    this.#transport?.stop()
    this.#call.cancel()
    this.#client.close()
  }

  #opened(metadata: Metadata): void {
    if (this.#ended) return
    clearTimeout(this.#openTimer)
    this.#transport?.stop()
    this.#onFailure = undefined
    const certificate = this.#call.getAuthContext()?.sslPeerCertificate?.raw
    if (this.#follow && certificate)
      this.#forget = this.#follow({ certificate, end: (reason) => this.#end(reason) })
    // `follow` may have ended the call at once.
    if (this.#ended) this.#forget()
    else this.#events.onOpen(metadata)
  }

  #end(reason: string): void {
    if (this.#ended) return
    this.close()
    this.#onFailure?.(reason)
    this.#events.onEnd(reason)
  }
}
