/** Frames of yamux, which carries many byte streams over one connection. Pure. */

/** How many bytes the sender of a stream may be ahead of its receiver. */
export const windowBytes = 262_144

export const kinds = { data: 0, window: 1, ping: 2, goAway: 3 } as const
export const flags = { open: 1, accept: 2, end: 4, reset: 8 } as const

export interface Frame {
  readonly kind: number
  readonly flags: number
  /** The number of the stream; 0: the connection itself. */
  readonly stream: number
  /** What it means depends on the kind. For data, the length of `body`. */
  readonly value: number
  readonly body: Buffer
}

/** A frame whose body has not arrived completely. */
interface OpenFrame {
  readonly frame: Frame
  missing: number
}

/** Thrown for bytes that are not yamux. */
export class NotYamux extends Error {}

const headBytes = 12
const nothing = Buffer.alloc(0)
const firstFlags = flags.open | flags.accept
const lastFlags = flags.end | flags.reset

/**
 * Splits the bytes of a connection into frames. Data is returned as it arrives, so no more than a header is ever buffered: a long frame
 * becomes several, the first of which opens the stream, and the last of which ends it.
 */
export class FrameReader {
  #head = nothing
  #open: OpenFrame | undefined

  push(chunk: Buffer): Frame[] {
    const frames: Frame[] = []
    let rest = this.#head.length > 0 ? Buffer.concat([this.#head, chunk]) : chunk
    this.#head = nothing
    while (rest.length > 0) {
      let open = this.#open
      if (!open) {
        if (rest.length < headBytes) {
          // A copy, because the chunk may be much larger.
          this.#head = Buffer.from(rest)
          break
        }
        const frame = headOf(rest)
        rest = rest.subarray(headBytes)
        if (frame.kind !== kinds.data || frame.value === 0) {
          frames.push(frame)
          continue
        }
        open = this.#open = { frame, missing: frame.value }
      }
      rest = this.#takeBody(open, rest, frames)
    }
    return frames
  }

  #takeBody(open: OpenFrame, bytes: Buffer, frames: Frame[]): Buffer {
    const body = bytes.subarray(0, open.missing)
    const { frame } = open
    const isFirst = open.missing === frame.value
    open.missing -= body.length
    const isLast = open.missing === 0
    const kept = (isFirst ? firstFlags : 0) | (isLast ? lastFlags : 0)
    if (isLast) this.#open = undefined
    if (body.length > 0) frames.push({ ...frame, flags: frame.flags & kept, value: body.length, body })
    return bytes.subarray(body.length)
  }
}

function headOf(bytes: Buffer): Frame {
  const [version, kind = 0] = bytes
  if (version !== 0 || kind > kinds.goAway) throw new NotYamux(`version ${version}, type ${kind}`)
  return {
    kind,
    flags: bytes.readUInt16BE(2),
    stream: bytes.readUInt32BE(4),
    value: bytes.readUInt32BE(8),
    body: nothing,
  }
}

export function encodeHead({ kind, flags: set, stream, value }: Omit<Frame, 'body'>): Buffer {
  const head = Buffer.alloc(headBytes)
  head[1] = kind
  head.writeUInt16BE(set, 2)
  head.writeUInt32BE(stream, 4)
  head.writeUInt32BE(value, 8)
  return head
}
