/** A flag that limits or redirects a command takes effect, or the command changes nothing. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { AgentApi } from '../../src/cli/agent-api.ts'
import { tlsOf } from '../../src/cli/tls.ts'
import { TestAuthority } from '../rpc/secured.ts'
import { RecordedAgent, runWith, type Outcome } from './fake-environment.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-flags-'))
const agent = new RecordedAgent({
  'PUT /v1/agent/maintenance?enable=true': [200, ''],
  'POST /v1/connect/intentions': [200, {}],
  'PUT /v1/kv/a': [200, 'true'],
  'PUT /v1/kv/a?cas=7': [200, 'false'],
})
beforeAll(() => agent.start())
beforeEach(() => void agent.asked.splice(0))
afterAll(async () => {
  await agent.stop()
  rmSync(folder, { recursive: true })
})

const run = (line: string): Promise<Outcome> =>
  runWith(line.replaceAll('AGENT', agent.address).split(' '), {
    environment: { CONSUL_HTTP_ADDR: agent.address },
  })

test.each([
  ['migrate -copy -force AGENT -http-addr=AGENT', 'Flags must come before arguments'],
  ['join 127.0.0.9 -wan', 'Flags must come before arguments'],
  ['maint -enable true -service=web', 'Flags must come before arguments'],
  ['operator raft remove-peer -id=a b -datacenter=west', 'Flags must come before arguments'],
  ['operator autopilot set-config -cleanup-dead-servers false', '-NAME=false'],
  ['connect ca set-config -config-file=ca.json -force-without-cross-signing false', '-NAME=false'],
])('%s sends nothing', async (line, reason) => {
  expect(await run(line)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(reason) })
  expect(agent.asked).toEqual([])
})

test('other surplus arguments only cause a warning, because Consul accepts them', async () => {
  expect(await run('maint -enable true')).toMatchObject({
    code: 0,
    stderr: 'Warning: this command takes no arguments, and has ignored: true\n',
  })
})

test.each([
  ['-modify-index=7', 1],
  ['-modify-index=0', 0],
  ['-cas=false -modify-index=7', 0],
])('kv put %s exits with %i if the key has another index', async (flags, code) => {
  expect(await run(`kv put ${flags} a -value`)).toMatchObject({ code })
})

test('intention create -deny does not create the allowing intention in a file', async () => {
  const file = join(folder, 'intention.json')
  writeFileSync(file, JSON.stringify({ SourceName: 'web', DestinationName: 'db', Action: 'allow' }))
  expect(await run(`intention create -deny -file ${file}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('-deny contradicts web => db (allow)'),
  })
  expect(agent.asked).toEqual([])
  expect(await run(`intention create -allow -file ${file}`)).toMatchObject({ code: 0 })
})

/** Later readers get nothing, instead of waiting forever. */
function pipeWith(name: string, text: string): string {
  const pipe = join(folder, name)
  execFileSync('mkfifo', [pipe])
  const writer = spawn('sh', ['-c', 'echo "$1" > "$0"; while :; do : > "$0"; done', pipe, text])
  onTestFinished(() => void writer.kill())
  return pipe
}

test('all connections of a command get the token from a pipe', () => {
  const options = { flags: { 'token-file': pipeWith('token', 'secret') }, environment: {}, errorPrefix: '' }
  expect([new AgentApi(options).token, new AgentApi(options).token]).toEqual(['secret', 'secret'])
})

test('a new connection gets the current token from a regular file', () => {
  const file = join(folder, 'rotated')
  for (const token of ['old', 'new']) {
    writeFileSync(file, token)
    expect(new AgentApi({ flags: { 'token-file': file }, environment: {}, errorPrefix: '' }).token).toBe(
      token,
    )
  }
})

test('all connections of a command get their certificates from pipes', () => {
  const authority = new TestAuthority('piped')
  const { certificate = '', key = '' } = authority.settingsFor('cli')
  const flags = {
    'ca-file': pipeWith('ca', authority.certificate),
    'client-cert': pipeWith('cert', certificate),
    'client-key': pipeWith('cert-key', key),
  }
  const first = tlsOf(flags, {})
  expect(tlsOf(flags, {})).toEqual(first)
})

test('a restore takes its encryption key from a pipe', async () => {
  const file = join(folder, 'backup.snap')
  writeFileSync(file, 'archive')
  await run(`snapshot restore -encryption-key-file=${pipeWith('key', 'a long passphrase')} ${file}`)
  expect(agent.asked).toEqual(['PUT /v1/snapshot archive'])
})
