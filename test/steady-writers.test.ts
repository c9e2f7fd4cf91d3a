/** The end-to-end tests rely on these writers to notice a lost write. */
import { expect, test } from 'vitest'
import { SteadyWriters } from './e2e/steady-writers.ts'
import type { AgentProcess } from './support/agent-process.ts'
import { settle } from './support/settle.ts'

test('a restore excuses no lost write from before the backup or from after the restore', async () => {
  const waiting: (() => string)[] = []
  const forgetful = {
    put: (_: string, key: string) => new Promise<void>((resolve) => waiting.push(() => (resolve(), key))),
    get: async () => [],
  } as unknown as AgentProcess
  /** Returns the key, once the next write has begun. */
  async function acknowledge(): Promise<string | undefined> {
    await settle()
    const key = waiting.shift()?.()
    await settle()
    return key
  }

  const writers = new SteadyWriters(forgetful, 1)
  const beforeBackup = await acknowledge()
  // One write is acknowledged during the restore. The next begins during it, and is acknowledged later.
  await writers.during(performance.now(), acknowledge)
  await acknowledge()
  const [afterRestore] = await Promise.all([acknowledge(), writers.stop()])
  expect(await writers.lost(forgetful)).toEqual([beforeBackup, afterRestore])
})
