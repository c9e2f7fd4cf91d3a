/** What a user does with `proconsul.exe`. `main.ts` starts this in namespaces that end with it. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
} from 'node:fs'
import { Resolver } from 'node:dns/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { Wine, type WindowsProcess } from './wine.ts'

const [wineRoot = '', nodeFolder = ''] = process.argv.slice(2)
const wine = new Wine(wineRoot)
const released = (pattern: string): string =>
  globSync(join(import.meta.dirname, '../../release', pattern))[0] ?? pattern

const exe = 'C:\\Program Files\\Proconsul\\proconsul.exe'
const node = 'C:\\node\\node.exe'
const here = '127.0.80.71'
const environment = { CONSUL_HTTP_ADDR: `${here}:8500` }
const command = (...args: string[]): Promise<string> => wine.run([exe, ...args], { environment })

// The agent takes port 8301 on all addresses, so the servers on this machine need another.
const first = '127.0.80.100:18301'
const servers = [100, 101, 102].map((number) => {
  const flags = ['-server', '-bootstrap-expect=3', '-serf-lan-port=18301', `-retry-join=${first}`]
  const dataDir = join(wineRoot, 'scratch', `server-${number}`)
  return new AgentProcess(`127.0.80.${number}`, `server-${number}`, [...flags, `-data-dir=${dataDir}`])
})
const client = new AgentProcess(here, 'dev.WebServer', [])
let witness = servers[0] as AgentProcess
let agent: WindowsProcess | undefined

async function step(name: string, run: () => Promise<unknown>): Promise<void> {
  const begunMs = performance.now()
  await run().catch((error: unknown) => {
    console.error(`FAILED: ${name}\n${agent?.output() ?? ''}`)
    throw error
  })
  console.log(`ok  ${name} (${((performance.now() - begunMs) / 1_000).toFixed(1)} s)`)
}

async function startAgent(argv: readonly string[], variables = {}): Promise<WindowsProcess> {
  const started = wine.start(argv, variables)
  agent = started
  const isReady = await Promise.race([
    eventually('the agent runs', () => started.output().includes('agent running!')),
    started.ended.then(() => false),
  ])
  assert.ok(isReady, 'the agent ended')
  return started
}

async function startClient(program: readonly string[] = [exe]): Promise<void> {
  const line = `agent -bind 0.0.0.0 -client ${here} -data-dir=C:\\Consul\\data -node dev.WebServer -join ${first}`
  await startAgent([
    ...program,
    ...line.split(' '),
    '-enable-script-checks',
    '-hcl=disable_remote_exec=false',
  ])
  await eventually('the agent has joined', () => agent?.output().includes('joined the cluster'))
  await hasStatus(1)
}

/** In gossip, 1 is alive and 3 has left. */
const hasStatus = (status: number): Promise<boolean> =>
  eventually(`the agent has status ${status}`, async () => {
    const members = await witness.get<{ Name: string; Status: number }[]>('/v1/agent/members')
    return members.some(({ Name, Status }) => Name === client.name && Status === status)
  })

const checkIs = (id: string, status: string, output: RegExp): Promise<boolean> =>
  eventually(`check ${id} is ${status}`, async () => {
    const checks = await client.get<Record<string, { Status: string; Output: string }>>('/v1/agent/checks')
    assert.equal(checks[id]?.Status, status, checks[id]?.Output)
    assert.match(checks[id].Output, output)
    return true
  })

const resolvesWeb = (host = here): Promise<boolean> =>
  eventually('DNS has the service', async () => {
    const resolver = new Resolver({ timeout: 2_000, tries: 1 })
    resolver.setServers([`${host}:8600`])
    return (await resolver.resolve4('web.service.consul'))[0] === '127.0.80.72'
  })

/** `listen.js` holds a port for as long as it lives. */
const listens = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(!!socket.destroy())).on('error', () =>
      resolve(false),
    )
  })

await step('three servers on Linux, and a new Windows', async () => {
  execFileSync('ip', ['link', 'set', 'lo', 'up'])
  await wine.boot()
  execFileSync('unzip', [
    '-q',
    released('*_windows_amd64.zip'),
    '-d',
    wine.fileOf('C:\\Program Files\\Proconsul'),
  ])
  for (const folder of ['C:\\node', 'C:\\my checks']) mkdirSync(wine.fileOf(folder))
  copyFileSync(join(nodeFolder, 'node.exe'), wine.fileOf(node))
  wine.write('C:\\listen.js', [
    "require('net').createServer((socket) => socket.on('error', () => {})).listen(process.argv[2], '127.0.0.1')",
  ])
  await Promise.all(servers.map((server) => server.start()))
  await eventually('a leader', () => witness.get<string>('/v1/status/leader'))
})

await step('the agent joins', async () => {
  await startClient()
  assert.match(await command('members'), /dev\.WebServer .* alive +client/)
})

await step('it registers a service, runs its checks and answers DNS', async () => {
  wine.write('C:\\my checks\\warn.bat', ['@echo got %1', '@exit 1'])
  const Checks = [
    { CheckID: 'http', HTTP: `http://${here}:8500/v1/agent/members` },
    { CheckID: 'tcp', TCP: `${here}:8500` },
    { CheckID: 'batch', Args: ['C:\\my checks\\warn.bat', 'a & b'] },
    { CheckID: 'running', OSService: 'Eventlog' },
  ].map((check) => ({ ...check, Name: check.CheckID, Interval: '3s', Timeout: '60s' }))
  await client.put('/v1/agent/service/register', { Name: 'web', Address: '127.0.80.72', Port: 80, Checks })
  await checkIs('http', 'passing', /200 OK/)
  await checkIs('tcp', 'passing', /Success/)
  await checkIs('batch', 'warning', /^got "a & b"/)
  await checkIs('running', 'passing', /: running$/)
  await resolvesWeb()
})

await step('a stopped or unknown Windows service is critical', async () => {
  for (const [OSService, output] of Object.entries({ Spooler: /: stopped$/, Unknown: /no such service/ })) {
    await client.put('/v1/agent/check/register', { Name: 'other', OSService, Interval: '1s', Timeout: '60s' })
    await checkIs('other', 'critical', output)
    await client.put('/v1/agent/check/deregister/other')
  }
})

await step('a script that times out ends with the programs that it started', async () => {
  wine.write('C:\\slow.cmd', [`@${node} C:\\listen.js 9001`])
  await client.put('/v1/agent/check/register', {
    Name: 'slow',
    Args: ['C:\\slow.cmd'],
    Interval: '1s',
    Timeout: '15s',
  })
  await eventually('the script runs', () => listens(9001))
  await checkIs('slow', 'critical', /^Timed out/)
  await eventually('it has ended', async () => !(await listens(9001)))
  await client.put('/v1/agent/check/deregister/slow')
})

await step('lock ends its program when the lock is lost', async () => {
  assert.match(await command('lock', 'jobs/a', 'echo "held: %CONSUL_LOCK_HELD%"'), /^"held: true"/)
  const lock = wine.start([exe, 'lock', 'jobs/b', node, 'C:\\listen.js', '9002'], environment)
  await eventually('the program runs', () => listens(9002))
  const [held] = await witness.get<{ Session: string }[]>('/v1/kv/jobs/b/.lock')
  await witness.put(`/v1/session/destroy/${held?.Session}`)
  await lock.ended
  await eventually('it has ended', async () => !(await listens(9002)))
})

await step('a killed lock takes its program with it', async () => {
  assert.match(
    await wine.run([exe, 'lock', '-child-exit-code', 'jobs/a', 'exit 3'], { code: 2, environment }),
    /status 3/,
  )
  const lock = wine.start([exe, 'lock', 'jobs/killed', node, 'C:\\listen.js', '9004'], environment)
  await eventually('the program runs', () => listens(9004))
  lock.kill('SIGKILL')
  await eventually('it has ended', async () => !(await listens(9004)))
})

await step('watch and exec run their lines in cmd.exe', async () => {
  await command('kv', 'put', 'colour', 'blue')
  const watch = wine.start(
    [exe, 'watch', '-type=key', '-key=colour', 'echo index %CONSUL_INDEX%'],
    environment,
  )
  await eventually('the handler ran', () => /index \d+/.test(watch.output()))
  watch.kill('SIGINT')
  assert.equal(await watch.ended, 0, watch.output())
  assert.match(await command('exec', '-node=WebServer', '-wait=10s', 'echo on %OS%'), /on Windows_NT/)
})

await step('commands write their files', async () => {
  // Like a virus scanner, this holds the old file open until the new one has waited for a second.
  wine.write('C:\\scan.js', [
    "const fs = require('fs')",
    "fs.openSync('C:/backup.snap', 'w')",
    "const isWritten = () => fs.statSync('C:/backup.snap.unverified', { throwIfNoEntry: false })?.size",
    'setInterval(() => isWritten() && setTimeout(process.exit, 1000), 20)',
  ])
  wine.start([node, 'C:\\scan.js'])
  await eventually('the file is open', () => existsSync(wine.fileOf('C:\\backup.snap')))
  await command('snapshot', 'save', 'C:\\backup.snap')
  assert.match(await command('snapshot', 'inspect', 'C:\\backup.snap'), /Index/)
  await wine.run(['cmd', '/c', 'start', '/wait', '/b', '/d', 'C:\\node', exe, 'tls', 'ca', 'create'])
  assert.match(readFileSync(wine.fileOf('C:\\node\\consul-agent-ca-key.pem'), 'utf8'), /PRIVATE KEY/)
})

await step('what cannot work is refused', async () => {
  const refusal = (...args: string[]): Promise<string> => wine.run([exe, ...args], { code: 1 })
  assert.match(await refusal('agent', '-dev', '-syslog'), /Windows has no syslog/)
  assert.match(await refusal('members', '-http-addr=unix:///a.sock'), /not available on Windows/)
  assert.match(await refusal('completion', 'install'), /cannot be installed on Windows/)
  assert.match(await refusal('agent', '-data-dir=C:\\'), /whole drive/)
})

await step('the agent and its lock survive the loss of the leader', async () => {
  const lock = wine.start(
    [exe, 'lock', '-monitor-retry=30', 'jobs/c', node, 'C:\\listen.js', '9003'],
    environment,
  )
  await eventually('the program runs', () => listens(9003))
  const address = await witness.get<string>('/v1/status/leader')
  const leader = servers.find(({ host }) => address.startsWith(`${host}:`))
  assert.ok(leader)
  witness = servers.find((server) => server !== leader) as AgentProcess
  await leader.kill()
  await eventually('a write succeeds', () => client.put('/v1/kv/after', 'the leader'))
  await resolvesWeb()
  assert.ok(await listens(9003))
  await leader.start()
  lock.kill('SIGINT')
  await lock.ended
  await eventually('Ctrl-C has ended the program', async () => !(await listens(9003)))
})

await step('it keeps its service over a kill, and leaves at Ctrl-C', async () => {
  agent?.kill('SIGKILL')
  await agent?.ended
  await startClient()
  await checkIs('http', 'passing', /200 OK/)
  await resolvesWeb()
  agent?.kill('SIGINT')
  assert.equal(await agent?.ended, 0)
  await hasStatus(3)
})

await step('it leaves when Node.js reports that the console closes', async () => {
  // Wine has no window to close here. Windows ends the process five seconds after the report.
  wine.write('C:\\close.js', [
    "setInterval(() => require('fs').existsSync('C:/closed') && process.emit('SIGHUP') && require('fs').rmSync('C:/closed'), 50)",
  ])
  // The executable loads no other code.
  cpSync(join(import.meta.dirname, '../../dist'), wine.fileOf('C:\\dist'), { recursive: true })
  wine.write('C:\\dist\\package.json', ['{ "type": "module" }'])
  await startClient([node, '--require=C:/close.js', 'C:\\dist\\proconsul.js'])
  const closedMs = performance.now()
  closeSync(openSync(wine.fileOf('C:\\closed'), 'w'))
  await hasStatus(3)
  assert.ok(performance.now() - closedMs < 5_000)
  assert.equal(await agent?.ended, 0)
  await Promise.all(servers.map((server) => server.kill()))
})

await step('a server keeps its keys over a kill', async () => {
  const line = `agent -server -bootstrap -bind ${here} -client ${here} -data-dir=C:\\server -log-file=C:\\node\\`
  const server = await startAgent([exe, ...line.split(' ')])
  await eventually('a write succeeds', () => client.put('/v1/kv/kept', '1'))
  await command('snapshot', 'restore', 'C:\\backup.snap')
  await client.put('/v1/kv/kept', '2')
  server.kill('SIGKILL')
  await server.ended
  await startAgent([exe, ...line.split(' ')])
  assert.equal(await eventually('the key is there', () => client.get('/v1/kv/kept?raw')), 2)
  assert.equal(await command('kv', 'get', 'colour'), 'blue\n')
  assert.ok(existsSync(wine.fileOf('C:\\node\\consul.log')))
  agent?.kill('SIGINT')
  await agent?.ended
})

await step('the npm package runs agent -dev, with DNS on all addresses', async () => {
  const npm = realpathSync(execFileSync('sh', ['-c', 'command -v npm'], { encoding: 'utf8' }).trim())
  cpSync(join(npm, '../..'), wine.fileOf('C:\\node\\npm'), { recursive: true })
  copyFileSync(released('proconsul-[0-9]*.tgz'), wine.fileOf('C:\\proconsul.tgz'))
  const variables = { WINEPATH: 'C:\\node', ...environment }
  const install = 'install --global --prefix=C:\\npm --offline C:\\proconsul.tgz'.split(' ')
  await wine.run([node, 'C:\\node\\npm\\bin\\npm-cli.js', ...install], { environment: variables })
  const proconsul = ['cmd', '/c', 'C:\\npm\\proconsul.cmd']
  const dev = await startAgent([...proconsul, 'agent', '-dev', '-client', '0.0.0.0'], variables)
  await client.put('/v1/agent/service/register', { Name: 'web', Address: '127.0.80.72' })
  await resolvesWeb('127.0.0.1')
  await wine.run([...proconsul, 'leave'], { environment: variables })
  assert.equal(await dev.ended, 0)
})

process.exit(0)
