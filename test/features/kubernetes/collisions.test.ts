/** Two Services that are registered under one name. */
import { expect, test } from 'vitest'
import { anEndpoint, aService, aSlice } from './objects.ts'
import { running } from './steps.ts'

const named = (name: string, tag: string) => ({ annotations: { 'service-name': name, 'service-tags': tag } })

test.each([
  ['other pods', 'web-2', 8080],
  ['another port of the same pod', 'web-1', 9090],
])('a second Service with %s adds its instances, and is no problem', async (_, pod, port) => {
  const { world, agent } = await running()
  world.kube.put(
    aService('writer', named('web-shop', 'primary')),
    aSlice('writer', [anEndpoint(pod)], { ports: [{ name: 'http', port }] }),
  )
  await world.atOnce(() => world.instances().length === 2)
  expect(agent.conditions()).toEqual([])
})

test('a second Service with the same pod and port is reported until it has its own name', async () => {
  const { world, agent } = await running()
  const [before] = world.instances()
  world.kube.put(aService('writer', named('web-shop', 'primary')), aSlice('writer', [anEndpoint('web-1')]))
  await world.atOnce(() => agent.says('kubernetes-problems'))
  expect(agent.says('kubernetes-problems')).toMatch(
    /^Service shop\/writer: .* web-shop .* Service shop\/web,.*service-name/,
  )
  expect(world.instances()).toEqual([before])
  world.kube.put(aService('writer', named('primary', 'primary')))
  await world.atOnce(() => agent.conditions().length === 0 && world.pods('primary') === 'web-1 passing')
})
