/** Real Envoy rejects something. Writes refuse such patterns now, so they come from snapshots, as those of 0.4.0 may have them. */
import { copyFileSync, renameSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, test } from 'vitest'
import { openArchive } from '../../../src/archive/read-archive.ts'
import { writeArchive } from '../../../src/archive/write-archive.ts'
import type { EntryData } from '../../../src/features/mesh/entries/entry.ts'
import { entryTable } from '../../../src/features/mesh/entries/table.ts'
import { changeEntries } from '../../../src/features/mesh/writes/apply.ts'
import type { StreamJson } from '../../../src/features/mesh/xds/handlers.ts'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { newStore } from '../../support/new-store.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { call, EnvoyMesh, greetingOf, httpApplication, tcpApplication } from './envoy-mesh.ts'

/** A snapshot of the agent, whose entries have `refused` wherever they had the text `accepted`. */
async function snapshotWith({ agent }: EnvoyMesh, accepted: string, refused: string): Promise<Buffer> {
  const { meta, state } = await openArchive([(await agent.api.request('GET', '/v1/snapshot')).body])
  const store = newStore()
  const restore = store.restore()
  for await (const chunk of state) restore.add(chunk)
  restore.finish(meta.Index)
  const changes = [...store.table(entryTable).rows().all()].map((entry) => ({
    put: JSON.parse(JSON.stringify(entry), (_, each) => (each === accepted ? refused : each)) as EntryData,
  }))
  const Index = meta.Index + 1
  expect(store.apply(Index, { ...changeEntries(changes), isReplicated: true })).toEqual({ done: true })
  return buffer(writeArchive({ meta: { ...meta, Index }, state: [...store.snapshot()], nowMs: Date.now() }))
}

/** Starts a relay to the gRPC port. The result makes it drop what the present clients send from then on. */
async function startRelay(mesh: EnvoyMesh, port: number): Promise<() => void> {
  const clients: Socket[] = []
  const relay = createServer((client) => {
    const agent = connect({ host: mesh.host, port: 8502 })
    client.on('error', () => {}).on('close', () => agent.destroy())
    agent.on('error', () => {}).on('close', () => client.destroy())
    clients.push(client.pipe(agent).pipe(client))
  })
  await mesh.serve(relay, port)
  return () => {
    for (const client of clients) client.unpipe().resume()
  }
}

describe.skipIf(!findProgram('envoy'))('what Envoy rejects', () => {
  const [PathRegex, badRegex] = ['/users/[a-z]+', String.raw`/users/[\x{4e00}-\x{110000}]+`]
  const outside = ['a', 'b', 'c', 'd', 'e']
  let mesh: EnvoyMesh
  let snapshot: Buffer
  let withBadRules: Buffer
  let withBadTls: Buffer
  let muteShop: () => void
  const SDS = { ClusterName: 'absent', CertResource: 'mail' }

  const statusOf = async (name: string, path = '/'): Promise<number> =>
    (await call({ host: mesh.host, port: 8080, path, headers: { host: `${name}.ingress.consul` } })).status
  const answers = (wanted: Readonly<Record<string, number>>): Promise<void> =>
    eventually(`the calls get ${JSON.stringify(wanted)}`, async () => {
      const seen = await Promise.all(Object.keys(wanted).map(async (name) => [name, await statusOf(name)]))
      expect(Object.fromEntries(seen)).toEqual(wanted)
      return true
    }).then(() => undefined)
  const shows = (id: string, fields: Partial<StreamJson>): Promise<boolean> =>
    eventually(`${id} has ${JSON.stringify(fields)}`, async () => {
      const rows = await mesh.agent.get<StreamJson[]>('/v1/agent/connect/xds?all')
      expect(rows.filter(({ ProxyID }) => ProxyID === id)).toMatchObject([fields])
      return true
    })
  const conditions = async (): Promise<Record<string, string>> =>
    (await mesh.agent.get<{ Stats: { conditions?: Record<string, string> } }>('/v1/agent/self')).Stats
      .conditions ?? {}
  const restart = async (id: string): Promise<void> => {
    await mesh.envoys.get(id)?.kill()
    await mesh.startEnvoy(id).ready()
  }
  const route = (Name: string, HTTP: object, Service = Name): Promise<void> =>
    mesh.write({ Kind: 'service-router', Name, Routes: [{ Match: { HTTP }, Destination: { Service } }] })
  const link = (settings: object = {}): Promise<void> =>
    mesh.write({
      Kind: 'terminating-gateway',
      Name: 'exit',
      Services: [...outside, 'mail'].map((Name) => ({ Name, ...(Name === 'd' && settings) })),
    })
  const listen = (more: object = {}): Promise<void> =>
    mesh.write({
      Kind: 'ingress-gateway',
      Name: 'door',
      Listeners: [
        { Port: 8080, Protocol: 'http', Services: [...outside, 'shop'].map((Name) => ({ Name })) },
        { Port: 2525, Protocol: 'tcp', Services: [{ Name: 'mail' }], ...more },
      ],
    })
  /** A port that Envoy is closing may accept a connection and never answer. */
  const greets = (text: string): Promise<boolean> =>
    eventually(`mail answers ${text}`, async () => {
      const socket = connect({ host: mesh.host, port: 2525, timeout: 1_000 })
      const greeting = await greetingOf(socket.on('timeout', () => socket.destroy()))
      return greeting === text
    })
  const allowAll = async (): Promise<void> => {
    for (const name of [...outside, 'shop', 'mail']) await mesh.intend(name, { door: 'allow' })
    for (const name of ['b', 'c', 'd', 'e']) await mesh.remove('service-router', name)
  }

  beforeAll(async () => {
    mesh = new EnvoyMesh(await claimNet())
    await mesh.start()
    for (const [index, Name] of [...outside, 'shop'].entries()) {
      await mesh.serve(httpApplication(Name), 9000 + index)
      await mesh.register(Name, { Port: 9000 + index })
      await mesh.write({ Kind: 'service-defaults', Name, Protocol: 'http' })
    }
    await mesh.serve(tcpApplication('220'), 9025)
    await mesh.register('mail', { Port: 9025 })
    await mesh.sidecar('shop-proxy', 'shop', 21_000, { LocalServicePort: 9005 })
    await mesh.register('exit', { Kind: 'terminating-gateway', Port: 21_001 })
    await mesh.register('door', { Kind: 'ingress-gateway', Port: 21_002 })
    await link()
    await listen()
    await allowAll()
    for (const name of ['a', 'shop'])
      await mesh.intend(name, { door: 'allow', web: [{ Action: 'allow', HTTP: { PathRegex } }] })
    await mesh.intend('b', { door: 'deny' })
    for (const name of ['c', 'e']) await route(name, { PathRegex })
    await eventually(
      'the catalog has all',
      async () => (await mesh.agent.get<[]>('/v1/catalog/service/door')).length,
    )
    snapshot = await snapshotWith(mesh, PathRegex, badRegex)
    await allowAll()
    await mesh.intend('shop', { door: [{ Action: 'allow', HTTP: { PathRegex } }] })
    withBadRules = await snapshotWith(mesh, PathRegex, badRegex)
    await allowAll()
    const Services = [{ Name: 'a', Hosts: ['any.example'], TLS: { SDS } }]
    await listen({ Protocol: 'http', TLS: { SDS }, Services })
    withBadTls = await snapshotWith(mesh, 'any.example', '*')
    await listen()
    muteShop = await startRelay(mesh, 8510)
    mesh.startEnvoy('shop-proxy', 8510)
    await mesh.startEnvoys('door', 'exit')
    await answers({ a: 200, b: 200, c: 200, d: 200, shop: 200 })
  })

  beforeEach(() => onTestFailed(() => console.error(mesh.output())))
  afterAll(() => mesh.stop())

  test('rules whose rejection the agent never heard of close their service after its restart', async () => {
    await shows('shop-proxy', { State: 'following' })
    muteShop()
    expect((await mesh.agent.api.request('PUT', '/v1/snapshot', { body: withBadRules })).status).toBe(200)
    await eventually('Envoy rejects them', () =>
      mesh.envoys.get('shop-proxy')?.output.includes('invalid escape'),
    )
    await answers({ shop: 200 })
    await mesh.agent.kill()
    await mesh.start()
    await shows('shop-proxy', { Closed: ['shop'] })
    await answers({ a: 200, shop: 403 })
    await allowAll()
    for (const id of mesh.envoys.keys()) await shows(id, { State: 'following' })
    await answers({ shop: 200 })
  })

  test('rejected access rules close their own service, and a rejected route keeps the last one', async () => {
    expect((await mesh.agent.api.request('PUT', '/v1/snapshot', { body: snapshot })).status).toBe(200)
    await shows('exit', { State: 'outdated', Closed: ['a'] })
    await shows('shop-proxy', { State: 'outdated', Closed: ['shop'] })
    await shows('door', {
      Closed: [],
      HeldBack: ['c', 'e'].map((Service) => ({ Service, Reason: expect.stringContaining('invalid escape') })),
    })
    await answers({ a: 403, b: 403, c: 200, d: 200, shop: 403 })
    expect((await conditions())['proxy-rejected']).toMatch(/"(exit|door|shop-proxy)".*invalid escape.*2 more/)
  })

  test('the other services get their updates meanwhile', async () => {
    await mesh.intend('b', { door: 'allow' })
    await mesh.intend('d', { door: 'deny' })
    await answers({ a: 403, b: 200, c: 200, d: 403 })
    await route('d', { PathPrefix: '/' }, 'b')
    await answers({ c: 200, d: 200 })
  })

  test('a restart of the agent changes none of that', async () => {
    await mesh.agent.kill()
    await mesh.start()
    await shows('exit', { State: 'outdated', Closed: ['a'] })
    await shows('door', { State: 'outdated' })
    await answers({ a: 403, b: 200, c: 200, d: 200, shop: 403 })
  })

  test('after that restart, the search for two bad routes takes no other route away', async () => {
    const reloads = (): Promise<number> => mesh.stat('door', 'rds.8080.config_reload$')
    const before = await reloads()
    await route('b', { PathPrefix: '/old' })
    await answers({ b: 200, c: 404, d: 200, e: 404 })
    expect(await reloads()).toBe(before + 1)
  })

  test('after a restart of Envoy, only the services with bad routes have none', async () => {
    await Promise.all(['door', 'exit'].map(restart))
    await answers({ a: 403, b: 200, c: 404, d: 200, shop: 403 })
  })

  test('all heals when the causes are removed', async () => {
    await allowAll()
    await answers({ a: 200, b: 200, c: 200, d: 200, shop: 200 })
    for (const id of mesh.envoys.keys()) await shows(id, { State: 'following', Closed: [], HeldBack: [] })
    expect(Object.keys(await conditions())).not.toContain('proxy-rejected')
  })

  test('a service whose TLS is rejected is not called in plain text, and heals when its file exists', async () => {
    const CAFile = join(mesh.folder, 'later.pem')
    await link({ CAFile })
    await shows('exit', { State: 'outdated', Closed: ['d'] })
    await answers({ c: 200, d: 503 })
    copyFileSync(new OpensslAuthority(join(mesh.folder, 'outside')).file, CAFile)
    await shows('exit', { State: 'following', Closed: [] })
  })

  test('a gateway survives a client certificate that is moved into place late', async () => {
    const authority = new OpensslAuthority(join(mesh.folder, 'late'))
    const { cert, key } = authority.issue('exit')
    const [CertFile, KeyFile] = [`${cert}.late`, `${key}.late`]
    await link({ CAFile: authority.file, CertFile, KeyFile })
    await shows('exit', { State: 'outdated', Closed: ['d'] })
    await answers({ c: 200, d: 503 })
    renameSync(key, KeyFile)
    renameSync(cert, CertFile)
    await shows('exit', { State: 'following', Closed: [] })
    await answers({ c: 200 })
  })

  test('a listener whose certificate does not arrive does not stay open in plain text', async () => {
    await greets('220')
    await listen({ TLS: { SDS } })
    await greets('closed')
    await answers({ a: 200 })
    await listen()
    await greets('220')
  })

  test('a listener whose TLS is rejected does not stay open in plain text', async () => {
    const plainCall = (): Promise<number> =>
      call({ host: mesh.host, port: 2525, signal: AbortSignal.timeout(1_000) }).then(
        ({ status }) => status,
        () => 0,
      )
    await listen({ Protocol: 'http', Services: [{ Name: 'a', Hosts: ['*'] }] })
    await eventually('it serves plain text', async () => (await plainCall()) === 200)
    expect((await mesh.agent.api.request('PUT', '/v1/snapshot', { body: withBadTls })).status).toBe(200)
    await shows('door', { State: 'outdated', Closed: ['a'] })
    await eventually('it is closed', async () => (await plainCall()) === 0)
    await answers({ a: 200 })
    await listen()
    await greets('220')
  })

  test('a listener starts when its port becomes free', async () => {
    const squatter = createServer()
    await mesh.serve(squatter, 2526)
    await listen({ Port: 2526 })
    await shows('door', { State: 'outdated', Closed: [] })
    squatter.close()
    await shows('door', { State: 'following' })
    expect(await greetingOf({ host: mesh.host, port: 2526 })).toBe('220')
    await listen()
    await greets('220')
  })

  test('the longest list of denies takes effect', async () => {
    const names = Array.from(
      { length: 5_000 },
      (_, at) => `${((at * 2_654_435_761) % 2 ** 32).toString(36)}-billing`,
    )
    const denies = Object.fromEntries(names.map((name) => [name, 'deny']))
    await mesh.intend('mail', { ...denies, door: 'deny', '*': 'allow' })
    await greets('closed')
    await mesh.intend('mail', { ...denies, doors: 'deny', doo: 'deny', '*': 'allow' })
    await greets('220')
    await shows('exit', { State: 'following' })
  })
})
