/**
 * `npm run example failover`: what applications on a client agent see when the leader is killed, and when the next one
 * freezes. It starts a cluster of its own on free ports, from the sources or from the program that `PROCONSUL=FILE` names.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApiClient } from '../src/api/client/client.ts'
import { Applications, type Observations } from './example-applications.ts'
import type { Command } from './example-languages.ts'
import { freePorts, host } from './example-ports.ts'
import {
  endPrograms,
  fromSources,
  neutralEnvironment,
  startProgram,
  until,
  type Program,
} from './example-programs.ts'

interface Agent {
  readonly name: string
  readonly api: ApiClient
  readonly args: readonly string[]
  program: Program
}

interface Cluster {
  readonly servers: readonly Agent[]
  readonly client: Agent
}

interface RaftConfiguration {
  readonly Servers: readonly { readonly Node: string; readonly Leader: boolean; readonly Voter: boolean }[]
}

const applicationCount = 20
const serverNames = ['server-1', 'server-2', 'server-3']
const proconsul: Command = process.env['PROCONSUL'] ? [process.env['PROCONSUL']] : fromSources
const programs: Program[] = []
let folder: string | undefined
let ending: Promise<void> | undefined

function start(args: readonly string[]): Program {
  // After Ctrl-C, the story goes on until the other programs have ended.
  if (ending) throw new Error('the example was interrupted')
  const program = startProgram([...proconsul, ...args], { env: neutralEnvironment() })
  programs.push(program)
  return program
}

async function startCluster(dataDir: string): Promise<Cluster> {
  const kinds = ['http', 'server', 'serf_lan']
  const ports = await freePorts(
    ...[...serverNames, 'client'].flatMap((name) => kinds.map((kind) => `${name} ${kind}`)),
  )
  const startAgent = (name: string, ...role: readonly string[]): Agent => {
    const own = kinds.map((kind) => `${kind} = ${ports[`${name} ${kind}`]}`).join(', ')
    const others = serverNames.filter((other) => other !== name)
    const args = ['agent', ...role, `-node=${name}`, `-bind=${host}`, `-data-dir=${join(dataDir, name)}`]
    args.push(`-hcl=ports { ${own}, serf_wan = -1, dns = -1, grpc = -1, grpc_tls = -1 }`)
    args.push(
      '-retry-interval=1s',
      ...others.map((other) => `-retry-join=${host}:${ports[`${other} serf_lan`]}`),
    )
    const api = new ApiClient({ address: `${host}:${ports[`${name} http`]}` })
    return { name, api, args, program: start(args) }
  }
  return {
    servers: serverNames.map((name) => startAgent(name, '-server', '-bootstrap-expect=3')),
    client: startAgent('client'),
  }
}

/** Repeats the request until it succeeds with something other than `null`. */
function ask<T>({ api, program }: Agent, method: string, path: string, query = ''): Promise<T> {
  return until(program, async () => {
    const reply = await api.request(method, path, { query }).catch(() => undefined)
    return reply?.status === 200 ? ((JSON.parse(reply.body.toString()) as T | null) ?? undefined) : undefined
  })
}

/** Waits until all servers vote. */
function leaderOf({ servers, client }: Cluster): Promise<Agent> {
  return until(client.program, async () => {
    const { Servers } = await ask<RaftConfiguration>(client, 'GET', '/v1/operator/raft/configuration')
    if (Servers.filter(({ Voter }) => Voter).length < servers.length) return undefined
    return servers.find(({ name }) => Servers.some(({ Node, Leader }) => Leader && Node === name))
  })
}

/** Waits until every server has a new write, and the client agent has the node that sessions need. */
async function untilReady({ servers, client }: Cluster): Promise<void> {
  await Promise.all(servers.map((server) => ask(server, 'GET', '/v1/agent/self')))
  await ask(client, 'GET', `/v1/catalog/node/${client.name}`)
  const key = `/v1/kv/ready/${programs.length}`
  await ask(client, 'PUT', key)
  for (const server of servers) await ask(server, 'GET', key, 'stale')
}

function report({ calls, failures, duplicates, lost, orphans, longestWaitMs }: Observations): void {
  const problems = {
    'Failed calls': failures.length,
    'Writes that ran twice': duplicates,
    'Writes that were lost': lost,
    'Sessions nobody was told of': orphans,
  }
  const rows = { Calls: calls, ...problems, 'Longest wait': `${longestWaitMs} ms` }
  for (const [label, value] of Object.entries(rows)) console.log(`  ${label.padEnd(29)}${value}`)
  for (const failure of new Set(failures)) console.error(`  ${failure}`)
  if (Object.values(problems).some((count) => count > 0)) process.exitCode = 1
}

/** Sends the signal to the leader while applications run, and prints what they saw. */
async function showFault(
  cluster: Cluster,
  signal: NodeJS.Signals,
  describe: (name: string) => string,
): Promise<void> {
  const observations = await new Applications(cluster.client.api, applicationCount).observe(async () => {
    const leader = await leaderOf(cluster)
    leader.program.process.kill(signal)
    console.log(`\n${describe(leader.name)} The applications saw:`)
  })
  report(observations)
}

async function restartKilled(cluster: Cluster): Promise<void> {
  const server = cluster.servers.find(({ program }) => program.process.killed) as Agent
  server.program = start(server.args)
  await untilReady(cluster)
  console.log(`\nRestarted ${server.name}, and it has caught up.`)
}

export async function tellFailoverStory(): Promise<void> {
  console.log('Starting three servers and a client agent …')
  folder = mkdtempSync(join(tmpdir(), 'proconsul-failover-'))
  const cluster = await startCluster(folder)
  await untilReady(cluster)
  console.log(`${applicationCount} applications use the client agent at ${cluster.client.api.address}.`)
  console.log('They create keys, read them and create sessions, and they never retry.')

  await showFault(cluster, 'SIGKILL', (name) => `Killed the leader, ${name}.`)
  await restartKilled(cluster)
  if (process.platform === 'win32')
    console.log('\nSkipping the freeze of the next leader: Windows has no SIGSTOP.')
  else await showFault(cluster, 'SIGSTOP', (name) => `Froze the next leader, ${name}, as in a power cut.`)
}

/** Only SIGKILL ends a frozen process. */
export function endFailoverStory(): Promise<void> {
  ending ??= endPrograms(programs, 'SIGKILL').then(() => {
    if (folder) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  return ending
}
