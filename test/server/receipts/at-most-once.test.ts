import { expect, test } from 'vitest'
import { managementPolicyId } from '../../../src/access/built-in.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { commitOf } from '../../../src/server/receipts/at-most-once.ts'
import { management } from '../../support/acl-world.ts'
import { ask } from '../../support/api-world.ts'
import { settle } from '../../support/settle.ts'
import { Leader } from './leader.ts'

const create = 'PUT /v1/kv/a?cas=0'

test('a first attempt that arrives after its retry has no effect', async () => {
  const write = new Leader().stamp(create)
  expect([(await write.retry()).json, (await write.first()).json]).toEqual([true, true])
})

test('attempts that arrive together share one log entry', async () => {
  const leader = new Leader()
  const [write, before] = [leader.stamp('PUT /v1/config?cas=0', { Kind: 'mesh' }), leader.lastIndex]
  leader.isSlow = true
  const replies = [write.first(), write.retry()]
  while (leader.lastIndex === before) await settle()
  replies.push(write.retry())
  await settle()
  leader.isSlow = false
  leader.commit()
  expect((await Promise.all(replies)).map(({ json }) => json)).toEqual([true, true, true])
  expect(leader.lastIndex).toBe(before + 1)
})

test('a proposal that Raft has abandoned blocks its retries until it is applied', async () => {
  const leader = new Leader()
  const write = leader.stamp(create)
  leader.isSlow = true
  const first = write.first()
  await settle()
  leader.abandon()
  expect(codeOf(await first)).toBe('raft.outcome-unknown')
  leader.isSlow = false
  expect(codeOf(await write.retry())).toBe('raft.outcome-unknown')
  leader.commit()
  expect((await write.retry()).json).toBe(true)
})

test('a new leader applies the entries of its predecessor before it handles a retry', async () => {
  const leader = new Leader()
  const write = leader.stamp(create)
  leader.isSlow = true
  void write.first()
  await settle()
  leader.term++
  const retry = write.retry()
  await settle()
  leader.commit()
  expect((await retry).json).toBe(true)
})

/** Starts a write whose handler waits for a read barrier until the returned function is called. */
async function startUpdate(leader: Leader) {
  const { registry } = leader.world
  const { ID } = (await leader.world.ask('PUT /v1/acl/policy', { Name: 'p' })).json as { ID: string }
  const barrier = Promise.withResolvers<void>()
  const write = leader.stamp(`PUT /v1/acl/policy/${ID}`, { Name: 'q' })
  registry.barrier = barrier.promise
  const first = write.first()
  await settle()
  registry.barrier = undefined
  return { write, resume: () => (barrier.resolve(), first) }
}

test('a handler that waited while the receipt of its retry was evicted writes nothing', async () => {
  const leader = new Leader(8)
  const { write, resume } = await startUpdate(leader)
  await write.retry()
  await leader.fill(8)
  expect(codeOf(await resume())).toBe('raft.stamp-refused')
})

test('a handler that waited through an election writes nothing before the new term is checked', async () => {
  const leader = new Leader()
  const { resume } = await startUpdate(leader)
  leader.term += 2
  expect(codeOf(await resume())).toBe('raft.not-leader')
})

test('a first attempt must leave half of the ring to its retries, and a forgotten write is not a new one', async () => {
  const leader = new Leader(8)
  const write = leader.stamp(create)
  await leader.fill(5)
  expect(codeOf(await write.first())).toBe('raft.stamp-refused')
  expect((await write.retry()).json).toBe(true)
  await leader.fill(7)
  expect((await write.retry()).json).toBe(true)
  await leader.fill(1)
  expect(codeOf(await write.retry())).toBe('raft.stamp-refused')
})

test.each([{ cluster: 'theirs' }, { position: 1_000 }])('a stamp with %j is refused', async (changes) => {
  expect(codeOf(await new Leader().stamp(create).deliver(changes))).toBe('raft.stamp-refused')
})

test('a stamp on a route that leaves no receipt is refused', async () => {
  expect(codeOf(await new Leader().stamp('PUT /v1/snapshot').first())).toBe('raft.stamp-refused')
})

function restore({ machine, world }: Leader, origin: 'log' | 'snapshot', content = [...machine.snapshot()]) {
  const restoring = machine.restore(origin)
  for (const chunk of content) restoring.add(chunk)
  restoring.finish(++world.registry.index)
}

test('a Raft snapshot may hide an attempt, so older stamps are refused', async () => {
  const leader = new Leader()
  const write = leader.stamp(create)
  restore(leader, 'snapshot')
  expect(codeOf(await write.retry())).toBe('raft.stamp-refused')
})

test('receipts and stamps outlast the restore of a backup that shifts the indexes', async () => {
  const [leader, other] = [new Leader(), new Leader()]
  const { registry } = leader.world
  const [done, open] = [leader.stamp(create), leader.stamp('PUT /v1/acl/token', {})]
  await done.first()
  await other.fill(50)
  const adoption = registry.state.adoption(registry.index)
  restore(
    leader,
    'log',
    [...other.machine.snapshot()].flatMap((chunk) => [...adoption.add(chunk)]),
  )
  expect(registry.state.indexOffset).toBeGreaterThan(0)
  expect((await done.retry()).json).toBe(true)
  expect(registry.state.kv('a').run().value).toBeUndefined()
  const { text } = await open.first()
  expect(await open.retry()).toMatchObject({ status: 200, text, appliedIndex: registry.index })
})

test('the retry of an unchanged registration keeps the first attempt from reviving the node', async () => {
  const leader = new Leader()
  const node = { Node: 'n', Address: '10.0.0.1' }
  await leader.stamp('PUT /v1/catalog/register', node).first()
  expect(await leader.stamp('PUT /v1/catalog/register', node).first()).not.toHaveProperty('hasReceipt')
  const write = leader.stamp('PUT /v1/catalog/register', node)
  await write.retry()
  await leader.world.ask('PUT /v1/catalog/deregister', node)
  await write.first()
  expect(leader.world.registry.state.catalog.nodeRecord('n')).toBeUndefined()
})

test('a receipt answers no other token and no other endpoint', async () => {
  const write = new Leader().stamp('PUT /v1/acl/token', {})
  await write.first()
  expect((await write.deliver({ isRetry: true }, '')).status).toBe(403)
  expect((await write.deliver({ isRetry: true }, management, 'POST /v1/acl/login')).status).toBe(403)
})

test.each([
  ['PUT /v1/acl/token', {}],
  ['PUT /v1/txn', [{ KV: { Verb: 'set', Key: 'a' } }]],
])('the records of %s are withheld from a token that has been deleted since', async (line, body) => {
  const leader = new Leader()
  const token = await leader.world.ask('PUT /v1/acl/token', { Policies: [{ ID: managementPolicyId }] })
  const { AccessorID, SecretID } = token.json as Record<string, string>
  const write = leader.stamp(line, body, SecretID)
  expect((await write.first()).status).toBe(200)
  await leader.world.ask(`DELETE /v1/acl/token/${AccessorID}`)
  expect(codeOf(await write.retry())).toBe('raft.outcome-unknown')
})

test('an ACL record that has changed since is not passed off as the reply', async () => {
  const leader = new Leader()
  const write = leader.stamp('PUT /v1/acl/policy', { Name: 'p' })
  const { ID } = (await write.first()).json as { ID: string }
  await leader.world.ask(`PUT /v1/acl/policy/${ID}`, { Name: 'q' })
  expect(codeOf(await write.retry())).toBe('raft.outcome-unknown')
})

test('a transaction whose rows are too large to retain is not executed again', async () => {
  const leader = new Leader(8)
  await leader.world.ask('PUT /v1/kv/big', 'x'.repeat(1_000))
  const write = leader.stamp('PUT /v1/txn', [
    { KV: { Verb: 'get', Key: 'big' } },
    { KV: { Verb: 'set', Key: 'a' } },
  ])
  const { appliedIndex } = await write.first()
  expect([codeOf(await write.retry()), leader.lastIndex]).toEqual(['raft.outcome-unknown', appliedIndex])
})

test('below the floor, a server offers nothing to stamp with', () => {
  const raft = { status: () => ({ commit: 7, lastIndex: 9 }) }
  const commitAt = (formatLevel: number) =>
    commitOf({ raft, state: { formatLevel, indexOffset: 100, metadata: () => 'ours' } } as never)
  expect([10, 11].map(commitAt)).toEqual([undefined, { cluster: 'ours', position: 7 }])
})

test('of the two commands that delete the initial token, only the last has the stamp', async () => {
  const leader = new Leader()
  const token = await leader.world.ask('PUT /v1/acl/token', { Description: 'Initial Management Token' })
  const write = leader.stamp(`DELETE /v1/acl/token/${(token.json as { AccessorID: string }).AccessorID}`)
  const before = leader.lastIndex
  await write.first()
  expect(await write.retry()).toMatchObject({ json: true, appliedIndex: before + 2 })
})

test('a write without a stamp is executed each time', async () => {
  const { handle } = new Leader()
  const write = async () => (await ask(handle, create, { headers: { 'x-consul-token': management } })).json
  expect([await write(), await write()]).toEqual([true, false])
})

test('the reply and its replay both have a receipt, and the position of the entry', async () => {
  const leader = new Leader()
  const write = leader.stamp(create)
  const expected = { hasReceipt: true, appliedIndex: leader.lastIndex + 1 }
  expect(await write.first()).toMatchObject(expected)
  await leader.fill(1)
  expect(await write.retry()).toMatchObject(expected)
})

test('a receipt answers no other key and no other method', async () => {
  const leader = new Leader()
  const [write, before] = [leader.stamp(create), leader.lastIndex]
  for (const line of [create, 'PUT /v1/kv/b', 'DELETE /v1/kv/a']) await write.deliver({}, management, line)
  expect(leader.lastIndex).toBe(before + 3)
})

test('a handler can write again after a conflict with its own stamp', async () => {
  const leader = new Leader(8, (api) => (request) => api(request).then(() => api(request)))
  const before = leader.lastIndex
  expect(await leader.stamp(create).first()).toMatchObject({ json: false, appliedIndex: before + 2 })
})

test('a stamp from the position of a Raft snapshot is accepted', async () => {
  const leader = new Leader()
  restore(leader, 'snapshot')
  expect((await leader.stamp(create).first()).json).toBe(true)
})

const noMajority = () => Promise.reject(failure('raft.no-leader'))

test.each<[string, Leader['status'], (leader: Leader) => Promise<void>]>([
  ['follows', { role: 'follower' }, async () => {}],
  ['cannot commit in its term', { ready: false }, noMajority],
  ['cannot apply what is committed', { applied: 0 }, noMajority],
  ['loses its term while it catches up', { ready: false }, async (leader) => void (leader.term += 1)],
])('a server that %s executes no stamped write', async (_, status, readBarrier) => {
  const leader = Object.assign(new Leader(), { status })
  leader.raft.readBarrier = () => readBarrier(leader)
  const write = leader.stamp(create)
  expect([await write.first(), await write.retry()].map(codeOf)).toEqual(['raft.no-leader', 'raft.no-leader'])
})

/** A write whose entry is not committed yet. */
async function proposed(leader = new Leader()) {
  const write = leader.stamp(create)
  leader.isSlow = true
  const first = write.first()
  await settle()
  leader.isSlow = false
  return { leader, write, first }
}

test('attempts share the failure of an entry that was dropped, and the next one is executed', async () => {
  const { leader, write, first } = await proposed()
  leader.raft.waitApplied = () => new Promise(() => {})
  const retry = write.retry()
  await settle()
  leader.drop(failure('raft.not-leader'))
  expect([await first, await retry].map(codeOf)).toEqual(['raft.not-leader', 'raft.not-leader'])
  expect((await write.retry()).json).toBe(true)
})

test.each<[string, (leader: Leader) => unknown]>([
  ['the log is applied', (leader) => leader.commit()],
  ['the server leads again', (leader) => (leader.term += 2)],
])('an abandoned entry that was replaced blocks no retry once %s', async (_, happen) => {
  const { leader, write, first } = await proposed()
  leader.abandon()
  await first
  leader.drop(failure('raft.not-leader'))
  happen(leader)
  await settle()
  expect((await write.retry()).json).toBe(true)
})

test('attempts that have waited for a new leader to catch up share one log entry', async () => {
  const leader = Object.assign(new Leader(), { status: { ready: false } })
  const barriers: (() => void)[] = []
  leader.raft.readBarrier = () => new Promise<void>((resolve) => void barriers.push(resolve))
  const write = leader.stamp(create)
  leader.isSlow = true
  const replies = [write.first(), write.retry()]
  await settle()
  for (const pass of barriers) {
    pass()
    await settle()
  }
  leader.commit()
  expect((await Promise.all(replies)).map(({ json }) => json)).toEqual([true, true])
})

test('the retry of an abandoned proposal waits for its entry, and adds no second one', async () => {
  const leader = new Leader()
  const [write, before] = [leader.stamp('PUT /v1/kv/a'), leader.lastIndex]
  leader.isSlow = true
  const abandoned = write.first()
  await settle()
  leader.abandon()
  await abandoned
  void write.retry()
  await settle()
  expect(leader.lastIndex).toBe(before + 1)
})

const drain = { Node: 'n', Maintenance: 'deployment' }
const node = (Address: string) => ({ Node: 'n', Address })

test.each([
  ['PUT /v1/kv/a', 'blue', 'PUT /v1/kv/a', 'green', '/v1/kv/a?raw', 'green'],
  [
    'PUT /v1/catalog/override',
    drain,
    'DELETE /v1/catalog/override?node=n',
    '',
    '/v1/catalog/overrides',
    '[]',
  ],
  [
    'PUT /v1/catalog/register',
    node('10.0.0.2'),
    'PUT /v1/catalog/register',
    node('10.0.0.1'),
    '/v1/catalog/nodes',
    '"10.0.0.1"',
  ],
])('a withdrawn %s never follows the next write', async (line, body, nextLine, nextBody, read, expected) => {
  for (const arrival of ['pending', 'meanwhile', 'afterwards', 'at the next leader']) {
    const leader = new Leader()
    await leader.stamp('PUT /v1/catalog/register', node('10.0.0.1')).first()
    const late = leader.stamp(line, body)
    leader.isSlow = true
    const replies = arrival === 'pending' ? [late.first()] : []
    await settle()
    replies.push(leader.stamp(nextLine, nextBody).deliver({ withdrawn: [late.key] }))
    if (arrival === 'meanwhile') replies.push(late.first())
    await settle()
    leader.isSlow = false
    leader.commit()
    await Promise.all(replies)
    if (arrival === 'at the next leader') leader.term++
    await late.first()
    const { text } = await ask(leader.world.api, `GET ${read}`, { headers: { 'x-consul-token': management } })
    expect(text, arrival).toContain(expected)
  }
})

test('a refused write withdraws nothing, so that strangers cannot fill the log', async () => {
  const leader = new Leader()
  const before = leader.lastIndex
  const withdrawn = [leader.stamp(create).key]
  expect((await leader.stamp(create, '', 'unknown').deliver({ withdrawn })).status).toBe(403)
  expect(leader.lastIndex).toBe(before)
})

test('a write that has run keeps its receipt when it is withdrawn', async () => {
  const leader = new Leader()
  const early = leader.stamp('PUT /v1/kv/a', 'blue')
  const { appliedIndex = 0 } = await early.first()
  await leader.stamp('PUT /v1/kv/a', 'green').deliver({ withdrawn: [early.key] })
  expect(leader.lastIndex).toBe(appliedIndex + 1)
})
