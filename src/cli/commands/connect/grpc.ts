/** The commands for gRPC without a proxy. */
import { resolve } from 'node:path'
import { withoutLogin } from '../../../net/without-login.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { parseAddress } from '../../../base/address.ts'
import { pause } from '../../../base/pause.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { serviceNameProblem } from '../../../features/mesh/ca/records.ts'
import { grpcBootstrapJson, type GrpcBootstrap } from '../../../features/mesh/grpc/bootstrap.ts'
import { writeCertificateFiles } from '../../../features/mesh/grpc/certificate-files.ts'
import { createMeshWatch } from '../../../features/mesh/watch/mesh-watch.ts'
import { WatchEnded } from '../../../features/mesh/watch/proxy-state.ts'
import { systemTimers } from '../../../follow/follow.ts'
import { openLog } from '../../../log/log.ts'
import type { AgentApi, reachFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { askAgent } from './envoy/agent-port.ts'
import { expectDefaultNamespace, stayInDefault } from '../../namespaces.ts'

const identityFlags = {
  service: { kind: 'text', value: 'NAME', help: 'Service identity of the application in the mesh' },
  'cert-dir': { kind: 'text', value: 'FOLDER', help: "Directory for that service's certificate files" },
} as const satisfies FlagTable

const bootstrapFlags = {
  ...identityFlags,
  'grpc-addr': {
    kind: 'text',
    value: 'ADDRESS',
    help: "The agent's gRPC address, optionally with https:// or unix://; also CONSUL_GRPC_ADDR (default: query the agent)",
  },
  'grpc-ca-file': {
    kind: 'text',
    value: 'FILE',
    help: 'PEM file with CA certificates for the gRPC port; also CONSUL_GRPC_CACERT (default: -ca-file)',
  },
} as const satisfies FlagTable

type BootstrapFlags = FlagValues<typeof bootstrapFlags & typeof reachFlags>

const retryMs = 1_000

export const grpcBootstrap = agentCommand({
  purpose:
    'Prints the bootstrap file that gRPC libraries use to find services through xds:///NAME. It contains the token.',
  usage: '[flags]',
  examples: [
    ['For an application that calls registered services', '> xds.json'],
    ['For the service web, with mutual TLS', '-service=web -cert-dir=certs > xds.json'],
    ['To call the namespace default from a host of another one', '-namespace=default > xds.json'],
  ],
  flags: bootstrapFlags,
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
    await expectDefaultNamespace(api, 'the service mesh')
    const identity =
      flags.service === undefined && flags['cert-dir'] === undefined ? undefined : identityOf(flags)
    const json = grpcBootstrapJson({
      ...(await agentPort(flags, api, cli)),
      token: api.token,
      identity,
      namespace: api.namedNamespace,
    })
    cli.print(`${JSON.stringify(json, undefined, 2)}\n`)
  },
})

export const grpcCertificates = agentCommand({
  purpose:
    'Writes the certificate files of a service for gRPC libraries, and renews them until it is stopped.',
  usage: '-service=NAME -cert-dir=FOLDER [flags]',
  examples: [['Keep the files for web up to date', '-service=web -cert-dir=certs']],
  flags: { ...identityFlags, once: { kind: 'boolean', help: 'Write the files once and exit' } },
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
    const { service, folder } = identityOf(flags)
    await expectDefaultNamespace(api, 'the service mesh')
    // A script that waits for the files gets an immediate error instead of retries.
    if (flags.once) await api.call('GET /v1/agent/connect/ca/leaf/{service}', { path: { service } })
    const write = (line: string): void => cli.print(line)
    const log = openLog({
      levels: { level: 'info', areaLevels: {} },
      json: false,
      isColored: cli.color,
      write,
      copies: [],
    })
    const { api: inDefault, notServed } = stayInDefault(api)
    const watch = createMeshWatch({ handler: inDefault.handler, log })
    const cancellation = new Cancellation()
    void cli.nextStop().then(() => cancellation.cancel())
    notServed.addEventListener('abort', () => cancellation.cancel())
    let hasFiles = false
    let reported = ''
    while (!cancellation.cancelled) {
      try {
        for await (const identity of watch.watchIdentity({ service, token: undefined, cancellation })) {
          await writeCertificateFiles(folder, identity)
          log.info('wrote the certificate files', {
            folder,
            expires: new Date(identity.leaf.validBeforeMs).toISOString(),
          })
          ;[hasFiles, reported] = [true, '']
          if (flags.once) return
        }
      } catch (error) {
        const { message } = error as Error
        const problem = error instanceof WatchEnded ? message : `cannot write to ${folder}: ${message}`
        if (!hasFiles) throw new CliError(`Error writing the certificate files: ${problem}`)
        if (problem !== reported) log.error('the certificate files are not renewed', { error: problem })
        reported = problem
        await pause(systemTimers, retryMs, cancellation)
      }
    }
    notServed.throwIfAborted()
  },
})

function identityOf(flags: FlagValues<typeof identityFlags>): { service: string; folder: string } {
  const { service, 'cert-dir': folder } = flags
  if (!service || !folder) throw new CliError('Mutual TLS needs both -service and -cert-dir')
  const problem = serviceNameProblem(service)
  if (problem !== undefined) throw new CliError(`-service: ${problem}`)
  return { service, folder: resolve(folder) }
}

async function agentPort(
  flags: BootstrapFlags,
  api: AgentApi,
  cli: CliEnvironment,
): Promise<Pick<GrpcBootstrap, 'target' | 'tls'>> {
  const { environment } = cli
  const own = flags['grpc-ca-file'] || environment['CONSUL_GRPC_CACERT']
  const caFile = own || flags['ca-file'] || environment['CONSUL_CACERT']
  const url =
    flags['grpc-addr'] ||
    environment['CONSUL_GRPC_ADDR'] ||
    (await askAgent(api, cli, Boolean(caFile), 'gRPC'))
  const [, scheme = 'http', rest = url] = /^(https?|unix):\/\/(.*)$/i.exec(url) ?? []
  if (scheme.toLowerCase() === 'unix') return { target: `unix://${resolve(rest)}`, tls: undefined }
  const target = rest.replace(/^:(?=\d+$)/, '127.0.0.1:')
  if ((parseAddress(target, -1)?.port ?? -1) < 0)
    throw new CliError(`-grpc-addr=${withoutLogin(url)}: expected a host and a port, such as 127.0.0.1:8502`)
  if (scheme.toLowerCase() === 'http') return { target, tls: undefined }
  if (!caFile)
    throw new CliError(
      `The gRPC port ${url} uses TLS: specify its CA with -grpc-ca-file or CONSUL_GRPC_CACERT`,
    )
  const certFile = flags['client-cert'] || environment['CONSUL_CLIENT_CERT']
  const keyFile = flags['client-key'] || environment['CONSUL_CLIENT_KEY']
  const pair = certFile && keyFile ? [resolve(certFile), resolve(keyFile)] : []
  return { target, tls: { caFile: resolve(caFile), certFile: pair[0], keyFile: pair[1] } }
}
