import { hostname } from 'node:os'
import pLimit from 'p-limit'
import { formatDurationMs } from '../../base/duration.ts'
import type { AgentApi } from '../agent-api.ts'
import { judge, type BackupStatus, type Judgement } from './status.ts'

interface Entry {
  readonly api: AgentApi
  readonly service: string
  /** The address of the metrics endpoint. */
  readonly address: { readonly host: string; readonly port: number } | undefined
  /** The agent deregisters an instance that has sent no heartbeat for this long; 0 means never. */
  readonly deregisterAfterMs: number
}

export const beatMs = 15_000
const ttlMs = 4 * beatMs

/**
 * Registers this process as a service, with Consul's checks: "Alive", and on the active instance "Saving Snapshots".
 * Both have a TTL, so they become critical when the process fails.
 */
export class Registration {
  readonly #entry: Entry
  readonly #id: string
  /** The checks that the agent knows. */
  #registered = ''
  readonly #updates = pLimit(1)

  constructor(entry: Entry) {
    this.#entry = entry
    // The ID is stable across restarts, so a restarted process replaces its old instance.
    this.#id = `${entry.service}-${hostname()}`
  }

  /** Call it at least every `beatMs`, and after each change of `status`. */
  update(status: BackupStatus): Promise<void> {
    // Updates are serialized; otherwise the agent might end up with the checks of an older status.
    return this.#updates(() => this.#update(status))
  }

  async end(): Promise<void> {
    await this.#entry.api.send('PUT /v1/agent/service/deregister/{id}', { path: { id: this.#id } })
  }

  async #update(status: BackupStatus): Promise<void> {
    const checks: Record<string, Judgement> = {
      Alive: { status: 'passing', output: 'Running' },
      ...(status.isActive && { 'Saving Snapshots': judge(status, Date.now()) }),
    }
    const names = Object.keys(checks)
    if (this.#registered !== names.join()) await this.#register(names)
    for (const [name, { status: Status, output: Output }] of Object.entries(checks)) {
      const reply = await this.#entry.api.send('PUT /v1/agent/check/update/{id}', {
        path: { id: this.#checkId(name) },
        body: { Status, Output },
        accept: 404,
      })
      // The agent has lost it, or an operator removed it. The next call registers it again.
      if (reply.status === 404) this.#registered = ''
    }
  }

  async #register(names: readonly string[]): Promise<void> {
    const { api, service, address, deregisterAfterMs } = this.#entry
    const isWildcard = address === undefined || /^(0\.0\.0\.0|::)$/.test(address.host)
    const definition = {
      ID: this.#id,
      Name: service,
      ...(address && { Port: address.port }),
      ...(!isWildcard && { Address: address.host }),
      Checks: names.map((name) => ({
        CheckID: this.#checkId(name),
        Name: `Consul Snapshot Agent ${name}`,
        TTL: formatDurationMs(ttlMs),
        // An instance whose backups fail must stay visible.
        ...(name === 'Alive' &&
          deregisterAfterMs > 0 && { DeregisterCriticalServiceAfter: formatDurationMs(deregisterAfterMs) }),
      })),
    }
    await api.send('PUT /v1/agent/service/register', {
      query: { 'replace-existing-checks': true },
      body: definition,
    })
    this.#registered = names.join()
  }

  #checkId(name: string): string {
    return `${this.#id}:${name.toLowerCase().replace(' ', '-')}`
  }
}
