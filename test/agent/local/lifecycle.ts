import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { World } from './builders.ts'

/** Removed when the test ends. */
export async function aDataDir(): Promise<string> {
  const dataDir = await mkdtemp(join(tmpdir(), 'proconsul-local-'))
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }))
  return dataDir
}

/** Resolves after the agent's first sync. It stops when the test ends. */
export async function started(opening: World | Promise<World>): Promise<World> {
  const world = await opening
  onTestFinished(() => world.agent.stop())
  world.agent.start()
  await world.agent.settled()
  return world
}
