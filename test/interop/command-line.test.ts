/** Consul's own command line and ours ask the same agent of ours: they print the same and end with the same code. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { need } from './program.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-command-line-'))
const write = (name: string, text: string): string => {
  const file = join(folder, name)
  writeFileSync(file, text)
  return file
}
const allowing = write('agent.hcl', 'disable_remote_exec = false')
const service = write('web.json', '{"service": {"name": "web", "id": "web-1", "port": 80, "tags": ["a"]}}')
const entries =
  '[{"key":"in/x","flags":18446744073709551615,"value":"aGk="},{"key":"in/y","flags":0,"value":""}]'
const agent = new AgentProcess(`${net}.1`, 'n1', ['-dev', `-config-file=${allowing}`])

beforeAll(async () => {
  await agent.start()
  // The catalog learns of services a little later: it must not do so between two lines.
  await agent.put('/v1/agent/service/register', { Name: 'web', ID: 'web-1', Port: 80, Tags: ['a'] })
  await agent.put('/v1/agent/service/register', { Name: 'db', Port: 5432, Tags: ['main'], Meta: { a: 'b' } })
  await eventually('both are in the catalog', async () => {
    const { web, db } = await agent.get<{ web?: unknown; db?: unknown }>('/v1/catalog/services')
    return web && db
  })
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

/** In this order: later lines see what earlier ones wrote. Each runs twice, so each must bear that. */
const lines: readonly (readonly string[])[] = [
  ['kv', 'put', 'a/x', 'hello'],
  ['kv', 'put', '-flags=7', '-base64', 'a/y', 'aGk='],
  ['kv', 'put', 'a/empty'],
  ['kv', 'put', '-cas', '-modify-index=1', 'a/x', 'no'],
  ['kv', 'put'],
  ['kv', 'put', `@${service}`, `@${service}`],
  ['kv', 'get', 'a/x'],
  ['kv', 'get', '-base64', 'a/x'],
  ['kv', 'get', '-detailed', 'a/y'],
  ['kv', 'get', '-detailed', '-recurse', 'a/'],
  ['kv', 'get', '-recurse', 'a/'],
  ['kv', 'get', '-keys', ''],
  ['kv', 'get', '-keys', '-separator=', 'a'],
  ['kv', 'get', 'none'],
  ['kv', 'get', '-recurse', 'none'],
  ['kv', 'import', entries],
  ['kv', 'import', '[{"key":"q","flags":7,"value":"%%"}]'],
  ['kv', 'export', 'in/'],
  ['kv', 'export', 'none'],
  ['kv', 'delete', 'none'],
  ['kv', 'delete', '-recurse', 'in/'],
  ['kv', 'delete', '-cas', 'a/x'],
  ['services', 'register', service],
  ['services', 'register', '-name=db', '-port=5432', '-tag=main', '-meta=a=b'],
  ['catalog', 'datacenters'],
  ['catalog', 'nodes'],
  ['catalog', 'nodes', '-detailed'],
  ['catalog', 'nodes', 'web'],
  ['catalog', 'nodes', '-service=web'],
  ['catalog', 'nodes', '-service=none'],
  ['catalog', 'nodes', '-filter=Node == n1'],
  ['catalog', 'services'],
  ['catalog', 'services', '-tags'],
  ['catalog', 'services', '-node=n1', '-tags'],
  ['watch', '-type=key', '-key=a/x'],
  ['watch', '-type=key', '-key=none'],
  ['watch', '-type=keyprefix', '-prefix=a/'],
  ['watch', '-type=services'],
  ['watch', '-type=checks', '-state=critical'],
  ['watch', '-type=event'],
  ['watch', '-type=key'],
  ['watch', '-type=key', '-key=a/x', 'echo "$CONSUL_INDEX" | wc -l; cat; exit 3'],
  ['lock', '-verbose', 'a/lock', 'echo held'],
  ['lock', '-child-exit-code', 'a/lock', 'exit 3'],
  ['maint', '-enable', '-reason=test'],
  ['maint'],
  ['maint', '-disable'],
  ['rtt', 'n1', 'none'],
  ['operator', 'autopilot', 'get-config'],
  ['operator', 'autopilot', 'set-config', '-max-trailing-logs=300'],
  ['operator', 'raft', 'remove-peer'],
  ['members', '-status=failed'],
  ['members', '-wan', '-status=x'],
  ['reload'],
  ['event'],
  ['join', `${net}.1`],
  ['force-leave', 'nobody'],
  ['services', 'deregister', '-id=none'],
]

/** Consul fills up empty cells at the end of a line. */
const trimmed = ({ code, stdout }: Outcome) => ({ code, stdout: stdout.replace(/ +$/gm, '') })

test.each(lines.map((line) => ({ line, name: line.join(' ') })))('$name', async ({ line }) => {
  onTestFailed(() => console.log(agent.output))
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500` }
  const theirs = await run(line, environment, need('consul'))
  const ours = await run(line, environment)
  expect(trimmed(ours)).toEqual(trimmed(theirs))
  // Sentences may say more than Consul's.
  expect(ours.stderr === '').toBe(theirs.stderr === '')
})

test('exec has the same output through both', async () => {
  onTestFailed(() => console.log(agent.output))
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500` }
  const line = ['exec', '-wait=4s', '-shell=false', 'echo', 'one', 'two']
  // Both wait this long for more, in which a busy agent may not have begun.
  const ask = (program?: string): Promise<Outcome> =>
    eventually('the agent answers in time', async () => {
      const outcome = await run(line, environment, program)
      return outcome.stdout.includes('1 / 1 node(s)') && outcome
    })
  const [theirs, ours] = await Promise.all([ask(need('consul')), ask()])
  // Consul's prints what it has in any order.
  const sorted = ({ code, stdout }: Outcome) => [code, ...stdout.split('\n').toSorted()]
  expect(sorted(ours)).toEqual(sorted(theirs))
  expect(ours.stdout).toContain('n1: one two\n')
})
