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

test.each([
  ['strict_namespaces = true', 'prod/web', ['refuses']],
  ['strict_namespaces_trial = true', 'default/web prod/web', ['would refuse']],
  ['strict_namespaces = true default_namespace = "dev"', 'dev/web prod/web', []],
])('with %s, containers with and without the label give %s', async (hcl, placed, verbs) => {
  const { engine } = await aHost()
  engine.set('no-service', { ...inside(''), labels: {} })
  engine.set('plain', inside(''))
  engine.set('prod', inside('prod'))
  const agent = await anAgent(engine, { hcl })
  await agent.until(() => agent.placed() === placed && agent.warnings.length >= verbs.length)
  expect(agent.placed()).toBe(placed)
  expect(agent.warnings).toEqual(verbs.map((verb) => expect.stringMatching(`plain.*${verb}; add a label`)))
  expect(agent.conditions()).toEqual(
    verbs.map((verb) => ({
      code: 'container-refused',
      message: expect.stringMatching(`${verb} .*: plain\\.`),
    })),
  )
  engine.set('plain', { ...inside(''), status: 'exited' }, 'die')
  await agent.until(() => agent.conditions().length === 0)
})

test('the condition names five refused containers, and counts the others', async () => {
  const { engine } = await aHost()
  for (const name of 'gfedcba') engine.set(name, inside(''))
  const agent = await anAgent(engine, { hcl: 'strict_namespaces = true' })
  await agent.until(() => agent.warnings.length === 7)
  expect(agent.conditions()[0]?.message).toContain(': a, b, c, d, e and 2 more.')
})
