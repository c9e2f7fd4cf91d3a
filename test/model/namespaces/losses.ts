/** Deletions, wiped hosts and downgrades, with what must be true while they last. Each throws if that is not so. */
import { join } from 'node:path'
import { lastRelease } from '../../cluster-sim/host/world.ts'
import { eventually } from '../../support/eventually.ts'
import type { Site } from '../registry/site.ts'
import { json, send } from '../run/http.ts'
import type { SimulatedAgent } from '../run/simulated-machines.ts'
import { pair } from './plan.ts'

export async function deleteNamespace(site: Site, namespace: string, isNoticed: boolean): Promise<void> {
  await json(site.address('s2'), `DELETE /v1/namespace/${namespace}?force`)
  if (!isNoticed) return
  for (const { host, name } of Object.values(site.agents))
    await eventually(`${name} refuses the deleted namespace`, async () => {
      const { headers } = await send(host, 'GET /v1/catalog/services?cached', { namespace })
      return headers['x-proconsul-error'] === 'namespace.unknown'
    })
}

export async function wipe(site: Site, node: 'a'): Promise<void> {
  const agent = site.agents[node] as SimulatedAgent
  await agent.kill()
  agent.disk.remove(join(site.options.machines.folder, node))
  await agent.start()
  await site.ready()
}

export async function downgradeAndReturn(site: Site, node: 'a'): Promise<void> {
  const agent = site.agents[node] as SimulatedAgent
  for (const release of [lastRelease, 'current'] as const) {
    await agent.kill('SIGUSR2')
    agent.release = release
    await agent.start()
    await site.ready()
    for (const namespace of pair)
      await eventually(`${node} is passing in ${namespace}, if it has joined`, async () => {
        const line = `GET /v1/health/node/${node}?filter=CheckID==serfHealth`
        const checks = await json<{ Status: string }[]>(site.address('s1'), line, { namespace })
        return checks.every(({ Status }) => Status === 'passing')
      })
  }
}
