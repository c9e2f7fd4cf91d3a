/** `npm run example failover`, which the README recommends. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../support/agent-process.ts'

const unnoticed = `The applications saw:
  Calls                        N
  Failed calls                 0
  Writes that ran twice        0
  Writes that were lost        0
  Sessions nobody was told of  0
  Longest wait                 N ms
`

test('no call fails and no write runs twice when a leader is killed or frozen, and nothing is left', async () => {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'proconsul-example-'))
  onTestFinished(() => rmSync(TMPDIR, { recursive: true }))
  const args = [join(import.meta.dirname, '../../scripts/example.ts'), 'failover']
  const { code, stdout, stderr } = await run(args, { TMPDIR, CONSUL_HTTP_SSL: 'true' }, process.execPath)
  expect(readdirSync(TMPDIR)).toEqual([])
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
  const story = stdout.replaceAll(/[1-9]\d*/g, 'N')
  expect(story).toContain(`Killed the leader, server-N. ${unnoticed}`)
  expect(story).toContain(`Froze the next leader, server-N, as in a power cut. ${unnoticed}`)
  const [agent] = /127\.0\.0\.1:\d+/.exec(stdout) ?? []
  await expect(fetch(`http://${agent}/v1/agent/self`)).rejects.toMatchObject({
    cause: { code: 'ECONNREFUSED' },
  })
})
