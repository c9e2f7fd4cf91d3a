import type { Entry } from '../../command.ts'

/** The commands below `connect`. */
export const connectCommands: Readonly<Record<string, Entry>> = {
  'connect proxy': {
    purpose: 'Run the built-in proxy of the service mesh',
    load: async () => (await import('./proxy.ts')).proxy,
  },
  'connect envoy': {
    purpose: 'Run Envoy as a sidecar or a gateway',
    load: async () => (await import('./envoy/envoy.ts')).envoy,
  },
  'connect explain': {
    purpose: 'Check whether one service can reach another, and why not',
    load: async () => (await import('./explain.ts')).explain,
  },
  'connect expose': {
    purpose: 'Expose a service on a port of an ingress gateway',
    load: async () => (await import('./expose.ts')).expose,
  },
  'connect grpc-bootstrap': {
    purpose: 'Print the bootstrap file for gRPC without a proxy',
    load: async () => (await import('./grpc.ts')).grpcBootstrap,
  },
  'connect grpc-certificates': {
    purpose: 'Write and renew the certificate files of a gRPC application',
    load: async () => (await import('./grpc.ts')).grpcCertificates,
  },
  'connect ca get-config': {
    purpose: 'Print the CA configuration',
    load: async () => (await import('./ca.ts')).getConfig,
  },
  'connect ca set-config': {
    purpose: 'Configure the certificate authority, or rotate its root',
    load: async () => (await import('./ca.ts')).setConfig,
  },
}
