/**
 * A server's default for calls that no intention covers. Trial mode keeps the one that was in force before it, so leaders record theirs.
 * Metadata is immutable, so each change is a new key. It also outlasts a restore, which therefore never opens the mesh.
 */
import type { Logger } from '../../../base/logger.ts'
import type { AgentConfig } from '../../../config/config.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import type { DefaultPolicy } from './intention.ts'
import { ownDefaultPolicy } from './settings.ts'

type State = Pick<Registry['state'], 'metadata'>

/** Servers with different settings change the record at each election. Beyond this, it stays at `deny`. */
const changesMax = 1_000

/** Without a record, trial mode denies. */
function recorded(state: State): { readonly count: number; readonly policy: DefaultPolicy } {
  let count = 0
  while (state.metadata(`intention-default ${count + 1}`) !== undefined) count++
  return { count, policy: state.metadata(`intention-default ${count}`) === 'allow' ? 'allow' : 'deny' }
}

/** Undefined while a default of `deny` is only on trial. */
function configured(config: AgentConfig): DefaultPolicy | undefined {
  const { enabled, defaultPolicy } = config.acl
  return ownDefaultPolicy(config) ?? (enabled && defaultPolicy === 'deny' ? undefined : 'allow')
}

export function serverDefault(config: AgentConfig, state: State): () => DefaultPolicy {
  const policy = configured(config)
  return () => policy ?? recorded(state).policy
}

export function recordDefault(
  config: AgentConfig,
  registry: Pick<Registry, 'state' | 'write'>,
  log: Logger,
): LeaderTask {
  const value = configured(config)
  return {
    purpose: 'record the default for intentions',
    async run() {
      const { count, policy } = recorded(registry.state)
      if (value === undefined && policy === 'allow')
        log.warn(
          'mesh calls without an intention are allowed only until trial mode ends; create intentions for them, or set default_intention_policy',
        )
      if (value === undefined || value === policy || (value === 'allow' && count >= changesMax)) return
      await registry.write({ type: 'set-metadata', key: `intention-default ${count + 1}`, value })
    },
  }
}
