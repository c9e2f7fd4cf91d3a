import { expect, test } from 'vitest'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { describeSnapshots, isComplete, withExplanation } from '../../../src/agent/membership/formation.ts'
import { type ApiReply, apiRequest, replyOf } from '../../../src/ports/request.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { failure } from '../../../src/base/failure.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { classify } from '../../support/routes.ts'

function directory(...tags: readonly Record<string, string>[]): ServerDirectory {
  const servers = new ServerDirectory()
  servers.follow(
    new FakePool(...tags.map((each, at) => serverMember(`s${at + 1}`, 'dc1', { tags: each }))).pool,
  )
  return servers
}

const waiting = { expect: '3' }
const formed = { expect: '3', cluster: 'c' }
const consul = { expect: '3', ft_fs: '1', ft_si: '1' }

test.each([
  [[waiting, waiting], 'No cluster leader: found 2 of 3 servers: s1, s2', false],
  [[waiting, waiting, waiting], 'No cluster leader', true],
  [[waiting, formed], 'No cluster leader', true],
  [
    [{}, {}],
    'No cluster leader: no server was started with -bootstrap-expect, so none can form a cluster',
    false,
  ],
  [
    [waiting, consul],
    'No cluster leader: s2 is a server of Consul and cannot be in one cluster with servers of Proconsul; stop it, ' +
      'and start Proconsul there with another data directory',
    true,
  ],
])('requests before the cluster has formed return the reason: %j', async (tags, text, complete) => {
  const servers = directory(...tags)
  const handler = withExplanation(async () => replyOf(failure('raft.no-leader')), servers)
  expect((await handler(classify(apiRequest('GET', '/v1/kv/a')))).body.toString()).toBe(text)
  expect(isComplete(servers)).toBe(complete)
})

test('other answers stay as they are', async () => {
  const reply: ApiReply = { status: 200, headers: {}, body: Buffer.from('No cluster leader') }
  const handler = withExplanation(async () => reply, directory(waiting))
  expect(await handler(classify(apiRequest('GET', '/v1/kv/a')))).toBe(reply)
})

test.each([
  [[undefined, undefined], undefined],
  [['aa', 'aa'], undefined],
  [['aa', undefined], 'is set on some servers, but not on s1'],
  [['aa', 'reading'], 'is being read on s1'],
  [['unusable', 'reading'], 'cannot be used on s0'],
  [['aa', 'bb', 'aa'], 'different files as bootstrap_snapshot (one on s0, s2; one on s1)'],
])('servers that announce the snapshots %j wait because: %s', (tags, reason) => {
  const alive = tags.map((snapshot, at) => ({ node: `s${at}`, snapshot }) as ServerMember)
  expect(describeSnapshots({ alive: () => alive })).toEqual(reason && expect.stringContaining(reason))
})
