/** The size limit of a namespace. It works like the quota of the whole state, with a reserve of its own. */
import type { Condition } from '../../domain/condition.ts'
import { silentLogger } from '../../base/logger.ts'
import type { Quota } from '../../server/quota/capacity.ts'
import { StateQuota } from '../../server/quota/state-quota.ts'
import type { RegistryParts, ServerRegistry } from '../../server/registry.ts'
import type { Command } from '../../state/index.ts'
import type { NamespaceStore } from '../../state/namespaces/namespace-store.ts'
import { namespaceTable } from '../../state/namespaces/table.ts'

const defaultShare = 1 / 4

export class NamespaceLimit extends StateQuota {
  readonly #total: StateQuota
  readonly #state: NamespaceStore

  constructor(
    { group, network, tools, nodeId, limits }: RegistryParts,
    state: NamespaceStore,
    root: ServerRegistry,
  ) {
    // The gauges of the quota already cover all namespaces.
    const metrics = { ...tools.metrics, gauge() {} }
    const own = { state, stores: state, metrics, disk: undefined, log: silentLogger }
    super(
      { ...own, raft: group.raft, servers: network.servers, clock: tools.clock, nodeId, limits },
      {
        current: () => limitOf(state.name, root),
        own: undefined,
        announceIn() {},
        floorToRecord: () => undefined,
      },
    )
    this.#total = root.quota
    this.#state = state
  }

  /** Each quota estimates the growth itself: that depends on its own room, and the second may queue the write. */
  override admit<T>(command: Command, propose: () => Promise<T>): Promise<T> {
    return super.admit(command, () => this.#total.admit(command, propose, this.#state))
  }
}

function limitOf(namespace: string, { state, quota }: ServerRegistry): Quota {
  const { recent } = quota
  const bytes =
    state.table(namespaceTable).rows().get(namespace)?.maxBytes || Math.floor(recent.bytes * defaultShare)
  return { ...recent, namespace, bytes, fullServer: undefined }
}

/** They have codes of their own, so that an open alert about a full namespace cannot hide a full cluster. */
export function limitConditions(limit: StateQuota): readonly Condition[] {
  return limit.conditions().map(({ code, message }) => ({
    code: code === 'quota-exceeded' ? 'namespace-full' : 'namespace-near-limit',
    message,
  }))
}
