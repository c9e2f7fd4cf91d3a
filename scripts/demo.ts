/** `npm start`: runs three servers, a client and a demo service on this machine until Ctrl-C. */
import { spawn, type ChildProcess } from 'node:child_process'
import { createWriteStream, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createSocketServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../src/api/client/client.ts'

interface DemoAgent {
  readonly name: string
  readonly host: string
  /** Added to every default port if all agents share one address. */
  readonly shift: number
  readonly server: boolean
  process?: ChildProcess
}

const proconsul = join(import.meta.dirname, '../bin/proconsul')
const command = relative(process.cwd(), proconsul)
const folder = mkdtempSync(join(tmpdir(), 'proconsul-demo-'))
const restartAfterMs = 15_000
const startWithinMs = 60_000
let ending = false

function canListen(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createSocketServer()
    probe.on('error', () => resolve(false))
    probe.listen(port, host, () => probe.close(() => resolve(true)))
  })
}

/** On Linux all of 127.0.0.0/8 is available; other systems may have only one address. */
async function chooseAgents(): Promise<DemoAgent[]> {
  const manyHosts = await canListen('127.0.0.2', 0)
  return ['consul-1', 'consul-2', 'consul-3', 'web-1'].map((name, number) => ({
    name,
    host: manyHosts ? `127.0.0.${number + 1}` : '127.0.0.1',
    shift: manyHosts ? 0 : number * 10,
    server: name !== 'web-1',
  }))
}

const httpOf = ({ host, shift }: DemoAgent): string => `${host}:${8500 + shift}`

function start(agent: DemoAgent, first: DemoAgent): void {
  const { name, host, shift, server } = agent
  const args = [
    'agent',
    `-node=${name}`,
    `-bind=${host}`,
    `-client=${host}`,
    `-data-dir=${join(folder, name)}`,
  ]
  if (server) args.push('-server', '-ui', '-bootstrap-expect=3')
  if (agent !== first) args.push(`-retry-join=${first.host}:${8301 + first.shift}`, '-retry-interval=1s')
  if (shift > 0) {
    args.push(`-http-port=${8500 + shift}`, `-dns-port=${8600 + shift}`)
    args.push(`-server-port=${8300 + shift}`, `-serf-lan-port=${8301 + shift}`)
    if (server) args.push(`-serf-wan-port=${8302 + shift}`, `-hcl=ports { peering = ${8303 + shift} }`)
  }
  const log = createWriteStream(join(folder, `${name}.log`), { flags: 'a' })
  // In its own process group, because we forward Ctrl-C to the agents in order.
  const child = spawn(proconsul, args, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] })
  child.stdout.pipe(log, { end: false })
  child.stderr.pipe(log, { end: false })
  child.on('exit', (code, signal) => {
    if (ending) return
    console.log(
      `\n${name} ended (${signal ?? `code ${code}`}); started again in ${restartAfterMs / 1_000} s.`,
    )
    setTimeout(() => {
      if (ending) return
      start(agent, first)
      console.log(`${name} was restarted (pid ${agent.process?.pid}) and is catching up.`)
    }, restartAfterMs).unref()
  })
  agent.process = child
}

/** Repeats the request until the response is complete, because the agents need a moment to find each other. */
async function ask<T>(agent: DemoAgent, path: string, enough: (answer: T) => boolean): Promise<T> {
  const api = new ApiClient({ address: `http://${httpOf(agent)}` })
  for (
    const deadlineMs = performance.now() + startWithinMs;
    performance.now() < deadlineMs;
    await sleep(50)
  ) {
    const reply = await api.request('GET', path).catch(() => undefined)
    if (reply?.status !== 200) continue
    const answer = JSON.parse(reply.body.toString()) as T
    if (enough(answer)) return answer
  }
  throw new Error(
    `${agent.name} gave no answer to ${path} within ${startWithinMs / 1_000} s; its log: ${folder}`,
  )
}

async function startService(agent: DemoAgent): Promise<void> {
  const service = createServer((_, response) => response.end(`Hello from ${agent.name}\n`))
  const port = await new Promise<number>((resolve, reject) => {
    service.on('error', reject)
    service.listen(0, agent.host, () => resolve((service.address() as { port: number }).port))
  })
  service.unref()
  await ask(agent, '/v1/agent/self', () => true)
  const check = { HTTP: `http://${agent.host}:${port}/`, Interval: '2s' }
  const body = JSON.stringify({ Name: 'hello', Port: port, Tags: ['demo'], Check: check })
  const api = new ApiClient({ address: `http://${httpOf(agent)}` })
  const reply = await api.request('PUT', '/v1/agent/service/register', { body })
  if (reply.status !== 200) throw new Error(`could not register the demo service: ${reply.body.toString()}`)
}

function describe(agents: readonly DemoAgent[], leaderAddress: string): void {
  const leader = agents.find(({ host, shift }) => leaderAddress === `${host}:${8300 + shift}`)
  const other = agents.find((agent) => agent.server && agent !== leader) as DemoAgent
  const rows = agents.map((agent) => {
    const role = agent === leader ? 'server, leader' : agent.server ? 'server' : 'client'
    return [
      agent.name,
      role,
      String(agent.process?.pid),
      `http://${httpOf(agent)}${agent.server ? '/ui/' : ''}`,
    ]
  })
  const table = [['AGENT', 'ROLE', 'PID', 'PAGE AND API'], ...rows]
  const widths = [0, 1, 2, 3].map((column) => Math.max(...table.map((row) => row[column]?.length ?? 0)))
  console.log()
  for (const row of table)
    console.log(`  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`)
  console.log(`
Try, in another terminal in this folder:

  ${command} members
  ${command} kv put greeting hello
  curl 'http://${httpOf(agents[0] as DemoAgent)}/v1/health/service/hello?passing&pretty'
  kill -9 ${leader?.process?.pid}    # the leader: another server takes over, and no data is lost
  ${command} operator raft list-peers -http-addr=${httpOf(other)}

Logs and data: ${folder} (removed at the end). Ctrl-C ends everything.`)
}

async function end(agents: readonly DemoAgent[], code: number): Promise<void> {
  if (ending) return
  ending = true
  const running = agents
    .map(({ process }) => process)
    .filter((child) => child?.exitCode === null && !child.signalCode)
  await Promise.all(
    running.map((child) => {
      const gone = new Promise((resolve) => child?.on('exit', resolve))
      child?.kill('SIGKILL')
      return gone
    }),
  )
  // Keeps the logs after a failure.
  if (code === 0) rmSync(folder, { recursive: true, force: true })
  process.exit(code)
}

const agents = await chooseAgents()
const first = agents[0] as DemoAgent
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => void end(agents, 0))
try {
  for (const agent of agents) {
    if (!(await canListen(agent.host, 8500 + agent.shift))) {
      throw new Error(
        `${httpOf(agent)} is in use by another program, maybe another agent; stop it and try again`,
      )
    }
    mkdirSync(join(folder, agent.name))
  }
  console.log('Starting three servers and a client …')
  for (const agent of agents) start(agent, first)
  const leader = await ask<string>(first, '/v1/status/leader', (address) => address !== '')
  await startService(agents.at(-1) as DemoAgent)
  await ask<unknown[]>(first, '/v1/health/service/hello?passing', (found) => found.length > 0)
  describe(agents, leader)
} catch (error) {
  console.error(error instanceof Error ? `Error: ${error.message}` : error)
  await end(agents, 1)
}
