/**
 * Tells servers of 0.3.0 to refuse plain text. Without this record, they accept it while gossip knows a member
 * without the tag `tls`, such as an agent of Consul. Newer servers never do.
 */
import { firstLevel } from '../../base/format-level.ts'
import type { Logger } from '../../base/logger.ts'
import type { Credentials } from '../../rpc/credentials.ts'
import type { ServerRegistry } from '../registry.ts'
import type { Job } from './passes.ts'

interface Parts {
  readonly registry: ServerRegistry
  readonly credentials: Pick<Credentials, 'isClosed'>
  readonly log: Logger
}

export function noteAllUseTls(parts: Parts): Job {
  return {
    purpose: 'record that all agents use TLS',
    onMember: () => true,
    run: async (pass) => (pass.isStarting() ? undefined : note(parts)),
  }
}

async function note({ registry, credentials, log }: Parts): Promise<void> {
  const { state } = registry
  // The first level does not have the record.
  if (state.formatLevel === firstLevel) return
  // The configuration may keep the port open.
  if (state.metadata('all-use-tls') !== undefined || !credentials.isClosed()) return
  await registry.write({ type: 'set-metadata', key: 'all-use-tls', value: 'yes' })
  log.info('Raft and requests of Proconsul agents require TLS, also on servers of older releases')
}
