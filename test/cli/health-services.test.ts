import { expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

test('a service that is down says so, and comes first, even while it flaps', async () => {
  const flapping = { State: 'flapping', StateSince: 'noon' }
  const rows = [
    { ...flapping, ServiceName: 'a', Status: 'passing', Instances: { Healthy: 1, Total: 1 } },
    {
      ...flapping,
      ServiceName: 'b',
      Status: 'critical',
      Instances: { Healthy: 0, Total: 1 },
      OutageSince: 'one',
    },
  ]
  const agent = new RecordedAgent({
    'GET /v1/health/timelines?gone': [200, rows],
    'GET /v1/internal/ui/namespaces': [200, []],
  })
  await agent.start()
  onTestFinished(() => agent.stop())
  const { stdout } = await runWith(['health', 'services', `-http-addr=${agent.address}`])
  expect(stdout).toMatch(/^b +down, flapping +noon +0 of 1\s+^a +flapping +noon +1 of 1/m)
})
