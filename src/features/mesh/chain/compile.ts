/** Compiles the entries that concern one service into its discovery chain. Pure. */
import { foldCase } from '../../../state/topics.ts'
import type { Entries } from '../entries/entry.ts'
import { serviceRoute, type ServiceRouter } from '../entries/kinds/service-router.ts'
import type { ServiceSplitter } from '../entries/kinds/service-splitter.ts'
import { serviceSni } from '../names.ts'
import { isHttpLike, type Chain, type ChainNode, type ChainOverrides } from './chain.ts'
import type { ChainRoute, ChainSplit, ChainTarget } from './chain.ts'
import { customizationHash } from './customization.ts'
import { extensionsOf, protocolOf, protocolOrigin } from './resolve-defaults.ts'
import { headerCount, nestSplit } from './splits.ts'
import { ChainError, checkExternal, failoversOf, isEmptyResolver, resolve, targetId } from './targets.ts'
import { wholeService, type Destination, type Resolved } from './targets.ts'

export interface ChainRequest extends ChainOverrides {
  readonly service: string
  readonly datacenter: string
  readonly trustDomain: string
}

/** The limit on routes, splits, split headers, redirects and failover targets per chain. Nested splitters multiply their splits. */
export const stepsMax = 20_000
export const splitterDepthMax = 32

type OnSteps = (count: number) => void

const defaultConnectTimeoutMs = 5_000

/** Throws a `ChainError`. `onSteps` is called with the amount of work as compilation proceeds. */
export function compileChain(entries: Entries, request: ChainRequest, onSteps?: OnSteps): Chain {
  return new Compiler(entries, request, onSteps).compile()
}

const emptyNode = { routes: [], splits: [], resolver: undefined, loadBalancer: undefined }
const nodeKey = ({ type, name }: ChainNode): string => `${type}:${name}`

class Compiler {
  readonly #entries: Entries
  readonly #request: ChainRequest
  readonly #onSteps: OnSteps | undefined
  /** Only reachable nodes. Nested splitters are merged into the outer ones. */
  readonly #nodes = new Map<string, ChainNode>()
  readonly #targets = new Map<string, ChainTarget>()
  /** Keyed by case-folded name. */
  readonly #splitters = new Map<string, ChainNode>()
  /** The overrides that changed something. */
  #applied: ChainOverrides = {}
  /** The first service reached, whose protocol all others must have. */
  #first: { readonly service: string; readonly protocol: string } | undefined
  /** The first router or splitter. */
  #needsHttp: string | undefined
  #steps = 0

  constructor(entries: Entries, request: ChainRequest, onSteps: OnSteps | undefined) {
    this.#entries = entries
    this.#request = request
    this.#onSteps = onSteps
  }

  compile(): Chain {
    const { service, datacenter } = this.#request
    const router = this.#unlessTcp(this.#entries.get('service-router', service))
    const start = this.#keep(router ? this.#router(router) : this.#next(this.#local(service, ''), ''))
    const protocol = this.#protocol()
    const target = start.resolver?.default ? this.#targets.get(start.resolver.target) : undefined
    return {
      serviceName: service,
      namespace: 'default',
      partition: 'default',
      datacenter,
      customizationHash: customizationHash(this.#applied),
      default: target?.service === service,
      protocol,
      serviceMeta: this.#entries.get('service-defaults', service)?.meta ?? {},
      envoyExtensions: extensionsOf(this.#entries, service),
      startNode: nodeKey(start),
      nodes: Object.fromEntries(this.#nodes),
      targets: Object.fromEntries(this.#targets),
      autoVirtualIps: [],
      manualVirtualIps: [],
    }
  }

  #protocol(): string {
    const { service = '', protocol = 'tcp' } = this.#first ?? {}
    if (this.#needsHttp !== undefined && !isHttpLike(protocol)) {
      throw new ChainError(
        `discovery chain "${this.#request.service}" uses a protocol "${protocol}" that does not permit advanced ` +
          `routing or splitting behavior, as in ${this.#needsHttp}; set Protocol in service-defaults/${service} ` +
          `to http, http2 or grpc, or delete ${this.#needsHttp}`,
      )
    }
    return this.#override('protocol', protocol)
  }

  #override<Key extends 'protocol' | 'connectTimeoutMs' | 'meshGatewayMode'>(
    key: Key,
    usual: NonNullable<ChainOverrides[Key]>,
  ): NonNullable<ChainOverrides[Key]> {
    const wanted = this.#request[key]
    if (!wanted || wanted === usual) return usual
    this.#applied = { ...this.#applied, [key]: wanted }
    return wanted
  }

  /** A caller that speaks TCP skips routers and splitters. */
  #unlessTcp<Entry extends ServiceRouter | ServiceSplitter>(entry: Entry | undefined): Entry | undefined {
    const { protocol } = this.#request
    if (!entry) return undefined
    if (protocol && !isHttpLike(protocol)) {
      this.#applied = { ...this.#applied, protocol }
      return undefined
    }
    this.#needsHttp ??= `${entry.kind}/${entry.name}`
    return entry
  }

  #router(router: ServiceRouter): ChainNode {
    const { service } = this.#request
    this.#visit(service)
    const last = serviceRoute.fromJson({
      Match: { HTTP: { PathPrefix: '/' } },
      Destination: { Service: service, Namespace: 'default', Partition: 'default' },
    })
    const routes = [...router.routes, last].map((definition): ChainRoute => {
      const { destination } = definition
      const to = this.#local(destination?.service || service, destination?.serviceSubset ?? '')
      this.#step()
      return { definition, nextNode: nodeKey(this.#keep(this.#next(to, `service-router/${router.name}`))) }
    })
    return { ...emptyNode, type: 'router', name: `${service}.default.default`, routes }
  }

  /** `path` lists the splitters that lead here. */
  #next(to: Destination, origin: string, path: readonly string[] = []): ChainNode {
    const isOwn = foldCase(to.service) === path.at(-1)
    const splitter =
      to.serviceSubset || isOwn
        ? undefined
        : this.#unlessTcp(this.#entries.get('service-splitter', to.service))
    return splitter ? this.#splitter(splitter, path) : this.#resolver(to, origin)
  }

  #splitter(splitter: ServiceSplitter, outer: readonly string[]): ChainNode {
    const name = foldCase(splitter.name)
    const known = this.#splitters.get(name)
    if (known) return known
    const path = [...outer, name]
    checkNesting(path)
    const splits: ChainSplit[] = []
    const add = (split: ChainSplit): void => {
      this.#step(1 + headerCount(split))
      splits.push(split)
    }
    let loadBalancer: ChainNode['loadBalancer']
    for (const definition of splitter.splits) {
      const to = this.#local(definition.service || splitter.name, definition.serviceSubset)
      const next = this.#next(to, `service-splitter/${splitter.name}`, path)
      const split = { definition, weight: definition.weight, nextNode: nodeKey(next) }
      if (next.type === 'resolver' && /^(?:ring_hash|maglev)$/.test(next.loadBalancer?.policy ?? '')) {
        loadBalancer ??= next.loadBalancer
      }
      if (next.type === 'resolver') add(split)
      for (const inner of next.splits) add(nestSplit(split, inner))
    }
    const node: ChainNode = {
      ...emptyNode,
      type: 'splitter',
      name: `${splitter.name}.default.default`,
      splits,
      loadBalancer,
    }
    this.#splitters.set(name, node)
    return node
  }

  #resolver(to: Destination, origin: string): ChainNode {
    const resolved = this.#resolve(to, origin)
    const { id, connectTimeoutMs } = this.#target(resolved)
    const known = this.#nodes.get(`resolver:${id}`)
    if (known) return known
    const { resolver } = resolved
    const targets = failoversOf(resolved).map(
      (each) => this.#target(this.#resolve(each, `service-resolver/${resolver.name}`)).id,
    )
    return this.#keep({
      ...emptyNode,
      type: 'resolver',
      name: id,
      resolver: {
        connectTimeoutMs,
        default: isEmptyResolver(resolver),
        requestTimeoutMs: resolver.requestTimeoutMs,
        target: id,
        failover: targets.length > 0 ? { targets } : undefined,
      },
      loadBalancer: resolver.loadBalancer,
    })
  }

  #resolve(to: Destination, origin: string): Resolved {
    return resolve(to, {
      entries: this.#entries,
      origin,
      visit: (service, from) => this.#visit(service, from),
    })
  }

  #target(resolved: Resolved): ChainTarget {
    const { service, serviceSubset, datacenter, resolver } = resolved
    const id = targetId(resolved)
    const known = this.#targets.get(id)
    if (known?.service === service) return known
    if (known) {
      throw new ChainError(
        `the services "${known.service}" and "${service}" both have a target named "${id}"; rename a subset`,
      )
    }
    const own = this.#entries.get('service-defaults', service)
    const global = this.#entries.get('proxy-defaults', 'global')
    const externalSni = own?.externalSni ?? ''
    if (externalSni) checkExternal(resolved)
    const shared = externalSni ? [] : [own, global]
    const mode = shared.find((each) => each?.meshGateway.mode)?.meshGateway.mode ?? ''
    const name = serviceSni({ trustDomain: this.#request.trustDomain, datacenter, service }, serviceSubset)
    const target: ChainTarget = {
      connectTimeoutMs: this.#override(
        'connectTimeoutMs',
        resolver.connectTimeoutMs || defaultConnectTimeoutMs,
      ),
      id,
      service,
      serviceSubset,
      namespace: 'default',
      partition: 'default',
      datacenter,
      meshGateway: { mode: externalSni ? '' : this.#override('meshGatewayMode', mode) },
      subset: resolver.subsets[serviceSubset] ?? wholeService,
      transparentProxy: {
        outboundListenerPort: 0,
        dialedDirectly: shared.some((each) => each?.transparentProxy.dialedDirectly),
      },
      external: externalSni !== '',
      sni: externalSni || name,
      name,
    }
    this.#targets.set(id, target)
    return target
  }

  #visit(service: string, origin = ''): void {
    this.#step()
    const protocol = protocolOf(this.#entries, service)
    const first = (this.#first ??= { service, protocol })
    if (protocol === first.protocol) return
    const via = origin && `, and ${origin} leads to it`
    throw new ChainError(
      `discovery chain "${this.#request.service}" uses inconsistent protocols; service "${service}" has "${protocol}" ` +
        `which is not "${first.protocol}" of service "${first.service}" (${protocolOrigin(this.#entries, first.service)})${via}; ` +
        `give service-defaults/${service} and service-defaults/${first.service} the same Protocol in one write`,
    )
  }

  #step(count = 1): void {
    this.#onSteps?.(count)
    this.#steps += count
    if (this.#steps <= stepsMax) return
    throw new ChainError(
      `discovery chain "${this.#request.service}" has more than ${stepsMax} routes, splits, headers and ` +
        'targets; use fewer, or nest fewer entries of kind service-splitter, which multiply their splits',
    )
  }

  #keep(node: ChainNode): ChainNode {
    this.#nodes.set(nodeKey(node), node)
    return node
  }

  #local(service: string, serviceSubset: string): Destination {
    return { service, serviceSubset, datacenter: this.#request.datacenter }
  }
}

function checkNesting(path: readonly string[]): void {
  const describePath = (): string => path.map((name) => `service-splitter/${name}`).join(' -> ')
  if (new Set(path).size < path.length) {
    throw new ChainError(`detected circular reference: ${describePath()}; remove one of these splits`)
  }
  if (path.length > splitterDepthMax) {
    throw new ChainError(
      `more than ${splitterDepthMax} splitters follow each other: ${describePath()}; nest fewer`,
    )
  }
}
