/** Code shared by gRPC client and server resources. */
import { isObject } from '../../../records/types.ts'
import { extension } from '../envoy/json.ts'
import type { EnvoyJson } from '../envoy/resource.ts'
import { certificateProvider } from './bootstrap.ts'

/** `routing` has `rds` or `route_config`. */
export function connectionManager(routing: EnvoyJson, filters: readonly EnvoyJson[] = []): EnvoyJson {
  return extension(
    'envoy.filters.network.http_connection_manager',
    'filters.network.http_connection_manager.v3.HttpConnectionManager',
    { ...routing, http_filters: [...filters, extension('router', 'filters.http.router.v3.Router')] },
  )
}

/** Mutual TLS with the files named in the bootstrap file. The libraries do not accept certificates over xDS. */
export function tlsFromFiles(side: 'Upstream' | 'Downstream', peerUris?: readonly string[]): EnvoyJson {
  const files = { instance_name: certificateProvider }
  return extension('envoy.transport_sockets.tls', `transport_sockets.tls.v3.${side}TlsContext`, {
    common_tls_context: {
      tls_certificate_provider_instance: files,
      validation_context: {
        ca_certificate_provider_instance: files,
        match_subject_alt_names: peerUris?.map((exact) => ({ exact })),
      },
    },
    ...(side === 'Downstream' && { require_client_certificate: true }),
  })
}

/**
 * Rewrites route and access rule matchers so that the Node.js library interprets them like the other libraries. It
 * anchors a pattern without grouping it, and lets a missing header satisfy an inverted condition.
 */
export function portable(json: EnvoyJson): EnvoyJson {
  return rewrite(json) as EnvoyJson
}

function rewrite(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(rewrite)
  if (!isObject(json)) return json
  const fields: EnvoyJson = Object.fromEntries(
    Object.entries(json).map(([key, each]) => [key, rewrite(each)]),
  )
  const { regex, header, headers } = fields as { regex?: string; header?: EnvoyJson; headers?: EnvoyJson[] }
  if (regex !== undefined) return { regex: `(?:${regex})` }
  if (header) return { and_rules: { rules: withPresence(header).map((each) => ({ header: each })) } }
  return headers ? { ...fields, headers: headers.flatMap(withPresence) } : fields
}

const withPresence = (header: EnvoyJson): EnvoyJson[] =>
  header['invert_match'] && header['string_match']
    ? [{ name: header['name'], present_match: true }, header]
    : [header]
