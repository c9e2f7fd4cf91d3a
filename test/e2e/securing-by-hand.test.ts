/** "Secure a cluster by hand" in docs/encryption.md, with its own files and the commands that it refers to. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import { shellExamples } from '../support/shell-examples.ts'

const read = (name: string): string => readFileSync(join(import.meta.dirname, '../../docs', name), 'utf8')
const section = (name: string, heading: string): string =>
  read(name)
    .split(/^## /m)
    .find((text) => text.startsWith(heading)) ?? ''
const page = section('encryption.md', 'Secure a cluster by hand')
const tokens = section('access-control.md', 'Enable ACLs in a running cluster')
const verification = section('secured-cluster.md', '4. Verify')
const commands = shellExamples(page + tokens + verification, 'the guide').map(({ command }) => command)
const [serverFile = '', clientFile = ''] = [...page.matchAll(/^```hcl\n([^]*?)^```$/gm)].map(
  ([, text]) => text,
)
const directory = mkdtempSync(join(tmpdir(), 'proconsul-by-hand-'))
const net = await claimNet()
const agents: AgentProcess[] = []
let managementToken = ''

afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(directory, { recursive: true, force: true })
})

/** Runs the page's commands that match `pattern` against the agent at `host`, with `words` replaced. */
async function type(pattern: RegExp, host: number, words: Record<string, string> = {}): Promise<string> {
  const found = commands.filter((command) => pattern.test(command))
  if (found.length === 0) throw new ReferenceError(`the page has no command like ${String(pattern)}`)
  const script = Object.entries(words).reduce(
    (text, [word, replacement]) => text.replaceAll(word, replacement),
    found.join('\n'),
  )
  const environment = {
    PATH: `${dirname(proconsul)}:${process.env['PATH']}`,
    CONSUL_HTTP_ADDR: `${net}.${host}:8500`,
    CONSUL_HTTP_TOKEN: managementToken,
  }
  const { code, stdout, stderr } = await run(['-ec', `cd ${directory}\n${script}`], environment, 'bash')
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

const secretIn = (output: string): string => /SecretID: +(\S+)/.exec(output)?.[1] ?? ''

async function start(host: number, name: string, file: string): Promise<AgentProcess> {
  const home = mkdtempSync(join(directory, `${name}-`))
  const text = file
    .replaceAll('10.0.0.', `${net}.`)
    .replaceAll('/etc/proconsul.d', directory)
    .replace('/var/lib/proconsul', join(home, 'data'))
  writeFileSync(join(home, 'proconsul.hcl'), text)
  const agent = new AgentProcess(`${net}.${host}`, name, [`-config-dir=${home}`, '-https-port=8501'])
  agents.push(agent)
  await agent.start()
  return agent
}

const startServer = (number: number): Promise<AgentProcess> =>
  start(number + 3, `consul-${number}`, serverFile.replaceAll('consul-0', `consul-${(number - 1) % 3}`))

async function giveToken(number: number): Promise<void> {
  const words = { 'web-1': `consul-${number}` }
  const created = await eventually('a token is created', () => type(/agent web-1/, number + 3, words))
  await type(/set-agent-token/, number + 3, { SECRET: secretIn(created) })
}

async function hasVoters(names: readonly string[]): Promise<void> {
  await eventually(`the voters are ${names.join(', ')}`, async () => {
    const rows = (await type(/list-peers/, 20)).trim().split('\n').slice(1)
    expect(rows.map((row) => (row.includes(' true ') ? row.replace(/ .*/, '') : row)).toSorted()).toEqual(
      names,
    )
    return true
  })
}

test.skipIf(!findProgram('dig'))(
  'the guide leads to a secured cluster whose servers can be replaced',
  async () => {
    onTestFailed(() => console.log(agents.map(({ output }) => output).join('\n')))
    await type(/^proconsul (keygen|tls)/, 4, { '10.0.0.': `${net}.` })
    const [, second, third] = await Promise.all([startServer(1), startServer(2), startServer(3)])
    managementToken = secretIn(await eventually('ACLs are bootstrapped', () => type(/acl bootstrap/, 4)))
    for (const number of [1, 2, 3]) await giveToken(number)
    await type(/anonymous/, 4)
    const agentToken = secretIn(await type(/agent web-1/, 4))
    const client = await start(20, 'web-1', clientFile.replace(/agent = ".*"/, `agent = "${agentToken}"`))

    await hasVoters(['consul-1', 'consul-2', 'consul-3'])
    expect((await type(/^proconsul members/, 20)).match(/ alive /g)).toHaveLength(4)
    await eventually('DNS has the servers', async () => {
      return (await type(/^dig/, 20, { '127.0.0.1': client.host })).trim().split('\n').length === 3
    })
    await expect(client.put('/v1/kv/anonymous', 'x')).rejects.toThrow('403')

    const job = [
      '-ca-file=consul-agent-ca.pem',
      '-client-cert=dc1-cli-consul-0.pem',
      '-client-key=dc1-cli-consul-0-key.pem',
    ]
    for (const host of [4, 5, 6]) {
      const members = `members -http-addr=https://${net}.${host}:8501 ${job.join(' ')}`
      expect(await type(/^proconsul members/, host, { members })).toContain('web-1')
    }

    // One replacement has the name and address of the dead server, and the other has new ones.
    await second.kill()
    await startServer(2)
    await giveToken(2)
    await hasVoters(['consul-1', 'consul-2', 'consul-3'])
    await third.kill()
    await startServer(4)
    await giveToken(4)
    await hasVoters(['consul-1', 'consul-2', 'consul-4'])
  },
)
