import { schemaKey, type AgentConfig } from './config.ts'
import type { TlsConfig } from './tls.ts'

/** The TLS settings of all ports, including the one that a feature opens. */
export function tlsOf(config: AgentConfig): TlsConfig {
  const [grpc] = config[schemaKey].features.flatMap((feature) => feature.grpcTls?.(config) ?? [])
  return { ...config.tls, grpc }
}
