/** What the leader sends so that a Consul peer can store it. `test/interop/peering-rows.test.ts` asks a real one. */
import { isUtf8 } from 'node:buffer'
import { afterEach, describe, expect, test } from 'vitest'
import { encode, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import type { Command, NodeData, ServiceData } from '../../../src/state/index.ts'
import { aNode, aService } from '../../state/builders.ts'
import { exporting, instancesOf, leader, news, register } from './export-world.ts'
import { list, subscriptions } from './far-side.ts'
import type { FarEnd } from './world.ts'

afterEach(() => leader.stop())

const lastResource = (far: FarEnd) => far.received.findLast(({ resource }) => resource)?.resource
const lastInstances = (far: FarEnd) => instancesOf(lastResource(far)?.content?.value as Buffer)
const reject = (far: FarEnd, text = 'no', nonce = lastResource(far)?.nonce ?? '') =>
  far.send(list(), { request: { type: resourceTypes.service, nonce, error: { text } } })

function registerOn(node: Partial<NodeData>, fields: Partial<ServiceData>) {
  const service = aService({ id: 'a-1', name: 'a', ...fields })
  leader.registry.apply({ type: 'register', node: aNode(node), skipNodeUpdate: false, service, checks: [] })
}

test('a rejected message is repeated once, and then reported with the end of the reason until the service changes', async () => {
  const far = await exporting(['a'])
  await reject(far)
  await reject(far, `${'failed to: '.repeat(30)}no\u001b`)
  expect(await news(far)).toEqual(['[a]', 'a: ', 'a: '])
  expect(leader.conditions()['peering-incomplete']).toMatch(
    /export of a: the peer rejects it: ….* no\\u001b$/,
  )
  register('a', 1)
  await leader.pass()
  expect(leader.conditions()).toEqual({})
  await reject(far)
  expect(await news(far)).toEqual(['a: a-1', 'a: a-1'])
})

describe('after a rejection, a service leaves without what Consul refuses', () => {
  const pairs = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, 'v']))
  const longest = { ['k'.repeat(128)]: 'é'.repeat(256) }

  test.each<[string, Record<string, string>, Record<string, string>]>([
    ['"app.version" of a-1 (Key contains invalid characters)', pairs(1), { 'app.version': '2' }],
    ['Key cannot be blank', pairs(1), { '': 'v' }],
    ["Key prefix 'consul-' is reserved", pairs(1), { 'consul-x': 'v' }],
    ['Key is too long', longest, { ['k'.repeat(129)]: 'v' }],
    ['Value is longer than 512 bytes', longest, { wide: 'é'.repeat(257) }],
    ['"more" of a-1 (More than 64 pairs)', pairs(64), { more: 'v' }],
  ])('%s', async (reason, valid, refused) => {
    const far = await exporting(['a'])
    register('a', 1, undefined, { meta: { ...valid, ...refused } })
    await leader.pass()
    expect(lastInstances(far)[0]?.Service?.Meta).toEqual({ ...valid, ...refused })
    await reject(far)
    expect(lastInstances(far)[0]?.Service?.Meta).toEqual(valid)
    expect(leader.conditions()['peering-incomplete']).toContain(reason)
    await news(far)
    register('a', 1, undefined, { meta: valid })
    expect([await news(far), leader.conditions()]).toEqual([[], {}])
  })

  test('a node ID that is no UUID', async () => {
    const far = await exporting(['a'])
    const ids = ['-'.repeat(36), '0123ABCD-0000-0000-0000-00000000000f']
    for (const [at, id] of ids.entries()) registerOn({ id, name: `n${at}` }, {})
    await leader.pass()
    await reject(far)
    expect(lastInstances(far).map(({ Node }) => Node?.ID ?? '')).toEqual(['', ids[1]])
    expect(leader.conditions()['peering-incomplete']).toContain('the node ID of a-1')
  })

  test('also if it changes faster than the peer answers, and only that service', async () => {
    const far = await exporting(['a', 'b'])
    const meta = { 'a.b': 'c' }
    for (const number of [1, 2, 3]) {
      register('a', number, undefined, { meta })
      await leader.pass()
    }
    await reject(far, 'no', '2')
    expect(lastInstances(far).map(({ Service }) => Service?.Meta)).toEqual([undefined, undefined, undefined])
    register('b', 1, undefined, { meta })
    await leader.pass()
    expect(lastInstances(far)[0]?.Service?.Meta).toEqual(meta)
  })
})

test('half of a surrogate pair leaves as valid UTF-8', async () => {
  const far = await exporting(['*'])
  register('a\uD800', 1, undefined, { tags: ['\uDC00'] })
  expect((await news(far)).slice(1)).toEqual(['[a\uFFFD]', 'a\uFFFD: a\uFFFD-1'])
  expect(isUtf8(encode('Names', { names: ['\uD800'] }))).toBe(true)
})

describe('spellings', () => {
  test('each list has those of the instances that the peer has, also from an earlier stream', async () => {
    const far = await exporting(['mail'])
    register('Mail', 1)
    register('MAIL', 2)
    await news(far)
    leader.update({ exports: ['b', 'mail'] })
    expect(await news(far)).toEqual(['[b,mail,MAIL,Mail]', 'b: '])
    await far.hangUp()
    const next = leader.connect()
    await next.send(...subscriptions)
    expect((await news(next))[0]).toBe('[b,mail,MAIL,Mail]')
    leader.update({ exports: ['b'] })
    expect(await news(next)).toEqual(['[b]'])
  })

  test('several in the list of a peer are one imported service', async () => {
    const far = await exporting([])
    await far.send(list('mail', 'b', 'Mail', 'consul'))
    expect(leader.link().stream?.importedNames).toEqual(['mail', 'b'])
  })

  test('an export that changes its own is still the same service', async () => {
    const far = await exporting(['mail'])
    register('mail', 1)
    await news(far)
    leader.update({ exports: ['Mail'] })
    expect(await news(far)).toEqual(['[Mail,mail]'])
  })

  test('a node that changes its case leaves twice, first with its former name', async () => {
    const far = await exporting(['a'])
    registerOn({ name: 'Host' }, {})
    await news(far)
    registerOn({ name: 'host', address: '10.0.0.2' }, {})
    await leader.pass()
    const sent = far.received.flatMap(({ resource }) => instancesOf(resource?.content?.value as Buffer))
    expect(sent.map(({ Node }) => [Node?.Node, Node?.Meta])).toEqual([
      ['host', { 'proconsul-renamed-from': 'Host' }],
      ['host', undefined],
    ])
  })

  test('an instance that is replaced by another case of its ID leaves twice', async () => {
    const far = await exporting(['a'])
    registerOn({}, { id: 'X' })
    await news(far)
    leader.registry.apply({ type: 'deregister', node: 'host-1', serviceId: 'X', checkId: '' } as Command)
    registerOn({}, { id: 'x' })
    expect(await news(far)).toEqual(['a: x', 'a: x'])
  })
})

test('the problem of a service ends with its export', async () => {
  const far = await exporting(['a'])
  await reject(far)
  await reject(far)
  expect(leader.conditions()).toHaveProperty('peering-incomplete')
  leader.update({ exports: [] })
  await leader.pass()
  expect(leader.conditions()).toEqual({})
})
