/** Finds the gRPC port of the agent. */
import type { AgentSelf } from '../../../../../sdk/src/gen/api.ts'
import { withoutLogin } from '../../../../net/without-login.ts'
import { lookupOne } from '../../../../net/dial/lookup.ts'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiResponse } from '../../../../api/client/client.ts'
import { isAnyAddress, parseAddress, type Address } from '../../../../base/address.ts'
import { readAuthorities, UnusableFile } from '../../../../config/tls-files.ts'
import type { AgentApi, Answer } from '../../../agent-api.ts'
import { CliError } from '../../../cli-error.ts'
import type { CliEnvironment } from '../../../environment.ts'
import type { AgentPort } from './bootstrap.ts'
import type { EnvoyFlags } from './flags.ts'

/** The description leaves these two fields open. */
interface Ports {
  readonly xDS?: { readonly Ports?: { readonly Plaintext: number; readonly TLS: number } }
  readonly DebugConfig?: Readonly<Partial<Record<'GRPCAddrs' | 'GRPCTLSAddrs', readonly string[]>>>
}

export async function findAgentPort(
  flags: EnvoyFlags,
  api: AgentApi,
  cli: CliEnvironment,
): Promise<AgentPort> {
  const { environment } = cli
  const own = {
    file: flags['grpc-ca-file'] || environment['CONSUL_GRPC_CACERT'],
    folder: flags['grpc-ca-path'] || environment['CONSUL_GRPC_CAPATH'],
  }
  const hasOwn = Boolean(own.file || own.folder)
  const trusted = hasOwn
    ? own
    : {
        file: flags['ca-file'] || environment['CONSUL_CACERT'],
        folder: flags['ca-path'] || environment['CONSUL_CAPATH'],
      }
  const hasAuthorities = Boolean(trusted.file || trusted.folder)
  const url =
    flags['grpc-addr'] ||
    environment['CONSUL_GRPC_ADDR'] ||
    (await askAgent(api, cli, hasAuthorities, 'Envoy'))
  const [, scheme = 'http', rest = url] = /^(https?|unix):\/\/(.*)$/i.exec(url) ?? []
  const isSocket = scheme.toLowerCase() === 'unix'
  const place = isSocket ? { path: rest } : await resolveAddress('-grpc-addr', rest)
  if (!(isSocket ? hasOwn : scheme.toLowerCase() === 'https')) return { place, tls: undefined }
  if (!hasAuthorities)
    throw new CliError(
      `The gRPC port ${url} uses TLS: specify its CA with -grpc-ca-file or CONSUL_GRPC_CACERT`,
    )
  const certFile = flags['client-cert'] || environment['CONSUL_CLIENT_CERT']
  const keyFile = flags['client-key'] || environment['CONSUL_CLIENT_KEY']
  // A printed configuration is often for a container, which lacks these files.
  const client =
    certFile && keyFile && !flags.bootstrap
      ? { certFile: resolve(certFile), keyFile: resolve(keyFile) }
      : undefined
  return { place, tls: { authorities: authoritiesIn(trusted, hasOwn ? '-grpc-ca' : '-ca'), client } }
}

/** Returns the CA certificates in PEM. `flag` is the common prefix of both flag names. */
export function authoritiesIn(place: Parameters<typeof readAuthorities>[0], flag: string): string {
  try {
    return readAuthorities(place, { file: `${flag}-file`, folder: `${flag}-path` }).join('')
  } catch (error) {
    throw error instanceof UnusableFile ? new CliError(`Error loading TLS files: ${error.message}`) : error
  }
}

/** Envoy takes only IP addresses here. */
export async function resolveAddress(flag: string, text: string): Promise<Address> {
  const address = parseAddress(text.replace(/^:(?=\d+$)/, '127.0.0.1:'), -1)
  if (!address || address.port < 0)
    throw new CliError(`${flag}=${withoutLogin(text)}: expected a host and a port, such as 127.0.0.1:8502`)
  try {
    return { host: await lookupOne(address.host), port: address.port }
  } catch (error) {
    throw new CliError(
      `${flag}=${text}: cannot find the address of ${address.host}: ${(error as Error).message}`,
    )
  }
}

/** Returns the URL of the gRPC port. `client` names the program that will connect, for a warning. */
export async function askAgent(
  api: AgentApi,
  cli: CliEnvironment,
  hasAuthorities: boolean,
  client: string,
): Promise<string> {
  const response = await readSelf(api)
  const { status, json } = response
  const { xDS, DebugConfig } = (status === 200 ? json() : {}) as Ports
  const { Plaintext = -1, TLS = -1 } = xDS?.Ports ?? {}
  if (TLS > 0 && (hasAuthorities || Plaintext <= 0)) return urlOf('https', TLS, DebugConfig?.GRPCTLSAddrs)
  if (Plaintext > 0) return urlOf('http', Plaintext, DebugConfig?.GRPCAddrs)
  const reason =
    status === 200
      ? 'The agent has no open gRPC port; start it with -grpc-port=8502'
      : isUnresolved(response)
        ? 'The agent cannot reach a server to check the token, so its gRPC port is unknown; specify it with -grpc-addr'
        : "The token is not allowed to read the agent's gRPC port; specify it with -grpc-addr"
  cli.printError(`${reason}. ${client} will try localhost:8502`)
  return 'localhost:8502'
}

const unresolvedWaitMs = 10_000
const retryMs = 250

const isUnresolved = ({ headers }: ApiResponse): boolean =>
  headers['x-proconsul-error'] === 'access.unresolved'

/** An agent that has just started cannot check the token before it reaches a server. */
async function readSelf(api: AgentApi): Promise<Answer<AgentSelf>> {
  for (const untilMs = performance.now() + unresolvedWaitMs; ; await sleep(retryMs)) {
    // The token of a service usually lacks agent:read.
    const response = await api.send('GET /v1/agent/self', { accept: 403 })
    if (!isUnresolved(response) || performance.now() >= untilMs) return response
  }
}

function urlOf(scheme: string, port: number, [first = '']: readonly string[] = []): string {
  if (first.startsWith('unix://')) return first
  const address = first.replace('tcp://', '')
  const host = parseAddress(address, port)?.host
  return `${scheme}://${host === undefined || isAnyAddress(host) ? `localhost:${port}` : address}`
}
