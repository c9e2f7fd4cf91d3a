/** Real agents of a cluster that a key secures. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApiClient } from '../../../src/api/client/client.ts'
import { newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import { AgentProcess, agentFlags, run, type Outcome } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'

export class SecuredSite {
  readonly folder = mkdtempSync(join(tmpdir(), 'proconsul-secured-'))
  readonly key = newClusterKey()
  readonly agents: AgentProcess[] = []
  readonly #net: string

  constructor(net: string) {
    this.#net = net
  }

  file(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text)
    return join(this.folder, name)
  }

  agent(at: number, name: string, flags: readonly string[]): AgentProcess {
    const all = [`-data-dir=${join(this.folder, `${at}`)}`, '-log-level=debug', ...flags]
    const agent = new AgentProcess(`${this.#net}.${at}`, name, all)
    this.agents.push(agent)
    return agent
  }

  server(at: number, flags: readonly string[], key = this.key): AgentProcess {
    const keyFile = this.file(`s${at}.key`, `${key}\n`)
    return this.agent(at, `s${at}`, ['-server', `-cluster-key-file=${keyFile}`, ...flags])
  }

  host(at: number, name: string, invitation: string, flags: readonly string[] = []): AgentProcess {
    return this.agent(at, name, [`-invite-file=${this.file(`${at}.invite`, invitation)}`, ...flags])
  }

  /** For an agent that is not expected to start. */
  attempt(at: number, name: string, flags: readonly string[]): Promise<Outcome> {
    const dataDir = `-data-dir=${join(this.folder, `${at}`)}`
    return run(['agent', ...agentFlags(`${this.#net}.${at}`, name), dataDir, ...flags])
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill()))
    rmSync(this.folder, { recursive: true })
  }
}

export const operatorToken = (server: AgentProcess): string =>
  readFileSync(join(server.dataDir, 'operator.token'), 'utf8').trim()

/** Sends a request with the operator's token. Throws unless the status is 200. */
export async function operate<T>(server: AgentProcess, line: string, json?: unknown): Promise<T> {
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const api = new ApiClient({ address: `http://${server.host}:8500`, token: operatorToken(server) })
  const { status, body } = await api.request(method, path, { query, body: JSON.stringify(json) ?? '' })
  if (status !== 200) throw new Error(`${line}: ${status} ${String(body)}`)
  return JSON.parse(String(body) || 'null') as T
}

export async function invite(server: AgentProcess, terms: object = {}): Promise<string> {
  await eventually('the cluster has a leader', () => server.get('/v1/status/leader'))
  return (await operate<{ Secret: string }>(server, 'PUT /v1/invitation', terms)).Secret
}

export const healthyNodes = async (agent: AgentProcess): Promise<string> =>
  [...new Set((await agent.get<{ Node: string }[]>('/v1/health/state/passing')).map(({ Node }) => Node))]
    .toSorted()
    .join(' ')

export const lists = (agent: AgentProcess, names: string): Promise<unknown> =>
  eventually(`${agent.name} lists ${names}`, async () => (await healthyNodes(agent)) === names)
