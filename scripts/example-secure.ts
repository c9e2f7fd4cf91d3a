/**
 * `npm run example secure`: a cluster key secures a server, a host enrols with an invitation, and is removed again.
 * It starts agents of its own on free ports, from the sources or from the program that `PROCONSUL=FILE` names.
 */
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client } from '../sdk/src/index.ts'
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
  readonly ports: Readonly<Record<'http' | 'dns', number>>
  readonly program: Program
}

const proconsul: Command = process.env['PROCONSUL'] ? [process.env['PROCONSUL']] : fromSources
const tokenFile = 'server/operator.token'
const programs: Program[] = []
let folder = ''
let ending: Promise<void> | undefined

function start(args: readonly string[], variables: NodeJS.ProcessEnv = {}): Program {
  if (ending) throw new Error('the example was interrupted')
  const env = { ...neutralEnvironment(), ...variables }
  const program = startProgram([...proconsul, ...args], { cwd: folder, env })
  programs.push(program)
  return program
}

async function startAgent(name: string, flags: string): Promise<Agent> {
  console.log(`${name}$ proconsul agent -data-dir=${name} ${flags} &\n`)
  const ports = await freePorts('http', 'dns', 'server', 'serf_lan')
  const open = Object.entries(ports).map((pair) => pair.join(' = '))
  const hcl = `ports { ${open.join(', ')}, serf_wan = -1, peering = -1, grpc = -1, grpc_tls = -1 }`
  const place = [`-node=${name}`, `-data-dir=${name}`, `-bind=${host}`, `-hcl=${hcl}`]
  return { name, ports, program: start(['agent', ...place, ...flags.split(' ')]) }
}

async function runCommand(prompt: string, line: string, variables = {}, expectedCode = 0): Promise<void> {
  console.log(`${prompt}$ proconsul ${line}`)
  const { process: child, lines } = start(line.split(' '), variables)
  const [code] = await once(child, 'close')
  console.log(`${lines.join('\n')}\n`)
  if (code !== expectedCode) throw new Error(`${line} exited with ${code}`)
}

const addressOf = ({ ports }: Agent): string => `${host}:${ports.http}`

/** Resolves when the catalog has the node, as the operator sees it. */
async function untilRegistered(server: Agent, { name, program }: Agent): Promise<void> {
  const file = join(folder, tokenFile)
  await until(server.program, () => existsSync(file) || undefined)
  const token = readFileSync(file, 'utf8').trim()
  const client = new Client({ address: `http://${addressOf(server)}/ns/default`, token, retryMs: 0 })
  await until(program, async () => (await client.health.node(name).catch(() => []))[0])
  client.close()
}

async function lookUp({ name, ports, program }: Agent, domainName: string): Promise<void> {
  const resolver = new Resolver()
  resolver.setServers([`${host}:${ports.dns}`])
  const addresses = await until(program, () => resolver.resolve4(domainName).catch(() => undefined))
  console.log(`On ${name}, ${domainName} resolves to ${addresses.join(', ')} without a token.\n`)
}

export async function tellSecureStory(): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-secure-'))
  await runCommand('server', 'keygen -cluster -out=cluster.key')
  const server = await startAgent('server', '-server -bootstrap-expect=1 -cluster-key-file=cluster.key')
  await untilRegistered(server, server)
  console.log(`server$ export CONSUL_HTTP_TOKEN_FILE=${tokenFile}`)
  const operator = { CONSUL_HTTP_ADDR: addressOf(server), CONSUL_HTTP_TOKEN_FILE: tokenFile }
  await runCommand('server', 'invite create -out=invite', operator)

  const web = await startAgent('web-1', '-invite-file=invite')
  await untilRegistered(server, web)
  await runCommand('server', 'host list', operator)
  await lookUp(web, 'consul.service.consul')
  console.log('Anything else needs a token:')
  await runCommand('web-1', 'kv put colour green', { CONSUL_HTTP_ADDR: addressOf(web) }, 1)

  await runCommand('server', 'host remove web-1', operator)
  await until(web.program, () => web.program.process.exitCode ?? undefined)
  console.log(
    `The agent of web-1 has stopped:\n${web.program.lines.findLast((line) => /removed/.test(line))}`,
  )
}

export function endSecureStory(): Promise<void> {
  ending ??= endPrograms(programs, 'SIGKILL').then(() => {
    if (folder) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  return ending
}
