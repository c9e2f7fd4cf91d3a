/** The bootstrap file of gRPC libraries, and the names in it that the agent relies on. */
import { join } from 'node:path'
import type { EnvoyJson } from '../envoy/resource.ts'

/** Keys in the node metadata, which is the only field of the file that every library sends to the agent. */
export const metadataKeys = {
  token: 'token',
  service: 'service',
  /** Not `namespace`, which files from other tools fill with that of Kubernetes. Older agents ignore it. */
  namespace: 'proconsul_namespace',
} as const

export const certificateProvider = 'mesh'

/** The prefix of a server's listener name. The server's address follows it. */
export const serverListenerPrefix = 'grpc/server?xds.resource.listening_address='

/** File paths relative to the certificate directory. `current` is a symlink, so the three files change together. */
export const fileNames = {
  link: 'current',
  certificate: 'cert.pem',
  key: 'key.pem',
  roots: 'roots.pem',
} as const

export interface TlsFiles {
  readonly caFile: string
  readonly certFile: string | undefined
  readonly keyFile: string | undefined
}

export interface GrpcBootstrap {
  /** The agent's gRPC port, in gRPC target syntax. */
  readonly target: string
  readonly tls: TlsFiles | undefined
  readonly token: string | undefined
  /** Undefined for an application outside the mesh. */
  readonly identity: { readonly service: string; readonly folder: string } | undefined
  /** Undefined unless the user named it, because the file may be copied to a host of another namespace. */
  readonly namespace?: string | undefined
}

const filesConfig = ({ caFile, certFile, keyFile }: TlsFiles): EnvoyJson => ({
  ca_certificate_file: caFile,
  certificate_file: certFile,
  private_key_file: keyFile,
  refresh_interval: '5s',
})

export function grpcBootstrapJson({ target, tls, token, identity, namespace }: GrpcBootstrap): EnvoyJson {
  return {
    xds_servers: [
      {
        server_uri: target,
        channel_creds: [tls ? { type: 'tls', config: filesConfig(tls) } : { type: 'insecure' }],
        // An agent that has just started sends each resource as soon as it can, and omits those that are not ready.
        server_features: ['xds_v3', 'ignore_resource_deletion'],
      },
    ],
    node: {
      id: identity ? `${identity.service}-grpc` : 'grpc',
      // Without a locality, the Node.js library fails every call.
      locality: {},
      metadata: {
        [metadataKeys.token]: token,
        [metadataKeys.service]: identity?.service,
        [metadataKeys.namespace]: namespace,
      },
    },
    ...(identity && {
      certificate_providers: { [certificateProvider]: provider(identity.folder) },
      server_listener_resource_name_template: `${serverListenerPrefix}%s`,
    }),
  }
}

function provider(folder: string): EnvoyJson {
  const { link, roots, certificate, key } = fileNames
  const path = (name: string): string => join(folder, link, name)
  return {
    plugin_name: 'file_watcher',
    config: filesConfig({ caFile: path(roots), certFile: path(certificate), keyFile: path(key) }),
  }
}
