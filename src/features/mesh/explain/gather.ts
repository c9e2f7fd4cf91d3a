/**
 * Queries an agent for the facts behind an explanation. It only reads, and never requests a leaf certificate, which would sign
 * one. It sends the same requests as proxies do, so a client agent responds from its cache.
 */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { membersOf } from '../../../records/decode.ts'
import { foldCase } from '../../../state/topics.ts'
import { boundGateway, boundPath } from '../api-gateway/bound.ts'
import { heldLeaves, roots } from '../ca/records.ts'
import { gatewayServices, type GatewayService } from '../catalog/gateway-service.ts'
import { chainPath, readChain, type Chain } from '../chain/chain.ts'
import { hasGatewayModes } from '../chain/gateway-modes.ts'
import { entryFromJson, type EntryKind, type EntryOf } from '../entries/entry.ts'
import { protocolOf } from '../envoy/settings.ts'
import { allowedPath, allowedServices } from '../intentions/allowed.ts'
import { defaultPolicyHeader, matchPath, readMatches } from '../intentions/intention.ts'
import { gatewaysPath, modesPath } from '../mesh-gateways/routes.ts'
import { isSilence, probePath } from '../watch/datacenter-loss.ts'
import type { Stream } from '../xds/status/running.ts'
import { plainTarget, type Target } from './branches.ts'
import { callersOf, chainPathsOf, upstreamsOf } from './caller.ts'
import {
  valueOf,
  type AgentFacts,
  type CallerFacts,
  type Fact,
  type Facts,
  type GatewayFacts,
  type Instance,
  type Instances,
  type MeshGatewayFacts,
  type Question,
  type TargetFacts,
} from './facts.ts'
import { lacksAlias } from './health.ts'
import { Reader, type ReaderParts, type ReadSpec } from './reader.ts'
import { instancesOf, localInstancesOf, rowContextIn, type LocalJson, type RowContext } from './rows.ts'
import { isTransparent } from './transparent.ts'

export interface GatherParts extends ReaderParts {
  /** When an agent runs the explanation, it provides these three facts itself. */
  readonly agent?: AgentFacts
  readonly reportOf?: RowContext['reportOf']
  readonly strayNodes?: Facts['strayNodes']
}

/** The maximum number of chains to read, and of targets to read concurrently. */
const chainsMax = 16
const targetsMax = 256
const gatewaysMax = 4
const datacentersMax = 16
const batchSize = 16

interface Source {
  readonly reader: Reader
  readonly rowContext: Promise<RowContext>
}

/** `dc` is empty for this datacenter. */
type Scope = { readonly dc?: string; readonly filter?: string }

const escaped = (text: string): string => encodeURIComponent(text.toWellFormed())

function stale(path: string, scope: Scope = {}): ReadSpec<never> {
  const given = Object.entries(scope).flatMap(([name, value]) => (value ? `${name}=${escaped(value)}` : []))
  const target = `${path}${path.includes('?') ? '&' : '?'}${['stale', ...given].join('&')}`
  return { target, from: scope.dc ? 'other-datacenter' : 'servers' }
}

export async function gather(parts: GatherParts, question: Question, nowMs: number): Promise<Facts> {
  const reader = new Reader(parts)
  try {
    const facts = await readAll(reader, parts, question)
    return {
      question,
      nowMs,
      strayNodes: parts.strayNodes ?? [],
      ...facts,
      unconfirmedMs: reader.unconfirmedMs,
    }
  } finally {
    reader.close()
  }
}

async function readAll(reader: Reader, parts: GatherParts, question: Question) {
  const own = <T>(target: string, decode: (json: unknown) => T): Promise<Fact<T>> =>
    reader.read({ target, from: 'agent' }, decode)
  const self = parts.agent
    ? Promise.resolve({ value: parts.agent, isPartial: false })
    : own(urlOf('GET /v1/agent/self'), agentOf)
  const rowContext = Promise.all([
    self,
    own(urlOf('GET /v1/agent/services'), (json) => json as LocalJson),
  ]).then(([agent, local]): RowContext => ({
    node: valueOf(agent)?.node,
    local: valueOf(local) ?? {},
    reportOf: parts.reportOf,
  }))
  const source = { reader, rowContext }
  const [agent, caller, authority, leaves, streams, mesh] = await Promise.all([
    self,
    readCaller(source, question),
    own(urlOf('GET /v1/agent/connect/ca/roots'), (json) => roots.fromJson(json)),
    own(urlOf('GET /v1/agent/connect/ca/leaves'), (json) => heldLeaves.fromJson(json)),
    own(urlOf('GET /v1/agent/connect/xds', { query: { all: true } }), (json) => json as readonly Stream[]),
    readEntry(reader, 'mesh', 'mesh'),
  ])
  const local = await withAllowed(reader, localInstancesOf(await rowContext), question)
  const paths = chainPathsOf({ question, caller, local, streams }).slice(0, chainsMax)
  const chains = new Map(
    await Promise.all(paths.map(async (path) => [path, await reader.read(stale(path), readChain)] as const)),
  )
  const modes = callersOf({ question, caller, local, streams })
    .flatMap((each) => upstreamsOf(each, question.destination))
    .map(({ meshGateway }) => meshGateway.mode)
  const [first] = Object.values((await rowContext).local)
  const datacenter = first?.Datacenter ?? valueOf(chains.get(chainPath(question.destination)))?.datacenter
  const [targets, meshGateways] = await Promise.all([
    readTargets(source, chains, question, datacenter),
    datacenter === undefined ? undefined : readMeshGateways(source, chains, datacenter, new Set(modes)),
  ])
  return { agent, caller, local, chains, targets, meshGateways, roots: authority, leaves, streams, mesh }
}

/** `modes` are the gateway modes of the callers' upstreams. */
async function readMeshGateways(
  { reader, rowContext }: Source,
  chains: Facts['chains'],
  datacenter: string,
  modes: ReadonlySet<string>,
): Promise<MeshGatewayFacts | undefined> {
  const concerned = [...chains.values()]
    .flatMap((chain): Chain[] => ('value' in chain ? [chain.value] : []))
    .filter((chain) =>
      ['', ...modes].some((gatewayMode) => hasGatewayModes(chain, { datacenter, gatewayMode })),
    )
  if (concerned.length === 0) return undefined
  const named = concerned.flatMap(({ targets }) => Object.values(targets).map((each) => each.datacenter))
  const readIn = async (name: string): Promise<readonly [string, Instances]> => {
    const dc = name === datacenter ? '' : name
    const from = rowContextIn(await rowContext, dc)
    return [name, await reader.read(stale(gatewaysPath, { dc }), (json) => instancesOf(json, from))]
  }
  const [areModesOn, instances] = await Promise.all([
    reader.read(stale(modesPath), (json) => membersOf(json)['Enabled'] === true),
    Promise.all([...new Set([datacenter, ...named])].slice(0, datacentersMax).map(readIn)),
  ])
  return { datacenter, areModesOn, instances: new Map(instances) }
}

function readEntry<Kind extends EntryKind>(
  reader: Reader,
  kind: Kind,
  name: string,
): Promise<Fact<EntryOf<Kind> | undefined>> {
  const url = urlOf('GET /v1/config/{kind}/{name}', { path: { kind, name: name.toWellFormed() } })
  const wanted = { ...stale(url), absent: { value: undefined } }
  return reader.read<EntryOf<Kind> | undefined>(wanted, (json) => entryFromJson(kind, json))
}

async function readInstances(
  { reader, rowContext }: Source,
  of: 'connect' | 'service',
  name: string,
  scope: Scope = {},
): Promise<Instances> {
  const from = rowContextIn(await rowContext, scope.dc)
  const url = urlOf(`GET /v1/health/${of}/{service}`, { path: { service: name.toWellFormed() } })
  return reader.read(stale(url, scope), (json) => instancesOf(json, from))
}

function readLinks(
  reader: Reader,
  gateway: string,
  scope: Scope = {},
): Promise<Fact<readonly GatewayService[]>> {
  const url = urlOf('GET /v1/catalog/gateway-services/{gateway}', {
    path: { gateway: gateway.toWellFormed() },
  })
  return reader.read(stale(url, scope), (json) => gatewayServices.fromJson(json))
}

async function readCaller(source: Source, question: Question): Promise<CallerFacts> {
  const name = question.source
  const [proxies, named] = await Promise.all([
    readInstances(source, 'connect', name),
    readInstances(source, 'service', name),
  ])
  const inMesh =
    'value' in proxies
      ? { ...proxies, value: await withAllowed(source.reader, proxies.value, question) }
      : proxies
  const known =
    valueOf(named) ?? localInstancesOf(await source.rowContext).filter(({ service }) => service === name)
  const bound = known.some(({ kind }) => kind === 'api-gateway')
    ? await source.reader.read(stale(boundPath(name)), (json) => boundGateway.fromJson(json))
    : undefined
  if (!known.some(({ kind }) => kind === 'ingress-gateway')) return { inMesh, named, bound }
  const [links, entry] = await Promise.all([
    readLinks(source.reader, name),
    readEntry(source.reader, 'ingress-gateway', name),
  ])
  return { inMesh, named, bound, links, entry }
}

/** Sidecars with equal settings share one request and its result. */
function withAllowed(reader: Reader, all: readonly Instance[], question: Question): Promise<Instance[]> {
  const answers = new Map<string, ReturnType<typeof readAllowed>>()
  const complete = async (instance: Instance): Promise<Instance> => {
    if (!isTransparent(instance) || foldCase(instance.service) !== foldCase(question.source)) return instance
    const key = `${instance.proxy.meshGateway.mode} ${instance.service}`
    const answer = answers.getOrInsertComputed(key, () => readAllowed(reader, instance, question.destination))
    return { ...instance, allowed: await answer }
  }
  return Promise.all(all.map(complete))
}

async function readAllowed(reader: Reader, { service, proxy }: Instance, destination: string) {
  const policy = await reader.read(
    stale(matchPath(service)),
    (_, { headers }) => headers[defaultPolicyHeader],
  )
  if ('problem' in policy) return policy
  const path = allowedPath(
    { ...proxy, destinationServiceName: service },
    policy.value === 'allow' ? 'allow' : 'deny',
  )
  return reader.read(stale(path), (json) =>
    allowedServices.fromJson(json).find(({ name }) => foldCase(name) === foldCase(destination)),
  )
}

/** Includes targets that the request does not reach, because one unreadable target holds back its whole chain. */
async function readTargets(
  source: Source,
  chains: Facts['chains'],
  { destination }: Question,
  datacenter: string | undefined,
): Promise<Facts['targets']> {
  const known = [...chains.values()].flatMap((chain): Chain[] => ('value' in chain ? [chain.value] : []))
  const all = [plainTarget(destination), ...known.flatMap((chain) => Object.values(chain.targets))]
  const wanted = [...new Map(all.map((target) => [target.id, target])).values()].slice(0, targetsMax)
  const targets = new Map<string, TargetFacts>()
  const read = async (target: Target): Promise<void> => {
    const dc = target.datacenter === datacenter ? '' : target.datacenter
    targets.set(target.id, await readTarget(source, target, dc))
  }
  for (let at = 0; at < wanted.length; at += batchSize)
    await Promise.all(wanted.slice(at, at + batchSize).map(read))
  return targets
}

async function readTarget(
  source: Source,
  { service, subset: { filter } }: Target,
  dc: string,
): Promise<TargetFacts> {
  const { reader } = source
  const [selected, intentions, authority, probe] = await Promise.all([
    readInstances(source, 'connect', service, { dc, filter }),
    reader.read(stale(matchPath(service), { dc }), (json, { headers }) => ({
      list: readMatches(json, service),
      policy: (['allow', 'deny'] as const).find((policy) => policy === headers[defaultPolicyHeader]),
    })),
    dc
      ? reader.read(stale(urlOf('GET /v1/connect/ca/roots'), { dc }), (json) => roots.fromJson(json))
      : undefined,
    dc ? reader.read({ target: probePath(dc), from: 'other-datacenter' }, String) : undefined,
  ])
  const found = valueOf(selected)
  const applications = found?.some(lacksAlias)
    ? await readInstances(source, 'service', service, { dc })
    : undefined
  const isSilent = probe !== undefined && 'problem' in probe && isSilence(probe.code)
  const common = { selected, applications, intentions, roots: authority, isSilent }
  const names = new Set(
    found?.flatMap(({ kind, service: name }) => (kind === 'terminating-gateway' ? name : [])),
  )
  if (names.size > 0) {
    const [plain, gateways] = await Promise.all([
      readInstances(source, 'service', service, { dc, filter }),
      readGateways(reader, [...names].slice(0, gatewaysMax), service, dc),
    ])
    return { ...common, plain, gateways }
  }
  if (found?.length !== 0) return common
  const [unfiltered, plain] = await Promise.all([
    filter ? readInstances(source, 'connect', service, { dc }) : undefined,
    readInstances(source, 'service', service, { dc }),
  ])
  return { ...common, unfiltered, plain }
}

async function readGateways(
  reader: Reader,
  names: readonly string[],
  service: string,
  dc: string,
): Promise<GatewayFacts> {
  const [links, own, global] = await Promise.all([
    Promise.all(names.map(async (name) => [name, await readLinks(reader, name, { dc })] as const)),
    readEntry(reader, 'service-defaults', service),
    readEntry(reader, 'proxy-defaults', 'global'),
  ])
  const [problem] = [own, global].filter((entry) => 'problem' in entry)
  const value = valueOf(own)?.protocol || protocolOf(valueOf(global)?.config ?? {})
  return { links: new Map(links), protocol: problem ?? { value, isPartial: false } }
}

interface SelfJson {
  readonly Config: { readonly NodeName: string; readonly Server: boolean }
  readonly DebugConfig: {
    readonly DNSDomain?: string
    readonly DefaultIntentionPolicy?: string
    readonly ACLsEnabled?: boolean
    readonly ACLResolverSettings?: { readonly ACLDefaultPolicy?: string }
  }
}

function agentOf(json: unknown): AgentFacts {
  const { Config, DebugConfig: settings } = json as SelfJson
  const isClosed = settings.ACLsEnabled && settings.ACLResolverSettings?.ACLDefaultPolicy === 'deny'
  const inherited = isClosed ? 'acl.default_policy' : undefined
  const policySetting = settings.DefaultIntentionPolicy ? 'default_intention_policy' : inherited
  const domain = (settings.DNSDomain ?? 'consul').replace(/\.$/, '')
  return { node: Config.NodeName, isServer: Config.Server, domain, policySetting }
}
