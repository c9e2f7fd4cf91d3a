/**
 * `npm run example mesh`: two services with sidecars, a call that is allowed, an intention that denies it, and the
 * explanation. It starts an agent of its own on free ports, so its intention cannot deny anybody's real calls.
 */
import { once } from 'node:events'
import { createServer, get, type Server } from 'node:http'
import { text } from 'node:stream/consumers'
import { freePorts, host, listen } from './example-ports.ts'
import {
  endPrograms,
  fromSources,
  neutralEnvironment,
  startProgram,
  until,
  type Program,
} from './example-programs.ts'

const programs: Program[] = []
const servers: Server[] = []
let address = ''

function proconsul(...args: readonly string[]): Program {
  const env = { ...neutralEnvironment(), CONSUL_HTTP_ADDR: address }
  const program = startProgram([...fromSources, ...args], { env })
  programs.push(program)
  return program
}

/** Shows a command with its output. */
async function type(line: string, exitCode: number): Promise<void> {
  const { process: child, lines } = proconsul(...line.split(' '))
  const [code] = await once(child, 'close')
  console.log(`\n$ proconsul ${line}\n${lines.join('\n')}`)
  if (code !== exitCode) throw new Error(`the command ended with ${code} instead of ${exitCode}`)
}

/** Opens a new connection each time. Undefined unless the status is 200. */
function read(url: string): Promise<string | undefined> {
  return new Promise<string | undefined>((resolve, reject) => {
    const request = get(url, { agent: false }, (response) => {
      resolve(text(response).then((body) => (response.statusCode === 200 ? body : undefined)))
    })
    request.on('error', reject)
  }).catch(() => undefined)
}

function serve(answer: () => Promise<string>): Promise<number> {
  const server = createServer((_, response) => void answer().then((body) => response.end(body)))
  servers.push(server)
  return listen(server)
}

async function register(
  Name: string,
  Port: number,
  sidecar: { Port: number; Proxy?: object },
): Promise<void> {
  // The default check runs only every ten seconds.
  const Check = { Name: 'Connect Sidecar Listening', TCP: `${host}:${sidecar.Port}`, Interval: '1s' }
  const body = JSON.stringify({
    Name,
    Address: host,
    Port,
    Connect: { SidecarService: { ...sidecar, Check } },
  })
  const response = await fetch(`http://${address}/v1/agent/service/register`, { method: 'PUT', body })
  if (!response.ok) throw new Error(`cannot register ${Name}: ${await response.text()}`)
}

export async function tellMeshStory(): Promise<void> {
  const ports = await freePorts('http', 'server', 'gossip', 'web', 'db', 'upstream')
  address = `${host}:${ports.http}`
  const own = `http = ${ports.http}, server = ${ports.server}, serf_lan = ${ports.gossip}`
  const agent = proconsul(
    'agent',
    '-dev',
    '-node=demo',
    `-hcl=ports { ${own}, serf_wan = -1, dns = -1, grpc = -1, grpc_tls = -1 }`,
  )
  await until(agent, () => read(`http://${address}/v1/connect/ca/configuration`))
  console.log(`An agent runs at ${address}.`)

  const db = await serve(async () => 'hello from db')
  const web = await serve(async () => (await read(`http://${host}:${ports.upstream}/`)) ?? 'no answer')
  await register('db', db, { Port: ports.db })
  const Upstreams = [{ DestinationName: 'db', LocalBindPort: ports.upstream }]
  await register('web', web, { Port: ports.web, Proxy: { Upstreams } })
  const sidecars = ['db', 'web'].map(
    (name) => [name, proconsul('connect', 'proxy', `-sidecar-for=${name}`)] as const,
  )
  for (const [name, sidecar] of sidecars)
    await until(
      sidecar,
      async () =>
        (await read(`http://${address}/v1/health/connect/${name}?passing`))?.includes(name) || undefined,
    )
  console.log(
    `web and db run, each with a sidecar. web calls db at ${host}:${ports.upstream}, and the sidecars add mutual TLS.`,
  )

  const call = async (expected: string): Promise<void> => {
    await until(agent, async () => (await read(`http://${host}:${web}/`)) === expected || undefined)
    console.log(`\nweb calls db: ${expected}`)
  }
  await call('hello from db')
  await type('intention create -deny web db', 0)
  await call('no answer')
  await type('connect explain web db', 1)
}

/** The agent keeps everything in memory, so nothing remains. */
export async function endMeshStory(): Promise<void> {
  await endPrograms(programs, 'SIGKILL')
  for (const server of servers) server.close().closeAllConnections()
}
