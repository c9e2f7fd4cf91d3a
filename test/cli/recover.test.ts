import { expect, test } from 'vitest'
import { failure } from '../../src/base/failure.ts'
import type { RaftData, CliEnvironment } from '../../src/cli/environment.ts'
import { runWith } from './fake-environment.ts'

const group = ['a', 'b', 'c'].map((id, number) => ({ id, address: `10.0.0.${number + 1}:8300`, voter: true }))
const remains = (id: string, more: Partial<RaftData> = {}): RaftData => ({
  dataDir: `/${id}`,
  id,
  lastIndex: 42,
  lastTerm: 3,
  commit: 40,
  servers: group,
  ...more,
})

/** Runs the command where these servers left their data. */
async function recover(line: string, left: readonly RaftData[]) {
  const written: string[] = []
  const recovery: CliEnvironment['recovery'] = {
    async read(dataDir) {
      const found = left.find((one) => one.dataDir === dataDir)
      if (found) return found
      throw failure('raft.log-unusable', {
        folder: dataDir,
        reason: 'another process is using it',
        remedy: 'stop it',
      })
    },
    async write(dataDir, servers) {
      written.push(`${dataDir}: ${servers.map(({ id, voter }) => `${id}${voter ? '' : ' without a vote'}`)}`)
    },
  }
  return { ...(await runWith(['operator', 'raft', 'recover', ...line.split(' ')], { recovery })), written }
}

test('it shows what exists, what is missing and what would be lost, and changes nothing', async () => {
  const { code, stdout, written } = await recover('-data-dir=/a', [remains('a')])
  expect({ code, written }).toEqual({ code: 0, written: [] })
  expect(stdout).toBe(`Data directory  Address        ID  Last entry  Term  Surely committed
/a              10.0.0.1:8300  a   42          3     40

Missing: 10.0.0.2:8300, 10.0.0.3:8300
Kept:    all log entries up to 42, from /a
Lost:    any later entries that only the missing servers had

Nothing was changed. To recover with this result, run the command again with -apply.
`)
})

test('with -apply the servers that are left become the group, and the furthest gives the data', async () => {
  const five = [...group, { id: 'd', address: 'd:1', voter: true }, { id: 'e', address: 'e:1', voter: false }]
  const left = [
    remains('a', { servers: five, lastIndex: 99, lastTerm: 2 }),
    remains('e', { servers: five, lastIndex: 50 }),
  ]
  const { code, stdout, written } = await recover('-data-dir=/a -data-dir=/e -apply', left)
  expect({ code, written }).toEqual({ code: 0, written: ['/e: a,e', '/a: a,e'] })
  expect(stdout).toContain('all log entries up to 50, from /e')
})

test('a majority needs no recovery, and gets none', async () => {
  const left = [remains('a'), remains('b')]
  const { code, stdout, written } = await recover('-data-dir=/a -data-dir=/b -apply', left)
  expect({ code, written }).toEqual({ code: 0, written: [] })
  expect(stdout).toContain('needs no recovery. Start their agents')
})

test.each([
  ['-apply', 'Set -data-dir to the data directory of each surviving server'],
  ['-data-dir=/b', 'Error reading a data directory: the Raft log in /b cannot be used: another process'],
  ['-data-dir=/a -data-dir=/x', 'The server of /x belongs to no cluster, or not to the cluster of /a'],
])('%s is rejected', async (line, sentence) => {
  const { code, stderr, written } = await recover(line, [
    remains('a'),
    remains('x', { lastTerm: 1, servers: [] }),
  ])
  expect({ code, written }).toEqual({ code: 1, written: [] })
  expect(stderr).toContain(sentence)
})
