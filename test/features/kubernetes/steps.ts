/** The steps that tests of the sync share. */
import { apiRequest } from '../../../src/ports/request.ts'
import { anEndpoint, aService, aSlice, type PodState } from './objects.ts'
import { World, type Agent } from './world.ts'

export function setPods({ kube }: Pick<World, 'kube'>, pods: Readonly<Record<string, PodState>>): void {
  kube.put(
    aSlice(
      'web',
      Object.entries(pods).map(([name, state]) => anEndpoint(name, state)),
    ),
  )
}

/** An agent has registered the ready pod `web-1`. */
export async function running({ service = aService('web') } = {}): Promise<{
  world: World
  agent: Agent
}> {
  const world = await World.start()
  world.kube.put(service)
  setPods(world, { 'web-1': 'ready' })
  const agent = world.agent()
  await world.atOnce(() => world.instances().length === 1)
  return { world, agent }
}

export const send = (world: World, target: string, body?: unknown): Promise<unknown> =>
  world.api(apiRequest('PUT', target, body))
