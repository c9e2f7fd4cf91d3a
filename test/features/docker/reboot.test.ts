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
