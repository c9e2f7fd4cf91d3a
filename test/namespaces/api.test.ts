import { expect, test } from 'vitest'
import { namespaceJson } from '../../src/namespaces/api/json.ts'
import { namespaceTable } from '../../src/state/namespaces/table.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { Log, setKey } from './log.ts'

test('the list always has default, and wakes its readers', async () => {
  const { api } = registryWorld()
  expect((await ask(api, 'GET /v1/namespaces')).json).toMatchObject([
    { Name: 'default', Description: 'Builtin Default Namespace' },
  ])
  const waiting = ask(api, 'GET /v1/namespaces?index=1')
  await ask(api, 'PUT /v1/namespace', { body: { Name: 'beta' } })
  expect((await waiting).json).toMatchObject([{ Name: 'beta' }, { Name: 'default' }])
  await ask(api, 'PUT /v1/namespace/default', { body: { Description: 'prod' } })
  expect((await ask(api, 'GET /v1/namespaces')).json).toMatchObject([
    { Name: 'beta' },
    { Description: 'prod' },
  ])
})

test('an update clears the fields that it omits, apart from the limit', async () => {
  const { api } = registryWorld()
  const body = { Name: 'dev', Description: 'd', Meta: { team: 'a' }, MaxBytes: 2 ** 21 }
  const ACLs = { PolicyDefaults: [], RoleDefaults: [] }
  expect((await ask(api, 'PUT /v1/namespace', { body: { ...body, ACLs: {} } })).json).toEqual({
    ...body,
    ACLs,
    CreateIndex: 11,
    ModifyIndex: 11,
  })
  await ask(api, 'PUT /v1/namespace', { body: { Name: 'dev' } })
  expect((await ask(api, 'GET /v1/namespace/dev')).json).toEqual({
    Name: 'dev',
    Description: '',
    MaxBytes: 2 ** 21,
    CreateIndex: 11,
    ModifyIndex: 12,
  })
})

test('a write with cas replaces only the version that it names', async () => {
  const { api } = registryWorld()
  const put = (target: string, Description: string) =>
    ask(api, `PUT /v1/namespace${target}`, { body: { Name: 'dev', Description } })
  const { ModifyIndex } = (await put('?cas=0', 'first')).json as { ModifyIndex: number }
  const conflict = { status: 409, text: expect.stringContaining('created or changed by somebody else') }
  expect(await put('?cas=0', 'again')).toMatchObject(conflict)
  expect((await put(`/dev?cas=${ModifyIndex}`, 'second')).status).toBe(200)
  expect(await put(`/dev?cas=${ModifyIndex}`, 'late')).toMatchObject(conflict)
  expect((await ask(api, 'GET /v1/namespace/dev')).json).toMatchObject({ Description: 'second' })
  expect(await ask(api, 'PUT /v1/namespace?cas=0', { body: { Name: 'default' } })).toMatchObject(conflict)
  expect((await ask(api, 'PUT /v1/namespace/default?cas=1', { body: {} })).status).toBe(200)
})

test.each<[string, object, number, string]>([
  ['PUT /v1/namespace?cas=new', { Name: 'a' }, 400, 'invalid cas "new"'],
  ['PUT /v1/namespace', {}, 400, 'Invalid namespace ""'],
  ['PUT /v1/namespace', { Name: 'a.b' }, 400, 'lower-case letters, digits and inner dashes'],
  ['PUT /v1/namespace', { Name: 'a'.repeat(64) }, 400, 'up to 63'],
  ['PUT /v1/namespace', { Name: 'a', MaxBytes: 5 }, 400, 'MaxBytes cannot be 5; use at least 1048576'],
  [
    'PUT /v1/namespace',
    { Name: 'a', Description: 'x'.repeat(1_025) },
    400,
    '1025 characters; use at most 1024',
  ],
  ['PUT /v1/namespace', { Name: 'a', Meta: { 'a b': 'c' } }, 400, 'Meta "a b": Key contains invalid'],
  ['PUT /v1/namespace', { Name: 'a', ACLs: { RoleDefaults: [{ Name: 'r' }] } }, 400, 'a block namespace "a"'],
  ['PUT /v1/namespace/default', { MaxBytes: 2 ** 21 }, 400, 'limits.state_max_size'],
  ['PUT /v1/namespace/a', { Name: 'b' }, 400, 'Name "b" differs from "a"'],
  ['PUT /v1/namespace/a', {}, 404, 'Namespace "a" does not exist'],
  ['GET /v1/namespace/a', {}, 404, 'Namespace "a" does not exist'],
  ['DELETE /v1/namespace/default', {}, 400, 'cannot be deleted'],
])('%s %j is refused', async (line, body, status, reason) => {
  const { api } = registryWorld()
  expect(await ask(api, line, { body })).toMatchObject({ status, text: expect.stringContaining(reason) })
  expect((await ask(api, 'GET /v1/namespaces')).json).toHaveLength(1)
})

test('the usage counts the records of its own namespace', () => {
  const log = new Log('dev')
  for (const key of ['a', 'b']) log.write('dev', setKey(key, 'x'))
  const record = log.stores.root.table(namespaceTable).rows().get('dev')!
  const { Usage } = namespaceJson(record, { state: log.store('dev'), usedBytes: 5, limitBytes: 9 })
  expect(Usage).toEqual({
    Bytes: 5,
    LimitBytes: 9,
    Keys: 2,
    Services: 0,
    Instances: 0,
    Sessions: 0,
    Nodes: 0,
  })
})
