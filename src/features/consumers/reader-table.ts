/** The bounded table of recent readers. A flood of new names or addresses evicts only other newcomers. */
import type { Kind, Via } from './protocol.ts'

/** Who reads what. */
export interface Read {
  readonly kind: Kind
  readonly name: string
  readonly via: Via
  readonly address: string
  /** Used only to distinguish readers. It never leaves the agent. */
  readonly secret: string
  /** See `Row`. */
  readonly xdsCaller?: string | undefined
}

export interface Reader extends Read {
  readonly firstMs: number
  lastMs: number
  index: number
  /** The last response contained no instances. */
  isEmpty: boolean
  /** Undefined until the token is resolved. */
  accessorId: string | undefined
}

export const rememberedMs = 24 * 3_600_000
/** A reader is steady if it came back after this time. */
const steadyMs = 10_000
/** A steady reader keeps its place until it has been silent for this long. */
const silentMs = 3_600_000

type ByName = Map<string, Map<string, Reader>>

export class ReaderTable {
  readonly #byKind: Readonly<Record<Kind, ByName>> = {
    service: new Map(),
    query: new Map(),
    key: new Map(),
    prefix: new Map(),
  }
  /** Every reader starts here. The oldest newcomer is either promoted to a resident or evicted. */
  readonly #newcomers: Ring
  readonly #residents: Ring
  readonly #onNew: (reader: Reader) => void
  /** When the most recently active of the evicted readers was last seen. */
  #lostMs = Number.NEGATIVE_INFINITY

  constructor(readersMax: number, onNew: (reader: Reader) => void) {
    const newcomersMax = Math.ceil(readersMax / 4)
    this.#newcomers = new Ring(newcomersMax)
    this.#residents = new Ring(Math.max(1, readersMax - newcomersMax))
    this.#onNew = onNew
  }

  find(read: Read): Reader | undefined {
    return this.#byKind[read.kind].get(read.name)?.get(keyOf(read))
  }

  /** Runs for every read. For a known reader, it only updates the timestamp. */
  note(read: Read, nowMs: number): Reader {
    const reader = this.find(read) ?? this.#add(read, nowMs)
    reader.lastMs = nowMs
    return reader
  }

  recent(nowMs: number): readonly Reader[] {
    const all = [...this.#residents.readers, ...this.#newcomers.readers]
    return all.filter(({ lastMs }) => nowMs - lastMs < rememberedMs)
  }

  /** Whether `recent` lacks readers because the table was full. */
  hasLost(nowMs: number): boolean {
    return nowMs - this.#lostMs < rememberedMs
  }

  #add(read: Read, nowMs: number): Reader {
    const reader = newReader({ ...read, name: detached(read.name), secret: detached(read.secret) }, nowMs)
    const oldest = this.#newcomers.next()
    this.#newcomers.put(reader)
    if (oldest) this.#promoteOrForget(oldest, nowMs)
    const byName = this.#byKind[reader.kind]
    byName.getOrInsertComputed(reader.name, () => new Map()).set(keyOf(reader), reader)
    this.#onNew(reader)
    return reader
  }

  #promoteOrForget(candidate: Reader, nowMs: number): void {
    const resident = this.#residents.next()
    if (resident && !isEvictable(resident, candidate, nowMs)) return this.#forget(candidate)
    this.#residents.put(candidate)
    if (resident) this.#forget(resident)
  }

  #forget(reader: Reader): void {
    const byName = this.#byKind[reader.kind]
    const readers = byName.get(reader.name)
    readers?.delete(keyOf(reader))
    if (readers?.size === 0) byName.delete(reader.name)
    this.#lostMs = Math.max(this.#lostMs, reader.lastMs)
  }
}

export function newReader({ kind, name, via, address, secret, xdsCaller }: Read, nowMs: number): Reader {
  return {
    kind,
    name,
    via,
    address,
    secret,
    xdsCaller,
    firstMs: nowMs,
    lastMs: nowMs,
    index: 0,
    isEmpty: false,
    accessorId: undefined,
  }
}

const isSteady = ({ firstMs, lastMs }: Reader): boolean => lastMs - firstMs >= steadyMs

function isEvictable(resident: Reader, candidate: Reader, nowMs: number): boolean {
  const silenceMs = nowMs - resident.lastMs
  if (silenceMs >= rememberedMs) return true
  return isSteady(candidate) && (!isSteady(resident) || silenceMs >= silentMs)
}

/** Building a string key would slow down DNS, and all DNS readers have the same token. */
function keyOf({ via, address, secret, xdsCaller }: Read): string {
  if (via === 'dns') return address
  return xdsCaller === undefined
    ? `${via} ${address} ${secret}`
    : JSON.stringify([address, secret, xdsCaller])
}

/** A slice of a long URL would keep all of it in memory. */
const detached = (text: string): string => Buffer.from(text, 'utf16le').toString('utf16le')

/** A ring buffer with a fixed number of slots, which are visited in turn. */
class Ring {
  readonly readers: Reader[] = []
  readonly #size: number
  #at = -1

  constructor(size: number) {
    this.#size = size
  }

  /** Advances to the next slot, and returns its reader if it has one. */
  next(): Reader | undefined {
    this.#at = (this.#at + 1) % this.#size
    return this.readers[this.#at]
  }

  put(reader: Reader): void {
    this.readers[this.#at] = reader
  }
}
