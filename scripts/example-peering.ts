/**
 * `npm run example peering`: two clusters share a database, the link is cut, discovery continues, and an alert arrives.
 * It starts agents of its own on free ports, from the sources or from the program that `PROCONSUL=FILE` names.
 */
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer, type Socket } from 'node:net'
import { json } from 'node:stream/consumers'
import { Client } from '../sdk/src/index.ts'
import type { Command } from './example-languages.ts'
import { freePorts, host, listen } from './example-ports.ts'
import {
  endPrograms,
  fromSources,
  neutralEnvironment,
  startProgram,
  until,
  type Program,
} from './example-programs.ts'

interface Cluster {
  readonly name: string
  readonly ports: Readonly<Record<'http' | 'dns' | 'peering', number>>
  readonly client: Client
  readonly agent: Program
}

const proconsul: Command = process.env['PROCONSUL'] ? [process.env['PROCONSUL']] : fromSources
const programs: Program[] = []
let ending: Promise<void> | undefined

function start(args: readonly string[], variables: NodeJS.ProcessEnv = {}): Program {
  if (ending) throw new Error('the example was interrupted')
  const program = startProgram([...proconsul, ...args], { env: { ...neutralEnvironment(), ...variables } })
  programs.push(program)
  return program
}

async function startCluster(name: string, settings = ''): Promise<Cluster> {
  const ports = await freePorts('http', 'dns', 'server', 'serf_lan', 'peering')
  const open = Object.entries(ports).map((pair) => pair.join(' = '))
  const hcl = `ports { ${open.join(', ')}, serf_wan = -1, grpc = -1, grpc_tls = -1 }\n${settings}`
  const agent = start(['agent', '-dev', `-datacenter=${name}`, `-bind=${host}`, `-hcl=${hcl}`])
  const client = new Client({ address: `http://${host}:${ports.http}/ns/default`, token: '', retryMs: 0 })
  await until(agent, async () => (await client.findService('consul').catch(() => []))[0])
  return { name, ports, client, agent }
}

/** A token fills a dozen lines. */
const shortened = (line: string): string => line.replace(/(eyJ[\w+/]{9})[\w+/=]+/, '$1…')

/** Resolves with the lines that the command has printed. */
async function runCommand({ name, ports }: Cluster, line: string): Promise<readonly string[]> {
  console.log(shortened(`${name}$ proconsul ${line}`))
  const { process: child, lines } = start(line.split(' '), { CONSUL_HTTP_ADDR: `${host}:${ports.http}` })
  const [code] = await once(child, 'close')
  console.log(`${lines.map(shortened).join('\n')}\n`)
  if (code !== 0) throw new Error(`${shortened(line)} exited with ${code}`)
  return lines
}

async function lookUp({ name, ports, agent }: Cluster, domainName: string): Promise<void> {
  const resolver = new Resolver()
  resolver.setServers([`${host}:${ports.dns}`])
  const addresses = await until(agent, () => resolver.resolve4(domainName).catch(() => undefined))
  console.log(`In ${name}, ${domainName} resolves to ${addresses.join(', ')}.\n`)
}

/** Stands for the network between the clusters. */
async function startLink(targetPort: number): Promise<{ readonly port: number; cut(): void }> {
  const sockets = new Set<Socket>()
  const relay = createServer((near) => {
    const far = connect(targetPort, host)
    for (const socket of [near, far]) sockets.add(socket.on('error', () => socket.destroy()).unref())
    near.pipe(far).pipe(near)
  })
  return {
    port: await listen(relay.unref()),
    cut() {
      relay.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/** Stands for a pager. Resolves with the settings that send alerts to it. */
async function startPager(alerts: string[]): Promise<string> {
  const pager = createHttpServer((request, response) => {
    void json(request).then((body) => {
      const { Title, Text } = body as { readonly Title: string; readonly Text: string }
      alerts.push(`${Title}\n${Text}`)
      response.end()
    })
  })
  const receiver = `http_handler_config { path = "http://${host}:${await listen(pager.unref())}/" }`
  return `watches = [{ type = "health_changes", name = "on-call", conditions = true, for = "1s", ${receiver} }]`
}

export async function tellPeeringStory(): Promise<void> {
  console.log('Starting two clusters, east and west …\n')
  const alerts: string[] = []
  const east = await startCluster('east')
  const west = await startCluster('west', await startPager(alerts))
  const link = await startLink(east.ports.peering)

  await runCommand(east, 'services register -name=db -address=192.0.2.10 -port=5432')
  await runCommand(east, 'services export -name=db -consumer-peers=west')
  const printed = await runCommand(
    east,
    `peering generate-token -name=west -server-external-addresses=${host}:${link.port}`,
  )
  const token = printed.find((line) => line.startsWith('eyJ'))
  await runCommand(west, `peering establish -name=east -peering-token=${token}`)
  await lookUp(west, 'db.service.east.peer.consul')
  await runCommand(west, 'peering use -name=east -service=db')
  await lookUp(west, 'db.service.consul')

  link.cut()
  console.log('The link between the clusters is cut.\n')
  await until(west.agent, async () => (await west.client.peering.get('east'))?.StreamStatus.LastError)
  await runCommand(west, 'peering list')
  await lookUp(west, 'db.service.consul')
  console.log('Discovery continues. Short outages page nobody, so the alert takes about 90 seconds …\n')
  console.log(await until(west.agent, () => alerts.find((alert) => alert.includes('peering-down'))))
}

export function endPeeringStory(): Promise<void> {
  ending ??= endPrograms(programs, 'SIGKILL')
  return ending
}
