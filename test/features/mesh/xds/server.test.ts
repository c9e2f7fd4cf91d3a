/** The server behind a real port, with a source whose configurations the test writes. */
import { EventEmitter, on, once } from 'node:events'
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client, credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { callOf } from '../../../../src/api/call.ts'
import { Rights } from '../../../../src/api/rights.ts'
import { failure } from '../../../../src/base/failure.ts'
import { silentLogger, type Logger } from '../../../../src/base/logger.ts'
import { silentMetrics } from '../../../../src/domain/metrics.ts'
import { encodeMessage, messageType } from '../../../../src/features/mesh/xds/encode.ts'
import { listStreams } from '../../../../src/features/mesh/xds/handlers.ts'
import { methodPath } from '../../../../src/features/mesh/xds/messages.ts'
import type { Dialect } from '../../../../src/features/mesh/xds/protocol.ts'
import { messageNames, typeUrl, type Resource } from '../../../../src/features/mesh/envoy/resource.ts'
import { createXdsServer, type XdsServer } from '../../../../src/features/mesh/xds/server.ts'
import { SharedEncoder } from '../../../../src/features/mesh/xds/shared-encoder.ts'
import type { Configuration, ResourceSource } from '../../../../src/features/mesh/xds/source.ts'
import { answerMsMax } from '../../../../src/features/mesh/xds/status/progress.ts'
import { Roster, silenceMsMax } from '../../../../src/features/mesh/xds/status/roster.ts'
import {
  deadlineMs,
  namingMsMax,
  rereadEveryMs,
  tokenCheckEveryMs,
} from '../../../../src/features/mesh/xds/stream.ts'
import type { Caller } from '../../../../src/ports/access.ts'
import { apiRequest } from '../../../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../../../src/ports/route.ts'
import { eventually } from '../../../support/eventually.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { OpensslAuthority } from '../../../support/openssl.ts'

const cluster = (name: string, json = {}): Resource => ({ type: 'cluster', name, json: { name, ...json } })
const callerFor = (service: string): Caller => ({
  accessorId: service,
  authorizer: { id: service, allows: (_, __, name) => name === service, allowsAllBelow: () => false },
})

async function world() {
  const clock = new ManualClock()
  const events = new EventEmitter()
  const tokens = new Map([
    ['web', callerFor('web')],
    ['db', callerFor('db')],
  ])
  const [errors, denied]: [string[], string[]] = [[], []]
  const log: Logger = { ...silentLogger, error: (text) => void errors.push(text), child: () => log }
  const counts = { sources: 0, begun: 0, checks: 0 }
  const source: ResourceSource = ({ cancellation }) => {
    const changes = on(events, 'change') as AsyncIterableIterator<[Resource[]]>
    counts.sources++
    counts.begun++
    cancellation.onCancel(() => {
      counts.sources--
      void changes.return?.()
    })
    async function* configurations(): AsyncGenerator<Configuration> {
      const permission = { resource: 'service', access: 'write', name: 'web' } as const
      for await (const [all] of changes)
        yield { service: 'web', permission, missing: ['no db'], resources: () => all }
    }
    return { configurations: configurations() }
  }
  const of = (secret: string): Caller => {
    counts.checks++
    const caller = tokens.get(secret)
    if (!caller) throw failure('access.unknown-token')
    return caller
  }
  const tools = { clock, log, metrics: silentMetrics }
  const roster = new Roster({
    connected: () => server.streams(),
    serviceOf: (id) => (id === 'web-proxy' ? 'web' : undefined),
    hasNativeInstance: () => false,
    wallNowMs: () => clock.nowMs(),
  })
  const server: XdsServer = createXdsServer({
    sources: [source],
    encoder: new SharedEncoder(),
    callers: { of },
    denials: { note: ({ accessorId, right }) => denied.push(`${accessorId} ${right?.name}`) },
    defaultToken: () => 'db',
    tools,
    wallNowMs: () => clock.nowMs(),
    roster,
  })
  const listener = createServer((socket) => server.take(socket)).listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const client = new Client(
    `127.0.0.1:${(listener.address() as AddressInfo).port}`,
    credentials.createInsecure(),
  )
  onTestFinished(() => {
    client.close()
    server.stop()
    listener.close()
  })
  const publish = (...resources: Resource[]): void => void events.emit('change', resources)
  const connect = async (token?: string, dialect: Dialect = 'delta') => {
    const stream = open(client, token, dialect)
    const before = counts.begun
    stream.send({
      node: {
        id: 'web-proxy',
        user_agent_name: 'envoy',
        user_agent_build_version: { version: { major_number: 1, minor_number: 40 } },
      },
    })
    await eventually('the stream has begun', () => counts.begun > before || token === 'unknown')
    return stream
  }
  return { denied, server, roster, client, clock, tokens, errors, counts, publish, connect }
}

interface Reply {
  readonly nonce: string
  readonly resources: readonly { readonly name?: string; readonly value?: Uint8Array }[]
}

function open(client: Client, token: string | undefined, dialect: Dialect) {
  const prefix = `envoy.service.discovery.v3.${dialect === 'delta' ? 'Delta' : ''}Discovery`
  const metadata = new Metadata()
  if (token !== undefined) metadata.set('x-consul-token', token)
  const call = client.makeBidiStreamRequest(
    methodPath(dialect),
    (json: object) => (Buffer.isBuffer(json) ? json : Buffer.from(encodeMessage(`${prefix}Request`, json))),
    (bytes) => messageType(`${prefix}Response`).decode(bytes) as unknown as Reply,
    metadata,
  )
  const replies: Reply[] = []
  call.on('data', (reply: Reply) => replies.push(reply))
  return {
    call,
    replies,
    ended: new Promise<ServiceError>((resolve) => call.on('error', resolve)),
    send: (json: object) => call.write({ type_url: typeUrl(messageNames.cluster), ...json }),
    next: async () => (await eventually('a response', () => replies.shift())) as Reply,
  }
}

test('nothing is sent before the first complete configuration, and the node is needed only once', async () => {
  const { connect, publish, server } = await world()
  const envoy = await connect('web')
  expect(server.streams()).toMatchObject([
    { isConfigured: false, node: { id: 'web-proxy', version: '1.40.0' } },
  ])
  publish(cluster('a'))
  const first = await envoy.next()
  expect(first.resources).toMatchObject([{ name: 'a' }])
  envoy.send({ response_nonce: first.nonce })
  publish(cluster('a'), cluster('b'))
  expect((await envoy.next()).resources).toMatchObject([{ name: 'b' }])
})

test('the state of the world gets the same resources', async () => {
  const { connect, publish } = await world()
  const grpc = await connect('web', 'state-of-the-world')
  publish(cluster('a'))
  const [{ value = new Uint8Array() } = {}] = (await grpc.next()).resources
  expect(messageType(messageNames.cluster).decode(value)).toMatchObject({ name: 'a' })
})

test.each([
  ['unknown', status.UNAUTHENTICATED, 'ACL not found'],
  ['db', status.PERMISSION_DENIED, 'service:write'],
  [undefined, status.PERMISSION_DENIED, 'service:write'],
])('the token %s gets no resource, and its denial is recorded', async (token, code, text) => {
  const { connect, publish, counts, denied } = await world()
  const envoy = await connect(token)
  publish(cluster('a'))
  expect(await envoy.ended).toMatchObject({ code, details: expect.stringContaining(text) })
  expect([envoy.replies, counts.sources]).toEqual([[], 0])
  expect(denied).toEqual([token === 'unknown' ? 'unknown undefined' : 'db web'])
})

test('a stream without a token of its own has a deadline to be authorized', async () => {
  const { connect, clock, server } = await world()
  const [stranger] = [await connect(), await connect('web')]
  clock.advance(deadlineMs)
  expect(await stranger.ended).toMatchObject({
    code: status.DEADLINE_EXCEEDED,
    details: expect.stringContaining('not authorized within 30 s'),
  })
  expect(server.streams()).toHaveLength(1)
})

test('a stream that the default token authorizes outlasts the deadline', async () => {
  const { connect, publish, clock, tokens } = await world()
  tokens.set('db', callerFor('web'))
  const envoy = await connect()
  publish(cluster('a'))
  envoy.send({ response_nonce: (await envoy.next()).nonce })
  clock.advance(deadlineMs)
  publish(cluster('a'), cluster('b'))
  expect((await envoy.next()).resources).toMatchObject([{ name: 'b' }])
})

test('an unknown token is refused also if it sends no request', async () => {
  const { client, clock, counts } = await world()
  const { ended } = open(client, 'unknown', 'delta')
  await eventually('the token is checked', () => counts.checks > 0)
  clock.advance(namingMsMax)
  expect(await ended).toMatchObject({ code: status.UNAUTHENTICATED })
})

test('a proxy whose token was deleted before the agent started is listed, and raises nothing', async () => {
  const { client, roster, counts } = await world()
  const envoy = open(client, 'unknown', 'delta')
  envoy.send({ node: { id: 'web-proxy' } })
  await envoy.ended
  expect(roster.rows()).toMatchObject([
    { state: 'refused', status: { service: 'web' }, raisesCondition: false },
  ])
  expect(counts.begun).toBe(0)
})

test('a revoked token loses its stream also while nothing changes', async () => {
  const { connect, publish, tokens, clock } = await world()
  const envoy = await connect('web')
  publish(cluster('a'))
  await envoy.next()
  tokens.delete('web')
  clock.advance(tokenCheckEveryMs)
  expect(await envoy.ended).toMatchObject({ code: status.UNAUTHENTICATED })
})

test('while no server can tell the rights, the stream stays and its update waits', async () => {
  const { connect, publish, tokens, clock, counts, server } = await world()
  const envoy = await connect('web')
  tokens.set('web', { ...callerFor('nobody'), isUnresolved: true })
  const before = counts.checks
  publish(cluster('a'))
  await eventually('the token was checked', () => counts.checks > before)
  expect(server.streams()).toMatchObject([{ isConfigured: false }])
  tokens.set('web', callerFor('web'))
  clock.advance(tokenCheckEveryMs)
  expect((await envoy.next()).resources).toMatchObject([{ name: 'a' }])
})

test('an invalid configuration is reported, and costs no other resource its update', async () => {
  const { connect, publish, server, errors } = await world()
  const envoy = await connect('web')
  publish(cluster('a'), cluster('b', { typo: 1 }))
  await eventually('the problem shows', () => server.streams()[0]?.problem?.includes('no field typo'))
  expect(errors).toEqual([expect.stringContaining('cannot build')])
  const first = await envoy.next()
  expect(first.resources).toMatchObject([{ name: 'a' }])
  envoy.send({ response_nonce: first.nonce })
  publish(cluster('a'), cluster('c'))
  expect((await envoy.next()).resources).toMatchObject([{ name: 'c' }])
  expect(server.streams()[0]?.problem).toBeUndefined()
})

test('a rejection is logged, and listed for those who may read the service', async () => {
  const { connect, publish, roster, errors } = await world()
  const envoy = await connect('web')
  publish(cluster('first'), cluster('second'))
  for (const error_detail of [{ message: 'no good' }, undefined, { message: 'second: no good' }])
    envoy.send({ response_nonce: (await envoy.next()).nonce, error_detail })
  await eventually('it is logged', () => errors.includes('a proxy rejected its configuration'))
  const listFor = (service: string): unknown => {
    const request = apiRequest('GET', '/v1/agent/connect/xds') as ClassifiedRequest
    const rights = new Rights(undefined, request, callerFor(service))
    return JSON.parse(
      listStreams(
        { nodeName: 'n1', roster },
        callOf(
          { ...request, route: { pattern: request.path, isWrite: false, answeredBy: 'this-agent' } },
          rights,
        ),
      ).body.toString(),
    )
  }
  const rejection = { Type: 'cluster', Resources: ['second'], Message: 'second: no good', Current: true }
  expect(listFor('web')).toMatchObject([
    { ProxyID: 'web-proxy', Service: 'web', Client: 'envoy', Missing: ['no db'], LastRejection: rejection },
  ])
  expect(listFor('db')).toEqual([])
})

test('a proxy whose token was deleted is listed as refused for as long as it tries again', async () => {
  const { connect, publish, tokens, clock, roster, client } = await world()
  const envoy = await connect('web')
  publish(cluster('a'))
  await envoy.next()
  tokens.delete('web')
  clock.advance(tokenCheckEveryMs)
  await envoy.ended
  const tryAgain = (token: string): Promise<unknown> => {
    const again = open(client, token, 'delta')
    again.send({ node: { id: 'web-proxy' } })
    return again.ended
  }
  clock.advance(silenceMsMax.envoy - 1)
  await tryAgain('web')
  clock.advance(silenceMsMax.envoy - 1)
  expect(roster.rows()).toMatchObject([{ state: 'refused', isConnected: false, raisesCondition: true }])
  await tryAgain('unknown')
  clock.advance(1)
  expect(roster.rows()).toMatchObject([{ state: 'disconnected' }])
})

test('a proxy that does not acknowledge an update is outdated until it does', async () => {
  const { connect, publish, clock, roster } = await world()
  const envoy = await connect('web')
  publish(cluster('a'))
  const { nonce } = await envoy.next()
  expect(roster.rows()).toMatchObject([{ state: 'following' }])
  clock.advance(answerMsMax)
  expect(roster.rows()).toMatchObject([{ state: 'outdated', raisesCondition: true }])
  envoy.send({ response_nonce: nonce })
  await eventually('it follows', () => roster.rows()[0]?.state === 'following')
})

test('a stream that the client ends releases its source', async () => {
  const { connect, counts, server } = await world()
  const [cancelled, ended] = [await connect('web'), await connect('web')]
  cancelled.call.cancel()
  ended.call.end()
  await eventually('both are gone', () => counts.sources === 0 && server.streams().length === 0)
})

test('a stream without a node, or with bytes that are no request, is refused', async () => {
  const { client } = await world()
  const [nameless, garbled] = [open(client, 'web', 'delta'), open(client, 'web', 'delta')]
  nameless.send({})
  garbled.call.write(Buffer.from([0x0a, 0xff]))
  expect(await nameless.ended).toMatchObject({ code: status.INVALID_ARGUMENT })
  expect(await garbled.ended).toMatchObject({ code: status.INTERNAL })
})

test('equal resources of different proxies are encoded once', () => {
  const encoder = new SharedEncoder()
  const encoded = () => encoder.encodeAll([cluster('a', { type: 'EDS' })]).cluster.get('a')
  expect(encoded()).toBe(encoded())
  expect(() => encoder.encodeAll([cluster('a'), cluster('a', { type: 'EDS' })])).toThrow('two resources')
})

test('a certificate is resent only while it matches its key, or the agent cannot tell', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'xds-pair-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const authority = new OpensslAuthority(folder)
  const used = authority.issue('used')
  const renewed = authority.issue('renewed')
  const secret = (name: string, key: string): Resource => ({
    type: 'secret',
    name,
    json: {
      name,
      tls_certificate: { certificate_chain: { filename: used.cert }, private_key: { filename: key } },
    },
    fallback: { kind: 'reread', services: [] },
  })
  const { connect, publish, clock, server } = await world()
  const envoy = await connect('web')
  const type_url = typeUrl(messageNames.secret)
  async function sentUntilLast(): Promise<string[]> {
    const names: string[] = []
    while (!names.includes('unreadable')) {
      const { nonce, resources } = await envoy.next()
      envoy.send({ response_nonce: nonce, ...(resources.length > 0 && { type_url }) })
      names.push(...resources.map(({ name = '' }) => name))
    }
    return names
  }
  envoy.send({ type_url, resource_names_subscribe: ['site', 'unreadable'] })
  publish(secret('site', used.key), secret('unreadable', join(folder, 'absent')))
  expect(await sentUntilLast()).toEqual(['site', 'unreadable'])

  copyFileSync(renewed.cert, used.cert)
  clock.advance(rereadEveryMs)
  expect(await sentUntilLast()).toEqual(['unreadable'])
  expect(server.streams()[0]?.outdated?.reason).toContain('"site" does not match the key file')

  copyFileSync(renewed.key, used.key)
  clock.advance(rereadEveryMs)
  expect(await sentUntilLast()).toEqual(['site', 'unreadable'])
  expect(server.streams()[0]?.outdated?.reason ?? '').not.toContain('does not match')
})
