/** Carries out the operations of a run on the real cluster. */
import { buffer } from 'node:stream/consumers'
import { rulesIn } from '../../support/test-namespace.ts'
import {
  isLoss,
  type CatalogOperation,
  type Fault,
  type Operation,
  type StoreOperation,
} from '../spec/operations.ts'
import { owners, services, type Rights, type World } from '../spec/world.ts'
import { json, open, send, type Reply } from '../run/http.ts'
import { catalogRequests, ttlCheckId, type Request, type Setting } from './registrations.ts'

/** Where the proxy of the caller offers each service. */
export const upstreamPorts = { web: 9191, db: 9192 }

const faults = [
  'kill-leader',
  'stop-servers',
  'start-servers',
  'save',
  'restore',
  'restart-client',
  'kill-writer',
  'stop-kubernetes',
  'start-kubernetes',
]
const ofCatalog = [
  'register',
  'deregister',
  'remove-check',
  'report',
  'maintain',
  'report-node',
  'maintain-node',
]
export const isFault = (operation: Operation): operation is Fault => faults.includes(operation.type)
export const isOfCatalog = (operation: Operation): operation is CatalogOperation =>
  ofCatalog.includes(operation.type)

export class User {
  readonly #setting: Setting
  #requests = 0
  #policyId = ''
  #snapshot: Buffer | undefined

  constructor(setting: Setting) {
    this.#setting = setting
  }

  /** What a run needs besides its operations: prepared queries, the caller's sidecar, and the limited token. */
  async prepare({ rights }: World): Promise<void> {
    const { names } = this.#setting
    await this.createQueries()
    if (!names.namespace) await this.#registerCaller()
    if (!names.site.options.hasAccessControl) return
    this.#policyId = (
      await this.#must<{ ID: string }>({ line: 'PUT /v1/acl/policy', body: this.#policy(rights) })
    ).ID
    await this.#must(this.#storeRequest({ type: 'set-token', exists: true }))
  }

  async createQueries(): Promise<void> {
    const { names } = this.#setting
    for (const service of services) {
      const variants = { any: {}, blue: { Tags: ['blue'], OnlyPassing: true } }
      for (const [name, fields] of Object.entries(variants)) {
        const body = {
          Name: names.real(`${service}-${name}`),
          Service: { Service: names.real(service), ...fields },
        }
        await this.#must({ line: 'POST /v1/query', body })
      }
    }
  }

  async #registerCaller(): Promise<void> {
    const { names } = this.#setting
    const Upstreams = services.map((service) => ({
      DestinationName: names.real(service),
      LocalBindAddress: names.site.address('a'),
      LocalBindPort: upstreamPorts[service],
    }))
    const SidecarService = { Proxy: { Upstreams }, Checks: [{ Name: 'alias', AliasService: 'caller' }] }
    const body = { Name: 'caller', Address: names.site.address('a'), Port: 8080, Connect: { SidecarService } }
    await this.#must({ line: 'PUT /v1/agent/service/register', body, of: 'a' })
  }

  /** Removes what no operation can. */
  async tidy(): Promise<void> {
    const { names } = this.#setting
    for (const { ID } of await this.#must<{ ID: string }[]>({ line: 'GET /v1/query' }))
      await this.#must({ line: `DELETE /v1/query/${ID}` })
    if (this.#policyId) await this.#must({ line: `DELETE /v1/acl/policy/${this.#policyId}` })
    for (const agent of ['a', 'b'] as const)
      await this.#send({ line: 'PUT /v1/agent/check/deregister/disk', of: agent })
    for (const node of ['catalog', 'txn'] as const)
      await this.#must({ line: 'PUT /v1/catalog/deregister', body: { Node: names.node(node) } })
  }

  /** Resolves with the refusal, if the cluster refuses it. */
  async perform(operation: Operation, before: World, after: World): Promise<string | undefined> {
    if (isLoss(operation)) throw new Error(`only the topic namespaces has ${operation.type}`)
    if (isFault(operation)) return this.#inflict(operation, after).then(() => undefined)
    if (isOfCatalog(operation) && operation.node === 'k8s') {
      this.#setting.names.site.kubernetes?.perform(operation, this.#setting)
      return undefined
    }
    if (operation.type === 'register') await this.#setting.backends.add(operation)
    const requests = isOfCatalog(operation)
      ? catalogRequests(operation, before, this.#setting)
      : [this.#storeRequest(operation)]
    for (const request of requests) {
      const { status, text } = await this.#send(request)
      if (status !== 200 || text.trim() === 'false') return `${status} ${text.trim()}`
      if (operation.type === 'create-session')
        this.#setting.names.sessionIds.set(operation.session, (JSON.parse(text) as { ID: string }).ID)
    }
    return undefined
  }

  #storeRequest(operation: StoreOperation): Request {
    const { names } = this.#setting
    const session = 'session' in operation ? names.sessionIds.get(operation.session) : ''
    const key = 'key' in operation ? names.real(`/${operation.key}`) : ''
    switch (operation.type) {
      case 'override': {
        const { node, id } = operation
        const [Node, ServiceID] = [names.node(node), id && names.instanceId({ node, id })]
        if (!operation.parts)
          return {
            line: `DELETE /v1/catalog/override?node=${Node}${ServiceID ? `&service-id=${ServiceID}` : ''}`,
          }
        const { maintenance, weight, tag, threshold } = operation.parts
        const body = {
          Node,
          ServiceID,
          ...(maintenance && { Maintenance: 'drained' }),
          ...(weight !== undefined && { Weights: { Passing: weight } }),
          ...(tag !== undefined && { Tags: [tag] }),
          ...(threshold !== undefined && { Meta: { 'protect-threshold': String(threshold) } }),
        }
        return { line: 'PUT /v1/catalog/override', body }
      }
      case 'set-key': {
        const { how, value } = operation
        if (how === 'txn')
          return { line: 'PUT /v1/txn', body: [{ KV: { Verb: 'set', Key: key, Value: btoa(value) } }] }
        return { line: `PUT /v1/kv/${key}${how === 'if-absent' ? '?cas=0' : ''}`, body: value }
      }
      case 'delete-key':
        return { line: `DELETE /v1/${operation.purges ? 'kv-purge' : 'kv'}/${key}` }
      case 'acquire':
      case 'release':
        return { line: `PUT /v1/kv/${key}?${operation.type}=${session}`, body: operation.value }
      case 'create-session': {
        const { check, behavior: Behavior } = operation
        const Checks = check && ['serfHealth', ttlCheckId(names, check)]
        const body = { Name: names.real(operation.session), LockDelay: '0s', Behavior, Checks }
        return { line: 'PUT /v1/session/create', body, of: check?.node }
      }
      case 'destroy-session':
        return { line: `PUT /v1/session/destroy/${session}` }
      case 'set-policy':
        return { line: `PUT /v1/acl/policy/${this.#policyId}`, body: this.#policy(operation.rights) }
      case 'set-token':
        return operation.exists
          ? { line: 'PUT /v1/acl/token', body: { ...names.limitedToken, Policies: [{ ID: this.#policyId }] } }
          : { line: `DELETE /v1/acl/token/${names.limitedToken.AccessorID}` }
    }
  }

  #policy(rights: Rights): object {
    const { names } = this.#setting
    const readable = [
      'node_prefix ""',
      ...rights.services.map((service) => `service_prefix "${names.real(service)}"`),
      ...(rights.keys ? [`key_prefix "${names.prefix}"`] : []),
    ]
    return {
      Name: names.real(`reader${names.choice ?? ''}`),
      Rules: rulesIn(names.namespace, readable.map((rule) => `${rule} { policy = "read" }`).join('\n')),
    }
  }

  async #inflict(fault: Fault, after: World): Promise<unknown> {
    const { names, backends } = this.#setting
    const { site } = names
    switch (fault.type) {
      case 'kill-leader':
      case 'kill-writer': {
        const victim = await (fault.type === 'kill-leader' ? site.leader() : site.writer())
        await victim.kill()
        return victim.start()
      }
      case 'stop-kubernetes':
      case 'start-kubernetes':
        return site.kubernetes?.setAway(fault.type === 'stop-kubernetes')
      case 'stop-servers':
        return Promise.all(site.servers.map((server) => server.kill()))
      case 'start-servers':
        return Promise.all(site.servers.map((server) => server.start()))
      case 'restart-client':
        await site.agents[fault.node].kill(fault.signal)
        return site.agents[fault.node].start()
      case 'save':
        return (this.#snapshot = await buffer(await open(site.address('s1'), 'GET /v1/snapshot')))
      case 'restore':
        backends.follow(after)
        return this.#must({ line: 'PUT /v1/snapshot', body: this.#snapshot })
    }
  }

  /** Requests take turns over the agents that may get them. */
  #route({ of, line }: Request): { host: string; from?: string } {
    const { site } = this.#setting.names
    if (of === 'a' || of === 'b') return { host: site.address(of) }
    const avoided = line === 'PUT /v1/session/create' && this.#setting.fragile
    const agents = of ? site.servers : Object.values(site.agents).filter(({ name }) => name !== avoided)
    const host = agents[this.#requests++ % agents.length]?.host ?? ''
    return of && owners[of] === 'cluster' ? { host, from: site.address(of) } : { host }
  }

  #send(request: Request): Promise<Reply> {
    const { host, from } = this.#route(request)
    return send(host, request.line, { body: request.body, from, namespace: this.#choiceFor(request) })
  }

  #must<T>(request: Request): Promise<T> {
    return json<T>(this.#route(request).host, request.line, {
      body: request.body,
      namespace: this.#choiceFor(request),
    })
  }

  /** What affects all namespaces refuses a choice. */
  #choiceFor({ line }: Request): string | undefined {
    return /\/v1\/(acl|snapshot|agent\/maintenance)/.test(line) ? undefined : this.#setting.names.choice
  }
}
