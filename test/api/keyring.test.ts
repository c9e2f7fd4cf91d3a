import { describe, expect, test } from 'vitest'
import type { KeyedPool } from '../../src/ports/registry.ts'
import { type ApiHandler, apiRequest } from '../../src/ports/request.ts'
import { routedHeader } from '../../src/ports/route.ts'
import type { KeyReport, KeyTask } from '../../src/domain/gossip-key.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

const path = '/v1/operator/keyring'
const key = Buffer.alloc(32, 1).toString('base64')

const done: KeyReport = {
  members: 3,
  answered: 3,
  failed: 0,
  remarks: new Map(),
  keys: new Map([[key, 3]]),
  primaryKeys: new Map([[key, 3]]),
}

/** A server whose pools say this, and what they were asked to do. */
function world(
  reports: { readonly lan?: Partial<KeyReport>; readonly wan?: Partial<KeyReport> } = {},
  withheld = new Map<string, string>(),
) {
  const { api, registry } = registryWorld()
  const tasks: KeyTask[] = []
  const pool = (wan: boolean, report: Partial<KeyReport> = {}): KeyedPool => ({
    wan,
    datacenter: 'dc1',
    // One pool may have removed the old key already.
    withheldKeys: () => (wan ? new Map() : withheld),
    async manageKeys(task) {
      tasks.push(task)
      return { ...done, ...report }
    },
  })
  registry.pools = [pool(true, reports.wan), pool(false, reports.lan)]
  return { api, registry, tasks }
}

const row = (WAN: boolean, Datacenter = 'dc1'): object => ({
  WAN,
  Datacenter,
  Segment: '',
  Keys: { [key]: 3 },
  PrimaryKeys: { [key]: 3 },
  NumNodes: 3,
})

test('the keys of every pool are listed, that of all datacenters first', async () => {
  const { api, tasks } = world()
  expect((await ask(api, `GET ${path}?relay-factor=2`)).json).toEqual([row(true), row(false)])
  expect(tasks[0]).toEqual({ kind: 'list', key: '', relayFactor: 2 })
  expect((await ask(api, `GET ${path}?local-only=true`)).json).toEqual([row(false)])
})

test.each([
  ['POST', 'install'],
  ['PUT', 'use'],
  ['DELETE', 'remove'],
])('%s: the request to %s the key reaches every pool', async (method, kind) => {
  const { api, tasks } = world()
  expect((await ask(api, `${method} ${path}`, { body: { Key: key } })).status).toBe(200)
  expect(tasks).toEqual([
    { kind, key, relayFactor: 0 },
    { kind, key, relayFactor: 0 },
  ])
})

test('errors are listed by pool and member, as in Consul', async () => {
  const { api } = world({
    wan: { failed: 1, remarks: new Map([['s1.dc1', 'Removing the primary key is not allowed']]) },
    lan: { answered: 2, remarks: new Map([['web-1', 'no answer']]) },
  })
  const { status, text } = await ask(api, `DELETE ${path}`, { body: { Key: key } })
  expect(status).toBe(500)
  expect(text).toBe(
    '4 errors occurred:\n' +
      '\t* WAN error: 1/3 nodes reported failure\n' +
      '\t* s1.dc1: Removing the primary key is not allowed\n' +
      '\t* dc1 (LAN) error: 2/3 nodes reported success\n' +
      '\t* web-1: no answer\n\n',
  )
})

test('a malformed key reaches no member', async () => {
  const { api, tasks } = world()
  const { status, text } = await ask(api, `POST ${path}`, { body: { Key: 'abc' } })
  expect(status).toBe(500)
  expect(text).toMatch(/WAN error: illegal base64 data at input byte 0\n\t\* dc1 \(LAN\) error: illegal/)
  expect(tasks).toEqual([])
})

describe('other datacenters', () => {
  test('other datacenters handle their own pool, and those without response are listed', async () => {
    const { api, registry } = world()
    const far = world()
    // What the way there adds to a request.
    registry.others.set('dc2', (request) =>
      far.api({ ...request, headers: { ...request.headers, [routedHeader]: '1' } }),
    )
    expect((await ask(api, `GET ${path}`)).json).toEqual([row(true), row(false), row(false)])
    expect(far.tasks).toHaveLength(1)
    const lost: ApiHandler = async () => ({ status: 500, headers: {}, body: Buffer.from('it is far away') })
    registry.others.set('dc3', lost)
    const { status, text } = await ask(api, `PUT ${path}`, { body: { Key: key } })
    expect(status).toBe(500)
    expect(text).toBe('1 error occurred:\n\t* dc3 (LAN) error: it is far away\n\n')
    expect(far.tasks.at(-1)).toEqual({ kind: 'use', key, relayFactor: 0 })
  })
})

test.each([
  ['GET', '?relay-factor=6', 'Invalid relay-factor: Relay factor must be in range: [0, 5]'],
  ['GET', '?relay-factor=x', 'Error parsing relay factor: "x" is not a number'],
  ['GET', '?local-only=x', 'Error parsing local-only: "x" is neither true nor false'],
  ['POST', '?local-only=1', 'Invalid use of local-only: local-only can only be set for list requests'],
])('%s %s is rejected', async (method, query, reason) => {
  const { api, tasks } = world()
  expect(await ask(api, `${method} ${path}${query}`, { body: { Key: key } })).toMatchObject({
    status: 400,
    text: reason,
  })
  expect(tasks).toEqual([])
})

test('works without a leader', () => {
  for (const method of ['GET', 'POST', 'PUT', 'DELETE']) {
    expect(isForLeader(apiRequest(method, path))).toBe(false)
  }
})

describe('while a key from the configuration replaces others', () => {
  const fingerprint = 'fingerprint:0a1b2c3d'
  const withheld = new Map([[key, fingerprint]])
  const other = Buffer.alloc(32, 2).toString('base64')

  /** With another datacenter, which has only the new key. */
  function replacing(reports: Parameters<typeof world>[0] = {}) {
    const near = world(reports, withheld)
    const far = world()
    const sent: string[] = []
    near.registry.others.set('dc2', (request) => {
      sent.push(request.body.toString())
      return far.api({ ...request, headers: { ...request.headers, [routedHeader]: '1' } })
    })
    return { ...near, sent }
  }

  test('lists show its fingerprint, also where members or other datacenters answer with the key', async () => {
    const keys = new Map([
      [key, 1],
      [fingerprint, 2],
    ])
    const { json, text } = await ask(replacing({ lan: { keys } }).api, `GET ${path}`)
    const shown = { Keys: { [fingerprint]: 3 }, PrimaryKeys: { [fingerprint]: 3 } }
    expect(json).toMatchObject([shown, shown, shown])
    expect(text).not.toContain(key)
  })

  test.each([
    ['POST', ['list']],
    ['PUT', ['list', 'use']],
    ['DELETE', ['remove']],
  ])('%s with that key works without sending it', async (method, kinds) => {
    const { api, tasks, sent } = replacing()
    const { status, text } = await ask(api, `${method} ${path}`, { body: { Key: key } })
    expect(status).toBe(200)
    expect([...new Set(tasks.map(({ kind }) => kind))]).toEqual(kinds)
    expect(JSON.stringify([tasks, sent]) + text).not.toContain(key)
  })

  test.each(['POST', 'PUT'])('%s with that key changes nothing while a member lacks it', async (method) => {
    const { api, tasks } = replacing({ lan: { keys: new Map([[fingerprint, 2]]) } })
    const { status, text } = await ask(api, `${method} ${path}`, { body: { Key: key } })
    expect([status, text]).toEqual([
      500,
      expect.stringMatching(/1\/3 nodes lack this key.*-use=fingerprint:0a1b2c3d/),
    ])
    expect(tasks.map(({ kind }) => kind)).toEqual(['list', 'list'])
  })

  test.each(['POST', 'PUT'])(
    '%s with another key is refused, because it may come from the thief',
    async (method) => {
      const { api, tasks, sent } = replacing()
      const { status, text } = await ask(api, `${method} ${path}`, { body: { Key: other } })
      expect([status, text]).toEqual([500, expect.stringContaining('remove them with keyring -remove')])
      expect([tasks, sent]).toEqual([[], []])
    },
  )

  test('its fingerprint is used without the members that lack it, unless all do', async () => {
    const remarks = new Map([['thief', 'Requested key is not in the keyring']])
    const use = (failed: number) =>
      ask(replacing({ lan: { failed, remarks } }).api, `PUT ${path}`, { body: { Key: fingerprint } })
    expect((await use(1)).json).toMatchObject([{}, { Messages: Object.fromEntries(remarks) }, {}])
    expect((await use(3)).status).toBe(500)
  })
})
