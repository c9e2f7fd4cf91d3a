/** Endpoints for web UIs that display the registry. */
import type { ApiReply } from '../../ports/request.ts'
import type { Answer, NodeWithChecks, Query, StateReader } from '../../state/reader.ts'
import type { CheckRecord, ServiceInstance } from '../../state/records.ts'
import { foldCase } from '../../state/topics.ts'
import { ownerOf, type Call } from '../call.ts'
import { instanceFields, nodeInfoFields } from '../filter/fields.ts'
import { filterOf } from '../filter/filter.ts'
import { encodeJson, encodeCached, encodeRows, type Encoded } from '../../consul-json/encode.ts'
import { fairSemaphore, runSteps, type Steps } from '../../base/steps.ts'
import { checkJson } from '../../consul-json/check.ts'
import { instanceJson } from '../../consul-json/instance.ts'
import { nodeJson } from '../../consul-json/node.ts'
import { nodeServiceJson } from '../../consul-json/service.ts'
import { joined } from '../reading/narrowing.ts'
import { read, type RegistryContext } from '../reading/registry-context.ts'
import {
  visibleInstances,
  visibleOnNode,
  visibleOnNodes,
  visibleTags,
  type Visibility,
} from '../reading/visibility.ts'
import { nameOf } from './catalog.ts'

/** The maximum number of words in a search; further words are ignored. */
const wordsMax = 20

export type MeshSummary = Partial<typeof noMesh>

/** By case-folded name. */
type MeshSummaries = ReadonlyMap<string, MeshSummary>

const withoutMesh: Query<MeshSummaries> = { key: '', topics: [], run: () => ({ index: 1, value: new Map() }) }

const inTurn = fairSemaphore()

/** One row for each service, for pages that list them. `?health` adds the number of instances with each status, and a proxy's service. */
export function listServices(context: RegistryContext, call: Call, mesh = withoutMesh): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  const filter = filterOf(call.query, instanceFields)
  const words = wordsIn(call.query.first('search'))
  const withHealth = call.query.has('health')
  const form = words.length === 0 ? filter.form : `search ${JSON.stringify(words)} ${filter.form}`
  const tests: Test[] = []
  if (words.length > 0) tests.push((found) => hasWords(found, words))
  if (filter.form !== '') tests.push((found) => filter.keep(instanceJson(found, datacenter)))
  const all = state.nodesWithChecks()
  const summaries = (): Answer<Services> => {
    const index = Math.max(all.run().index, mesh.run().index)
    return { index, value: { services: state.services().run().value } }
  }
  const encode = async ({ services, isShown }: Services): Promise<Encoded> => {
    const asked = Array.from(services, ([name, tags]) => ({ name, tags, instances: state.instances(name) }))
    await runSteps(putTogether(asked))
    // All instances are read in one step, because they may change while they are counted. Their tags may have changed too.
    const latest = isShown ? services : state.services().run().value
    const listed = asked.map(({ name, tags, instances }) => {
      return { name, tags: latest.get(name) ?? tags, all: instances.run().value }
    })
    const steps = summariesOf(listed, {
      datacenter,
      withHealth,
      isSearch: words.length > 0,
      mesh: mesh.run().value,
      tests: isShown ? [isShown, ...tests] : tests,
      hiddenOf: withHealth && isShown ? (name) => hiddenPartOf(state, name, isShown) : () => undefined,
    })
    const count = listed.reduce((sum, { all: instances }) => sum + instances.length, 0)
    return encodeRows(await runSteps(steps, count), (text) => text)
  }
  return read(context, call, {
    query: {
      ...all,
      key: 'summaries',
      get topics() {
        return [...all.topics, ...mesh.topics]
      },
      run: summaries,
    },
    form: withHealth ? `health ${form}` : form,
    visible: visibleServices(state),
    // Searches, filters and partial permissions cannot share a cached response, so any number of them may be in progress.
    encode: (value) =>
      value.isShown || tests.length > 0 ? inTurn(ownerOf(call), () => encode(value)) : encode(value),
  })
}

type Test = (instance: ServiceInstance) => boolean

type HiddenPart = 'instances' | 'proxies' | undefined

/** The visible part of a service may pass while the service is down. */
export function hiddenPartOf(state: StateReader, name: string, isShown: Test): HiddenPart {
  if (!state.instances(name).run().value.every(isShown)) return 'instances'
  const isHiddenProxy: Test = (each) => each.service.kind === 'connect-proxy' && !isShown(each)
  return state.connectInstances(name).run().value.some(isHiddenProxy) ? 'proxies' : undefined
}

/**
 * Keyed by the instance lists that the state caches per service. The UI polls again after every change, when only a few services
 * have changed.
 */
const plainSummaries: Summaries = new WeakMap()
const healthSummaries: Summaries = new WeakMap()

type Summaries = WeakMap<readonly ServiceInstance[], { readonly name: string; readonly text: string }>

interface SummaryOptions {
  readonly datacenter: string
  readonly withHealth: boolean
  readonly isSearch: boolean
  readonly mesh: MeshSummaries
  readonly tests: readonly Test[]
  readonly hiddenOf: (name: string) => HiddenPart
}

/** The JSON of each service with instances that pass all tests. */
function* summariesOf(
  listed: readonly Listed[],
  { datacenter, withHealth, isSearch, mesh, tests, hiddenOf }: SummaryOptions,
): Steps<readonly string[]> {
  const summaries = withHealth ? healthSummaries : plainSummaries
  const texts: string[] = []
  for (const { name, tags, all } of listed) {
    const known = tests.length === 0 ? summaries.get(all) : undefined
    if (known?.name === name) {
      texts.push(withMesh(known.text, mesh.get(foldCase(name))))
      continue
    }
    const summary = new Summary()
    for (const found of all) {
      if (found.service.name === name && tests.every((test) => test(found))) summary.add(found)
      yield
    }
    if (summary.instances === 0) continue
    const text = JSON.stringify({
      ...summary.json({ name, tags, datacenter, withHealth, isSearch }),
      Hidden: hiddenOf(name),
    })
    texts.push(withMesh(text, mesh.get(foldCase(name))))
    if (tests.length === 0) summaries.set(all, { name, text })
  }
  return texts
}

/** Splits a search string into words, ignoring case. */
function wordsIn(search = ''): readonly string[] {
  return search.toLowerCase().split(/\s+/).filter(Boolean).slice(0, wordsMax)
}

/** Whether every word occurs in a name, ID, address, tag or metadata of the instance. */
function hasWords({ node, service }: ServiceInstance, words: readonly string[]): boolean {
  const meta = Object.entries(service.meta ?? {}).map((entry) => entry.join('='))
  const places = [service.name, service.id, node.name, node.address, ...service.tags, ...meta]
  const text = `${places.join(' ')} ${service.address || node.address}:${service.port}`.toLowerCase()
  return words.every((word) => text.includes(word))
}

interface Services {
  /** By name, with their tags. */
  readonly services: ReadonlyMap<string, readonly string[]>
  /** Undefined: all instances are shown. */
  readonly isShown?: (instance: ServiceInstance) => boolean
}

function visibleServices(state: StateReader): Visibility<Services> {
  const tags = visibleTags(state)
  return {
    isOpenTo: tags.isOpenTo,
    async partFor(all, authorizer) {
      const services = await tags.partFor(all.services, authorizer)
      if (services === all.services) return all
      return { services, isShown: (instance) => visibleInstances.isShown(instance, authorizer) }
    },
  }
}

/** The state caches the instances of each service until they change. */
function* putTogether(services: Iterable<InstancesQuery>): Generator<unknown> {
  for (const { instances } of services) {
    yield* instances.prepare?.() ?? []
    instances.run()
    yield
  }
}

interface InstancesQuery {
  readonly name: string
  readonly tags: readonly string[]
  readonly instances: Query<readonly ServiceInstance[]>
}

interface Listed {
  readonly name: string
  readonly tags: readonly string[]
  /** Ignores the case of the name. */
  readonly all: readonly ServiceInstance[]
}

interface Summarized {
  readonly name: string
  readonly tags: readonly string[]
  readonly datacenter: string
  readonly withHealth: boolean
  readonly isSearch: boolean
}

class Summary {
  instances = 0
  #protected = 0
  #firstId: string | undefined
  #kind: string | undefined
  /** Empty unless all instances are proxies of the same service. */
  #proxyFor: string | undefined
  readonly #checks = { passing: 0, warning: 0, critical: 0 }
  /** Instances by their worst check, those of their node included. */
  readonly #health = { passing: 0, warning: 0, critical: 0 }
  readonly #nodes = new Set<string>()
  readonly #sources = new Set<string>()
  /** Instances on the same node share its checks. */
  readonly #shared = new Set<CheckRecord>()

  add({ node, service, checks, protectedAs }: ServiceInstance): void {
    this.instances += 1
    if (protectedAs) this.#protected += 1
    this.#firstId ??= service.id
    this.#kind ??= service.kind
    const destination = service.proxy?.destinationServiceName ?? ''
    this.#proxyFor = (this.#proxyFor ?? destination) === destination ? destination : ''
    this.#nodes.add(node.name)
    const source = service.meta?.['external-source']
    if (source !== undefined) this.#sources.add(source)
    let worst: CheckRecord['status'] = 'passing'
    for (const check of checks) {
      if (worst !== 'critical' && check.status !== 'passing') worst = check.status
      if (check.serviceId === '' && this.#shared.size === this.#shared.add(check).size) continue
      this.#checks[check.status]++
    }
    this.#health[worst]++
  }

  json({ name, tags, datacenter, withHealth, isSearch }: Summarized): object {
    const { passing, warning, critical } = this.#checks
    return {
      Kind: this.#kind || undefined,
      Name: name,
      Datacenter: datacenter,
      Tags: tags,
      Nodes: [...this.#nodes],
      ExternalSources: this.#sources.size === 0 ? null : [...this.#sources].toSorted(),
      InstanceCount: this.instances,
      FirstID: isSearch ? this.#firstId : undefined,
      ChecksPassing: passing,
      ChecksWarning: warning,
      ChecksCritical: critical,
      InstanceHealth: withHealth ? this.#health : undefined,
      ProxyFor: (withHealth && this.#proxyFor) || undefined,
      InstancesProtected: this.#protected || undefined,
    }
  }
}

const noMesh = {
  GatewayConfig: {},
  TransparentProxy: false,
  ConnectNative: false,
  ConnectedWithProxy: false,
  ConnectedWithGateway: false,
}
const noMeshText = JSON.stringify(noMesh)

/** Adds to the text of a summary, because the mesh may change while the instances do not. */
function withMesh(text: string, mesh: MeshSummary | undefined): string {
  return `${text.slice(0, -1)},${(mesh ? JSON.stringify({ ...noMesh, ...mesh }) : noMeshText).slice(1)}`
}

/** Every node with its services and checks. */
export function listNodes(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  const filter = filterOf(call.query, nodeInfoFields)
  return read(context, call, {
    query: state.nodesWithChecks(),
    form: filter.form,
    visible: visibleOnNodes<NodeWithChecks>(),
    encode: (places) => encodeCached(places, (place) => placeJson(place, datacenter), filter),
  })
}

export function readNode(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  const name = nameOf(call, 'node name')
  const query = joined('with checks', [state.node(name), state.nodeChecks(name)], ([place, checks]) =>
    place ? { ...place, checks } : undefined,
  )
  const encode = (place: NodeWithChecks | undefined): Buffer | undefined =>
    place && encodeJson(placeJson(place, datacenter))
  return read(context, call, { query, form: '', visible: visibleOnNode<NodeWithChecks>(), encode })
}

function placeJson({ node, services, checks }: NodeWithChecks, datacenter: string): object {
  return {
    ...nodeJson(node, datacenter),
    Datacenter: undefined,
    CreateIndex: undefined,
    ModifyIndex: undefined,
    Services: services.map(nodeServiceJson),
    Checks: checks.map(checkJson),
  }
}
