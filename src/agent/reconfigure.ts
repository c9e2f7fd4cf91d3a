/** Applies a reloaded configuration to a running agent. */
import type { AgentConfig } from '../config/config.ts'
import { reloaded } from '../config/reload.ts'
import type { ConfiguredKey } from './membership/new-key.ts'
import { addTags, type Pools } from './membership/pools.ts'
import { formatTag } from './membership/tags.ts'
import type { Certificates } from './tls/certificates.ts'
import { tlsOf } from '../config/tls-ports.ts'

/** Holds the configuration that is in effect. */
export interface CurrentConfig {
  config: AgentConfig
}

interface Parts {
  readonly current: CurrentConfig
  readonly certificates: Pick<Certificates, 'read'>
  /** Checks the cluster key, on a server that has one. */
  readonly readKeys?: ((config: AgentConfig) => () => void) | undefined
  readonly local: { reconfigure(config: AgentConfig): Promise<void> }
  readonly key: Pick<ConfiguredKey, 'change'>
  readonly pools: Pools
  /** The other parts, which take over their settings and cannot fail. */
  readonly listeners: readonly ((config: AgentConfig) => void)[]
}

/** Steps that may fail come first, so that a failure changes nothing. */
export async function reconfigure(
  next: AgentConfig,
  { current, certificates, readKeys, local, key, pools, listeners }: Parts,
): Promise<void> {
  const config = reloaded(current.config, next)
  const useCertificates = certificates.read(tlsOf(config))
  const useKeys = readKeys?.(config)
  await local.reconfigure(config)
  await key.change(config.gossip.encryptKey)
  useCertificates()
  useKeys?.()
  for (const listener of listeners) listener(config)
  addTags(pools, { [formatTag]: String(config.formatLevel) })
  current.config = config
}
