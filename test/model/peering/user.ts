/** Carries out the operations. The exporter is the namespace `prod`, and the importer calls it `east`. */
import { eventually } from '../../support/eventually.ts'
import type { Site } from '../registry/site.ts'
import { json, send } from '../run/http.ts'
import { createNamespace } from '../run/namespace.ts'
import {
  apply,
  firstWorld,
  isLinked,
  portOf,
  services,
  type ExternalHost,
  type Operation,
  type Place,
  type Service,
  type Side,
  type World,
} from '../spec/peering.ts'

export const limitedToken = '5c1e0d6a-0000-4000-8000-000000000002'
export const peerName = 'east'
export const externalNode = 'external'

/** By the side that has the peering. */
const peeringNames = { importer: peerName, exporter: 'west' }

const hostsInUse = [
  { side: 'importer', number: 1 },
  { side: 'exporter', number: 1 },
  { side: 'exporter', number: 2 },
] as const

export class User {
  readonly namespaces: Readonly<Record<Side, string>>
  readonly #site: Site
  readonly #dialer: Side
  #policyId = ''

  /** The seed decides whether `default` imports, and which side dials. */
  constructor(site: Site, seed: number) {
    this.#site = site
    this.namespaces = { exporter: 'prod', importer: seed % 2 === 0 ? 'default' : 'dev' }
    this.#dialer = seed % 4 < 2 ? 'importer' : 'exporter'
  }

  async setUp(): Promise<void> {
    const host = this.#site.address('s1')
    for (const name of Object.values(this.namespaces)) await createNamespace(host, name)
    // Without servers, a host accepts registrations only in a namespace that it already uses.
    for (const place of hostsInUse) await this.#atHost(place, 'service/register', { Name: 'other' })
    for (const Name of services)
      await this.#ask('importer', 'POST /v1/query', { Name, Service: { Service: Name } })
    if (!this.#site.options.hasAccessControl) return
    const body = this.#policy(firstWorld.permitted)
    this.#policyId = (await json<{ ID: string }>(host, 'PUT /v1/acl/policy', { body })).ID
    await json(host, 'PUT /v1/acl/token', {
      body: { SecretID: limitedToken, Policies: [{ ID: this.#policyId }] },
    })
  }

  /** Returns false if the cluster refuses it. */
  async perform(operation: Operation, before: World): Promise<boolean> {
    if (operation.type !== 'share' && operation.type !== 'list')
      return this.#insist(operation, before).then(() => true)
    const { status, text } = await send(this.#site.address('a'), `PUT /v1/peering/${peerName}`, {
      body: { [operation.type === 'share' ? 'SharedNames' : 'ListedNames']: operation.names },
      namespace: this.namespaces.importer,
    })
    if (status !== 200 && status !== 400) throw new Error(`sharing fails with ${status} ${text}`)
    return status === 200
  }

  async #insist(operation: Operation, before: World): Promise<unknown> {
    const site = this.#site
    switch (operation.type) {
      case 'register':
        return this.#atHost(operation, 'service/register', {
          ID: idOf(operation),
          Name: operation.service,
          Port: portOf(operation),
          Check: { TTL: '24h', Status: operation.status },
        })
      case 'report':
        return this.#atHost(operation, `check/update/service:${idOf(operation)}`, {
          Status: operation.status,
        })
      case 'deregister':
        return this.#atHost(operation, `service/deregister/${idOf(operation)}`)
      case 'add-host':
      case 'move-host':
      case 'host-dies':
      case 'host-returns':
        return this.#registerHost(apply(before, operation).externalHost as ExternalHost)
      case 'remove-host':
        return this.#ask('exporter', 'PUT /v1/catalog/deregister', { Node: externalNode })
      case 'export':
        return this.#ask('exporter', `PUT /v1/peering/${peeringNames.exporter}`, { Exports: operation.names })
      case 'permit':
        return json(site.address('a'), `PUT /v1/acl/policy/${this.#policyId}`, {
          body: this.#policy(operation.names),
        })
      case 'peer':
        return this.#peer()
      case 'delete-peering':
        await this.#ask(operation.side, `DELETE /v1/peering/${peeringNames[operation.side]}`)
        return isLinked(before) && this.#until(otherThan(operation.side), 'TERMINATED')
      case 'stop-servers':
        return Promise.all(site.servers.map((server) => server.kill()))
      case 'start-servers':
        await Promise.all(site.servers.map((server) => server.start()))
        return this.#recover(before)
      default: {
        const leader = await site.leader()
        await leader.kill()
        await leader.start()
        return this.#recover(before)
      }
    }
  }

  #registerHost({ service, isAlive, address }: ExternalHost): Promise<unknown> {
    const place = { side: 'exporter', service, number: 3 } as const
    return this.#ask('exporter', 'PUT /v1/catalog/register', {
      Node: externalNode,
      Address: address,
      Service: { ID: `${service}-3`, Service: service, Port: portOf(place) },
      Check: { CheckID: 'alive', Name: 'alive', Status: isAlive ? 'passing' : 'critical' },
    })
  }

  async #peer(): Promise<void> {
    const [dialer, acceptor] = [this.#dialer, otherThan(this.#dialer)]
    const token = await this.#ask<object>(acceptor, 'POST /v1/peering/token', {
      PeerName: peeringNames[acceptor],
    })
    await this.#ask(dialer, 'POST /v1/peering/establish', { PeerName: peeringNames[dialer], ...token })
    for (const side of [dialer, acceptor]) await this.#until(side, 'ACTIVE')
  }

  /** A deletion reaches the other side only over a link, so the next step waits for it. */
  async #recover(world: World): Promise<void> {
    await this.#site.ready()
    for (const side of isLinked(world) ? world.halves : []) await this.#until(side, 'ACTIVE')
  }

  #until(side: Side, state: string): Promise<unknown> {
    return eventually(`the peering of the ${side} is ${state}`, async () => {
      const { State } = await this.#ask<{ State: string }>(side, `GET /v1/peering/${peeringNames[side]}`)
      return State === state
    })
  }

  #ask<T>(side: Side, line: string, body?: object): Promise<T> {
    return json(this.#site.address('a'), line, { body, namespace: this.namespaces[side] })
  }

  /** The host `a` has all local instances, and an exported one with the same node and ID. */
  #atHost({ side, number }: Omit<Place, 'service'>, path: string, body?: object): Promise<unknown> {
    const host = this.#site.address(side === 'exporter' && number === 2 ? 'b' : 'a')
    return json(host, `PUT /v1/agent/${path}`, { body, namespace: this.namespaces[side] })
  }

  #policy(permitted: readonly Service[]): object {
    const read = { policy: 'read' }
    const inImporter = {
      node_prefix: { '': read },
      service: Object.fromEntries(permitted.map((name) => [name, read])),
    }
    const { importer, exporter } = this.namespaces
    const inExporter = { [exporter]: { node_prefix: { '': read }, service_prefix: { '': read } } }
    const rules =
      importer === 'default'
        ? { ...inImporter, namespace: inExporter }
        : { namespace: { ...inExporter, [importer]: inImporter } }
    return { Name: 'limited', Rules: JSON.stringify(rules) }
  }
}

const idOf = ({ service, number }: Place): string => `${service}-${number}`
const otherThan = (side: Side): Side => (side === 'exporter' ? 'importer' : 'exporter')
