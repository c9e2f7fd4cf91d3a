/** Hooks for live data. Components that use the same request with the same options share one query. */
import { signal } from '@preact/signals'
import { useLayoutEffect, useMemo } from 'preact/hooks'
import { onTokenChange } from '../parts/session.ts'
import { LiveQuery, isForLeader, pending, type Live, type QueryOptions } from './live-query.ts'
import type { ApiRequest } from './request.ts'
import { inScope } from './scope.ts'

export type { Live }

export const hasFailed = ({ status, isUnanswered }: Live<unknown>): boolean =>
  isUnanswered || status === 'failed'

export interface LiveOptions extends QueryOptions {
  /** The shell does not report errors, because the caller handles them. */
  readonly isQuiet?: boolean
  /** Does not add the datacenter and the namespace that the page shows. */
  readonly isLocal?: boolean
}

/** The running queries whose errors the shell reports. */
export const requiredQueries = signal<readonly Pick<LiveQuery<unknown>, 'state'>[]>([])

/** The last responses by URL, so that a view that was open before appears immediately. */
const cache = new Map<string, Live<unknown>>()
const cachedMax = 40
const shared = new Map<string, SharedQuery>()

onTokenChange(() => {
  cache.clear()
  shared.clear()
})

class SharedQuery extends LiveQuery<unknown> {
  readonly url: string
  readonly #key: string
  readonly #isRequired: boolean
  #running: AbortController | undefined
  #users = 0

  constructor(key: string, request: ApiRequest<unknown>, options: LiveOptions) {
    super(request, options)
    this.url = request.url
    this.#key = key
    this.#isRequired = !options.isQuiet && !options.isOptional && !isForLeader(this.url)
    const twin = [...shared.values()].find(({ url }) => url === this.url)
    const known = twin?.state.peek() ?? cache.get(this.url) ?? pending
    const { value, isLoaded, isFiltered, isCutShort } = known.status === 'denied' ? pending : known
    this.state.value = { ...pending, value, isLoaded, isFiltered, isCutShort }
    shared.set(key, this)
  }

  retain(): () => void {
    this.#users++
    // Effects run for children first. Requests start in the order of rendering, so a view's main data gets the first connections.
    queueMicrotask(() => shared.forEach((query) => query.#start()))
    // Another component may take the query over in the same render.
    return () => queueMicrotask(() => --this.#users === 0 && this.#stop())
  }

  #start(): void {
    if (this.#running || this.#users === 0) return
    this.#running = new AbortController()
    if (this.#isRequired) requiredQueries.value = [...requiredQueries.value, this]
    void this.follow(this.#running.signal)
  }

  #stop(): void {
    this.#running?.abort()
    requiredQueries.value = requiredQueries.value.filter((each) => each !== this)
    const isOfEarlierToken = shared.get(this.#key) !== this
    if (isOfEarlierToken) return
    shared.delete(this.#key)
    cache.delete(this.url)
    cache.set(this.url, this.state.value)
    const [oldest = ''] = cache.keys()
    if (cache.size > cachedMax) cache.delete(oldest)
  }
}

/** Like `useLive`, for a number of requests that varies. */
export function useLiveAll<T>(requests: readonly ApiRequest<T>[], options: LiveOptions = {}): Live<T>[] {
  const wanted = requests.map(({ url: given, ...rest }) => {
    const local = isForLeader(given) ? given : `${given}${given.includes('?') ? '&' : '?'}stale`
    const url = options.isLocal ? local : inScope(local)
    return { key: `${url} ${JSON.stringify(options)}`, request: { ...rest, url } }
  })
  const queries = useMemo(
    () => wanted.map(({ key, request }) => shared.get(key) ?? new SharedQuery(key, request, options)),
    [wanted.map(({ key }) => key).join()],
  )
  useLayoutEffect(() => {
    const releases = queries.map((query) => query.retain())
    return () => releases.forEach((release) => release())
  }, [queries])
  return queries.map(({ state }) => state.value as Live<T>)
}

/** Keeps a response up to date. Any server answers, unless the request is `consistent`. Without a request, it stays pending. */
export function useLive<T>(request: ApiRequest<T> | undefined | false, options?: LiveOptions): Live<T> {
  return useLiveAll(request ? [request] : [], options)[0] ?? pending
}

/**
 * Data that the cluster may not keep, or that the user may not see. The view then omits it silently.
 * @param intervalMs polls instead of keeping a connection
 */
export function useOptional<T>(request: ApiRequest<T> | undefined | false, intervalMs?: number): Live<T> {
  return useLive(request, { isOptional: true, isPolled: intervalMs !== undefined, intervalMs })
}
