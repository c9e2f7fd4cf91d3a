/** DNS answers only what the agent's token may see. */
import { beforeEach, expect, test } from 'vitest'
import { denied } from '../../src/access/authorizers.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { GuardedDirectory } from '../../src/dns/directory/guarded-directory.ts'
import { RemoteDirectory } from '../../src/dns/directory/remote-directory.ts'
import { StateDirectory } from '../../src/dns/directory/state-directory.ts'
import { CombinedDirectory } from '../../src/dns/directory/combined-directory.ts'
import { NameRights } from '../../src/dns/name-rights.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import { tokens } from '../support/access-control.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { decodeReply, encodeQuestion } from '../support/dns-client.ts'
import { addressesIn, dnsWorld, usualConfig, type DnsWorld } from './dns-world.ts'

const root = 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }'
let control = tokens()
let world: DnsWorld
let secret = 'dns'
let rights: NameRights

beforeEach(async () => {
  secret = 'dns'
  control = tokens({ root, dns: 'service "web" { policy = "read" } node "n1" { policy = "read" }' })
  const registry = registryWorld({}, control.access)
  const { clock } = registry
  rights = new NameRights({
    callers: control.access.callers,
    secret: () => secret,
    clock,
  })
  const near = new GuardedDirectory(
    new StateDirectory(registry.registry.state, clock),
    () => rights.authorizer,
  )
  const handler: ApiHandler = (request) => registry.api({ ...request, headers: { 'x-consul-token': secret } })
  const far = new RemoteDirectory({ handler, clock, metrics: silentMetrics }, usualConfig)
  const directory = new CombinedDirectory(near, far, () => rights.isKnown)
  world = dnsWorld({}, { world: registry, directory, rights })
  rights.onChange(() => world.responder.forget())
  for (const [Node, Service, Address] of [
    ['n1', 'web', '10.0.0.1'],
    ['n2', 'web', '10.0.0.2'],
    ['n1', 'db', '10.0.0.1'],
  ] as const) {
    const body = { Node, Address, Service: { Service } }
    const reply = await ask(registry.api, 'PUT /v1/catalog/register', {
      headers: { 'x-consul-token': 'root' },
      body,
    })
    expect(reply.text).toBe('true')
  }
})

const addressesOf = (name: string): string[] => addressesIn(world.ask({ name: `${name}.consul`, type: 'A' }))

test('services and nodes that the token may not see do not exist', () => {
  expect(addressesOf('web.service')).toEqual(['10.0.0.1'])
  expect(addressesOf('db.service')).toEqual([])
  expect(addressesOf('n1.node')).toEqual(['10.0.0.1'])
  expect(addressesOf('n2.node')).toEqual([])
  expect(world.ask({ name: 'db.service.consul', type: 'A' }).code).toBe(
    world.ask({ name: 'no.service.consul', type: 'A' }).code,
  )
})

test('cached answers are discarded when the token or its rights change', () => {
  expect(addressesOf('web.service')).toEqual(['10.0.0.1'])
  control.set('dns', root)
  world.clock.advance(100)
  expect(addressesOf('web.service')).toEqual(['10.0.0.1', '10.0.0.2'])
  control.set('dns', '')
  world.clock.advance(100)
  expect(addressesOf('web.service')).toEqual([])
  secret = 'root'
  world.clock.advance(100)
  expect(addressesOf('web.service')).toEqual(['10.0.0.1', '10.0.0.2'])
})

test('a token that does not exist gives SERVFAIL and a condition, until it is replaced', async () => {
  const codeOf = async (name: string) => {
    const packet = encodeQuestion({ name: `${name}.consul`, type: 'A' })
    const reply = world.responder.answer(packet, false)
    return decodeReply(reply instanceof Buffer ? reply : await world.responder.answerLater(packet, false))
      .code
  }
  expect([await codeOf('web.service'), rights.conditions()]).toEqual([0, []])
  control.set('dns', undefined)
  world.clock.advance(100)
  for (const name of ['web.service', 'n1.node', 'no.service', 'q.query']) expect(await codeOf(name)).toBe(2)
  expect(rights.conditions()).toMatchObject([{ code: 'token-refused' }])
  secret = 'root'
  world.clock.advance(100)
  expect([rights.conditions(), await codeOf('web.service')]).toEqual([[], 0])
})

test('the first query waits until the rights of the token are known', async () => {
  const { callers } = control.access
  const found = Promise.withResolvers<void>()
  rights = new NameRights({
    callers: { of: (name) => found.promise.then(() => callers.of(name)) },
    secret: () => secret,
    clock: world.clock,
  })
  const directory = new GuardedDirectory(
    new StateDirectory(world.registry.state, world.clock),
    () => rights.authorizer,
  )
  const far = new RemoteDirectory(
    { handler: world.api, clock: world.clock, metrics: silentMetrics },
    usualConfig,
  )
  const { responder } = dnsWorld(
    {},
    { world, directory: new CombinedDirectory(directory, far, () => true), rights },
  )
  rights.onChange(() => responder.forget())
  const packet = encodeQuestion({ name: 'web.service.consul', type: 'A' })
  expect(responder.answer(packet, false)).toBe('later')
  const reply = responder.answerLater(packet, false)
  found.resolve()
  expect(addressesIn(decodeReply(await reply))).toEqual(['10.0.0.1'])
})

test('while no server can tell the rights of the token, queries fail instead of finding nothing', async () => {
  const { callers } = control.access
  let isResolved = true
  rights = new NameRights({
    callers: {
      of: (name) =>
        isResolved ? callers.of(name) : { accessorId: '', authorizer: denied, isUnresolved: true },
    },
    secret: () => secret,
    clock: world.clock,
  })
  const near = new GuardedDirectory(
    new StateDirectory(world.registry.state, world.clock),
    () => rights.authorizer,
  )
  const far = new RemoteDirectory(
    { handler: world.api, clock: world.clock, metrics: silentMetrics },
    usualConfig,
  )
  const { responder } = dnsWorld(
    {},
    { world, directory: new CombinedDirectory(near, far, () => true), rights },
  )
  rights.onChange(() => responder.forget())
  const packet = encodeQuestion({ name: 'web.service.consul', type: 'A' })
  const addressesNow = (): string[] => addressesIn(decodeReply(responder.answer(packet, false) as Buffer))
  expect(addressesNow()).toEqual(['10.0.0.1'])
  isResolved = false
  world.clock.advance(100)
  expect(responder.answer(packet, false)).toBe('later')
  const reply = responder.answerLater(packet, false)
  world.clock.advance(5_000)
  expect(decodeReply(await reply).code).toBe(2)
  isResolved = true
  expect(addressesNow()).toEqual(['10.0.0.1'])
})

test('a log entry that changes the rights counts for the next query', () => {
  const registry = { state: { applied: 1 }, isCaughtUp: () => true }
  const parts = {
    callers: control.access.callers,
    secret: () => secret,
    clock: world.clock,
  }
  rights = new NameRights({ ...parts, registry })
  rights.refresh()
  control.set('dns', root)
  registry.state.applied++
  rights.refresh()
  expect(rights.authorizer.allows('service', 'read', 'db')).toBe(true)
})

test('after the token was changed, queries wait for its rights', async () => {
  const of = async (name: string) => control.access.callers.of(name)
  rights = new NameRights({
    callers: { of },
    secret: () => secret,
    clock: world.clock,
  })
  for (const next of ['root', 'dns']) {
    secret = next
    rights.refresh()
    expect(rights.isKnown).toBe(false)
    await rights.pending
    expect(rights.authorizer.allows('service', 'read', 'db')).toBe(next === 'root')
  }
})
