/** Versions of keys name the token that wrote them. */
import { expect, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { entryOf, stateMachine } from '../../src/server/machine.ts'
import { authorFrom } from '../../src/state/author.ts'
import type { Command, StateStore } from '../../src/state/index.ts'
import { aclWorld } from '../support/acl-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { newStore } from '../support/new-store.ts'

const keepVersions: Command = { type: 'limit-key-versions', limits: { perKey: 20, bytes: 100_000 } }

async function worldWithTokens() {
  const world = aclWorld()
  world.registry.apply(keepVersions)
  let count = 0
  const token = async (Description: string, Rules: string) => {
    const Name = `policy${++count}`
    await world.ask('PUT /v1/acl/policy', { Name, Rules })
    const { json } = await world.ask('PUT /v1/acl/token', { Description, Policies: [{ Name }] })
    const { AccessorID, SecretID } = json as Record<'AccessorID' | 'SecretID', string>
    return { secret: SecretID, author: { AccessorID, Description } }
  }
  const authors = async (secret?: string) =>
    ((await world.ask('GET /v1/kv/a?history', '', secret)).json as { Author?: object }[]).map(
      ({ Author }) => Author,
    )
  return {
    world,
    token,
    authors,
    writer: await token('deploy "job"\n<b>', 'key_prefix "" { policy = "write" }'),
  }
}

test('puts, locks, transactions and deletes name their token, also after it was deleted', async () => {
  const { world, authors, writer } = await worldWithTokens()
  await world.ask('PUT /v1/catalog/register', { Node: 'n1', Address: '10.0.0.1' })
  const { json } = await world.ask('PUT /v1/session/create', { Node: 'n1', NodeChecks: [] })
  const { ID } = json as { ID: string }
  await world.ask('PUT /v1/kv/a', '1', writer.secret)
  await world.ask(`PUT /v1/kv/a?acquire=${ID}`, '2', writer.secret)
  await world.ask(`PUT /v1/kv/a?release=${ID}`, '3', writer.secret)
  await world.ask('PUT /v1/txn', [{ KV: { Verb: 'set', Key: 'a', Value: 'NA==' } }], writer.secret)
  await world.ask('DELETE /v1/kv/a?recurse', '', writer.secret)
  await world.ask(`DELETE /v1/acl/token/${writer.author.AccessorID}`)
  await world.ask('PUT /v1/kv/a', '5')
  const management = { AccessorID: '22222222-2222-4222-8222-222222222222', Description: '' }
  expect(await authors()).toEqual([management, ...Array.from({ length: 5 }, () => writer.author)])
})

test('authors are shown to tokens that may write the key or read tokens, and to no other reader', async () => {
  const { world, token, writer } = await worldWithTokens()
  const reads = 'key_prefix "" { policy = "read" }'
  const [reader, auditor] = [await token('', reads), await token('', `${reads} acl = "read"`)]
  const authors = async (secret: string) =>
    ((await world.ask('GET /v1/kv-changes/', '', secret)).json as { Author?: object }[]).map(
      ({ Author }) => Author,
    )
  await world.ask('PUT /v1/kv/a', 'x', writer.secret)
  expect(await authors(writer.secret)).toEqual([writer.author])
  expect(await authors(reader.secret)).toEqual([undefined])
  expect(await authors(auditor.secret)).toEqual([writer.author])
})

test('without access control, a version has no author', async () => {
  const { api, registry } = registryWorld()
  registry.apply(keepVersions)
  await ask(api, 'PUT /v1/kv/a', { body: '1' })
  expect((await ask(api, 'GET /v1/kv/a?history')).text).not.toContain('Author')
})

const author = authorFrom('id', 'ü'.repeat(5_000))

function written(): StateStore {
  const store = newStore()
  const put: Command = { type: 'kv-set', key: 'a', value: Buffer.from('1'), flags: 0, cas: undefined }
  const commands: Command[] = [{ type: 'raise-format-level', level: floorLevel }, keepVersions, put]
  for (const [at, command] of commands.entries())
    stateMachine(store).apply(at + 2, entryOf(command, store, author))
  return store
}

test('the log has the author, with at most 200 characters of the description', () => {
  expect(written().kvVersions('a').run().value[0]?.author).toBe(`id\n${'ü'.repeat(199)}…`)
})

test('a restore keeps the authors', () => {
  const target = written()
  const [adoption, restoring] = [target.adoption(10), target.restore('log')]
  for (const chunk of written().snapshot()) for (const each of adoption.add(chunk)) restoring.add(each)
  restoring.finish(11)
  expect(target.kvVersions('a').run().value).toMatchObject([{ author }])
})
