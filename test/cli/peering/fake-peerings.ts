/** An agent with the peering routes of several namespaces, whose links work at once. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { runWith, type Outcome } from '../fake-environment.ts'

export const aPeering = (Name: string, more: object = {}, stream: object = {}) => ({
  ID: `id-of-${Name}`,
  Name,
  State: 'ACTIVE',
  PeerID: undefined as string | undefined,
  SharedNames: [] as string[],
  Exports: [] as string[],
  StreamStatus: { ImportedServices: null, ExportedServices: null, ...stream },
  CreateIndex: 7,
  ModifyIndex: 7,
  ...more,
})

type Peering = ReturnType<typeof aPeering>
type Answer = readonly [status: number, body?: unknown]

export class FakePeerings {
  /** By `NAMESPACE/NAME`. */
  readonly peerings = new Map<string, Peering>()
  /** The status of each service's only instance, by `NAMESPACE/NAME`. */
  readonly instances = new Map<string, string>()
  readonly writes: string[] = []
  /** After this many further writes, the last one's answer is lost and all requests fail. */
  writesLeft = Infinity
  beforeWrite = (): void => {}
  #address = ''
  #ids = 0

  static async start(): Promise<FakePeerings> {
    const fake = new FakePeerings()
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        const [status, answer] = fake.#receive(request.method ?? '', request.url ?? '', body)
        response.writeHead(status).end(JSON.stringify(answer))
      })
    })
    await once(server.listen(0, '127.0.15.1'), 'listening')
    onTestFinished(() => {
      server.closeAllConnections()
      server.close()
    })
    fake.#address = `127.0.15.1:${(server.address() as AddressInfo).port}`
    return fake
  }

  run(line: string): Promise<Outcome> {
    return runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: this.#address } })
  }

  #receive(method: string, target: string, body: string): Answer {
    if (this.writesLeft === 0) return [503]
    const url = new URL(target, 'http://agent')
    const prefix = /^\/ns\/([^/]+)/.exec(url.pathname)
    const namespace = prefix?.[1] ?? url.searchParams.get('ns') ?? 'default'
    const path = url.pathname.slice(prefix?.[0].length).replace('/v1/', '')
    if (method === 'GET') return this.#read(namespace, path)
    this.beforeWrite()
    this.writes.push(`${method} ${namespace} ${path}`)
    const answer = this.#write(method, namespace, path, JSON.parse(body || '{}'), url.searchParams.get('cas'))
    return --this.writesLeft === 0 ? [503] : answer
  }

  #read(namespace: string, path: string): Answer {
    const name = path.split('/').at(-1) ?? ''
    if (path.startsWith('namespace/'))
      return name === 'none' ? [404] : [200, { Name: name, Production: name === 'prod' }]
    if (path === 'peerings') return [200, this.#peeringsIn(namespace)]
    if (path.startsWith('health/')) return [200, this.#health(namespace, name)]
    if (!path.startsWith('peering/')) return [200, []]
    const found = this.peerings.get(`${namespace}/${name}`)
    return found ? [200, found] : [404]
  }

  #peeringsIn(namespace: string): Peering[] {
    return [...this.peerings].filter(([key]) => key.startsWith(`${namespace}/`)).map(([, each]) => each)
  }

  #otherHalf({ ID, PeerID }: Peering): [string, Peering] | undefined {
    return [...this.peerings].find(([, each]) => each.ID === PeerID || each.PeerID === ID)
  }

  #health(namespace: string, service: string): object[] {
    const owner = this.#peeringsIn(namespace).find(({ SharedNames }) => SharedNames.includes(service))
    const [key, exporter] = (owner && this.#otherHalf(owner)) ?? []
    if (owner && !exporter?.Exports.includes(service)) return []
    const Status = this.instances.get(`${key?.split('/')[0] ?? namespace}/${service}`)
    return Status
      ? [{ Node: { Address: '10.0.0.1' }, Service: { PeerName: owner?.Name }, Checks: [{ Status }] }]
      : []
  }

  #write(
    method: string,
    namespace: string,
    path: string,
    body: Record<string, string>,
    cas: string | null,
  ): Answer {
    const name = body['PeerName'] ?? path.slice('peering/'.length)
    const key = `${namespace}/${name}`
    const peering = this.peerings.get(key) ?? aPeering(name, { ID: `id-${++this.#ids}`, State: 'PENDING' })
    if (method === 'DELETE') {
      Object.assign(this.#otherHalf(peering)?.[1] ?? {}, { State: 'TERMINATED', PeerID: undefined })
      return [200, this.peerings.delete(key)]
    }
    if (method === 'PUT' && Number(cas) !== peering.ModifyIndex) return [200, false]
    this.peerings.set(key, peering)
    peering.ModifyIndex++
    if (path === 'peering/token') return [200, { PeeringToken: peering.ID }]
    if (method === 'PUT') return [200, Boolean(Object.assign(peering, body))]
    Object.assign(peering, { State: 'ACTIVE', PeerID: body['PeeringToken'] })
    Object.assign(this.#otherHalf(peering)?.[1] ?? {}, { State: 'ACTIVE' })
    return [200, {}]
  }
}
