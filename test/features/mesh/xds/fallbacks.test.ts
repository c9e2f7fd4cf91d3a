/** A client that rejects whatever contains `bad`, and drops the whole response for it. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { messageType, type EncodedResource } from '../../../../src/features/mesh/xds/encode.ts'
import { Protocol, type Dialect } from '../../../../src/features/mesh/xds/protocol.ts'
import { Fallbacks } from '../../../../src/features/mesh/xds/rejections/fallbacks.ts'
import {
  messageNames,
  type Resource,
  type ResourceType,
  type Withdrawal,
} from '../../../../src/features/mesh/envoy/resource.ts'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import { SharedEncoder } from '../../../../src/features/mesh/xds/shared-encoder.ts'
import { allHttp, gateway, httpRoute, inFiles, web } from '../api-gateway/written.ts'
import { apiGateway } from '../envoy/states.ts'

const textOf = ({ bytes }: EncodedResource): string => Buffer.from(bytes).toString()

/** Like Envoy, it names the first fault, and takes no domain twice. */
const faultIn = (resource: EncodedResource): string | undefined =>
  /bad|end-of-trial\.invalid/.exec(textOf(resource))?.[0]

class Client {
  readonly held = new Map<string, EncodedResource>()
  /** Every version that it has accepted. */
  readonly history: EncodedResource[] = []
  beforeAnswer: (() => unknown) | undefined
  fallbacks!: Fallbacks
  #protocol!: Protocol
  readonly #names: Partial<Record<ResourceType, string[]>>
  readonly #dialect: Dialect

  constructor(names: Partial<Record<ResourceType, string[]>>, dialect: Dialect = 'delta') {
    this.#names = names
    this.#dialect = dialect
    this.connect()
  }

  connect(): void {
    this.#protocol = new Protocol(this.#dialect)
    this.fallbacks = new Fallbacks(this.#protocol, new SharedEncoder())
    for (const [type, subscribe] of Object.entries(this.#names) as [ResourceType, string[]][]) {
      const own = [...this.held.values()].filter((each) => each.type === type)
      const initialVersions = Object.fromEntries(own.map(({ name, version }) => [name, version]))
      this.#protocol.receive({ type, nonce: '', subscribe, unsubscribe: [], initialVersions })
    }
  }

  follow(...resources: Resource[]): void {
    this.fallbacks.update(resources, undefined)
    for (let round = 0; round < 500; round++) {
      const snapshot = this.fallbacks.snapshot()
      const response = snapshot && this.#protocol.next(snapshot)
      if (!response) return
      const { type, nonce, removed } = response
      const bad = response.resources.filter((each) => faultIn(each))
      const error =
        bad.length > 0 ? bad.map((each) => `${faultIn(each)} in ${each.name}`).join(' ') : undefined
      const isDelta = this.#dialect === 'delta'
      for (const each of error && isDelta ? [] : response.resources.filter((one) => !bad.includes(one)))
        this.history.push(this.held.set(each.name, each).get(each.name) as EncodedResource)
      for (const name of error ? [] : removed) this.held.delete(name)
      this.beforeAnswer?.()
      const subscribe = isDelta ? [] : (this.#names[type] ?? [])
      const blame = this.#protocol.receive({
        type,
        nonce,
        error,
        subscribe,
        unsubscribe: [],
        initialVersions: {},
      })
      if (blame) this.fallbacks.noteRejected(type, blame.resources, blame.message)
    }
    throw new Error('the updates never end')
  }

  has(name: string): string {
    const resource = this.held.get(name)
    return resource ? (/<(.*)>/.exec(textOf(resource))?.[1] ?? '') : 'nothing'
  }
}

const listener = (name: string, text: string, fallback?: Resource['fallback']): Resource => ({
  type: 'listener',
  name,
  json: { name, filter_chains: [{ name: `<${text}>` }] },
  fallback,
})
const rules = (name: string, text: string): Resource =>
  listener(name, text, { kind: 'deny', service: name, denial: listener(name, 'closed'), secrets: ['roots'] })
const withTls = (text: string, tls: string): Resource =>
  listener('in', text, { kind: 'withdraw', services: ['db'], rules: tls })

test.each(['delta', 'state-of-the-world'] as const)(
  '%s: only the services with bad rules are closed',
  async (dialect) => {
    const names = ['a', 'ab', 'c', 'd', 'e']
    const states = fc.array(
      fc.array(fc.constantFrom('1', '2', 'bad', 'bad2'), { minLength: 5, maxLength: 5 }),
    )
    await fc.assert(
      fc.property(states, (all) => {
        const client = new Client({ listener: names }, dialect)
        for (const texts of all) {
          client.follow(...names.map((name, at) => rules(name, texts[at] ?? '')))
          expect(names.map((name) => client.has(name))).toEqual(
            texts.map((text) => text.replace(/bad.*/, 'closed')),
          )
          expect(client.fallbacks.closed).toEqual(names.filter((name) => client.has(name) === 'closed'))
        }
      }),
      { seed: 1, numRuns: 20 },
    )
  },
)

test('rejected roots, rules that cannot be encoded, and a configuration that cannot be built close a service', () => {
  const client = new Client({ listener: [], secret: ['roots'] })
  const roots = (text: string): Resource => ({
    type: 'secret',
    name: 'roots',
    json: { validation_context: { trusted_ca: { inline_string: text } } },
  })
  client.follow(rules('db', '1'), roots('bad'))
  expect(client.has('db')).toBe('closed')
  client.follow(rules('db', '1'), roots('good'))
  expect(client.has('db')).toBe('1')
  client.follow({ ...rules('db', '2'), json: { typo: 1 } }, roots('good'))
  expect(client.has('db')).toBe('closed')
  client.follow(rules('db', '2'), roots('good'))
  client.fallbacks.closeAll()
  expect(textOf(client.fallbacks.snapshot()?.resources.listener.get('db') as EncodedResource)).toContain(
    'closed',
  )
})

test('rules that are rejected while the configuration briefly lacks them still close their service', () => {
  const client = new Client({ listener: ['db'] })
  client.follow(rules('db', '1'))
  client.beforeAnswer = () => client.fallbacks.update([], () => true)
  client.follow(rules('db', 'bad'))
  client.beforeAnswer = undefined
  client.follow(rules('db', 'bad'))
  expect(client.has('db')).toBe('closed')
})

test('a rejected listener is removed only if its rules for TLS have changed, also across streams', () => {
  const client = new Client({ listener: [] })
  client.follow(withTls('1', 'TLSv1_2'))
  client.connect()
  client.follow(withTls('bad', 'TLSv1_2'))
  expect([client.has('in'), client.fallbacks.closed]).toEqual(['1', []])
  client.connect()
  client.follow(withTls('bad', 'TLSv1_3'))
  expect([client.has('in'), client.fallbacks.closed]).toEqual(['nothing', ['db']])
  client.follow(withTls('2', 'TLSv1_3'))
  expect([client.has('in'), client.fallbacks.closed]).toEqual(['2', []])
})

/** The fallback of an API gateway's listener. Without certificates, it is in plaintext. */
function fallbackWith(names: readonly string[], more: object = {}): Resource['fallback'] {
  const Certificates = names.map((Name) => ({ Kind: 'file-system-certificate', Name }))
  const files = names.map((name) => inFiles(name, { cert: '/cert', key: '/key' }))
  const edge = gateway(web({ TLS: { Certificates, ...more } }))
  const resources = envoyResources(apiGateway([allHttp, ...files, edge, httpRoute('shop')]))
  return resources.find(({ type }) => type === 'listener')?.fallback
}

test.each([
  ['another certificate', ['a'], ['a', 'b'], {}, '1'],
  ['one certificate less', ['a', 'b'], ['a'], {}, '1'],
  ['a higher version of TLS', ['a'], ['a'], { MinVersion: 'TLSv1_3' }, 'nothing'],
  [
    'other ciphers',
    ['a'],
    ['a', 'b'],
    { CipherSuites: ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384'] },
    'nothing',
  ],
  ['its first certificate', [], ['a'], {}, 'nothing'],
])('an API gateway rejects a listener with %s', (_change, before, after, more, kept) => {
  const client = new Client({ listener: [] })
  client.follow(listener('in', '1', fallbackWith(before)))
  client.connect()
  client.follow(listener('in', 'bad', fallbackWith(after, more)))
  expect(client.has('in')).toBe(kept)
})

test.each([[[]], [['a']]])('a rejected listener stays if it has a version from 0.11.0: %j', (names) => {
  const client = new Client({ listener: [] })
  const fallback = fallbackWith(names) as Withdrawal
  client.follow(withTls('1', fallback.rules))
  client.connect()
  client.follow(listener('in', 'bad', fallback))
  expect(client.has('in')).toBe('1')
})

const routes = (paths: readonly string[]): Resource => ({
  type: 'route',
  name: '80',
  json: {
    virtual_hosts: paths.map((path, at) => ({
      name: `s${at}`,
      domains: [`s${at}`],
      routes: [{ match: { path } }],
    })),
  },
  fallback: { kind: 'by-host' },
})

function pathsIn(resource: EncodedResource | undefined): string[] {
  const decoded = messageType(messageNames.route).decode(resource?.bytes ?? new Uint8Array()) as unknown as {
    virtual_hosts: { routes: { match: { path: string } }[] }[]
  }
  return decoded.virtual_hosts.map((host) => host.routes[0]?.match.path ?? 'none')
}

test('each service of a listener has its newest routes, or else its last good ones, and never loses them', async () => {
  const states = fc.array(
    fc.array(fc.constantFrom('1', '2', '3', 'bad', 'bad2'), { minLength: 6, maxLength: 6 }),
  )
  await fc.assert(
    fc.property(states, (all) => {
      const client = new Client({ route: ['80'] })
      let expected = Array.from({ length: 6 }, () => '0')
      client.follow(routes(expected))
      for (const paths of all) {
        client.follow(routes(paths))
        expected = paths.map((path, at) => (path.startsWith('bad') ? (expected[at] ?? '') : path))
        expect(pathsIn(client.held.get('80'))).toEqual(expected)
        const bad = paths.flatMap((path, at) => (path.startsWith('bad') ? `s${at}` : []))
        expect(client.fallbacks.heldBack.map(({ service }) => service)).toEqual(bad)
        expect(client.fallbacks.isRejected('route', '80')).toBe(bad.length > 0)
      }
      expect(client.history.filter((each) => pathsIn(each).length < 6)).toEqual([])
    }),
    { seed: 1, numRuns: 30 },
  )
})

test('on a new stream, the search takes no working route away', () => {
  const client = new Client({ route: ['80'] })
  client.follow(routes(['1', '1', '1']))
  client.follow(routes(['1', 'bad', '1']))
  client.connect()
  client.follow(routes(['1', 'bad', '1']))
  expect([pathsIn(client.held.get('80')), client.fallbacks.isRejected('route', '80')]).toEqual([
    ['1', '1', '1'],
    true,
  ])
  client.history.length = 0
  client.follow(routes(['2', 'bad', '2']))
  expect(new Set(client.history.map((each) => pathsIn(each).join()))).toEqual(new Set(['2,none,2']))
})

test('on a new stream, any number of bad routes costs no other service its routes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom('2', 'bad'), { minLength: 1, maxLength: 9 }), (paths) => {
      const client = new Client({ route: ['80'] })
      client.follow(routes(paths.map(() => '1')))
      client.connect()
      client.history.length = 0
      client.follow(routes(paths))
      expect(client.history.map(pathsIn)).toEqual([paths.map((path) => (path === 'bad' ? 'none' : path))])
    }),
    { seed: 1, numRuns: 50 },
  )
})

test('a new client gets the routes of all services but the bad ones', () => {
  const client = new Client({ route: ['80'] })
  client.follow(routes(['bad', '1', '1', 'bad', '1']))
  expect(pathsIn(client.held.get('80'))).toEqual(['none', '1', '1', 'none', '1'])
})

test('a secret with files is sent again on request, and counts as rejected until a copy is accepted', () => {
  const protocol = new Protocol('delta')
  const fallbacks = new Fallbacks(protocol, new SharedEncoder())
  const request = { type: 'secret', nonce: '', subscribe: [], unsubscribe: [], initialVersions: {} } as const
  protocol.receive({ ...request, subscribe: ['files'] })
  fallbacks.update(
    [{ type: 'secret', name: 'files', json: {}, fallback: { kind: 'reread', services: ['db'] } }],
    undefined,
  )
  const answer = (error?: string): unknown => {
    const { nonce } = protocol.next(fallbacks.snapshot()!)!
    const blame = protocol.receive({ ...request, nonce, error })
    if (blame) fallbacks.noteRejected('secret', blame.resources, blame.message)
    expect(protocol.next(fallbacks.snapshot()!)).toBeUndefined()
    return [fallbacks.isRejected('secret', 'files'), fallbacks.closed]
  }
  expect(answer('no file')).toEqual([true, ['db']])
  fallbacks.retry()
  expect(answer()).toEqual([false, []])
  fallbacks.rereadFiles()
  expect(answer('half a file')).toEqual([true, []])
  fallbacks.retry()
  expect(answer()).toEqual([false, []])
})
