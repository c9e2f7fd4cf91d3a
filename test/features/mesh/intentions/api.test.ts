import { expect, test } from 'vitest'
import { callOf } from '../../../../src/api/call.ts'
import { rightsOf } from '../../../../src/api/rights.ts'
import { authorize } from '../../../../src/features/mesh/intentions/authorize.ts'
import { matchPath, readMatches } from '../../../../src/features/mesh/intentions/intention.ts'
import { apiRequest, replyOf, type ApiHandler } from '../../../../src/ports/request.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask } from '../../../support/api-world.ts'
import { classify } from '../../../support/routes.ts'
import { entry, meshWorld } from '../chain/world.ts'

const root = '/v1/connect/intentions'
const exact = (source: string, destination: string): string =>
  `${root}/exact?source=${source}&destination=${destination}`
const [allow, deny] = [{ body: { Action: 'allow' } }, { body: { Action: 'deny' } }]
const to = (destination: string, ...sources: readonly string[]) =>
  entry('service-intentions', destination, { Sources: sources.map((Name) => ({ Name, Action: 'allow' })) })
const pairsIn = (json: unknown): readonly string[] =>
  (json as readonly Record<string, string>[]).map((row) => `${row['SourceName']}>${row['DestinationName']}`)
const pairs = async (api: ApiHandler, query = ''): Promise<readonly string[]> =>
  pairsIn((await ask(api, `GET ${root}${query}`)).json)
const as = (token: string): { headers: Record<string, string> } => ({ headers: { 'x-consul-token': token } })

test('writers of different sources never overwrite each other, and the entry goes with its last source', async () => {
  const { api, registry } = meshWorld()
  const names = Array.from({ length: 50 }, (_, at) => `s${at}`)
  await Promise.all(names.map((name) => ask(api, `PUT ${exact(name, 'db')}`, allow)))
  expect(await pairs(api)).toHaveLength(50)
  const { ModifyIndex } = (await ask(api, `GET ${exact('s1', 'default/db')}`)).json as { ModifyIndex: number }
  await ask(api, `PUT ${exact('s1', 'db')}`, allow)
  expect((await ask(api, `GET ${exact('s1', 'db')}`)).json).toMatchObject({ ModifyIndex, Precedence: 9 })
  const deleted = await Promise.all(
    [...names, 'absent'].map((name) => ask(api, `DELETE ${exact(name, 'db')}`)),
  )
  expect(deleted.every(({ json }) => json === true)).toBe(true)
  expect(registry.state.table({ name: 'config entry' }).rows().size).toBe(0)
})

test('one caller gets lists with different filters one after the other, because each takes much memory', async () => {
  const { api, put } = meshWorld()
  put(to('db', ...Array.from({ length: 2_000 }, (_, at) => `s${at}`)))
  const done: string[] = []
  const list = async (filter: string): Promise<void> =>
    void done.push(...(await pairs(api, `?filter=${filter}`)))
  const costly = Array.from({ length: 300 }, (_, at) => `SourceName==x${at}+or+`).join('')
  await Promise.all([list(`${costly}SourceName==s1`), list('SourceName==s2')])
  expect(done).toEqual(['s1>db', 's2>db'])
})

test('lists are sorted by precedence, source and destination, and can be filtered', async () => {
  const { api, put } = meshWorld()
  put(to('*', '*', 'web'), to('db', '*', 'web', 'api'), to('cache', 'web'))
  expect(await pairs(api)).toEqual(['api>db', 'web>cache', 'web>db', '*>db', 'web>*', '*>*'])
  expect(await pairs(api, '?filter=Precedence==8')).toEqual(['*>db'])
  const match = async (query: string): Promise<unknown> =>
    Object.values((await ask(api, `GET ${root}/match?${query}`)).json as object).map(pairsIn)
  expect(await match('by=source&name=api')).toEqual([['api>db', '*>db', '*>*']])
  expect(await match('by=destination&name=cache&name=*')).toEqual([
    ['web>cache', 'web>*', '*>*'],
    ['web>*', '*>*'],
  ])
})

test('a match tells the default, keeps its index when others change, and can name any service', async () => {
  const { api, put } = meshWorld()
  put(to('a/b', 'web'))
  const first = await ask(api, `GET ${matchPath('a/b')}`)
  expect(readMatches(first.json, 'a/b')).toMatchObject([{ sourceName: 'web', precedence: 9 }])
  expect(first.headers['X-Proconsul-Default-Intention-Policy']).toBe('allow')
  put(to('other', 'web'))
  expect((await ask(api, `GET ${matchPath('a/b')}`)).headers).toEqual(first.headers)
  put(to('*', 'api'))
  expect((await ask(api, `GET ${matchPath('a/b')}`)).headers['X-Consul-Index']).not.toBe(
    first.headers['X-Consul-Index'],
  )
})

test('the old API finds an intention by its ID, which survives writes of other sources', async () => {
  const { api } = meshWorld()
  const body = { SourceName: 'web', DestinationName: 'db', Action: 'deny', Meta: { a: 'b' } }
  const { ID } = (await ask(api, `POST ${root}`, { body })).json as { ID: string }
  expect((await ask(api, `POST ${root}`, { body })).text).toContain('defines "web" more than once')
  const created = (await ask(api, `GET ${root}/${ID}`)).json as { CreatedAt: string; Hash: string }
  expect(created).toMatchObject({ ...body, ID })
  await ask(api, `PUT ${exact('api', 'db')}`, allow)
  expect((await ask(api, `POST ${root}`, { body: { ...body, SourceName: 'x' } })).text).toContain(
    'cannot use legacy',
  )
  const update = async (fields: object) => ask(api, `PUT ${root}/${ID}`, { body: { ...created, ...fields } })
  expect((await update({ SourceName: 'api' })).text).toContain('more than once')
  expect((await update({ DestinationName: 'x' })).text).toContain('Cannot modify Destination')
  expect((await update({ SourceName: '*' })).json).toEqual({ ID })
  const updated = (await ask(api, `GET ${root}/${ID}`)).json
  expect(updated).toMatchObject({ SourceName: '*', Precedence: 8, CreatedAt: created.CreatedAt })
  expect(updated).not.toMatchObject({ Hash: created.Hash })
  expect((await ask(api, `DELETE ${root}/${ID}`)).json).toBe(true)
  expect([(await ask(api, `GET ${root}/${ID}`)).status, (await update({})).status]).toEqual([404, 500])
  expect(await pairs(api)).toEqual(['api>db'])
})

const permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/' } }]

test.each<[string, object, string]>([
  [`PUT ${exact('a*', 'db')}`, allow.body, 'SourceName "a*" is invalid'],
  [`PUT ${exact('a', 'db')}`, { Action: 'maybe' }, `'allow' or 'deny', not "maybe"`],
  [`PUT ${exact('a', 'db')}`, { Permissions: permissions }, 'set Protocol in service-defaults/db'],
  [
    `PUT ${exact('a', 'db')}`,
    { Permissions: [{ ...permissions[0], JWT: { Providers: [{ Name: 'p' }] } }] },
    'JWT',
  ],
  [`PUT ${exact('a', 'db')}`, { ...allow.body, JWT: { Providers: [{ Name: 'p' }] } }, 'JWT is not supported'],
  [`PUT ${exact('a', 'db')}`, { ...allow.body, Meta: { a: 'b' } }, 'set it in service-intentions/db'],
  [`PUT ${exact('a', 'db')}`, { ...allow.body, SourcePeer: 'p' }, 'no peer can call into the mesh'],
  [`PUT ${exact('a', 'db')}`, { ...allow.body, SourceSamenessGroup: 'g' }, 'exported-services says'],
  [`PUT ${exact('team/a', 'db')}`, allow.body, 'there is only "default"'],
  [`PUT ${exact('a', 'DB')}`, allow.body, 'give the destination as "db"'],
  [`PUT ${root}/exact?source=a`, allow.body, "'destination' not set"],
  [`POST ${root}`, { SourceName: 'a', DestinationName: 'x', Permissions: permissions }, 'legacy APIs'],
  [
    `POST ${root}`,
    { SourceName: 'a', DestinationName: 'x', Action: 'allow', SourceNS: 'team' },
    'SourceNS(team)',
  ],
])('%s with %j is refused, and changes nothing', async (line, body, message) => {
  const { api, put } = meshWorld()
  put(to('db', 'web'))
  expect((await ask(api, line, { body })).text).toContain(message)
  expect(await pairs(api)).toEqual(['web>db'])
})

test('an entry cannot grow beyond its limit source by source, but can still shrink', async () => {
  const { api, put } = meshWorld()
  put(to('db', ...Array.from({ length: 1_200 }, (_, at) => `${at}`.padEnd(400, 'x'))))
  expect((await ask(api, `PUT ${exact('web', 'db')}`, allow)).text).toContain('524288 are allowed')
  expect((await ask(api, `DELETE ${exact('0'.padEnd(400, 'x'), 'db')}`)).json).toBe(true)
})

test('a gateway has the intentions of its services', async () => {
  const { api, put } = meshWorld()
  put(entry('terminating-gateway', 'out', { Services: [{ Name: 'db' }, { Name: 'mail' }] }))
  put(to('db', 'web'), to('*', 'admin'), to('api', 'web'))
  expect(pairsIn((await ask(api, 'GET /v1/internal/ui/gateway-intentions/out')).json)).toEqual([
    'web>db',
    'admin>*',
  ])
})

const policies = {
  web: 'service "web" { policy = "write" }',
  db: 'service "db" { policy = "write" }',
  owner: 'service "db" { policy = "read" intentions = "write" }',
}

test('both ends may read an intention, and only the owner of the destination may write it', async () => {
  const { api, put } = meshWorld(tokens(policies).access)
  put(to('db', 'web', 'api'), to('cache', 'api'))
  const listed = await ask(api, `GET ${root}`, as('web'))
  expect([pairsIn(listed.json), listed.headers['X-Consul-Results-Filtered-By-Acls']]).toEqual([
    ['web>db'],
    'true',
  ])
  const expected: readonly [string, string, number][] = [
    [`GET ${exact('web', 'db')}`, 'web', 200],
    [`GET ${exact('api', 'db')}`, 'web', 403],
    [`GET ${exact('api', 'db')}`, 'db', 200],
    [`GET ${root}/match?by=source&name=web`, 'web', 200],
    [`GET ${root}/match?by=source&name=web&name=api`, 'web', 403],
    [`GET ${root}/check?source=web&destination=db`, 'web', 403],
    [`GET ${root}/check?source=web&destination=db`, 'owner', 200],
    [`PUT ${exact('web', 'db')}`, 'db', 403],
    [`DELETE ${exact('web', 'db')}`, 'web', 403],
    [`PUT ${exact('web', '*')}`, 'owner', 403],
    [`PUT ${exact('web', 'db')}`, 'owner', 200],
  ]
  for (const [line, token, status] of expected) {
    expect([line, token, (await ask(api, line, { ...deny, ...as(token) })).status]).toEqual([
      line,
      token,
      status,
    ])
  }
})

test('authorize checks the token each time, the trust domain, the intentions, and then the default of the agent', async () => {
  const { access, set } = tokens(policies)
  const { api, put } = meshWorld(access)
  put(to('db', 'web'))
  const decide = async (
    service: string,
    { domain = 'td.consul', token = 'db', isDenying = false } = {},
  ): Promise<string> => {
    const body = { Target: 'db', ClientCertURI: `spiffe://${domain}/ns/default/dc/dc2/svc/${service}` }
    const request = classify({ ...apiRequest('POST', '/v1/agent/connect/authorize', body), ...as(token) })
    const ask: typeof api = async (question) => {
      const matches = await api(question)
      return { ...matches, headers: { ...matches.headers, 'X-Consul-Lastcontact': '7500' } }
    }
    const context = { ask, isEnabled: true, ownPolicy: isDenying ? ('deny' as const) : undefined }
    const reply = await authorize(context, callOf(request, await rightsOf(access, request))).catch(replyOf)
    if (reply.status === 200) expect(reply.headers['Age']).toBe('7')
    return reply.body.toString()
  }
  expect(await decide('web', { isDenying: true })).toContain(
    'true,"Reason":"Matched L4 intention: default/web => default/db',
  )
  expect(await decide('web', { domain: 'other.consul' })).toContain(
    'false,"Reason":"Identity from an external trust domain',
  )
  expect(await decide('api')).toContain('true,"Reason":"Default')
  expect(await decide('api', { isDenying: true })).toContain('false,"Reason":"Default')
  expect(await decide('web/x')).toContain('not a valid Service identifier')
  expect(await decide('web', { token: 'owner' })).toContain("lacks permission 'service:write'")
  set('db', 'service "db" { policy = "write" intentions = "deny" }')
  // A server keeps rights until the next log entry, which a real change of a token is.
  put(to('other', 'web'))
  expect(await decide('web')).toContain("lacks permission 'intention:read'")
})
