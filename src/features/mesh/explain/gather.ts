/** Asks an agent for the facts of an explanation. It only reads, and never asks for a leaf, which would sign one. */
import { realStatus } from '../../../base/rules/protected-status.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { serviceProxy } from '../../../records/proxy.ts'
import { heldLeaves, roots } from '../ca/records.ts'
import { gatewayServices } from '../catalog/gateway-service.ts'
import { chainPath, readChain, type Chain } from '../chain/chain.ts'
import { numberSetting, textSetting } from '../envoy/settings.ts'
import { defaultPolicyHeader, matchPath, readMatches } from '../intentions/intention.ts'
import type { StreamJson } from '../xds/handlers.ts'
import { healthOf } from '../watch/endpoints.ts'
import { branchesOf, type Target } from './branches.ts'
import { callersOf, upstreamsOf } from './caller.ts'
import {
  valueOf,
  type AgentFacts,
  type CallerFacts,
  type Fact,
  type Facts,
  type Instance,
  type Instances,
  type Question,
  type TargetFacts,
} from './facts.ts'
import { Reader as TimedReader, type ReaderParts } from './reader.ts'

/** The targets of one chain that are read, and how many at a time. */
const targetsMax = 256
const batchSize = 16

type Read = <T>(target: string, decode: (json: unknown, reply: ApiReply) => T) => Promise<Fact<T>>

interface Reader {
  readonly read: Read
  readonly instances: (path: string, query?: Readonly<Record<string, string>>) => Promise<Instances>
}

const escaped = (text: string): string => encodeURIComponent(text.toWellFormed())

export async function gather(parts: ReaderParts, question: Question, nowMs: number): Promise<Facts> {
  const reader = new TimedReader(parts)
  const read: Read = (target, decode) => reader.read({ target }, decode)
  const host = Promise.all([
    read('/v1/agent/self', agentOf),
    read('/v1/agent/services', (json) => json as Readonly<Record<string, LocalJson>>),
  ])
  const instances: Reader['instances'] = async (path, query = {}) => {
    const [agent, local] = await host
    const given = Object.entries(query).flatMap(([name, value]) => (value ? `${name}=${escaped(value)}` : []))
    return read(`${path}?${given.join('&')}`, (json) =>
      instancesOf(json, valueOf(agent)?.node, valueOf(local) ?? {}),
    )
  }
  const [[agent], way, authority, leaves, streams] = await Promise.all([
    host,
    readWay({ read, instances }, question),
    read('/v1/agent/connect/ca/roots', (json) => roots.fromJson(json)),
    read('/v1/agent/connect/ca/leaves', (json) => heldLeaves.fromJson(json)),
    read('/v1/agent/connect/xds', (json) => json as readonly StreamJson[]),
  ])
  reader.close()
  return { question, nowMs, agent, ...way, roots: authority, leaves, streams }
}

async function readWay(
  reader: Reader,
  question: Question,
): Promise<Pick<Facts, 'caller' | 'chain' | 'targets'>> {
  const caller = await readCaller(reader, question)
  const chain = await readChainOf(reader, caller, question)
  const all = branchesOf(valueOf(chain), question).flatMap((branch) => branch.targets)
  const wanted = [...new Map(all.map((target) => [target.id, target])).values()].slice(0, targetsMax)
  const targets = new Map<string, TargetFacts>()
  for (let at = 0; at < wanted.length; at += batchSize) {
    const batch = wanted.slice(at, at + batchSize)
    await Promise.all(batch.map(async (target) => targets.set(target.id, await readTarget(reader, target))))
  }
  return { caller, chain, targets }
}

async function readCaller({ read, instances }: Reader, { source }: Question): Promise<CallerFacts> {
  const name = escaped(source)
  const [inMesh, named] = await Promise.all([
    instances(`/v1/health/connect/${name}`),
    instances(`/v1/health/service/${name}`),
  ])
  if (!valueOf(named)?.some(({ kind }) => kind === 'ingress-gateway')) return { inMesh, named }
  return {
    inMesh,
    named,
    links: await read(`/v1/catalog/gateway-services/${name}`, (json) => gatewayServices.fromJson(json)),
  }
}

/** With the overrides of the caller's upstream, as its proxy reads it. */
async function readChainOf(
  { read }: Reader,
  caller: CallerFacts,
  question: Question,
): Promise<Fact<Chain> | undefined> {
  const { kind, instances } = callersOf(caller, question)
  if (kind === 'native') return undefined
  const [upstream] = instances.flatMap((each) => upstreamsOf(each, question.destination))
  const { config = {}, datacenter = '' } = upstream ?? {}
  const overrides = {
    datacenter,
    protocol: textSetting(config, 'protocol'),
    connectTimeoutMs: numberSetting(config, 'connect_timeout_ms') ?? 0,
  }
  return read(chainPath(question.destination, overrides), readChain)
}

async function readTarget({ read, instances }: Reader, target: Target): Promise<TargetFacts> {
  const { service, datacenter: dc } = target
  const { filter } = target.subset
  const [inMesh, itself] = [
    `/v1/health/connect/${escaped(service)}`,
    `/v1/health/service/${escaped(service)}`,
  ]
  const [selected, intentions] = await Promise.all([
    instances(inMesh, { dc, filter }),
    read(`${matchPath(service)}${dc && `&dc=${escaped(dc)}`}`, (json, { headers }) => ({
      list: readMatches(json, service),
      policy: (['allow', 'deny'] as const).find((policy) => policy === headers[defaultPolicyHeader]),
    })),
  ])
  const found = valueOf(selected)
  if (found?.some(({ kind }) => kind === 'terminating-gateway'))
    return { selected, intentions, plain: await instances(itself, { dc, filter }) }
  if (found?.length !== 0) return { selected, intentions }
  const unfiltered = filter ? await instances(inMesh, { dc }) : undefined
  return { selected, intentions, unfiltered, plain: await instances(itself, { dc }) }
}

interface SelfJson {
  readonly Config: { readonly NodeName: string; readonly Server: boolean }
  readonly DebugConfig: {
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
  return { node: Config.NodeName, isServer: Config.Server, policySetting }
}

interface LocalJson {
  readonly Datacenter: string
}

interface RowJson {
  readonly Node: { readonly Node: string; readonly Datacenter: string }
  readonly Service: {
    readonly ID: string
    readonly Kind?: string
    readonly Proxy?: unknown
    readonly Weights?: { readonly Passing: number; readonly Warning: number } | null
  }
  readonly Checks: readonly Readonly<Record<'CheckID' | 'Name' | 'Status' | 'Output', string>>[] | null
  readonly Protected?: boolean
}

/** Without the name of the agent's node, an instance counts as local only if no other has its ID. */
function instancesOf(
  json: unknown,
  node: string | undefined,
  local: Readonly<Record<string, LocalJson>>,
): Instance[] {
  const rows = (json as readonly RowJson[] | null) ?? []
  const byId = Map.groupBy(rows, ({ Service }) => Service.ID)
  return rows.map((row) => {
    const { Node, Service, Checks } = row
    const { weights, isProtected } = healthOf(row)
    const checks = (Checks ?? []).map(({ CheckID, Name, Status, Output }) => ({
      id: CheckID,
      name: Name,
      status: realStatus({ Status, Output }, isProtected),
      output: Output,
    }))
    const isThisNode = node === undefined ? byId.get(Service.ID)?.length === 1 : Node.Node === node
    return {
      node: Node.Node,
      id: Service.ID,
      kind: Service.Kind ?? '',
      proxy: serviceProxy.fromJson(Service.Proxy),
      checks,
      weights,
      isProtected,
      isLocal: isThisNode && local[Service.ID]?.Datacenter === Node.Datacenter,
    }
  })
}
