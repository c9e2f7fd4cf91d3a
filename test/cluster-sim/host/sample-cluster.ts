/** Three servers and two client agents with access control, for the tests of the host. */
import { request, type RequestOptions } from 'node:http'
import { buffer } from 'node:stream/consumers'
import type { AgentProcess, Machine, Release, World } from './world.ts'

const token = '11111111-2222-3333-4444-555555555555'
const serverAddresses = ['10.1.0.1', '10.1.0.2', '10.1.0.3']
const clientAddresses = ['10.1.0.11', '10.1.0.12']

export interface Reply {
  readonly status: number
  readonly body: Buffer
}

export function send(options: RequestOptions, body?: string | Buffer): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const outgoing = request(options, (response) => {
      buffer(response).then((bytes) => resolve({ status: response.statusCode ?? 0, body: bytes }), reject)
    })
    outgoing.on('error', reject).end(body)
  })
}

export class SampleAgent {
  readonly machine: Machine
  readonly log: string[] = []
  readonly #flags: readonly string[]
  readonly #release: Release
  process: AgentProcess

  constructor(world: World, address: string, release: Release, flags: readonly string[]) {
    this.machine = world.addMachine(address)
    this.#release = release
    this.#flags = [
      '-data-dir=/data',
      '-config-file=/etc/agent.hcl',
      `-bind=${address}`,
      `-client=${address}`,
      ...flags,
    ]
    this.configure('')
    this.process = this.start()
  }

  configure(settings: string): void {
    const tokens = `tokens { initial_management = "${token}", agent = "${token}", default = "${token}" }`
    this.machine.disk.write(
      '/etc/agent.hcl',
      `acl { enabled = true, default_policy = "deny", ${tokens} }\n${settings}`,
    )
  }

  start(): AgentProcess {
    return (this.process = this.machine.startAgent(this.#flags, this.#release, (line) => this.log.push(line)))
  }

  /** `line` is a method and a path. Rejects unless the status is 200. */
  async ask(line: string, body?: string | Buffer): Promise<Buffer> {
    const [method, path] = line.split(' ')
    const { address } = this.machine
    const options = {
      host: address,
      port: 8500,
      localAddress: address,
      method,
      path,
      signal: AbortSignal.timeout(10_000),
    }
    const reply = await send(options, body)
    if (reply.status !== 200)
      throw new Error(`${line} at ${address}: ${reply.status} ${reply.body.toString()}`)
    return reply.body
  }

  async count(path: string): Promise<number> {
    return (JSON.parse(String(await this.ask(`GET ${path}`))) as unknown[]).length
  }
}

/** Repeats `holds` for two simulated minutes. */
export async function until(
  world: World,
  what: string,
  holds: () => Promise<boolean> | boolean,
): Promise<void> {
  let cause: unknown
  for (const endMs = world.nowMs + 120_000; world.nowMs < endMs; await world.sleep(250)) {
    try {
      if (await holds()) return
    } catch (error) {
      cause = error
    }
  }
  throw new Error(`never true: ${what}`, { cause })
}

export type SampleCluster = readonly [SampleAgent, SampleAgent, SampleAgent, SampleAgent, SampleAgent]

/** The servers come first. */
export async function startCluster(world: World, releases: readonly Release[] = []): Promise<SampleCluster> {
  const joins = serverAddresses.map((address) => `-retry-join=${address}`)
  const agents = [...serverAddresses, ...clientAddresses].map((address, at) => {
    const role = serverAddresses.includes(address) ? ['-server', '-bootstrap-expect=3'] : []
    return new SampleAgent(world, address, releases[at] ?? 'current', [...role, ...joins])
  })
  await untilHealthy(world, agents)
  return agents as unknown as SampleCluster
}

export async function untilHealthy(world: World, agents: readonly SampleAgent[]): Promise<void> {
  for (const agent of agents) {
    const isHealthy = async (): Promise<boolean> =>
      (await agent.count('/v1/status/peers')) === 3 &&
      (await agent.count('/v1/health/state/passing')) >= agents.length
    await until(world, `${agent.machine.address} sees a healthy cluster`, isHealthy).catch((error: Error) => {
      throw new Error(`${error.message}\n${agent.log.slice(-20).join('\n')}`, { cause: error.cause })
    })
  }
}
