import { expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

const health = (server: object): Answers => ({
  'GET /v1/operator/autopilot/health': [
    429,
    { Servers: [{ ID: 'b', Healthy: false, SerfStatus: 'alive', LastContact: '0s', ...server }] },
  ],
})
const members = (...statuses: number[]): Answers => ({
  'GET /v1/agent/members': [200, statuses.map((Status) => ({ Status, Tags: { id: 'b' } }))],
})

test.each<[string, boolean, Answers, boolean]>([
  ['has failed', true, health({ SerfStatus: 'failed' }), true],
  ['is silent, before gossip notices', true, health({ LastContact: '1.5s' }), true],
  ['only lags', true, health({}), false],
  ['has an unknown health', true, {}, false],
  ['has failed, without a leader', false, members(4), true],
  ['has been renamed, without a leader', false, members(4, 1), false],
  ['is hidden from the token, without a leader', false, members(), false],
])('list-peers with a follower that %s', async (_, hasLeader, answers, isNamed) => {
  const Servers = ['a', 'b'].map((ID) => ({
    ID,
    Node: ID,
    Address: `${ID}:8300`,
    Voter: true,
    Leader: hasLeader && ID === 'a',
  }))
  const agent = new RecordedAgent({ 'GET /v1/operator/raft/configuration': [200, { Servers }], ...answers })
  await agent.start()
  onTestFinished(() => agent.stop())
  const environment = { CONSUL_HTTP_ADDR: agent.address }
  expect(await runWith(['operator', 'raft', 'list-peers'], { environment })).toEqual({
    code: 0,
    stdout: expect.stringMatching(/b:8300 +follower +true +<=1 +- +-\n$/),
    stderr: isNamed ? 'Warning: server b at b:8300 is unreachable\n' : '',
  })
})
