/** The flags of gateways, and their registration. */
import { isIP } from 'node:net'
import type { ServiceRegistration } from '../../../../../sdk/src/gen/api.ts'
import { formatAddress, isAnyAddress, parseAddress, type Address } from '../../../../base/address.ts'
import { isLoopback } from '../../../../net/dial/loopback.ts'
import { readWords } from '../../../../config/addresses.ts'
import type { Host } from '../../../../config/host.ts'
import { CliError } from '../../../cli-error.ts'
import type { AgentPort } from './bootstrap.ts'
import type { EnvoyFlags } from './flags.ts'

const defaultPort = 8443

/** The kind of service, such as `ingress-gateway`. Undefined without `-gateway`. */
export function gatewayKind(flags: EnvoyFlags): string | undefined {
  if (flags['expose-servers'])
    throw new CliError(
      '-expose-servers is not supported: servers cannot talk through mesh gateways; join them with retry_join_wan',
    )
  if (flags['mesh-gateway'] && flags.gateway)
    throw new CliError('-mesh-gateway is the old name of -gateway=mesh; give only -gateway')
  const name = flags['mesh-gateway'] ? 'mesh' : flags.gateway
  if (!name) return undefined
  if (['ingress', 'api', 'terminating', 'mesh'].includes(name)) return `${name}-gateway`
  throw new CliError(`-gateway=${name}: expected ingress, api, terminating or mesh`)
}

/** Reads `IP`, `HOST:PORT` or `:PORT`, also with a template. The host may be empty. */
export function gatewayAddress(flag: string, text: string | undefined, host: Host): Address {
  if (!text) return { host: '', port: defaultPort }
  const found = readWords(text, host, 'own')
  if ('problem' in found) throw new CliError(`${flag}: ${found.problem}`)
  const word = found.words.join(' ')
  const isPortOnly = /^:\d+$/.test(word)
  const address = parseAddress(isPortOnly ? `any${word}` : word, defaultPort)
  if (!address || found.words.length !== 1)
    throw new CliError(`${flag}=${word}: expected one address, such as 10.0.0.4:8443`)
  return isPortOnly ? { ...address, host: '' } : address
}

/** `{{ … }}:8443` is still a valid address if its template selects nothing. */
export function addressWarnings(flags: EnvoyFlags, host: Host): string[] {
  return (['address', 'wan-address'] as const).flatMap((flag) => {
    const found = readWords(flags[flag] ?? '', host, 'own')
    return 'words' in found
      ? found.emptyParts.map((part) => `-${flag}: ${part} selects no address on this host`)
      : []
  })
}

const json = ({ host, port }: Address) => ({ Address: host, Port: port })

/** Where Envoy listens for its administrator, and where it reaches the agent. */
export interface EnvoyPlaces {
  readonly admin: Address
  readonly agent: AgentPort['place']
}

/** The body for `/v1/agent/service/register`. */
export function gatewayRegistration(
  flags: EnvoyFlags,
  { kind, id, name }: Record<'kind' | 'id' | 'name', string>,
  places: EnvoyPlaces,
  host: Host,
): ServiceRegistration {
  const lan = gatewayAddress('-address', flags.address, host)
  const wan = gatewayAddress('-wan-address', flags['wan-address'], host)
  const config = bindConfig(flags['bind-address'] ?? [], { lan, wan }, host)
  // An API gateway's listeners may use any port, not necessarily the one in its address.
  const checked = kind === 'api-gateway' ? (readyPort(flags) ?? adminPort(places, lan, host)) : lan
  const Check = {
    Name: `${kind} listening`,
    TCP: formatAddress({ ...checked, host: checked.host || '127.0.0.1' }),
    Interval: '10s',
    DeregisterCriticalServiceAfter: flags['deregister-after-critical'] ?? '6h',
  }
  return {
    Kind: kind,
    ID: id,
    Name: name,
    ...json(lan),
    TaggedAddresses: { ...(lan.host && { lan: json(lan) }), ...(wan.host && { wan: json(wan) }) },
    ...(config && { Proxy: { Config: config } }),
    Check,
  }
}

function readyPort(flags: EnvoyFlags): Address | undefined {
  const { 'envoy-ready-bind-address': host, 'envoy-ready-bind-port': port } = flags
  if (!host || !port) return undefined
  return { host: host === '0.0.0.0' ? '' : isAnyAddress(host) ? '::1' : host, port }
}

/** Envoy always has this port, and a new one could collide with a listener. Throws if the agent cannot reach it. */
function adminPort({ admin, agent }: EnvoyPlaces, lan: Address, host: Host): Address {
  const isAgentHere = 'path' in agent || isAnyAddress(agent.host) || isOwn(agent.host, host)
  // Behind NAT, a host may not reach its own public address.
  const reached = isAnyAddress(admin.host) ? { ...admin, host: isAgentHere ? '' : lan.host } : admin
  if (admin.port > 0 && (isAgentHere || (reached.host !== '' && !isLoopback(reached.host)))) return reached
  throw new CliError(
    `The agent cannot check this gateway at its admin port ${formatAddress(admin)}; add -envoy-ready-bind-address and -envoy-ready-bind-port, with an address that the agent can reach`,
  )
}

const isOwn = (ip: string, host: Host): boolean =>
  isLoopback(ip) || host.addresses.some((own) => own.ip === ip)

function bindConfig(
  binds: readonly string[],
  { lan, wan }: Record<'lan' | 'wan', Address>,
  host: Host,
): Record<string, unknown> | undefined {
  if (binds.length > 0) {
    const addresses = binds.map((bind) => {
      const [, name, address] = /^([^=]+)=(.+)$/.exec(bind) ?? []
      if (name === undefined)
        throw new CliError(`-bind-address=${bind}: expected NAME=ADDRESS, such as lan=0.0.0.0:8443`)
      return [name, json(gatewayAddress('-bind-address', address, host))] as const
    })
    return {
      envoy_gateway_no_default_bind: true,
      envoy_gateway_bind_addresses: Object.fromEntries(addresses),
    }
  }
  const canBind = ({ host: ip }: Address): boolean => isIP(ip) !== 0 && !isAnyAddress(ip) && isOwn(ip, host)
  if (lan.host && !canBind(lan))
    throw new CliError(
      `-address=${lan.host} is not an address of this host; correct it, or set the listen address with -bind-address`,
    )
  return canBind(lan) && canBind(wan)
    ? { envoy_gateway_no_default_bind: true, envoy_gateway_bind_tagged_addresses: true }
    : undefined
}
