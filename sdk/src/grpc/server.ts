import { ServerCredentials, type Server } from '@grpc/grpc-js'
import { Client } from '../client.ts'
import type { ServerLike } from '../registration/drain.ts'
import type { Registration, ServiceOptions } from '../registration/registration.ts'
import { HealthService } from './health.ts'

export interface GrpcServiceOptions extends Omit<ServiceOptions, 'server'> {
  /** Default: the agent on this host. */
  readonly client?: Client | undefined
  /** The address to listen on. Default: all. */
  readonly host?: string | undefined
  /** The port to listen on. Default: any free one. */
  readonly port?: number | undefined
  /** Default: without TLS. */
  readonly credentials?: ServerCredentials | undefined
  /** Names such as `shop.Cart`, for clients that query the health of one of them. */
  readonly services?: readonly string[] | undefined
}

/** Adds the standard health service, listens, and registers the service. The agent checks its health every 10 s. */
export async function startAndRegister(server: Server, options: GrpcServiceOptions): Promise<Registration> {
  const { client = new Client(), host = '0.0.0.0', port = 0, services = [], ...service } = options
  const credentials = options.credentials ?? ServerCredentials.createInsecure()
  const health = new HealthService(services)
  health.addTo(server)
  const at = host.includes(':') ? `[${host}]` : host
  const bound = await new Promise<number>((resolve, reject) => {
    server.bindAsync(`${at}:${port}`, credentials, (error, open) => (error ? reject(error) : resolve(open)))
  })
  // Agents cannot be expected to have a client certificate.
  const check = credentials._isSecure() ? 'tcp' : 'grpc'
  return client.register({ check, ...service, server: closable(server, { host, port: bound, health }) })
}

function closable(
  server: Server,
  { host, port, health }: { readonly host: string; readonly port: number; readonly health: HealthService },
): ServerLike {
  return {
    address: () => ({ address: host, port }),
    // Calls in progress finish; clients send new ones to other instances.
    close: (done) => server.tryShutdown(done ?? (() => {})),
    closeAllConnections: () => server.forceShutdown(),
    sendClientsAway: () => health.stop(),
  }
}
