/** Tells the light parts which host they belong to, because the product creates them. */
import { AsyncLocalStorage } from 'node:async_hooks'

export interface HostState {
  readonly number: number
  /** Where the leader has asked for a sync since this start. The name is empty for `default`. */
  readonly syncRequestedIn: Set<string>
  /** Where its inventory has brought its instances back, unless the leader asks for a first sync after it. */
  confirmedIn?: string
}

export const startingHost = new AsyncLocalStorage<HostState>()

export const thisHost = (): HostState => startingHost.getStore() as HostState
