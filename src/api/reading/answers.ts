/**
 * Encodes each query result once. The bytes are cached while the index is unchanged, and are sent to every reader and every
 * blocking query. The state guarantees that a query has one result per index.
 */
import { runSteps, type Steps } from '../../base/steps.ts'
import { ownBytes } from '../../base/own-bytes.ts'
import { memory, type Cache } from '../../system/memory.ts'
import type { Authorizer, Permission } from '../../ports/access.ts'
import { encodePages, type Encoded } from '../../consul-json/encode.ts'
import type { Answer, Pages, Query, StateReader } from '../../state/reader.ts'
import type { RowVisibility, Visibility } from './visibility.ts'

/** A state query together with its response format. */
export interface Question<T> {
  readonly query: Query<T>
  /** Distinguishes formats of the same query, e.g. `passing`. */
  readonly form: string
  /** Whether Consul agents cache this query, so that `?cached` applies. */
  readonly cacheable?: boolean
  /** Which part of the answer callers may see. `encode` never receives the rest. */
  readonly visible: Visibility<T>
  /** The permission that callers need to get any result; undefined if none is needed. */
  permission?(answer: Answer<T>): Permission | undefined
  /**
   * Undefined if there is nothing to return, status 404. A promise if it takes more than one turn of the event loop.
   */
  encode(value: T): Encoded | undefined | Promise<Encoded | undefined>
  /** Further headers that follow from the result. It runs for each read. */
  headers?(value: T, viewer: Authorizer | undefined): Readonly<Record<string, string>> | undefined
  /** For lists that may be too long to encode in one step. */
  readonly long?: T extends readonly (infer Row)[] ? LongList<Row> : never
  /** The node of a row, for lists that can be sorted by distance (`?near`). */
  readonly nodeOf?: T extends readonly (infer Row)[] ? (row: Row) => string : never
}

export interface LongList<Row> {
  /** Undefined if the list is short. */
  pages(): Pages<Row> | undefined
  rowText(row: Row): string
}

export interface EncodedAnswer {
  readonly index: number
  readonly body: Encoded | undefined
  /** Some rows were removed because the caller may not see them. */
  readonly isPartial?: boolean
}

interface InFlightAnswer {
  readonly index: number
  readonly answer: Promise<EncodedAnswer>
}

interface CachedAnswer extends EncodedAnswer {
  readonly body: Buffer
  /** Used since the last eviction. */
  used: boolean
  /** The IDs of the authorizers that may see the whole result. */
  readonly wholeFor: Set<string>
}

/** Smaller answers are cheaper to encode again than to cache. */
const cachedBytesMin = 512

export class Answers implements Cache {
  readonly counters = { hits: 0, encoded: 0, evicted: 0, bytes: 0 }
  readonly #bytesMax: number
  readonly #state: Pick<StateReader, 'restores'>
  #restores = 0
  readonly #cached = new Map<string, CachedAnswer>()
  /** Long answers that are being encoded. */
  readonly #inFlight = new Map<string, InFlightAnswer>()

  constructor(settings: { readonly bytesMax: number }, state: Pick<StateReader, 'restores'>) {
    this.#bytesMax = settings.bytesMax
    this.#state = state
    memory.addCache(this)
  }

  get bytes(): number {
    return this.counters.bytes
  }

  /**
   * `viewer` has the caller's permissions if ACLs are enabled. Callers that may see the whole result share its bytes. Partial
   * results are cached for callers with the same permissions.
   */
  get<T>(question: Question<T>, viewer?: Authorizer): EncodedAnswer | Promise<EncodedAnswer> {
    if (this.#restores !== this.#state.restores) this.#reset()
    const answer = question.query.run()
    const key = question.form + question.query.key
    const isWhole = !viewer || question.visible.isOpenTo(viewer)
    return isWhole ? this.#whole(question, key, answer) : this.#part(question, key, { answer, viewer })
  }

  #whole<T>(question: Question<T>, key: string, answer: Answer<T>): EncodedAnswer | Promise<EncodedAnswer> {
    const { index } = answer
    const known = this.#known(key, index)
    if (known) return known
    const pages = question.long?.pages()
    const body =
      question.long && pages ? encodePages(pages, question.long.rowText) : question.encode(answer.value)
    this.counters.encoded++
    if (!(body instanceof Promise)) return this.#keep(key, { index, body })
    return this.#await(
      key,
      index,
      body.then((done) => ({ index, body: done })),
    )
  }

  #part<T>(
    question: Question<T>,
    key: string,
    { answer, viewer }: { readonly answer: Answer<T>; readonly viewer: Authorizer },
  ): EncodedAnswer | Promise<EncodedAnswer> {
    const { index } = answer
    const whole = this.#cached.get(key)
    if (whole?.index === index && whole.wholeFor.has(viewer.id)) return this.#whole(question, key, answer)
    // No other key begins with this character.
    const ownKey = `\0${viewer.id}\0${key}`
    const known = this.#known(ownKey, index)
    if (known) return known
    const encode = async (): Promise<EncodedAnswer> => {
      const { long, visible } = question
      const pages = isByRow(visible) ? long?.pages() : undefined
      if (pages) return { index, ...(await encodePart(question, pages, viewer)) }
      // Read the value only now, because a paged list is never built all at once.
      const { value } = answer
      const part = await question.visible.partFor(value, viewer)
      if (part !== value) {
        return {
          index,
          body: await question.encode(part),
          isPartial: visible.lacksRows?.(value, part) ?? true,
        }
      }
      const all = await this.#whole(question, key, answer)
      if (isCached(all) && all.wholeFor.size < viewersMax) all.wholeFor.add(viewer.id)
      return all
    }
    this.counters.encoded++
    return this.#await(ownKey, index, encode())
  }

  #known(key: string, index: number): EncodedAnswer | Promise<EncodedAnswer> | undefined {
    const cached = this.#cached.get(key)
    if (cached?.index === index) {
      cached.used = true
      this.counters.hits++
      return cached
    }
    const inFlight = this.#inFlight.get(key)
    return inFlight?.index === index ? inFlight.answer : undefined
  }

  #await(key: string, index: number, encoded: Promise<EncodedAnswer>): Promise<EncodedAnswer> {
    const forget = (): boolean => this.#inFlight.get(key)?.answer === answer && this.#inFlight.delete(key)
    const answer = encoded.then(
      // Results that are already cached are stored under the shared key.
      (done) => (forget() && !isCached(done) ? this.#keep(key, done) : done),
      (error: unknown) => {
        forget()
        throw error
      },
    )
    this.#inFlight.set(key, { index, answer })
    return answer
  }

  #keep(key: string, answer: EncodedAnswer): EncodedAnswer {
    const { body } = answer
    const older = this.#cached.get(key)
    if (older) this.#forget(key, older)
    if (!Buffer.isBuffer(body) || body.length < cachedBytesMin || body.length > this.#bytesMax) return answer
    const fresh = { ...answer, body: ownBytes(body), used: false, wholeFor: new Set<string>() }
    this.#cached.set(key, fresh)
    this.counters.bytes += sizeOf(key, fresh)
    if (this.counters.bytes > this.#bytesMax) this.shrinkTo(this.#bytesMax)
    memory.noteGrowth(body.length)
    return fresh
  }

  /** After a restore, the same index may have another answer. */
  #reset(): void {
    this.#restores = this.#state.restores
    this.#inFlight.clear()
    this.#cached.clear()
    this.counters.bytes = 0
  }

  /** Oldest first. Answers that were used since the last eviction are kept for another round. */
  shrinkTo(bytes: number): void {
    for (const [key, cached] of this.#cached) {
      if (this.counters.bytes <= bytes) return
      this.#forget(key, cached)
      if (cached.used) {
        cached.used = false
        this.#cached.set(key, cached)
        this.counters.bytes += sizeOf(key, cached)
      } else {
        this.counters.evicted++
      }
    }
  }

  #forget(key: string, cached: CachedAnswer): void {
    this.#cached.delete(key)
    this.counters.bytes -= sizeOf(key, cached)
  }
}

/** The memory that a cached result occupies. */
const sizeOf = (key: string, { body }: CachedAnswer): number => key.length + body.buffer.byteLength

/** The maximum number of authorizers recorded per cached result. */
const viewersMax = 10_000

const isByRow = (visible: object): boolean => 'isShown' in visible

const isCached = (answer: EncodedAnswer): answer is CachedAnswer => 'wholeFor' in answer

/** Encodes the rows of a long list that the caller may see. */
async function encodePart<T>(
  { long, encode, visible }: Question<T>,
  pages: Pages<unknown>,
  viewer: Authorizer,
): Promise<Pick<EncodedAnswer, 'body' | 'isPartial'>> {
  const { rowText } = long as LongList<unknown>
  const { isShown } = visible as unknown as RowVisibility<unknown>
  let isPartial = false
  let isEmpty = true
  const body = await encodePages(pages, (row) => {
    if (!isShown(row, viewer)) {
      isPartial = true
      return undefined
    }
    isEmpty = false
    return rowText(row)
  })
  // The header that reports filtered rows is sent before the rest of a long body is encoded.
  if (!Buffer.isBuffer(body)) isPartial ||= await runSteps(hasAny(pages, (row) => !isShown(row, viewer)))
  return { body: isEmpty ? await encode([] as T) : body, isPartial }
}

function* hasAny<Row>(pages: Iterable<readonly Row[]>, isWanted: (row: Row) => boolean): Steps<boolean> {
  for (const page of pages) {
    if (page.some(isWanted)) return true
    yield
  }
  return false
}
