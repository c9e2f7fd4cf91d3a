import { expect, test } from 'vitest'
import { aHost, anAgent } from './world.ts'

const inside = (namespace: string) => ({
  labels: { SERVICE_NAME: 'web', SERVICE_ID: 'web', 'proconsul.namespace': namespace },
})

test("a container is in the namespace of its label, or else in the agent's default", async () => {
  const { engine } = await aHost()
  for (const [name, label] of Object.entries({ plain: '', root: 'default', prod: 'prod', bad: '../x' }))
    engine.set(name, inside(label))
  const agent = await anAgent(engine, { hcl: 'default_namespace = "dev"' })
  await agent.until(() => agent.placed() === 'default/web dev/web prod/web' && agent.warnings.length > 0)
  expect(agent.warnings).toEqual([expect.stringContaining('proconsul.namespace: Invalid namespace "../x"')])
  engine.set('prod', { ...inside('prod'), status: 'exited' }, 'die')
  await agent.until(() => agent.placed() === 'default/web dev/web')
})

test('after a change of the default, the services of containers move', async () => {
  const { engine, dataDir } = await aHost()
  engine.set('a', inside(''))
  const before = await anAgent(engine, { dataDir })
  await before.has('web')
  await before.stop()
  const agent = await anAgent(engine, { dataDir, hcl: 'default_namespace = "dev"' })
  await agent.until(() => agent.placed() === 'dev/web')
  expect(agent.ids()).toEqual([])
})
