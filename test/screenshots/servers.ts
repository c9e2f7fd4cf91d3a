/** The servers of the company, with its last day in their history. */
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { ClockFile } from './clock-file.ts'
import { liveThroughDay, managementToken } from './day.ts'

const access = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${managementToken}", default = "${managementToken}" } }`

const chatPort = 8080
const watchOf = (host: string): string =>
  `watches = [{ type = "health_changes", name = "on-call", format = "slack", http_handler_config { path = "http://${host}:${chatPort}/" } }]`

export class Servers {
  readonly #chat = createServer((request, response) => request.resume().on('end', () => response.end('ok')))
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-screenshots-'))
  readonly #clock = new ClockFile(this.#folder)
  readonly #agents: readonly AgentProcess[]

  constructor(net: string, count: number) {
    this.#agents = Array.from({ length: count }, (_, place) => {
      const name = `server-${place + 1}`
      const agent = new AgentProcess(`${net}.${place + 1}`, name, [
        '-server',
        '-ui',
        `-bootstrap-expect=${count}`,
        `-data-dir=${join(this.#folder, name)}`,
        ...(place > 0 ? [`-retry-join=${net}.1`, '-retry-interval=1s'] : []),
        `-hcl=${access}`,
        `-hcl=${watchOf(`${net}.1`)}`,
        '-hcl=connect { enabled = true }',
      ])
      agent.environment = this.#clock.environment
      return agent
    })
  }

  async start(): Promise<void> {
    const agent = this.#agents[0] as AgentProcess
    this.#chat.listen(chatPort, agent.host)
    this.#clock.set(30 * 60)
    await Promise.all(this.#agents.map((each) => each.start()))
    await eventually('the history has begun', () => agent.get('/v1/health/history'))
    await liveThroughDay({
      agent,
      at: (minutesAgo) => this.#clock.set(minutesAgo),
      changeLeader: async () => {
        if (this.#agents.length === 1) return
        await agent.api.request('POST', '/v1/operator/raft/transfer-leader')
        await eventually('the new leader writes', () => agent.put('/v1/catalog/deregister', { Node: 'none' }))
      },
    })
  }

  async stop(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()))
    this.#chat.close()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
