import type { Readable } from 'node:stream'
import type {
  Adoption,
  AutopilotConfiguration,
  AutopilotHealth,
  AutopilotState,
  KeyringState,
  NotificationStatus,
  NotificationTrial,
  RaftConfiguration,
} from '../records/cluster.ts'
import { locate } from '../transport/request.ts'
import { Endpoints } from './endpoints.ts'
import { parametersOf, type ReadOptions, type RequestOptions } from './options.ts'
import type { Read } from './read.ts'

export class ClusterStatus extends Endpoints {
  /** The address of the leader; empty if there is none. */
  leader(options?: ReadOptions): Read<string> {
    return this.read('GET /v1/status/leader', { options })
  }

  /** The addresses of the servers. */
  peers(options?: ReadOptions): Read<readonly string[]> {
    return this.read('GET /v1/status/peers', { options })
  }
}

/** The servers of the cluster. */
export class Operator extends Endpoints {
  raftConfiguration(options?: ReadOptions): Read<RaftConfiguration> {
    return this.read('GET /v1/operator/raft/configuration', { options })
  }

  /** Removes a server that will not come back. */
  removePeer(
    peer: { readonly id: string } | { readonly address: string },
    options?: RequestOptions,
  ): Promise<void> {
    return this.write('DELETE /v1/operator/raft/peer', { query: { ...peer }, options })
  }

  transferLeader({ id, ...options }: RequestOptions & { readonly id?: string } = {}): Promise<{
    readonly Success: boolean
  }> {
    return this.write('POST /v1/operator/raft/transfer-leader', { query: { id }, options })
  }

  /** The clusters whose client agents may move here. Only in Proconsul. */
  adoptions(options?: ReadOptions): Read<readonly Adoption[]> {
    return this.read('GET /v1/operator/adoptions', { options })
  }

  /** For 24 hours, that cluster's client agents move here once they have lost their servers. Only in Proconsul. */
  adopt(cluster: string, options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/operator/adoption/{cluster}', { path: { cluster }, options })
  }

  /** Resolves with false if there was none. Only in Proconsul. */
  endAdoption(cluster: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/operator/adoption/{cluster}', { path: { cluster }, options })
  }

  /** The watches of the type `health_changes` that the leader runs. Only in Proconsul. */
  notifications(options?: ReadOptions): Read<readonly NotificationStatus[]> {
    return this.read('GET /v1/operator/notifications', { options })
  }

  /** Sends a test message to the receiver of one watch, or of all watches. Only in Proconsul. */
  testNotifications({ name, ...options }: RequestOptions & { readonly name?: string } = {}): Promise<
    readonly NotificationTrial[]
  > {
    return this.write('POST /v1/operator/notifications/test', { query: { name }, options })
  }

  autopilotConfiguration(options?: ReadOptions): Read<AutopilotConfiguration> {
    return this.read('GET /v1/operator/autopilot/configuration', { options })
  }

  setAutopilotConfiguration(
    configuration: AutopilotConfiguration,
    { cas, ...options }: RequestOptions & { readonly cas?: number } = {},
  ): Promise<boolean | void> {
    return this.write('PUT /v1/operator/autopilot/configuration', {
      query: { cas },
      body: configuration,
      options,
    })
  }

  autopilotHealth(options?: ReadOptions): Read<AutopilotHealth> {
    // Status 429 means that a server is unhealthy.
    return this.read('GET /v1/operator/autopilot/health', { accept: [429], options })
  }

  autopilotState(options?: ReadOptions): Read<AutopilotState> {
    return this.read('GET /v1/operator/autopilot/state', { options })
  }

  /** How many nodes, services and instances there are. */
  usage(
    options?: ReadOptions,
  ): Read<{ readonly Usage: Readonly<Record<string, Readonly<Record<string, unknown>>>> }> {
    return this.read('GET /v1/operator/usage', { options })
  }

  keyring(options?: ReadOptions): Read<readonly KeyringState[]> {
    return this.read('GET /v1/operator/keyring', { options })
  }

  async installKey(key: string, options?: RequestOptions): Promise<void> {
    await this.write('POST /v1/operator/keyring', { body: { Key: key }, options })
  }

  /** Makes this key the primary encryption key. */
  async useKey(key: string, options?: RequestOptions): Promise<void> {
    await this.write('PUT /v1/operator/keyring', { body: { Key: key }, options })
  }

  async removeKey(key: string, options?: RequestOptions): Promise<void> {
    await this.write('DELETE /v1/operator/keyring', { body: { Key: key }, options })
  }
}

/** Backups of the whole datacenter. */
export class Snapshots extends Endpoints {
  /** The snapshot as a stream, to write to a file. */
  save(options: ReadOptions = {}): Promise<Readable> {
    const { token, signal } = options
    return this.http.open({
      ...locate('GET /v1/snapshot'),
      query: parametersOf(options),
      token,
      signal,
    })
  }

  /** Replaces all data of the datacenter. Needs `force` if that removes a namespace. */
  async restore(
    snapshot: Uint8Array | Readable,
    options: RequestOptions & { readonly force?: boolean } = {},
  ): Promise<void> {
    const { token, signal } = options
    const { query, ...place } = locate('PUT /v1/snapshot', { query: { force: options.force } })
    const request = { ...place, query: { ...query, ...parametersOf(options) }, body: snapshot }
    const reply = await this.http.open({ ...request, token, signal })
    reply.resume()
  }
}
