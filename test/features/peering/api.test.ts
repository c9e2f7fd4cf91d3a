/** The routes that manage peerings: their refusals, rights and limits. */
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { createRegistryApi } from '../../../src/api/registry-api.ts'
import { bindFeatureRoutes } from '../../../src/api/routing/route.ts'
import { warningsHeader, warningsIn } from '../../../src/domain/warnings-header.ts'
import * as handlers from '../../../src/features/peering/api/handlers.ts'
import { refusingConsulAgents } from '../../../src/features/peering/api/consul-agents.ts'
import { decodeToken } from '../../../src/features/peering/core/token.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { encode } from '../../../src/features/peering/protocol/messages.ts'
import { success } from '../../../src/features/peering/protocol/peer-error.ts'
import { peeringRoutes } from '../../../src/features/peering/routes.ts'
import { acceptCall } from '../../../src/features/peering/transport/grpc.ts'
import type { IncomingCall } from '../../../src/features/peering/transport/transport.ts'
import { omissionsHeader, socketHeader } from '../../../src/ports/route.ts'
import { aNode, aService } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { apiConfig } from '../../support/api-config.ts'
import { ask } from '../../support/api-world.ts'
import { classified, routes } from '../../support/routes.ts'
import { identityFor } from './identity.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

/** Tokens lead here. If a refusal were missing, `establish` would otherwise dial whatever has port 8303. */
const peerPort = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
await once(peerPort, 'listening')
afterAll(() => void peerPort.close())
const ServerExternalAddresses = [`127.0.0.1:${(peerPort.address() as AddressInfo).port}`]

/** The clock stands still, so a request that dials would never end. */
function withoutDialing<Reply>(reply: Promise<Reply>): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error('the request has dialed the peer'))
    peerPort.once('connection', fail)
    reply.finally(() => peerPort.off('connection', fail)).then(resolve, reject)
  })
}

function world({ rules, flags = [] }: { rules?: string; flags?: string[] } = {}) {
  const leader = new Leader(...flags)
  const { namespace, hub, registry } = leader
  const { peerings, links, diagnosis } = namespace
  const parts = {
    ...leader.ports.tools,
    registry,
    namespaces: registry.namespaces,
    addressOwnerAt: () => undefined,
    access: rules === undefined ? undefined : tokens({ '': rules }).access,
    routes,
    defaultPolicy: 'deny',
  } as const
  const features: Parameters<typeof createRegistryApi>[0]['features'] = [
    (core) =>
      bindFeatureRoutes(peeringRoutes, handlers, { ...core, peerings, links, diagnosis, hub }).map(
        refusingConsulAgents(hub),
      ),
  ]
  const api = classified(createRegistryApi({ ...parts, features }, apiConfig))
  const send = (
    line: string,
    body: object = {},
    headers: Record<string, string> = { [socketHeader]: '::1' },
  ) => withoutDialing(ask(api, line, { body, headers }))
  const token = async (PeerName = 'east') => {
    const { json } = await send('POST /v1/peering/token', { PeerName, ServerExternalAddresses })
    return (json as { PeeringToken: string }).PeeringToken
  }
  const register = (name: string) =>
    registry.apply({
      type: 'register',
      node: aNode(),
      skipNodeUpdate: false,
      service: aService({ id: name, name }),
      checks: [],
    })
  return { leader, send, token, register }
}

const foreignToken = await world().token()
const altered = (fields: object): string =>
  Buffer.from(
    JSON.stringify({ ...JSON.parse(Buffer.from(foreignToken, 'base64').toString()), ...fields }),
  ).toString('base64')

test('a token for an existing peering keeps its certificate, replaces its secret, and expires after a day', async () => {
  const { leader, token, send } = world()
  const first = decodeToken(await token())
  expect([first.addresses, leader.peering().tokenExpiresMs]).toEqual([['127.0.0.1:8303'], 0])
  const second = decodeToken(await token())
  expect({ ...second, secret: first.secret }).toEqual(first)
  const { tokenHash, tokenExpiresMs, privateKey } = leader.peering()
  expect([tokenHash, tokenExpiresMs - leader.registry.nowMs()]).toEqual([
    leader.registry.hashOf(second.secret),
    86_400_000,
  ])
  const { text } = await send('GET /v1/peerings')
  expect(text).toContain('"State":"PENDING"')
  for (const secret of [second.secret, tokenHash, privateKey.slice(30, 60)])
    expect(text).not.toContain(secret)
})

test.each([
  ['10.0.0.4', 1, ['a:1'], []],
  ['10.0.0.4', 3, [], []],
  ['10.0.0.4', 3, ['a:1', 'a:2'], []],
  ['10.0.0.4', 3, ['a:1'], ['a:1 stands for 3 servers']],
  ['127.0.0.1', 1, ['a:1'], ['set addresses.peering']],
])('a token at %s, for %i servers and %j, warns of %j', async (host, length, external, warnings) => {
  const { leader, send } = world({ flags: [`-bind=${host}`] })
  const view = leader.registry.raft()
  leader.registry.raft = () => ({ ...view, servers: Array.from({ length }, () => view.servers[0]!) })
  const { headers } = await send('POST /v1/peering/token', {
    PeerName: 'east',
    ServerExternalAddresses: external,
  })
  expect(warningsIn(headers[warningsHeader])).toEqual(warnings.map((each) => expect.stringContaining(each)))
})

/** The token of a peer on loopback, which runs `meanwhile` and then gives any caller the secret `new`. */
async function tokenOfPeer(meanwhile: () => void): Promise<string> {
  const identity = identityFor('far.test')
  const serve = (call: IncomingCall): void => {
    meanwhile()
    new Channel(call).send(encode('SecretReply', { streamSecret: 'new' }))
    call.close(success)
  }
  const server = createServer({ pauseOnConnect: true }, (socket) =>
    acceptCall(
      socket.on('error', () => {}),
      { identityOf: () => identity, serve },
    ),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const ManualServerAddresses = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
  return altered({ CA: [identity.certificate], ServerName: 'far.test', ManualServerAddresses })
}

const establish = (PeeringToken: string, PeerName = 'new') =>
  ['POST /v1/peering/establish', { PeerName, PeeringToken }] as const

test.each<readonly [string, object, number, string]>([
  ['POST /v1/peering/token', {}, 400, 'PeerName is required'],
  ['POST /v1/peering/token', { PeerName: 'East' }, 500, 'lower-case'],
  ['POST /v1/peering/token', { PeerName: 'node' }, 500, 'reserved'],
  ['POST /v1/peering/token', { PeerName: 'a', Partition: 'p' }, 400, 'Partition'],
  ['POST /v1/peering/token', { PeerName: 'a', ServerExternalAddresses: ['host'] }, 400, 'HOST:PORT'],
  ['POST /v1/peering/token', { PeerName: 'dialed' }, 400, 'generate the token there'],
  ['POST /v1/peering/token?peer=east', { PeerName: 'a' }, 400, 'peer'],
  [...establish(''), 400, 'PeeringToken is required'],
  [...establish(foreignToken.slice(0, 300)), 500, 'cut off'],
  [...establish(altered({ CA: null })), 500, 'no CA'],
  [...establish(altered({ CA: ['x'] })), 500, 'not a certificate'],
  [...establish(altered({ ServerName: 'a/b' })), 500, 'not a host name'],
  [...establish(altered({ ServerAddresses: [], ManualServerAddresses: [] })), 500, 'HOST:PORT'],
  [...establish(foreignToken, 'east'), 400, 'this cluster accepts east'],
  [...establish(foreignToken, 'dialed'), 400, 'connected to another peer'],
  ['PUT /v1/peering/none', {}, 404, 'not found'],
  ['PUT /v1/peering/east?cas=x', {}, 400, 'ModifyIndex'],
  ['PUT /v1/peering/east', { Export: ['a'] }, 400, 'Export'],
  ['PUT /v1/peering/east', { Exports: [''] }, 400, 'printable'],
  ['PUT /v1/peering/east', { SharedNames: ['*'] }, 400, 'cannot be a shared name'],
  ['PUT /v1/peering/east', { SharedNames: ['Consul'] }, 400, 'cannot be a shared name'],
  ['PUT /v1/peering/east', { SharedNames: ['LOCAL'] }, 400, 'has local instances'],
  ['PUT /v1/peering/east', { SharedNames: ['Taken'] }, 400, 'shared name of the peer dialed'],
  ['PUT /v1/peering/east', { ListedNames: ['mail'] }, 400, 'mail is not a shared name of east'],
  ['GET /v1/peering/none', {}, 404, 'not found'],
])('%s with case %# is refused, and stores nothing', async (line, body, status, text) => {
  const { leader, send, register } = world()
  leader.accept().accept('dialed', {
    privateKey: '',
    streamSecret: 's',
    peerId: 'p',
    state: 'ACTIVE',
    sharedNames: ['taken'],
  })
  register('local')
  const { index } = leader.registry
  expect(await send(line, body)).toMatchObject({ status, text: expect.stringContaining(text) })
  expect(leader.registry.index).toBe(index)
})

test("a namespace's own token is invalid", async () => {
  const { send, token } = world()
  expect(await send(...establish(await token()))).toMatchObject({
    status: 500,
    text: expect.stringContaining('this namespace'),
  })
})

test.each([
  ['a renewal', 'ACTIVE', false, {}],
  ['a rebuilt peer, once the link is down', 'FAILING', true, {}],
  ['Consul, after a change of its CA', 'ACTIVE', true, { ServerName: 'server.dc1.peering.id.consul' }],
] as const)('establish dials for the token of %s', async (_, state, hasNewRoots, fields) => {
  const { leader, send } = world()
  const { peerId } = decodeToken(foreignToken)
  const { roots } = decodeToken(hasNewRoots ? await world().token() : foreignToken)
  leader.accept('prod', { privateKey: '', streamSecret: 's', state, peerId, roots })
  await expect(send(...establish(altered(fields), 'prod'))).rejects.toThrow('has dialed')
})

test("a working link refuses the token of its peer's restored copy, which has the same ID", async () => {
  const { leader, send } = world()
  const { peerId, serverName, roots } = decodeToken(foreignToken)
  leader.accept('prod', { privateKey: '', streamSecret: 's', state: 'ACTIVE', peerId, serverName, roots })
  const ofCopy = altered({ CA: decodeToken(await world().token()).roots })
  expect(await send(...establish(ofCopy, 'prod'))).toMatchObject({
    status: 400,
    text: expect.stringContaining('a copy of'),
  })
})

test.each([
  ['peering { enabled = false }', 400],
  ['peering { test_allow_peer_registrations = true }', 200],
  ['ports { peering = -1 }', 400],
])('with %s, a token gets status %i', async (setting, status) => {
  const { send } = world({ flags: [`-hcl=${setting}`] })
  expect((await send('POST /v1/peering/token', { PeerName: 'a' })).status).toBe(status)
})

test('concurrent requests cannot create more than 256 peerings, but a token for an existing one works', async () => {
  const { leader, send } = world()
  for (let count = 0; count < 255; count++) leader.accept(`p${count}`)
  const statusOf = async (PeerName: string) => (await send('POST /v1/peering/token', { PeerName })).status
  expect([
    ...(await Promise.all(['a', 'b'].map(statusOf))).toSorted((a, b) => a - b),
    await statusOf('p0'),
  ]).toEqual([200, 400, 200])
})

test('a PUT replaces only the given lists, and honours cas', async () => {
  const { leader, send } = world()
  const { modifyIndex } = leader.accept('east', { exports: ['a'] }).peering()
  const put = async (body: object) => (await send(`PUT /v1/peering/east?cas=${modifyIndex}`, body)).json
  expect([await put({ SharedNames: ['Mail', 'mail'] }), await put({ Exports: [] })]).toEqual([true, false])
  expect(leader.peering()).toMatchObject({ sharedNames: ['mail'], exports: ['a'] })
})

test('a listing ignores case, and ends with its share', async () => {
  const { leader, send } = world()
  leader.accept('east', { sharedNames: ['mail'] })
  for (const ListedNames of [[], ['Mail']]) await send('PUT /v1/peering/east', { ListedNames })
  expect((await send('GET /v1/peering/east')).json).toMatchObject({ ListedNames: ['mail'] })
  await send('PUT /v1/peering/east', { SharedNames: [], ListedNames: ['mail'] })
  expect(leader.peering().listedNames).toBeUndefined()
})

test('without the header of our agents, writes always fail, and reads once there is a peering', async () => {
  const { leader, send } = world()
  const statuses = async () => [
    (await send('GET /v1/peerings', {}, {})).status,
    (await send('POST /v1/peering/token', { PeerName: 'a' }, {})).status,
  ]
  expect(await statuses()).toEqual([200, 400])
  leader.accept()
  expect(await statuses()).toEqual([400, 400])
})

describe('rights', () => {
  const rule = (name: string, policy: string) => `service "${name}" { policy = "${policy}" }`
  const [manage, mesh] = ['peering = "write"', 'mesh = "write"']
  const readAll = 'service_prefix "" { policy = "read" }'

  test.each<readonly [string, object, readonly string[]]>([
    ['GET /v1/peerings', {}, ['peering = "read"']],
    ['POST /v1/peering/token', { PeerName: 'new' }, [manage]],
    ['POST /v1/peering/token', { PeerName: 'east' }, [manage, rule('shared', 'write'), rule('sent', 'read')]],
    ['DELETE /v1/peering/east', {}, [manage, rule('shared', 'write')]],
    ['PUT /v1/peering/east', { SharedNames: ['b'] }, [manage, rule('shared', 'write'), rule('b', 'write')]],
    ['PUT /v1/peering/east', { ListedNames: ['Shared'] }, [manage, rule('shared', 'write')]],
    ['PUT /v1/peering/east', { Exports: [] }, [manage, mesh]],
    [
      'PUT /v1/peering/east',
      { Exports: ['sent', 'db'] },
      [manage, mesh, rule('db', 'read'), rule('DB', 'read')],
    ],
    ['PUT /v1/peering/east', { Exports: ['*'] }, [manage, mesh, readAll]],
  ])('%s with %j needs exactly %j', async (line, body, needed) => {
    const statusWith = async (rules: readonly string[]) => {
      const { leader, send, register } = world({ rules: rules.join('\n') })
      leader.accept('east', { sharedNames: ['shared'], exports: ['sent'] })
      register('DB')
      return (await send(line, body)).status
    }
    expect(await statusWith(needed)).toBe(200)
    for (const missing of needed)
      expect(await statusWith(needed.filter((each) => each !== missing))).toBe(403)
  })

  test.each([
    ['peering = "read"', ['seen']],
    ['operator = "read"', ['seen']],
    [manage, ['hidden', 'seen']],
    [`peering = "read" ${mesh}`, ['hidden', 'seen']],
  ])('with %s, a peering names the services %j', async (right, names) => {
    const { leader, send } = world({ rules: `${right} ${rule('seen', 'read')}` })
    const all = ['hidden', 'seen']
    leader.accept('east', { sharedNames: all, exports: all, isListAwaited: false })
    const rows = { put: all.map((name) => imported(name, 1)), removed: [], isReplacement: false, arrived: [] }
    leader.registry.apply({ type: 'change-imports', name: 'east', id: leader.peering().id, ...rows })
    const StreamStatus = { ImportedServices: names, ExportedServices: names }
    const expected = { SharedNames: names, Exports: names, StreamStatus }
    const headers = { [socketHeader]: '::1', [omissionsHeader]: '1' }
    const [list, one] = [
      await send('GET /v1/peerings', {}, headers),
      await send('GET /v1/peering/east', {}, headers),
    ]
    expect([list.json, one.json]).toMatchObject([[expected], expected])
    for (const reply of [list, one])
      expect('X-Consul-Results-Filtered-By-Acls' in reply.headers).toBe(names.length < all.length)
  })

  test('establish for an existing peering needs the rights for its lists, before the token is spent', async () => {
    const { leader, send } = world({ rules: manage })
    leader.accept('east', { privateKey: '', state: 'FAILING', exports: ['sent'] })
    expect((await send(...establish(foreignToken, 'east'))).status).toBe(403)
  })

  test.each([
    [{}, 200, 'new'],
    [{ exports: ['sent'] }, 403, 'old'],
    [{ sharedNames: ['shared'] }, 403, 'old'],
  ])('if a peering gets %j during its exchange, establish ends with %i', async (patch, status, secret) => {
    const { leader, send } = world({ rules: manage })
    leader.accept('east', { privateKey: '', streamSecret: 'old', state: 'FAILING' })
    const reply = await send(...establish(await tokenOfPeer(() => leader.update(patch)), 'east'))
    expect([reply.status, leader.peering().streamSecret]).toEqual([status, secret])
  })
})
