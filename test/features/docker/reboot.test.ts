import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { aHost, anAgent } from './world.ts'

test.runIf(process.platform === 'linux')(
  'after a reboot, and only then, a container without checks is critical until the engine reports it',
  async () => {
    const { engine, dataDir } = await aHost()
    for (const name of ['a', 'b']) engine.set(name)
    let agent = await anAgent(engine, { dataDir })
    await agent.has('n1:a:80', 'n1:b:80')
    await engine.stop()
    const afterRestart = async (): Promise<string[]> => {
      await agent.stop()
      agent = await anAgent(engine, { dataDir })
      return [...agent.local.checks().values()].map(({ status }) => status)
    }
    expect(await afterRestart()).toEqual([])
    writeFileSync(join(dataDir, 'docker-boot-id'), 'earlier')
    expect(await afterRestart()).toEqual(['critical', 'critical'])
    expect(await afterRestart()).toEqual(['critical', 'critical'])
    engine.remove('b')
    await engine.start()
    await agent.has('n1:a:80')
    await agent.until(() => agent.local.checks().size === 0)
  },
)

test.each([
  ['first', 'passing'],
  ['second', 'critical'],
])(
  "an agent that starts in the %s boot shows a container's TTL check as %s until a heartbeat",
  async (id, status) => {
    const bootOf = (own: string) => ({
      id: own,
      isRecent: true,
      isLaterThan: (saved: string) => saved !== own,
    })
    const { engine, dataDir } = await aHost()
    const labels = { SERVICE_NAME: 'web', SERVICE_ID: 'a', SERVICE_CHECK_TTL: '1m' }
    engine.set('a', { labels })
    const before = await anAgent(engine, { dataDir, boot: bootOf('first') })
    await before.has('a')
    before.local.updateCheck('service:a', 'passing', 'fine')
    await before.stop()
    engine.set('a', { labels: { ...labels, SERVICE_TAGS: 'inspected' } })
    const { local, until } = await anAgent(engine, { dataDir, boot: bootOf(id) })
    await until(() => local.services().get('a')?.tags.length === 1)
    expect(local.checks().get('service:a')?.status).toBe(status)
    local.updateCheck('service:a', 'passing', 'fine')
    expect(local.checks().get('service:a')?.status).toBe('passing')
  },
)
