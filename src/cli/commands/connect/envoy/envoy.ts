import type { AgentService } from '../../../../../sdk/src/gen/api.ts'
import { formatAddress, type Address } from '../../../../base/address.ts'
import { thisHost } from '../../../../config/host.ts'
import { entryFromJson } from '../../../../features/mesh/entries/entry.ts'
import { accessLogs } from '../../../../features/mesh/envoy/access-logs.ts'
import type { EnvoyJson } from '../../../../features/mesh/envoy/resource.ts'
import type { AgentApi } from '../../../agent-api.ts'
import { agentCommand } from '../../../command.ts'
import { CliError } from '../../../cli-error.ts'
import type { CliEnvironment } from '../../../environment.ts'
import { sidecarFor } from '../sidecar-for.ts'
import { authoritiesIn, findAgentPort, resolveAddress } from './agent-port.ts'
import { bootstrapJson, fileAccessLog, type Bootstrap } from './bootstrap.ts'
import { envoyFlags, type EnvoyFlags } from './flags.ts'
import {
  addressWarnings,
  gatewayAddress,
  gatewayKind,
  gatewayRegistration,
  type EnvoyPlaces,
} from './gateway.ts'
import { becomeEnvoy, checkVersion, expectFreeAdminPort, findEnvoy } from './launch.ts'
import { readBootstrapConfig } from './proxy-config.ts'
import { expectDefaultNamespace } from '../../../namespaces.ts'

interface Context {
  readonly flags: EnvoyFlags
  readonly args: readonly string[]
  readonly api: AgentApi
  readonly cli: CliEnvironment
}

export const envoy = agentCommand({
  purpose: 'Runs Envoy as the sidecar of a service or as a gateway, configured by the agent.',
  usage: '[flags] [-- ENVOY_OPTIONS]',
  examples: [
    ['Run the sidecar of a registered service', '-sidecar-for=web'],
    ['Register and run an ingress gateway', '-gateway=ingress -register -address=10.0.0.4:8888'],
    ['Print the configuration for an Envoy in a container', '-sidecar-for=web -bootstrap'],
  ],
  flags: envoyFlags,
  errorPrefix: 'Error configuring Envoy',
  async run({ flags, args, api, cli }) {
    const context: Context = { flags, args, api, cli }
    const kind = gatewayKind(flags)
    await expectDefaultNamespace(api, 'the service mesh')
    const program = flags.bootstrap ? undefined : findEnvoy(flags['envoy-binary'] || 'envoy', cli.environment)
    const bootstrap = await describe(kind, context)
    if (flags['enable-config-gen-logging']) cli.printError(summary(bootstrap))
    const text = `${JSON.stringify(bootstrapJson(bootstrap), undefined, 2)}\n`
    if (program === undefined) return cli.print(text)
    const warning = flags['ignore-envoy-compatibility'] ? undefined : checkVersion(program)
    if (warning) cli.printError(warning)
    return becomeEnvoy(program, args, text)
  },
})

function summary({ proxyId, agent: { place, tls }, admin }: Bootstrap): string {
  const port = `${'path' in place ? place.path : formatAddress(place)}${tls ? ' with TLS' : ''}`
  return `Proxy ${proxyId}, gRPC port ${port}, admin port ${formatAddress(admin)}`
}

async function describe(kind: string | undefined, context: Context): Promise<Bootstrap> {
  const { flags, args, api, cli } = context
  // Bad flags must not leave a registration behind.
  const prometheus = prometheusOf(flags)
  const admin = await resolveAddress('-admin-bind', flags['admin-bind'] ?? 'localhost:19000')
  // Envoy would exit, and the gateway's check would pass against the other Envoy that has this port.
  if (kind === 'api-gateway' && flags.register && !flags.bootstrap) await expectFreeAdminPort(admin, args)
  const agent = await findAgentPort(flags, api, cli)
  const proxy = await readProxy(await chooseId(kind, { admin, agent: agent.place }, context), api)
  return {
    proxyId: proxy.ID,
    nodeName: flags['node-name'] || undefined,
    service: proxy.Proxy?.DestinationServiceName || proxy.Service,
    datacenter: proxy.Datacenter ?? '',
    token: api.token ?? '',
    agent,
    admin,
    adminAccessLogs: await adminAccessLogs(context),
    ready: await readyAddress(flags, proxy),
    config: readBootstrapConfig(
      flags['no-central-config'] ? {} : (proxy.Proxy?.Config ?? {}),
      cli.environment,
    ),
    isTransparent: proxy.Proxy?.Mode === 'transparent',
    omitsDeprecatedTags: flags['omit-deprecated-tags'] ?? false,
    prometheus,
  }
}

/** Registers the gateway if the flags ask for that. */
async function chooseId(
  kind: string | undefined,
  places: EnvoyPlaces,
  { flags, api, cli }: Context,
): Promise<string> {
  const id = flags['proxy-id'] || (flags['sidecar-for'] ? '' : cli.environment['CONNECT_PROXY_ID'])
  const serviceId = flags['sidecar-for'] || cli.environment['CONNECT_SIDECAR_FOR']
  if (flags['node-name'] && (!id || flags.register))
    throw new CliError('-node-name needs -proxy-id, and excludes -register')
  if (flags.register) {
    if (!kind)
      throw new CliError(
        '-register is only for gateways; add -gateway, or register the sidecar with its service',
      )
    const name = flags.service || kind
    const registration = gatewayRegistration(flags, { kind, id: id || name, name }, places, thisHost())
    for (const warning of addressWarnings(flags, thisHost())) cli.printError(`Warning: ${warning}`)
    await api.send('PUT /v1/agent/service/register', { body: registration })
    if (!flags.bootstrap) cli.print(`Registered service: ${name}\n`)
    return id || name
  }
  if (id) return id
  if (serviceId) return sidecarFor(api, serviceId)
  if (!kind)
    throw new CliError('No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required')
  const ids = Object.values(await api.call('GET /v1/agent/services'))
    .filter(({ Kind, Service }) => Kind === kind && (!flags.service || Service === flags.service))
    .map(({ ID }) => ID)
  if (ids[0] === undefined)
    throw new CliError(`The agent has no ${kind} that this token may read; add -register`)
  if (ids.length === 1) return ids[0]
  throw new CliError(`The agent has more than one ${kind}: ${ids.join(', ')}; choose one with -proxy-id`)
}

async function readProxy(id: string, api: AgentApi): Promise<AgentService> {
  const service = await api.find('GET /v1/agent/service/{id}', { path: { id } })
  if (!service)
    throw new CliError(
      `The agent at ${api.address} has no service with the ID ${JSON.stringify(id)}; register the proxy there first`,
    )

  const served = ['connect-proxy', 'ingress-gateway', 'api-gateway', 'terminating-gateway', 'mesh-gateway']
  if (served.includes(service.Kind ?? '')) return service
  const is = service.Kind
    ? `has the kind ${service.Kind}, which is not supported`
    : `is not a proxy; use -sidecar-for=${id}`
  throw new CliError(`The service ${JSON.stringify(id)} ${is}`)
}

async function adminAccessLogs({ flags, api }: Context): Promise<readonly EnvoyJson[]> {
  if (!flags['no-central-config']) {
    const entry = await api.find('GET /v1/config/{kind}/{name}', {
      path: { kind: 'proxy-defaults', name: 'global' },
      query: { stale: true },
    })
    const logs = entry ? accessLogs(entryFromJson('proxy-defaults', entry).accessLogs) : []
    if (logs.length > 0) return logs
  }
  const path = flags['admin-access-log-path']
  return path ? [fileAccessLog(path)] : []
}

/** An ingress gateway's listeners come and go, so its health check uses the readiness listener. */
async function readyAddress(flags: EnvoyFlags, { Kind }: AgentService): Promise<Address | undefined> {
  const { 'envoy-ready-bind-address': host, 'envoy-ready-bind-port': port } = flags
  if (host && port) return resolveAddress('-envoy-ready-bind-address', formatAddress({ host, port }))
  if (Kind !== 'ingress-gateway') return undefined
  const address = gatewayAddress('-address', flags.address, thisHost())
  return resolveAddress('-address', formatAddress(address))
}

function prometheusOf(flags: EnvoyFlags): Bootstrap['prometheus'] {
  const {
    'prometheus-cert-file': certFile,
    'prometheus-key-file': keyFile,
    'prometheus-backend-port': port,
  } = flags
  const trusted = { file: flags['prometheus-ca-file'], folder: flags['prometheus-ca-path'] }
  const given = [certFile, keyFile, trusted.file || trusted.folder].filter(Boolean).length
  if (given > 0 && given < 3)
    throw new CliError(
      'Metrics with TLS need -prometheus-cert-file, -prometheus-key-file, and -prometheus-ca-file or -prometheus-ca-path',
    )
  if (port && !(/^\d+$/.test(port) && Number(port) <= 65_535))
    throw new CliError(`-prometheus-backend-port=${port}: expected a port such as 20100`)
  return {
    path: flags['prometheus-scrape-path'] || '/metrics',
    backendPort: port ? Number(port) : undefined,
    tls:
      certFile && keyFile
        ? { certFile, keyFile, authorities: authoritiesIn(trusted, '-prometheus-ca') }
        : undefined,
  }
}
