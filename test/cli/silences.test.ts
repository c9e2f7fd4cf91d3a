/** What `notifications silence -peer` sends and prints. */
import { expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

async function silence(flags: string, answers: Answers = {}) {
  const agent = new RecordedAgent(answers)
  await agent.start()
  onTestFinished(() => agent.stop())
  const environment = { CONSUL_HTTP_ADDR: agent.address }
  const result = await runWith(`notifications silence ${flags}`.split(' '), { environment })
  return { ...result, asked: agent.asked }
}

test('it silences a peer', async () => {
  const answers: Answers = { 'PUT /v1/health/silence': [200, true] }
  expect(await silence('-peer=prod -ttl=1h -reason=move', answers)).toMatchObject({
    code: 0,
    stdout: 'Silenced peer prod for 1h\n',
    asked: ['PUT /v1/health/silence {"Peer":"prod","Reason":"move","TTL":"1h"}'],
  })
})

test('it lists and removes that silence with ?peering, because ?peer would ask for imports', async () => {
  const row = { Service: '', Node: '', Peer: 'prod', Reason: 'move', ExpiresAt: '2030-01-01T00:00:00.000Z' }
  const answers: Answers = {
    'GET /v1/health/silences?peering=prod': [200, [row]],
    'DELETE /v1/health/silence?peering=prod': [200, true],
  }
  expect((await silence('-peer=prod', answers)).stdout).toMatch(/\(peer prod\).*move/)
  expect(await silence('-peer=prod -remove', answers)).toMatchObject({ code: 0, stdout: 'Removed\n' })
})

test.each(['-service=web', '-node=n'])('it refuses a peer together with %s', async (flag) => {
  expect(await silence(`-peer=prod ${flag} -ttl=1h -reason=move`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Give either -service, -node or -peer'),
    asked: [],
  })
})
