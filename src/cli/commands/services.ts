import type { ServiceRegistration } from '../../../sdk/src/gen/api.ts'
import { spellingOf, type Block } from '../../config/values.ts'
import { parseAddress } from '../../base/address.ts'
import { exactText } from '../../formats/exact-json.ts'
import type { AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { printWarnings } from '../warnings.ts'
import type { CliEnvironment } from '../environment.ts'
import { inNamespace } from '../namespaces.ts'

const datacenter = {
  kind: 'text',
  value: 'NAME',
  help: 'No effect; services are registered with their agent',
} as const

export const servicesRegister = agentCommand({
  purpose: 'Registers services with the agent on this host.',
  usage: '[flags] [FILE...]',
  examples: [
    ['Register one with flags', '-name=web -port=8080 -tag=v2'],
    ['Register the services in files, with their checks', 'web.hcl db.json'],
  ],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the service' },
    id: { kind: 'text', value: 'ID', help: 'ID of this instance (default: the name)' },
    address: {
      kind: 'text',
      value: 'ADDRESS',
      help: 'Address of the service (default: the address of the node)',
    },
    port: { kind: 'number', value: 'PORT', help: 'Port of the service' },
    socket: {
      kind: 'text',
      value: 'PATH',
      help: 'Unix socket of the service, instead of -address and -port',
    },
    'named-port': {
      kind: 'list',
      value: 'NAME=PORT',
      help: 'A port with a name, instead of -port; can be repeated. The first is the default',
    },
    tag: { kind: 'list', value: 'TAG', help: 'A tag; can be repeated' },
    meta: { kind: 'list', value: 'KEY=VALUE', help: 'Metadata; can be repeated' },
    'tagged-address': {
      kind: 'list',
      value: 'NAME=ADDRESS:PORT',
      help: 'Additional address with a name, such as wan; can be repeated',
    },
    kind: { kind: 'text', value: 'KIND', help: 'Kind of service, for proxies and gateways' },
    datacenter,
  },
  errorPrefix: 'Error registering service',
  async run({ flags, args, api, cli }) {
    if (!flags.name && args.length === 0)
      throw new CliError('Service registration requires at least one argument or flags.')
    if (flags.name && args.length > 0)
      throw new CliError('Service registration requires arguments or -id, not both.')
    const typed = {
      Name: flags.name,
      ID: flags.id,
      Kind: flags.kind,
      Address: flags.address,
      Port: flags.port,
      SocketPath: flags.socket,
      Ports: flags['named-port']?.map(namedPort),
      Tags: flags.tag,
      Meta: flags.meta && Object.fromEntries(flags.meta.map((pair) => splitPair('meta', pair))),
      TaggedAddresses:
        flags['tagged-address'] && Object.fromEntries(flags['tagged-address'].map(taggedAddress)),
    }
    const services = flags.name ? [{ service: typed, from: '', api }] : await servicesIn(args, api, cli)
    for (const { service, from } of services) {
      const address = fieldOf(service, 'address')
      if (typeof address === 'string' && parseAddress(address, 0)?.port)
        throw new CliError(
          `${from}Invalid Service address ${JSON.stringify(address)}: give the port separately, as -port or port`,
        )
    }
    for (const { service, from, api: target } of services) {
      const response = await target
        .send('PUT /v1/agent/service/register', { body: service as ServiceRegistration })
        .catch((error: unknown) => {
          throw error instanceof CliError ? new CliError(from + error.message) : error
        })
      printWarnings(cli, response)
      const name = fieldOf(service, 'name') ?? fieldOf(service, 'service')
      cli.print(`Registered service${inNamespace(target)}: ${String(name)}\n`)
    }
  },
})

export const servicesDeregister = agentCommand({
  purpose: 'Deregisters services from the agent on this host.',
  usage: '[flags] [FILE...]',
  examples: [
    ['Deregister one instance', '-id=web-1'],
    ['Deregister the services in a file', 'web.hcl'],
  ],
  flags: { id: { kind: 'text', value: 'ID', help: 'ID of the instance' }, datacenter },
  errorPrefix: 'Error deregistering service',
  async run({ flags, args, api, cli }) {
    if (!flags.id && args.length === 0)
      throw new CliError('Service deregistration requires at least one argument or -id.')
    if (flags.id && args.length > 0)
      throw new CliError('Service deregistration requires arguments or -id, not both.')
    const services = flags.id ? [{ service: { id: flags.id }, api }] : await servicesIn(args, api, cli)
    for (const { service, api: target } of services) {
      const id = fieldOf(service, 'id') || fieldOf(service, 'name') || fieldOf(service, 'service')
      await target.send('PUT /v1/agent/service/deregister/{id}', { path: { id: String(id) } })
      cli.print(`Deregistered service${inNamespace(target)}: ${String(id)}\n`)
    }
  },
})

interface PlacedService {
  readonly service: Block
  /** Begins error messages. */
  readonly from: string
  readonly api: AgentApi
}

async function servicesIn(
  files: readonly string[],
  api: AgentApi,
  cli: CliEnvironment,
): Promise<PlacedService[]> {
  const { readServices } = await import('./service-files.ts')
  return files.flatMap((file) => readServices(file, cli).map((service) => placed(service, `${file}: `, api)))
}

/** Moves the `namespace` of a definition to its requests, because a deregistration has no body. */
function placed(definition: Block, from: string, api: AgentApi): PlacedService {
  const { [spellingOf(definition, 'namespace') ?? 'namespace']: name, ...service } = definition
  if (name === undefined || name === null || name === '') return { service, from, api }
  if (typeof name !== 'string') throw new CliError(`${from}namespace must be a name, not ${exactText(name)}`)
  if ((api.namedNamespace ?? name) !== name)
    throw new CliError(
      `${from}the service names the namespace ${exactText(name)}, but the command names ${exactText(api.namedNamespace)}; remove one of them. Nothing was changed.`,
    )
  return { service, from, api: api.withNamespace(name) }
}

function fieldOf(service: Block, name: string): unknown {
  return service[spellingOf(service, name) ?? name]
}

export function splitPair(flag: string, pair: string): [string, string] {
  const equals = pair.indexOf('=')
  if (equals < 0)
    throw new CliError(`invalid value "${pair}" for flag -${flag}: Missing "=" value in argument`)
  return [pair.slice(0, equals), pair.slice(equals + 1)]
}

function namedPort(pair: string, at: number): object {
  const [name, port] = splitPair('named-port', pair)
  if (!/^\d{1,5}$/.test(port))
    throw new CliError(
      `invalid value "${pair}" for flag -named-port: expected a name and a port, such as http=8080`,
    )
  return { Name: name, Port: Number(port), Default: at === 0 }
}

function taggedAddress(pair: string): [string, { readonly Address: string; readonly Port: number }] {
  const [name, text] = splitPair('tagged-address', pair)
  const address = parseAddress(text, 0)
  if (!address?.port) throw new CliError(`Invalid Tagged Address: address ${text}: missing port in address`)
  return [name, { Address: address.host, Port: address.port }]
}
