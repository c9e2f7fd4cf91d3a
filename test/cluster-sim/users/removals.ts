/** Deregisters a cluster service at each server as a fault begins. A request that ran twice gets 404. */
import type { Host } from '../cluster/host.ts'
import { describeReply } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'

const token = secrets.programs
export const removalLine = 'PUT /v1/agent/service/deregister/job-'

export class Removals {
  readonly #run: Run
  readonly #registered = new Map<Host, { readonly number: number; readonly sentMs: number }>()
  #count = 0

  constructor(run: Run) {
    this.#run = run
  }

  async register(server: Host): Promise<void> {
    const { settings, database, world } = this.#run
    if (settings.database !== 'cluster') return
    const [number, sentMs] = [++this.#count, world.nowMs]
    const body = { Name: 'job', ID: `job-${number}`, Address: database.members[0]?.address }
    const reply = await server.ask('PUT /v1/agent/service/register', { body })
    if (reply.status === 200) this.#registered.set(server, { number, sentMs })
  }

  async replace(server: Host): Promise<void> {
    await this.#deregister(server)
    await this.register(server)
  }

  async #deregister(server: Host): Promise<void> {
    const job = this.#registered.get(server)
    if (!job) return
    this.#registered.delete(server)
    const reply = await server.ask(removalLine + job.number, { token, timeoutMs: 60_000 })
    if (reply.status === 404 && job.sentMs > this.#run.backups.rewoundMs)
      this.#run.fail(
        'once',
        `at ${server.name}, deregistering job-${job.number} gets ${describeReply(reply)}`,
        [server],
      )
  }
}
