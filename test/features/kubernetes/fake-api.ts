/** A small imitation of the API server: lists in pages, watches, and writes with versions. It has no controllers. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { aService, type KubeObject } from './objects.ts'

interface Event {
  readonly resource: string
  readonly version: number
  readonly line: string
}

const resourceOf = ({ kind = '' }: KubeObject): string => `${kind.toLowerCase()}s`
/** The agent watches only pending pods. */
const isSelected = ({ kind, status }: KubeObject): boolean =>
  kind !== 'Pod' || (status as { phase?: string } | undefined)?.phase === 'Pending'
const eventsMax = 1_000

export class FakeApi {
  /** Such as `POST services`, in their order. */
  readonly writes: string[] = []
  /** Returns the status with which a request fails, if it does. `what` is a verb and a resource, such as `list nodes`. */
  refuse: (what: string, url: URL) => number | undefined = () => undefined
  /** Open watches get no events, as behind a load balancer that has dropped them. */
  readonly deaf = new Set<ServerResponse>()
  readonly watches = new Map<ServerResponse, string>()
  pageSizeMax = Infinity
  /** By resource, namespace and name. */
  readonly #objects = new Map<string, KubeObject>()
  readonly #server = createServer((request, response) => void this.#answer(request, response))
  #events: Event[] = []
  #version = 1
  /** Watches from before this version have expired. */
  #oldest = 0

  static async start(kubeconfig: string, host = '127.0.0.1'): Promise<FakeApi> {
    const api = new FakeApi()
    await once(api.#server.listen(0, host), 'listening')
    const server = `http://${host}:${(api.#server.address() as AddressInfo).port}`
    const contexts = [{ name: 'test', context: { cluster: 'test' } }]
    writeFileSync(
      kubeconfig,
      JSON.stringify({
        'current-context': 'test',
        contexts,
        clusters: [{ name: 'test', cluster: { server } }],
      }),
    )
    api.put(aService('kubernetes', { namespace: 'default' }), {
      kind: 'Namespace',
      metadata: { name: 'kube-system' },
    })
    return api
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections()
    await once(this.#server.close(), 'close')
  }

  get(resource: string, key: string): KubeObject | undefined {
    return this.#objects.get(`${resource}/${key}`)
  }

  list(resource: string): readonly KubeObject[] {
    return [...this.#objects.values()].filter((each) => resourceOf(each) === resource)
  }

  put(...objects: readonly KubeObject[]): void {
    for (const object of objects) {
      const { namespace = '', name } = object.metadata
      const key = `${resourceOf(object)}/${namespace}/${name}`
      const before = this.#objects.get(key)
      const uid = object.metadata.uid ?? before?.metadata.uid ?? randomUUID()
      const stored = {
        ...object,
        metadata: { ...object.metadata, uid, resourceVersion: String(++this.#version) },
      }
      this.#objects.set(key, stored)
      this.#publish(before ? 'MODIFIED' : 'ADDED', stored)
    }
  }

  delete(resource: string, key: string): void {
    const object = this.get(resource, key)
    if (!object) return
    this.#objects.delete(`${resource}/${key}`)
    this.#publish('DELETED', {
      ...object,
      metadata: { ...object.metadata, resourceVersion: String(++this.#version) },
    })
  }

  /** Breaks all watches, and forgets the events until now. */
  expireWatches(): void {
    this.#oldest = ++this.#version
    for (const response of this.watches.keys()) response.end()
    this.watches.clear()
  }

  #publish(type: string, object: KubeObject): void {
    const event = {
      resource: resourceOf(object),
      version: this.#version,
      line: `${JSON.stringify({ type: isSelected(object) ? type : 'DELETED', object })}\n`,
    }
    this.#events.push(event)
    if (this.#events.length > eventsMax)
      this.#oldest = Math.max(this.#oldest, this.#events.shift()?.version ?? 0)
    for (const [response, resource] of this.watches) {
      if (resource === event.resource && !this.deaf.has(response)) response.write(event.line)
    }
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', 'http://api')
    const [, namespace, resource = '', name] =
      /\/v1(?:\/namespaces\/([^/]+))?\/(\w+)(?:\/([^/]+))?$/.exec(url.pathname) ?? []
    const send = (code: number, body: object = { message: `refused with ${code}` }): unknown =>
      response.writeHead(code, code === 429 ? { 'Retry-After': '1' } : {}).end(JSON.stringify(body))
    const { method = '' } = request
    const verb = method !== 'GET' ? method : name ? 'get' : url.searchParams.has('watch') ? 'watch' : 'list'
    const body = await text(request).catch(() => '')
    const refusal = this.refuse(`${verb} ${resource}`, url)
    const found = this.get(resource, `${namespace ?? ''}/${name}`)
    if (refusal) send(refusal)
    else if (verb === 'watch') this.#watch(resource, url.searchParams, response)
    else if (verb === 'list') send(200, this.#page(resource, url.searchParams))
    else if (verb === 'get') send(found ? 200 : 404, found)
    else send(this.#write(verb, resource, namespace ?? '', { found, body }), {})
  }

  #write(
    verb: string,
    resource: string,
    namespace: string,
    { found, body }: { found: KubeObject | undefined; body: string },
  ): number {
    const given = JSON.parse(body) as KubeObject & { preconditions?: { resourceVersion: string } }
    if (verb === 'POST' && this.get(resource, `${namespace}/${given.metadata.name}`)) return 409
    if (verb !== 'POST' && !found) return 404
    if (found && found.metadata.resourceVersion !== (given.preconditions ?? given.metadata).resourceVersion)
      return 409
    this.writes.push(`${verb} ${resource}`)
    if (verb === 'DELETE') this.delete(resource, `${namespace}/${found?.metadata.name}`)
    else this.put({ ...given, metadata: { ...given.metadata, namespace } })
    return 200
  }

  #page(resource: string, query: URLSearchParams): object {
    const [start = 0, version = this.#version] = query.get('continue')?.split('@').map(Number) ?? []
    const end = start + Math.min(this.pageSizeMax, Number(query.get('limit')))
    const all = this.list(resource).filter(isSelected)
    const metadata = {
      resourceVersion: String(version),
      ...(end < all.length && { continue: `${end}@${version}` }),
    }
    return { metadata, items: all.slice(start, end) }
  }

  #watch(resource: string, query: URLSearchParams, response: ServerResponse): void {
    const since = Number(query.get('resourceVersion'))
    response.writeHead(200).flushHeaders()
    if (since < this.#oldest) {
      response.end(
        `${JSON.stringify({ type: 'ERROR', object: { code: 410, message: 'too old resource version' } })}\n`,
      )
      return
    }
    for (const event of this.#events)
      if (event.resource === resource && event.version > since) response.write(event.line)
    this.watches.set(response, resource)
    const end = (): void => {
      if (!this.watches.delete(response) || this.deaf.has(response)) return
      const object = { metadata: { resourceVersion: String(this.#version) } }
      response.end(`${JSON.stringify({ type: 'BOOKMARK', object })}\n`)
    }
    const timer = setTimeout(end, 1_000 * Number(query.get('timeoutSeconds')))
    response.on('close', () => {
      clearTimeout(timer)
      this.watches.delete(response)
      this.deaf.delete(response)
    })
  }
}
