import { globSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runProgram } from '../../src/agent/programs/program.ts'
import { openDatabase } from '../../src/raft/store/leveldb/database.ts'

function filesOfProgram(): Promise<string> {
  return new Promise((resolve) => {
    const program = runProgram({ args: ['ls', '-l', '/proc/self/fd/'] }, 65_536, () =>
      resolve(program.output()),
    )
  })
}

test.runIf(process.platform === 'linux')(
  'a program inherits no file of the Raft log, whenever that was opened',
  async () => {
    const folder = await mkdtemp(join(tmpdir(), 'proconsul-inherited-'))
    const database = await openDatabase(folder)
    onTestFinished(() => database.close().then(() => rm(folder, { recursive: true })))
    const before = await filesOfProgram()
    await database.put(Buffer.of(1), Buffer.of(1))
    await database.compactRange(Buffer.of(0), Buffer.of(2))
    for (const files of [before, await filesOfProgram()]) {
      expect(files).toContain('0 -> /dev/null')
      expect(files).not.toContain(folder)
    }
  },
)

test('an agent has no other way to start a program', () => {
  const root = join(import.meta.dirname, '../../src')
  const users = globSync('**/*.ts', { cwd: root }).filter((file) =>
    /^(?!import type ).*'node:child_process'/m.test(readFileSync(join(root, file), 'utf8')),
  )
  expect(users.toSorted()).toEqual(['cli/commands/connect/envoy/launch.ts', 'system/child-process.ts'])
})
