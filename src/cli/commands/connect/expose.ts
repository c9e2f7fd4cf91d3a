import type { IngressGatewayEntry } from '../../../../sdk/src/gen/api.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'

const quoted = JSON.stringify

export const expose = agentCommand({
  purpose:
    'Exposes a service on a port of an ingress gateway, and adds the intention that allows the gateway to call it.',
  usage: '[flags] -ingress-gateway=NAME -service=NAME -port=PORT',
  examples: [['Expose db on port 8888 of the gateway edge', '-ingress-gateway=edge -service=db -port=8888']],
  flags: {
    'ingress-gateway': { kind: 'text', value: 'NAME', help: 'Name of the gateway; required' },
    service: { kind: 'text', value: 'NAME', help: 'Service to expose; required' },
    port: { kind: 'number', value: 'PORT', help: 'Port of the listener; required' },
    protocol: { kind: 'text', value: 'PROTOCOL', help: 'Protocol of the service (default tcp)' },
    host: {
      kind: 'list',
      value: 'NAME',
      help: 'Host name of HTTP requests for the service; can be repeated',
    },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error exposing the service',
  async run({ flags, api, cli }) {
    const { port, host } = flags
    if (!flags.service) throw new CliError('A service name must be given via the -service flag.')
    if (!flags['ingress-gateway'])
      throw new CliError('An ingress gateway service must be given via the -ingress-gateway flag.')
    if (!port) throw new CliError('A port must be provided via the -port flag.')
    const [gateway, service] = [plainName(flags['ingress-gateway']), plainName(flags.service)]
    const protocol = flags.protocol?.toLowerCase() || 'tcp'

    const found = await api.find('GET /v1/config/{kind}/{name}', {
      path: { kind: 'ingress-gateway', name: gateway },
    })
    const entry = found as IngressGatewayEntry | undefined
    const listeners = entry?.Listeners ?? []
    const listener = listeners.find(({ Port }) => Port === port) ?? {
      Port: port,
      Protocol: protocol,
      Services: [],
    }
    if (listener.Protocol !== protocol)
      throw new CliError(
        `Listener on port ${port} already configured with conflicting protocol ${quoted(listener.Protocol)}`,
      )
    const services = listener.Services ?? []
    const before = services.find(({ Name }) => Name === service)
    if (before)
      cli.print(`Updating service definition for ${quoted(service)} on listener with port ${port}\n`)
    const Services = replaced(services, before, { ...before, Name: service, Hosts: host ?? null })
    const Listeners = replaced(listeners, listener, { ...listener, Services })
    const body = { ...entry, Kind: 'ingress-gateway', Name: gateway, Listeners } as const
    if (!(await api.call('PUT /v1/config', { query: { cas: entry?.ModifyIndex ?? 0 }, body })))
      throw new CliError('Ingress config entry was changed while attempting to update, please try again.')
    cli.print(`Successfully updated config entry for ingress service ${quoted(gateway)}\n`)

    const outcome = (await allow(api, gateway, service))
      ? 'Successfully set up intention'
      : 'Intention already exists'
    cli.print(`${outcome} for ${quoted(gateway)} -> ${quoted(service)}\n`)
  },
})

/** Consul also takes `NAMESPACE/NAME` and `PARTITION/NAMESPACE/NAME`. */
function plainName(given: string): string {
  const name = given.replace(/^(?:default\/){1,2}/, '')
  if (!name.includes('/')) return name
  throw new CliError(
    `Invalid name ${quoted(given)}: the mesh has no namespaces or partitions other than default`,
  )
}

/** Appends `after` if the list lacks `before`. */
function replaced<T>(all: readonly T[], before: T | undefined, after: T): T[] {
  return all.some((each) => each === before)
    ? all.map((each) => (each === before ? after : each))
    : [...all, after]
}

/** Returns false if an intention already allows calls. An intention with permissions is kept, because replacing it would open every path. */
async function allow(api: AgentApi, source: string, destination: string): Promise<boolean> {
  const query = { source, destination }
  const found = await api.find('GET /v1/connect/intentions/exact', { query })
  if (found && found.Action !== 'deny') return false
  const body = { SourceType: 'consul', Action: 'allow' } as const
  await api.send('PUT /v1/connect/intentions/exact', { query, body })
  return true
}
