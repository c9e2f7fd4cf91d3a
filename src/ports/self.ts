/** The agent itself, for `/v1/agent/{self,leave,reload}`. */
import type { Coordinate } from '../domain/coordinate.ts'

export interface AgentSelf {
  readonly nodeName: string
  readonly nodeId: string
  readonly datacenter: string
  readonly primaryDatacenter: string
  readonly server: boolean
  readonly meta: Readonly<Record<string, string>>
  /**
   * Returns the agent's network coordinate within its datacenter, or undefined if coordinates are disabled.
   */
  coordinate(): Coordinate | undefined
  /** The effective configuration without secrets. */
  readonly debugConfig: Readonly<Record<string, unknown>>
  /** What features add to `/v1/agent/self`. */
  selfFields?(): Readonly<Record<string, unknown>>
  /** Sections of `key = value`, as `info` prints them. */
  stats(): Readonly<Record<string, Readonly<Record<string, string>>>>
  /**
   * Leaves the cluster and then ends the process. Resolves after leaving. Unless `force` is set, it rejects
   * with `agent.cannot-leave` if the cluster could not continue without this server.
   */
  leave(force: boolean): Promise<void>
  /**
   * Reads the configuration again and applies the settings that can change while the agent runs. If it is
   * invalid, nothing changes and the promise rejects with `api.failed`.
   */
  reload(): Promise<void>
}
