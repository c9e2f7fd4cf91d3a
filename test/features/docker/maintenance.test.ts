import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { shutdownReason } from '../../../src/domain/maintenance.ts'
import { aHost, anAgent } from './world.ts'

const labels = { SERVICE_NAME: 'web', SERVICE_ID: 'a' }
const checkId = '_service_maintenance:a'

/** The container `a` has ended while it was in maintenance. */
async function drainedAndEnded(reason: string) {
  const { engine, dataDir } = await aHost()
  engine.set('a', { labels })
  const agent = await anAgent(engine, { dataDir })
  await agent.until(() => agent.catalog.services.has('a'))
  void agent.local.setMaintenance('a', reason)
  engine.set('a', { labels, status: 'exited' }, 'die')
  await agent.until(() => !agent.catalog.services.has('a'))
  return { engine, agent, dataDir }
}

test.each([
  ['a', 'disk', 'disk'],
  ['successor', 'disk', undefined],
  ['a', shutdownReason, undefined],
])('when %s starts after maintenance for "%s", its reason is %s', async (name, reason, expected) => {
  const { engine, agent } = await drainedAndEnded(reason)
  engine.set(name, { labels, startedAt: 'second' }, 'start')
  await agent.until(() => agent.catalog.services.has('a'))
  expect(agent.catalog.writes.at(-1)?.body).toMatchObject({
    Service: { ID: 'a' },
    Checks: expected ? [{ CheckID: checkId, Notes: expected }] : [],
  })
})

test('maintenance outlasts a restart of the agent, and stays off once it is ended', async () => {
  const { engine, agent, dataDir } = await drainedAndEnded('disk')
  await agent.until(() => existsSync(join(dataDir, 'docker-maintenance.json')))
  await agent.stop()
  engine.set('a', { labels, startedAt: 'second' })
  const next = await anAgent(engine, { dataDir })
  await next.until(() => next.catalog.services.has('a'))
  expect(next.local.checks().get(checkId)?.notes).toBe('disk')
  void next.local.setMaintenance('a', undefined)
  engine.set('a', { labels, status: 'exited' }, 'die')
  await next.has()
  engine.set('a', { labels, startedAt: 'third' }, 'start')
  await next.has('a')
  expect(next.local.checks().has(checkId)).toBe(false)
})
