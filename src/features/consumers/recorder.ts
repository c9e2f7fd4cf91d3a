/** Records the reads that pass through an agent, and selects the ones that match a request. */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { DnsObserver } from '../../dns/responder.ts'
import { indexIn, peerAddress, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { foldCase } from '../../state/topics.ts'
import type { XdsRead } from '../feature.ts'
import { knownIndex, parseRead } from './parse-read.ts'
import { mayConcern, nameLengthMax, type Row, type Subject } from './protocol.ts'
import { newReader, ReaderTable, type Read, type Reader } from './reader-table.ts'

interface RecorderParts {
  readonly clock: Clock
  readonly datacenter: string
  readonly readersMax: number
  /** Rejects if the token is unknown. */
  readonly accessorOf: (read: Read) => Promise<string>
}

export interface Selection {
  /** The most recent first. */
  readonly rows: readonly Row[]
  readonly isComplete: boolean
}

export class Recorder {
  readonly #parts: RecorderParts
  readonly #table: ReaderTable
  /** Blocking queries and streams in progress. The connection and request limits bound this set. */
  readonly #open = new Set<Reader>()

  constructor(parts: RecorderParts) {
    this.#parts = parts
    this.#table = new ReaderTable(parts.readersMax, (reader) => void this.#resolve(reader))
  }

  readonly observeDns: DnsObserver = ({ label, name, isFound }, address, nowMs) => {
    const kind = label === 'connect' || label === 'ingress' ? 'service' : label
    if (kind !== 'service' && kind !== 'query') return
    this.#table.note({ kind, name, via: 'dns', address, secret: '' }, nowMs).isEmpty = !isFound
  }

  /** The read counts as an open watch until it is stopped. */
  observeXds({ kind, name: given, address, secret, caller: xdsCaller }: XdsRead): Stop {
    if ([given, secret, xdsCaller].some(({ length }) => length > nameLengthMax)) return () => {}
    const name = kind === 'service' ? foldCase(given) : given
    const read: Read = { kind, name, via: 'watch', address, secret, xdsCaller }
    const watcher = newReader(read, this.#parts.clock.nowMs())
    // Servers know whether the service has instances.
    watcher.isEmpty = true
    this.#open.add(watcher)
    void this.#resolve(watcher)
    return () => {
      if (!this.#open.delete(watcher)) return
      this.#note(read, 0, true)
    }
  }

  /** Passes the request on, and records it unless it fails. */
  observe(request: ClassifiedRequest, next: ClassifiedHandler): Promise<ApiReply> {
    const read = parseRead(request, this.#parts.datacenter)
    if (!read) return next(request)
    const index = knownIndex(request)
    const isEndless = request.route.consumes?.isStream || request.peer?.isSubscribed
    if (index > 0 || isEndless) return this.#observeWatch(request, next, { read, index })
    return next(request).then((reply) => {
      if (!isAnswer(read, reply)) return reply
      const [given, isEmptyNow] = [indexIn(reply), isEmpty(reply)]
      this.#note(read, given, isEmptyNow)
      request.lease?.onRepeat(({ caller }) =>
        this.#noteRepeat({ ...read, address: caller.remoteAddress ?? '' }, given, isEmptyNow),
      )
      return reply
    })
  }

  async select(subject: Subject, rowsMax: number): Promise<Selection> {
    const nowMs = this.#parts.clock.nowMs()
    const open = [...this.#open].filter((reader) => mayConcern(subject, reader))
    const past = this.#table.recent(nowMs).filter((reader) => mayConcern(subject, reader))
    const all = [...open, ...past.sort((a, b) => b.lastMs - a.lastMs)]
    const rows = all.slice(0, rowsMax).map(async (reader, at): Promise<Row> => {
      const { kind, name, via, index, lastMs, xdsCaller } = reader
      const isWatching = at < open.length
      const address = peerAddress(reader.address, { hasPort: false })
      const accessorId = await this.#resolve(reader)
      return {
        kind,
        name,
        via,
        address,
        accessorId,
        index,
        isWatching,
        ageMs: isWatching ? 0 : nowMs - lastMs,
        ...(xdsCaller !== undefined && { xdsCaller }),
      }
    })
    return { rows: await Promise.all(rows), isComplete: all.length <= rowsMax && !this.#table.hasLost(nowMs) }
  }

  async #observeWatch(
    request: ClassifiedRequest,
    next: ClassifiedHandler,
    { read, index }: { readonly read: Read; readonly index: number },
  ): Promise<ApiReply> {
    const { cancellation, peer, route, lease } = request
    lease?.end()
    const watcher = newReader(read, this.#parts.clock.nowMs())
    const known = this.#table.find(read)
    watcher.index = index
    watcher.isEmpty = known?.isEmpty ?? true
    watcher.accessorId = known?.accessorId
    this.#open.add(watcher)
    const reply = await next(request)
    const close = (): void => {
      if (this.#open.delete(watcher)) this.#note(read, watcher.index, watcher.isEmpty)
    }
    if (cancellation.cancelled) close()
    else if (!isAnswer(read, reply)) this.#open.delete(watcher)
    else if (reply.stream && route.consumes?.isStream) {
      watcher.isEmpty = true
      cancellation.onCancel(close)
      return { ...reply, stream: withProgress(reply.stream, watcher, close) }
    } else {
      watcher.index = indexIn(reply)
      watcher.isEmpty = isEmpty(reply) || peer?.isSubscribed === true
      if (peer?.isSubscribed) cancellation.onCancel(close)
      else close()
    }
    return reply
  }

  #note(read: Read, index: number, isEmptyNow: boolean): void {
    const reader = this.#table.note(read, this.#parts.clock.nowMs())
    reader.index = index
    reader.isEmpty = isEmptyNow
  }

  /** The reader may have received a newer response before a thread reports this read. */
  #noteRepeat(read: Read, index: number, isEmptyNow: boolean): void {
    const reader = this.#table.note(read, this.#parts.clock.nowMs())
    if (index < reader.index) return
    reader.index = index
    reader.isEmpty = isEmptyNow
  }

  /** Resolves the token early, because it may have been deleted by the time someone requests the list. */
  async #resolve(reader: Reader): Promise<string> {
    reader.accessorId ??= await this.#parts.accessorOf(reader).catch(() => undefined)
    return reader.accessorId ?? ''
  }
}

/** A key that does not exist has readers too. */
const isAnswer = ({ kind }: Read, { status }: ApiReply): boolean =>
  status === 200 || (status === 404 && (kind === 'key' || kind === 'prefix'))

const isEmpty = ({ body, stream }: ApiReply): boolean => !stream && body.length <= '[]'.length

/** Tracks server-sent event IDs. Each ID is the index up to which the reader is current. */
async function* withProgress(
  stream: AsyncIterable<Buffer>,
  watcher: Reader,
  close: () => void,
): AsyncGenerator<Buffer> {
  const isOfKeys = watcher.kind !== 'service'
  try {
    for await (const chunk of stream) {
      if (isOfKeys) watcher.index = lastEventId(chunk) ?? watcher.index
      yield chunk
    }
  } finally {
    close()
  }
}

function lastEventId(chunk: Buffer): number | undefined {
  const at = chunk.lastIndexOf('\nid: ') + 1
  const digits = /^id: (\d{1,15})\n/.exec(chunk.toString('latin1', at, at + 20))?.[1]
  return digits === undefined ? undefined : Number(digits)
}
