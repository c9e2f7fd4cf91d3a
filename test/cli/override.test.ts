/** Weights by tag, under a leader of this release and under one of 0.11.0, which knows no selectors. */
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

test.each([
  ['Request decode failed: json: unknown field "WithTag"', [true, false]],
  ['invalid override', [true]],
])('after the refusal %j, a weight is sent with its tag: %j', async (reason, withTag) => {
  const writes = await writesOf('-weight=0', { 'PUT /v1/catalog/override': [400, reason] })
  expect(writes.map((each) => each.includes('WithTag'))).toEqual(withTag)
})

test.each([
  [{ Node: 'a', Origins: { Weights: {} } }, false],
  [{ WithTag: 'v2', Origins: { Weights: {} } }, true],
])('beside the override %j, a removal names the tag: %s', async (override, namesTag) => {
  const ofInstance = 'DELETE /v1/catalog/override?service=web&part=weights&node=a&service-id=b'
  const ofTag = 'DELETE /v1/catalog/override?service=web&part=weights&with-tag=v2'
  const writes = await writesOf('-remove=weights', {
    'GET /v1/catalog/overrides?service=web': [200, [override]],
    [ofInstance]: [200, true],
  })
  expect(writes).toEqual(namesTag ? [ofInstance, ofTag] : [ofInstance])
})
