/** Commands that somebody wants to be run on other hosts: on a server that allows it, and a client that does not. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { join } from 'node:path'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-exec-test-'))
const willing = new AgentProcess(`${net}.1`, 'willing', ['-dev', '-hcl=disable_remote_exec = false'])
const usual = new AgentProcess(`${net}.2`, 'usual', [`-data-dir=${folder}`, `-retry-join=${net}.1`])

beforeAll(async () => {
  await willing.start()
  await usual.start()
  await eventually('the client has joined', async () => {
    return (await usual.get<unknown[]>('/v1/catalog/nodes')).length === 2
  })
})
afterAll(async () => {
  await Promise.all([willing.kill(), usual.kill()])
  rmSync(folder, { recursive: true })
})

const exec = (wait: string, ...words: string[]): Promise<Outcome> => {
  onTestFailed(() => console.log(willing.output, usual.output))
  return run(['exec', `-http-addr=${usual.host}:8500`, `-wait=${wait}`, ...words])
}

test('only agents that allow it run a command, and return its output and exit code', async () => {
  // On a busy machine, an agent may answer after the command has ended.
  const { code, stdout } = await eventually('an agent answers in time', async () => {
    const outcome = await exec('4s', 'printf one; exit 3')
    return outcome.stdout.includes('1 / 1 node(s)') && outcome
  })
  expect(stdout).toBe(
    '    willing: one\n==> willing: finished with exit code 3\n' + '1 / 1 node(s) completed / acknowledged\n',
  )
  expect(code).toBe(2)
  expect((await usual.api.request('GET', '/v1/kv/_rexec/', { query: 'keys' })).status).toBe(404)
})

test('without matching agents, the command runs nowhere', async () => {
  const { code, stdout } = await exec('100ms', '-node=^nobody$', 'true')
  expect([code, stdout]).toEqual([0, '0 / 0 node(s) completed / acknowledged\n'])
})
