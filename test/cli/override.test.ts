/** Weights by tag also apply to instances that register later, so the command names the tag. */
import { expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

async function writesOf(flag: string, answers: Answers): Promise<readonly string[]> {
  const agent = new RecordedAgent({
    'GET /v1/catalog/service/web?tag=v2': [200, [{ Node: 'a', ServiceID: 'b' }]],
    ...answers,
  })
  await agent.start()
  onTestFinished(() => agent.stop())
  const argv = ['services', 'override', '-name=web', '-with-tag=v2', flag]
  await runWith(argv, { environment: { CONSUL_HTTP_ADDR: agent.address } })
  return agent.asked.filter((each) => !each.startsWith('GET'))
}

test('a weight is sent with its tag', async () => {
  const writes = await writesOf('-weight=0', { 'PUT /v1/catalog/override': [200, true] })
  expect(writes).toEqual([expect.stringContaining('"WithTag":"v2"')])
})

test('a removal covers the present instances and the tag', async () => {
  const ofInstance = 'DELETE /v1/catalog/override?service=web&part=weights&node=a&service-id=b'
  const ofTag = 'DELETE /v1/catalog/override?service=web&part=weights&with-tag=v2'
  const writes = await writesOf('-remove=weights', { [ofInstance]: [200, true], [ofTag]: [200, true] })
  expect(writes).toEqual([ofInstance, ofTag])
})
