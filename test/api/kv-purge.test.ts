/** A secret that was overwritten or deleted is hidden from readers, and a purge erases it. */
import { expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import { aclWorld, management } from '../support/acl-world.ts'

/** Long enough for the server to keep an encoded answer that contains it. */
const secret = 'hunter2!!'.repeat(100)

async function worldWithSecrets() {
  const world = aclWorld()
  world.registry.apply({ type: 'limit-key-versions', limits: { perKey: 20, bytes: 100_000 } })
  const before = world.registry.state.applied
  await world.ask('PUT /v1/kv/app/deleted', secret)
  await world.ask('PUT /v1/kv/app/overwritten', secret)
  await world.ask('DELETE /v1/kv/app/deleted')
  await world.ask('PUT /v1/kv/app/overwritten', 'see the vault')
  await world.ask('PUT /v1/kv/apple', 'red')
  const token = async (Name: string, policy: string): Promise<string> => {
    await world.ask('PUT /v1/acl/policy', { Name, Rules: `key_prefix "app/" { policy = "${policy}" }` })
    const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name }] })
    return (json as { SecretID: string }).SecretID
  }
  const firstEvents = async (target: string, caller: string, headers: object = {}): Promise<string> => {
    const cancellation = new Cancellation()
    const more = { cancellation, headers: { 'x-consul-token': caller, ...headers } }
    const { stream } = await world.ask(`GET ${target}`, '', caller, more)
    const first = await (stream as AsyncIterable<Buffer>)[Symbol.asyncIterator]().next()
    cancellation.cancel()
    return String(first.value)
  }
  const text = async (target: string, caller: string): Promise<string> =>
    (await world.ask(`GET ${target}`, '', caller)).text
  const stream = '/v1/watch/kv/app/?recurse'
  /** The ways by which this caller gets the secret. */
  const leaksTo = async (caller: string): Promise<string[]> => {
    const answers = {
      'deleted?history': await text('/v1/kv/app/deleted?history', caller),
      'overwritten?history': await text('/v1/kv/app/overwritten?history', caller),
      'its write': await text(`/v1/kv-changes/app/?change=${before + 1}`, caller),
      'its deletion': await text(`/v1/kv-changes/app/?change=${before + 3}`, caller),
      'stream from an index': await firstEvents(`${stream}&index=${before}`, caller),
      'resumed stream': await firstEvents(stream, caller, { 'last-event-id': String(before) }),
    }
    return Object.entries(answers).flatMap(([way, answer]) => (answer.includes(btoa(secret)) ? way : []))
  }
  const isInBackup = (): boolean => Buffer.concat([...world.registry.state.snapshot()]).includes(secret)
  return { world, token, leaksTo, isInBackup }
}

test('a later token gets earlier values only with key:write', async () => {
  const { world, token, leaksTo } = await worldWithSecrets()
  const [reader, writer] = [await token('reader', 'read'), await token('writer', 'write')]
  expect(await leaksTo(writer)).toEqual([
    'deleted?history',
    'overwritten?history',
    'its write',
    'its deletion',
  ])
  expect(await leaksTo(reader)).toEqual([])
  expect(await world.ask('GET /v1/kv/app/deleted?history', '', reader)).toMatchObject({
    status: 403,
    text: expect.stringContaining(`lacks permission 'key:write' on "app/deleted"`),
  })
  expect((await world.ask('GET /v1/kv-changes/app/', '', reader)).json).toHaveLength(4)
})

test.each([
  ['each key', ['app/deleted', 'app/overwritten']],
  ['their prefix', ['app/?recurse']],
])('a purge of %s erases the values from every answer and from backups', async (_, targets) => {
  const { world, leaksTo, isInBackup } = await worldWithSecrets()
  expect([(await leaksTo(management)).length, isInBackup()]).toEqual([6, true])
  for (const target of targets) expect((await world.ask(`DELETE /v1/kv-purge/${target}`)).json).toBe(true)
  expect([await leaksTo(management), isInBackup()]).toEqual([[], false])
  expect((await world.ask('GET /v1/kv/?keys')).json).toEqual(['apple'])
  expect((await world.ask('GET /v1/kv-changes/')).json).toMatchObject([{ Keys: [{ Key: 'apple' }] }])
})

test('a purge needs key:write on all that it erases, and a name', async () => {
  const { world, token, isInBackup } = await worldWithSecrets()
  const [reader, writer] = [await token('reader', 'read'), await token('writer', 'write')]
  for (const [target, caller, status] of [
    ['app/deleted', reader, 403],
    ['app?recurse', writer, 403],
    ['', management, 400],
    ['app/overwritten?cas=1', management, 400],
  ] as const)
    expect([target, (await world.ask(`DELETE /v1/kv-purge/${target}`, '', caller)).status]).toEqual([
      target,
      status,
    ])
  expect(isInBackup()).toBe(true)
})

test('a purge of one key keeps the versions of keys that begin with its name', async () => {
  const { world } = await worldWithSecrets()
  await world.ask('DELETE /v1/kv-purge/app')
  expect((await world.ask('GET /v1/kv/app/overwritten?history')).json).toHaveLength(2)
})
