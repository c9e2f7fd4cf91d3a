/** Lists the upstreams of a transparent proxy: every name with a virtual IP that its intentions allow. */
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Visibility } from '../../../api/reading/visibility.ts'
import { compareText } from '../../../base/order.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, ServiceNames, StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { derivedQuery } from '../catalog/derived-query.ts'
import { useDefaults } from '../catalog/queries.ts'
import { resolveDefaults, type Config } from '../chain/resolve-defaults.ts'
import type { Entries } from '../entries/entry.ts'
import type { ServiceIntentions } from '../entries/kinds/service-intentions.ts'
import type { TerminatingGateway } from '../entries/kinds/terminating-gateway.ts'
import { entriesOf, entriesThrough } from '../entries/table.ts'
import { addressOf, ownersOf, virtualIpKey, virtualIps, type VirtualIp } from '../virtual-ips.ts'
import { allowedService, type AllowedService } from './allowed.ts'
import { decidingIntention } from './decision.ts'
import { wildcard } from './intention.ts'
import { refusal } from './parameters.ts'
import { entriesNaming, intentionsOf } from './sources.ts'

interface Caller {
  readonly service: string
  readonly defaultAllow: boolean
  /** The mode of its proxy, with the defaults merged in. */
  readonly meshGatewayMode: string
}

const visible: Visibility<readonly AllowedService[]> = {
  isOpenTo: (authorizer) => authorizer.allowsAllBelow('service', 'read', ''),
  partFor: (all, authorizer) => filterInSteps(all, ({ name }) => authorizer.allows('service', 'read', name)),
}

export function listAllowed(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state } = context.registry
  const { rest: service, query } = call
  if (service === '') throw refusal('Missing service name')
  const defaultAllow = (query.first('default-policy') ?? context.defaultPolicy) === 'allow'
  return read(context, call, {
    query: allowedQuery(state, { service, defaultAllow, meshGatewayMode: query.first('mesh-gateway') ?? '' }),
    form: '',
    cacheable: true,
    visible,
    permission: () => ({ resource: 'intention', access: 'read', name: service }),
    encode: (rows) => encodeRows(rows, (row) => JSON.stringify(allowedService.toJson(row))),
  })
}

function allowedQuery(state: StateReader, caller: Caller): Query<readonly AllowedService[]> {
  return derivedQuery(`mesh upstreams ${JSON.stringify(caller)}`, (use) => {
    const entries = entriesThrough(state, (query) => use(query)())
    const guards = entriesNaming(entries, caller.service)
    const gateways = entries.list('terminating-gateway')
    const names = use(state.serviceNames())
    use(state.table(virtualIps).all())
    useDefaults(state, use)
    return () =>
      servicesAt(state, caller, allowedAddresses(state, caller, guards), spellingsOf(names(), gateways))
  })
}

/** An intention with permissions counts as allowing, because the receiver decides each request. */
function allowedAddresses(
  state: StateReader,
  caller: Caller,
  guards: readonly ServiceIntentions[],
): VirtualIp[] {
  const { service: source, defaultAllow } = caller
  const byDestination = Map.groupBy(
    intentionsOf(guards, ({ name }) => name === source || name === wildcard),
    ({ destinationName }) => foldCase(destinationName),
  )
  const mayCall = (destination: string): boolean => {
    const matching = [foldCase(destination), wildcard].flatMap((name) => byDestination.get(name) ?? [])
    const intention = decidingIntention({ source, destination }, matching)
    return intention ? intention.action !== 'deny' : defaultAllow
  }
  const rows = state.table(virtualIps).rows()
  const named = [...byDestination.keys()].toSorted(compareText)
  const mayCallUnnamed = mayCall(wildcard)
  const candidates = mayCallUnnamed ? rows.all() : named.flatMap((name) => rows.get(virtualIpKey(name)) ?? [])
  return candidates.filter(({ service }) => service.peer === '' && mayCall(service.name))
}

/**
 * An address is stored under the spelling that came first, which may be that of an intention. The caller, however,
 * checks the exact name in the receiver's certificate. That is the name in the service's proxies, or else in a
 * gateway's link, or else in the instances that a gateway serves through `*`.
 */
function spellingsOf(
  { plain, inMesh }: ServiceNames,
  gateways: readonly TerminatingGateway[],
): ReadonlyMap<string, string> {
  const linked = gateways.flatMap(({ services }) => services.map(({ name }) => name))
  return new Map([...plain, ...linked, ...inMesh].map((name) => [foldCase(name), name]))
}

function servicesAt(
  state: StateReader,
  caller: Caller,
  addresses: readonly VirtualIp[],
  spellings: ReadonlyMap<string, string>,
): AllowedService[] {
  const nameOf = ({ service }: VirtualIp): string => spellings.get(foldCase(service.name)) ?? service.name
  const configs = configsOf(entriesOf(state), caller, addresses.map(nameOf))
  const rows = state.table(virtualIps).rows()
  return addresses.map((each) => ({
    name: nameOf(each),
    address: ownersOf(rows, each.offset).length === 1 ? addressOf(each) : '',
    config: configs.get(nameOf(each)) ?? {},
  }))
}

/** A gateway mode beats `UpstreamConfig.Defaults` only if the registration sets it, and not if the proxy has inherited it. */
function configsOf(entries: Entries, caller: Caller, upstreams: readonly string[]): Map<string, Config> {
  const { service } = caller
  const inherited = resolveDefaults(entries, { service, upstreams: [] }).meshGateway.mode
  const meshGatewayMode = caller.meshGatewayMode === inherited ? '' : caller.meshGatewayMode
  const { upstreamConfigs } = resolveDefaults(entries, { service, upstreams, meshGatewayMode })
  return new Map(upstreamConfigs.map(({ upstream, config }) => [upstream, config]))
}
