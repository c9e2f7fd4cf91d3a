/** Divides the stream memory among tokens, so that no token crowds out the others. Pure. */
import { StreamError } from '../source.ts'

export interface StreamLimits {
  /** The limit for all streams that are on a token's budget. */
  readonly streamsMax: number
  readonly bytesMax: number
  readonly tokenBytesMax: number
  /** The limit for all other streams combined. */
  readonly unauthenticatedBytesMax: number
}

const mebibyte = 1_048_576

/** Without ACLs, all streams count towards a single token. */
export function streamLimits(memoryBytes: number, hasTokens: boolean): StreamLimits {
  const bytesMax = Math.floor(memoryBytes / 4)
  return {
    streamsMax: 16_384,
    bytesMax,
    tokenBytesMax: hasTokens ? Math.floor(bytesMax / 2) : bytesMax,
    unauthenticatedBytesMax: Math.max(16 * mebibyte, Math.floor(bytesMax / 8)),
  }
}

/** One stream's share of the budget. Any method call may close this stream or another one. */
export interface Share {
  readonly isUnauthenticated: boolean
  resize(bytes: number): void
  /** From now on, the stream counts towards this token's budget. */
  assign(accessorId: string): void
  release(): void
}

interface Account {
  readonly accessorId: string | undefined
  bytes: number
  /** Oldest first. */
  readonly holders: Set<Holder>
}

interface Holder {
  /** Undefined once the holder is released. */
  account: Account | undefined
  bytes: number
  readonly end: (error: StreamError) => void
}

export class StreamBudgets {
  readonly #limits: StreamLimits
  readonly #onChange: ((bytes: number) => void) | undefined
  readonly #unauthenticated: Account = { accessorId: undefined, bytes: 0, holders: new Set() }
  readonly #tokens = new Map<string, Account>()
  /** The usage of all tokens combined. */
  readonly #total = { bytes: 0, streams: 0 }

  /** `onChange` is called with the change in the streams' total bytes. */
  constructor(limits: StreamLimits, onChange?: (bytes: number) => void) {
    this.#onChange = onChange
    this.#limits = limits
  }

  /** A stream starts out unauthenticated, with no bytes. */
  open(end: Holder['end']): Share {
    const holder: Holder = { account: undefined, bytes: 0, end }
    const unauthenticated = this.#unauthenticated
    this.#enter(holder, unauthenticated)
    return {
      get isUnauthenticated() {
        return holder.account === unauthenticated
      },
      resize: (bytes) => {
        if (holder.account) this.#add(holder.account, bytes - holder.bytes)
        holder.bytes = bytes
        this.#enforce(holder)
      },
      assign: (accessorId) => {
        if (!holder.account || holder.account.accessorId === accessorId) return
        this.#leave(holder)
        const account = this.#tokens.getOrInsertComputed(accessorId, () => ({
          accessorId,
          bytes: 0,
          holders: new Set(),
        }))
        this.#enter(holder, account)
        this.#enforce(holder)
      },
      release: () => this.#leave(holder),
    }
  }

  #enforce(grown: Holder): void {
    const { streamsMax, bytesMax, tokenBytesMax, unauthenticatedBytesMax } = this.#limits
    const { account } = grown
    if (account === this.#unauthenticated) {
      // A real proxy is authorized quickly, so the oldest streams are the least likely ever to be authorized.
      const reason = `streams that are not authorized may use ${unauthenticatedBytesMax} bytes in total; give the proxy a token`
      if (grown.bytes > unauthenticatedBytesMax) return this.#end(grown, reason)
      for (const oldest of account.holders) {
        if (account.bytes <= unauthenticatedBytesMax) return
        this.#end(oldest, reason)
      }
    } else if (account && account.bytes > tokenBytesMax) {
      const remedy = 'give each proxy its own token, or the agent more memory'
      this.#end(grown, `one token's streams may use ${tokenBytesMax} bytes on this agent; ${remedy}`)
    }
    while (this.#total.bytes > bytesMax || this.#total.streams > streamsMax) {
      const use =
        this.#total.bytes > bytesMax ? (each: Account) => each.bytes : (each: Account) => each.holders.size
      // On a tie, close the stream that is asking for more rather than one that works.
      const largest = [...this.#tokens.values()].reduce(
        (a, b) => (use(b) > use(a) ? b : a),
        grown.account ?? this.#first(),
      )
      const reason = `an agent serves at most ${streamsMax} streams with ${bytesMax} bytes, and this token has the most`
      this.#end(largest === grown.account ? grown : ([...largest.holders].at(-1) as Holder), reason)
    }
  }

  #first(): Account {
    return this.#tokens.values().next().value as Account
  }

  #end(holder: Holder, reason: string): void {
    this.#leave(holder)
    holder.end(new StreamError('RESOURCE_EXHAUSTED', reason))
  }

  #enter(holder: Holder, account: Account): void {
    holder.account = account
    account.holders.add(holder)
    this.#add(account, holder.bytes, 1)
  }

  #leave(holder: Holder): void {
    const { account } = holder
    if (!account) return
    holder.account = undefined
    account.holders.delete(holder)
    this.#add(account, -holder.bytes, -1)
    if (account.accessorId !== undefined && account.holders.size === 0)
      this.#tokens.delete(account.accessorId)
  }

  #add(account: Account, bytes: number, streams = 0): void {
    account.bytes += bytes
    this.#onChange?.(bytes)
    if (account === this.#unauthenticated) return
    this.#total.bytes += bytes
    this.#total.streams += streams
  }
}
