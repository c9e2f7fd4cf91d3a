/** A local cache of all objects of one kind, kept current by list and watch requests. */
import { isDeepStrictEqual } from 'node:util'
import { exponentialBackoff } from '../../base/backoff.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { pause } from '../../base/pause.ts'
import { isRefusal, ApiServerError, type ApiServer } from './api-server.ts'
import { keyOf, type Kind, type RawObject } from './objects.ts'

interface Page {
  readonly items?: readonly RawObject[] | null
  readonly metadata?: { readonly continue?: string; readonly resourceVersion?: string }
}

interface WatchEvent {
  readonly type: string
  readonly object: RawObject & { readonly code?: number; readonly message?: string }
}

export interface MirrorParts<Cached> {
  readonly server: ApiServer
  readonly clock: Clock
  /** Called when an object, `isCurrent` or `failure` has changed. */
  readonly onChange: () => void
  readonly onObject: (key: string, before: Cached | undefined, after: Cached | undefined) => void
}

export interface Failure {
  readonly error: Error
  readonly sinceMs: number
}

const pageSize = 200
const objectsMax = 200_000
/** Watches die silently behind load balancers, so each watch is short and also has a client-side timeout. */
const watchSeconds = 20
const watchMs = (watchSeconds + 5) * 1_000
/** The minimum time between two watches. */
const watchEveryMs = 250
const retryMs = exponentialBackoff({ min: 250, max: 4_000 })
const gone = 410

export class Mirror<Cached> {
  readonly kind: Kind<Cached | undefined>
  /** Keyed by `keyOf`. An incomplete list never changes this map. */
  readonly objects = new Map<string, Cached>()
  /** The last list was complete, and no event has been missed since. */
  isCurrent = false
  failure: Failure | undefined
  readonly #parts: MirrorParts<Cached>
  #attempt = new Cancellation()
  #failures = 0

  constructor(kind: Kind<Cached | undefined>, parts: MirrorParts<Cached>) {
    this.kind = kind
    this.#parts = parts
  }

  async run(cancellation: Cancellation): Promise<void> {
    const { clock, onChange } = this.#parts
    cancellation.onCancel(() => this.#attempt.cancel())
    while (!cancellation.cancelled) {
      const attempt = (this.#attempt = new Cancellation())
      try {
        await this.#follow(await this.#list(attempt), attempt)
      } catch (error) {
        if (attempt.cancelled) continue
        this.isCurrent = false
        // An expired resource version is normal, unless it recurs immediately.
        if (!isRefusal(error, gone) || this.#failures > 0)
          this.failure = { error: error as Error, sinceMs: this.failure?.sinceMs ?? clock.nowMs() }
        onChange()
        await pause(clock, retryMs(++this.#failures), attempt)
      }
    }
  }

  /** Restarts with a full list. */
  refresh(): void {
    this.isCurrent = false
    this.#attempt.cancel()
  }

  #target(query: string): string {
    const { group, resource, fieldSelector } = this.kind
    return `${group}/${resource}?${query}${fieldSelector ? `&fieldSelector=${encodeURIComponent(fieldSelector)}` : ''}`
  }

  /** Returns the list's resource version. */
  async #list(cancellation: Cancellation): Promise<string> {
    const listed = new Map<string, Cached>()
    let page: Page = {}
    do {
      const next = page.metadata?.continue
      const query = new URLSearchParams({ limit: String(pageSize), ...(next && { continue: next }) })
      page = await this.#parts.server.ask<Page>(this.#target(query.toString()), { cancellation })
      if (page.items === undefined || !page.metadata?.resourceVersion)
        throw new Error('the response is not a list')
      for (const raw of page.items ?? []) {
        const object = this.kind.read(raw)
        if (object !== undefined) listed.set(keyOf(raw.metadata), object)
      }
      if (listed.size > objectsMax) throw new Error(`there are more than ${objectsMax}`)
    } while (page.metadata.continue)
    for (const key of this.objects.keys()) if (!listed.has(key)) this.#set(key, undefined)
    for (const [key, object] of listed) this.#set(key, object)
    return page.metadata.resourceVersion
  }

  async #follow(listVersion: string, cancellation: Cancellation): Promise<void> {
    const { server, clock, onChange } = this.#parts
    const onOpen = (): void => {
      if (cancellation.cancelled || this.isCurrent) return
      this.isCurrent = true
      this.failure = undefined
      onChange()
    }
    let version = listVersion
    while (!cancellation.cancelled) {
      const startMs = clock.nowMs()
      const query = `watch=1&allowWatchBookmarks=true&timeoutSeconds=${watchSeconds}&resourceVersion=${encodeURIComponent(version)}`
      const events = server.lines<WatchEvent>(
        this.#target(query),
        { timeoutMs: watchMs, cancellation },
        onOpen,
      )
      for await (const { type, object } of events) {
        if (type === 'ERROR') throw new ApiServerError(object.code ?? 500, object.message ?? '')
        version = object.metadata?.resourceVersion ?? version
        this.#failures = 0
        if (type === 'BOOKMARK') continue
        if (this.#set(keyOf(object.metadata), type === 'DELETED' ? undefined : this.kind.read(object)))
          onChange()
      }
      this.#failures = 0
      await pause(clock, startMs + watchEveryMs - clock.nowMs(), cancellation)
    }
  }

  /** Returns whether the object changed. */
  #set(key: string, after: Cached | undefined): boolean {
    const before = this.objects.get(key)
    if (isDeepStrictEqual(before, after)) return false
    if (after === undefined) this.objects.delete(key)
    else this.objects.set(key, after)
    this.#parts.onObject(key, before, after)
    return true
  }
}
