import { describe, expect, test } from 'vitest'
import {
  namesMax,
  Protocol,
  type Dialect,
  type Request,
  type Response,
  type Snapshot,
} from '../../../../src/features/mesh/xds/protocol.ts'
import { messageNames, type ResourceType } from '../../../../src/features/mesh/envoy/resource.ts'

/** Resources are written as `name@version`. */
type Written = Partial<Record<ResourceType, string>>

const types = Object.keys(messageNames) as ResourceType[]
const words = (text = ''): string[] => text.match(/\S+/g) ?? []
const pairs = (text?: string) => words(text).map((word) => word.split('@') as [string, string])

class Client {
  readonly protocol: Protocol
  isLoading: Snapshot['isLoading']
  readonly #dialect: Dialect
  readonly #last = new Map<ResourceType, Response>()
  #state: Written

  constructor(dialect: Dialect, state: Written) {
    this.#dialect = dialect
    this.protocol = new Protocol(dialect)
    this.#state = state
  }

  /** Each method returns the responses that follow, as `type name@version -removed`. */
  change(changes: Written): string[] {
    this.#state = { ...this.#state, ...changes }
    const encoded = (type: ResourceType) =>
      new Map(
        pairs(this.#state[type]).map(([name, version]) => [
          name,
          { type, name, version, bytes: new Uint8Array() },
        ]),
      )
    const resources = Object.fromEntries(
      types.map((type) => [type, encoded(type)]),
    ) as unknown as Snapshot['resources']
    const lines: string[] = []
    for (let next; (next = this.protocol.next({ resources, isLoading: this.isLoading }));) {
      this.#last.set(next.type, next)
      const removed = this.#dialect === 'delta' ? next.removed.map((name) => `-${name}`) : []
      lines.push(
        [next.type, ...next.resources.map(({ name, version }) => `${name}@${version}`), ...removed].join(' '),
      )
    }
    return lines
  }

  ask(type: ResourceType, names = '', more: Partial<Request> = {}): string[] {
    this.protocol.receive({
      type,
      nonce: '',
      subscribe: words(names),
      unsubscribe: [],
      initialVersions: {},
      ...more,
    })
    return this.change({})
  }

  ack(type: ResourceType, names = '', error?: string): string[] {
    return this.ask(type, names, { nonce: this.#last.get(type)?.nonce ?? '', error })
  }
}

const sidecar = {
  secret: 'leaf@1',
  extension: 'rules@1',
  cluster: 'db@1',
  endpoints: 'db@1',
  listener: 'out@1',
  route: 'db@1',
}
const subscriptions = [
  ['cluster', ''],
  ['secret', 'leaf'],
  ['endpoints', 'db'],
  ['listener', ''],
  ['extension', 'rules'],
  ['route', 'db'],
] as const

function runningEnvoy(): Client {
  const envoy = new Client('delta', sidecar)
  for (const [type, names] of subscriptions) {
    expect(envoy.ask(type, names)).toEqual([`${type} ${sidecar[type]}`])
    expect(envoy.ack(type)).toEqual([])
  }
  return envoy
}

function reconnect(envoy: Client, type: ResourceType): string[] {
  const names = subscriptions.find(([each]) => each === type)?.[1]
  return envoy.ask(type, names, { initialVersions: Object.fromEntries(pairs(sidecar[type])) })
}

describe('delta', () => {
  test('the first request for all clusters or listeners is answered even if there are none', () => {
    const envoy = new Client('delta', {})
    expect(envoy.ask('cluster')).toEqual(['cluster'])
    expect(envoy.ack('cluster')).toEqual([])
    expect(envoy.ask('listener', '*')).toEqual(['listener'])
    expect(envoy.ack('listener')).toEqual([])
  })

  test('a changed cluster is followed at once by its unchanged endpoints', () => {
    expect(runningEnvoy().change({ cluster: 'db@2' })).toEqual(['cluster db@2', 'endpoints db@1'])
  })

  test('a cluster changes only when the new clusters that it may aggregate are complete', () => {
    const envoy = runningEnvoy()
    expect(envoy.change({ cluster: 'db@2 member@1', endpoints: '' })).toEqual(['cluster member@1'])
    expect(envoy.ack('cluster')).toEqual(['cluster db@2'])
    expect(envoy.ack('cluster')).toEqual(['endpoints -db'])
  })

  test('a listener that replaces another comes with its removal, so that it can take the port', () => {
    expect(runningEnvoy().change({ listener: 'renamed@1' })[0]).toBe('listener renamed@1 -out')
  })

  test('a changed listener is followed by its unchanged routes', () => {
    expect(runningEnvoy().change({ listener: 'out@2' })).toEqual(['listener out@2', 'route db@1'])
  })

  test('certificates and access rules change alone, and wait for no cluster or listener', () => {
    const envoy = runningEnvoy()
    envoy.change({ listener: 'out@2' })
    envoy.change({ cluster: 'db@2' })
    expect(envoy.change({ secret: 'leaf@2', extension: 'rules@2' })).toEqual([
      'secret leaf@2',
      'extension rules@2',
    ])
  })

  test('a route moves only when its new cluster is complete, and the old cluster goes last', () => {
    const envoy = runningEnvoy()
    expect(envoy.change({ cluster: 'v2@1', endpoints: 'v2@1', route: 'db@2' })).toEqual(['cluster v2@1'])
    expect(envoy.ask('endpoints', 'v2')).toEqual(['endpoints v2@1'])
    expect(envoy.ack('cluster')).toEqual([])
    expect(envoy.ack('endpoints')).toEqual(['route db@2'])
    expect(envoy.ack('route')).toEqual(['cluster -db'])
    expect(envoy.ack('cluster')).toEqual(['endpoints -db'])
  })

  test('old clusters stay until a new listener has asked for its route and accepted it', () => {
    const envoy = runningEnvoy()
    expect(envoy.change({ cluster: '', endpoints: '', listener: 'out@2', route: 'new@1' })).toEqual([
      'listener out@2',
    ])
    expect(envoy.ack('listener')).toEqual([])
    expect(envoy.ask('route', 'new')).toEqual(['route new@1'])
    expect(envoy.ack('route')).toEqual(['route -db'])
    expect(envoy.ack('route')).toEqual(['cluster -db'])
  })

  test('access rules and certificates are removed after their listener', () => {
    const envoy = runningEnvoy()
    expect(envoy.change({ listener: '', extension: '', secret: '' })).toEqual(['listener -out'])
    expect(envoy.ack('listener')).toEqual(['extension -rules', 'secret -leaf'])
  })

  test('a client that does not answer gets one response, and later only the newest state', () => {
    const envoy = runningEnvoy()
    expect(envoy.change({ endpoints: 'db@2' })).toEqual(['endpoints db@2'])
    for (const version of [3, 4, 5]) expect(envoy.change({ endpoints: `db@${version}` })).toEqual([])
    expect(envoy.ask('endpoints', '', { nonce: 'outdated' })).toEqual([])
    expect(envoy.ack('endpoints')).toEqual(['endpoints db@5'])
  })

  test('a rejected version is not sent again, and the next one is', () => {
    const envoy = runningEnvoy()
    envoy.change({ route: 'db@2' })
    expect(envoy.ack('route', '', 'bad pattern')).toEqual([])
    expect(envoy.change({ listener: 'out@2' })).toEqual(['listener out@2'])
    expect(envoy.protocol.isRejecting('route')).toBe(true)
    expect(envoy.change({ route: 'db@3' })).toEqual(['route db@3'])
    expect(envoy.protocol.isRejecting('route')).toBe(false)
  })

  test('a rejected listener keeps its old cluster, but no outdated access rules', () => {
    const envoy = runningEnvoy()
    envoy.change({ listener: 'out@1 taken@1 fine@1', cluster: '', extension: '' })
    envoy.ack('route')
    expect(envoy.ack('listener', '', 'address in use')).toEqual(['listener taken@1', 'route db@1'])
    envoy.ack('route')
    expect(envoy.ack('listener', '', 'address in use')).toEqual(['listener fine@1', 'route db@1'])
    envoy.ack('route')
    expect(envoy.ack('listener')).toEqual(['extension -rules'])
    expect(envoy.change({ listener: 'out@1 fine@1' })).toEqual(['listener -taken'])
    expect(envoy.ack('listener')).toEqual(['cluster -db'])
  })

  test('a name that has gone before the client asks for it is answered at once', () => {
    const envoy = runningEnvoy()
    envoy.change({ cluster: 'db@1 brief@1', endpoints: 'db@1 brief@1' })
    envoy.change(sidecar)
    expect(envoy.ask('endpoints', 'brief')).toEqual(['endpoints -brief'])
  })

  test('a name that is still loading is not reported as absent', () => {
    const envoy = runningEnvoy()
    envoy.isLoading = () => true
    expect(envoy.ask('endpoints', 'new')).toEqual([])
    expect(envoy.change({ endpoints: 'db@1 new@1' })).toEqual(['endpoints new@1'])
  })

  test('a name is sent again after a new subscription, and not after it was dropped', () => {
    const envoy = runningEnvoy()
    expect(envoy.ask('secret', 'leaf')).toEqual(['secret leaf@1'])
    envoy.ack('secret')
    envoy.ask('secret', '', { unsubscribe: ['leaf'] })
    expect(envoy.change({ secret: 'leaf@2' })).toEqual([])
  })

  test('after a reconnection only endpoints are sent again', () => {
    const envoy = new Client('delta', sidecar)
    const responses = subscriptions.flatMap(([type]) => [...reconnect(envoy, type), ...envoy.ack(type)])
    expect(responses).toEqual(['cluster', 'endpoints db@1', 'listener'])
  })

  test('after a reconnection nothing is removed before listeners and routes are current', () => {
    const envoy = new Client('delta', { ...sidecar, cluster: '', endpoints: '', route: 'db@2' })
    const responses = subscriptions.flatMap(([type]) => [...reconnect(envoy, type), ...envoy.ack(type)])
    expect(responses).toEqual(['cluster', 'listener', 'route db@2', 'cluster -db'])
  })

  test('after a reconnection the client keeps what is still loading, and gets what is certain', () => {
    const envoy = new Client('delta', {
      ...sidecar,
      extension: 'rules@2',
      endpoints: 'db@empty',
      listener: '',
    })
    envoy.isLoading = (type) => type !== 'extension'
    const responses = subscriptions.flatMap(([type]) => [...reconnect(envoy, type), ...envoy.ack(type)])
    expect(responses).toEqual(['cluster', 'listener', 'extension rules@2'])
    envoy.isLoading = undefined
    expect(envoy.change({ endpoints: 'db@2', listener: 'out@1' })).toEqual(['endpoints db@2'])
  })

  test('the number of names is limited', () => {
    const subscribe = Array.from({ length: namesMax + 1 }, (_, index) => String(index))
    expect(() => runningEnvoy().ask('route', '', { subscribe })).toThrow('at most 100000 resources')
  })
})

describe('state of the world', () => {
  const grpc = () => new Client('state-of-the-world', { listener: 'a@1 b@1 c@1', endpoints: 'a@1 b@1' })

  test('each response lists all listeners that the client wants, so that it notices a removal', () => {
    const client = grpc()
    expect(client.ask('listener', 'a')).toEqual(['listener a@1'])
    expect(client.ack('listener', 'a b')).toEqual(['listener a@1 b@1'])
    expect(client.ack('listener', 'a b')).toEqual([])
    expect(client.change({ listener: 'a@1 b@1 c@2' })).toEqual([])
    expect(client.change({ listener: 'b@1' })).toEqual(['listener b@1'])
  })

  test('a name that was dropped and is asked for again is sent again', () => {
    const client = grpc()
    client.ask('endpoints', 'a b')
    expect(client.ack('endpoints', 'b')).toEqual([])
    expect(client.ack('endpoints', 'a b')).toEqual(['endpoints a@1'])
  })

  test('dropping all names is no wildcard, and needs no acknowledgement', () => {
    const client = grpc()
    client.ask('listener', 'a')
    expect(client.ask('listener', '', { nonce: 'outdated' })).toEqual([])
    expect(client.ask('listener', 'a')).toEqual(['listener a@1'])
  })

  test('a rejected version is not sent again', () => {
    const client = grpc()
    client.ask('listener', 'a')
    expect(client.ack('listener', 'a', 'invalid')).toEqual([])
  })

  test('an old cluster stays in the list until the route has moved', () => {
    const envoy = new Client('state-of-the-world', sidecar)
    for (const [type, names] of subscriptions) {
      expect(envoy.ask(type, names)).toEqual([`${type} ${sidecar[type]}`])
      envoy.ack(type, names)
    }
    expect(envoy.change({ cluster: 'v2@1', route: 'db@2' })).toEqual(['cluster db@1 v2@1'])
    expect(envoy.ack('cluster')).toEqual(['route db@2'])
    expect(envoy.ack('route', 'db')).toEqual(['cluster v2@1'])
  })
})

test('a transparent proxy gets its clusters ten at a time, a deny in between, and its listener after the last', () => {
  const cluster = Array.from({ length: 25 }, (_, at) => `c${at}@1`).join(' ')
  const countsIn = (lines: readonly string[]): number[] => lines.map((line) => words(line).length - 1)
  const direct = new Client('delta', { cluster, listener: 'public_listener:a@1' })
  expect(countsIn(direct.ask('cluster'))).toEqual([25])
  const client = new Client('delta', { cluster, listener: 'transparent_listener:a@1', extension: 'rules@1' })
  client.ask('extension', 'rules')
  client.ack('extension')
  expect(countsIn([...client.ask('cluster'), ...client.ask('listener')])).toEqual([10])
  expect(client.change({ extension: 'rules@2' })).toEqual(['extension rules@2'])
  expect(countsIn([...client.ack('cluster'), ...client.ack('cluster')])).toEqual([10, 5])
  expect(client.ack('cluster')).toEqual(['listener transparent_listener:a@1'])
})
