/** The entry points of the importer. A row is the port of an instance, and its status and the external host's address where the answer has them. */
import { DnsClient } from '../../support/dns-client.ts'
import { readEvents } from '../../support/event-reader.ts'
import { following, type Read } from '../registry/readers/reader.ts'
import { dnsOptions, type Site } from '../registry/site.ts'
import { open, send, type Reply } from '../run/http.ts'
import {
  instancesOf,
  meansPeer,
  portOf,
  services,
  type Instance,
  type Naming,
  type Service,
  type World,
} from '../spec/peering.ts'
import { externalNode, limitedToken, peerName } from './user.ts'

export interface Reader {
  readonly name: string
  /** Undefined while it need not answer. */
  expected(world: World): readonly string[] | undefined
  start(end: AbortSignal): Read
}

/** What `?peer` gives while the datacenter has no peering. */
export const noPeering = 'no peering'

type Host = 's1' | 's2' | 'a'

interface Subject {
  readonly site: Site
  readonly namespace: string
  readonly service: Service
  readonly naming: Naming
}

interface HealthJson {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Service: { readonly ID: string; readonly Port: number }
  readonly Checks: readonly { readonly Status: string }[]
}

interface Endpoint {
  target(service: Service): string
  rowsOf(body: never, service: Service): string[]
  expected(instances: readonly Instance[]): string[]
}

const ports = (instances: readonly Instance[]): string[] => instances.map((each) => String(portOf(each)))
const isUsable = ({ status }: Instance): boolean => status !== 'critical'
const isPassing = ({ status }: Instance): boolean => status === 'passing'

const rowOf = (port: number, status: string, hostAddress: string | undefined): string =>
  `${port} ${status}${hostAddress ? ` at ${hostAddress}` : ''}`

function healthRow({ Node, Service, Checks }: HealthJson): string {
  const worst = ['critical', 'warning'].find((status) => Checks.some(({ Status }) => Status === status))
  return rowOf(Service.Port, worst ?? 'passing', Node.Node === externalNode ? Node.Address : undefined)
}

const health: Endpoint = {
  target: (service) => `health/service/${service}?`,
  rowsOf: (rows: HealthJson[]) => rows.map(healthRow),
  expected: (instances) => instances.map((each) => rowOf(portOf(each), each.status, each.hostAddress)),
}
const passing: Endpoint = {
  ...health,
  target: (service) => `health/service/${service}?passing&`,
  expected: (instances) => health.expected(instances.filter(isPassing)),
}
const catalog: Endpoint = {
  target: (service) => `catalog/service/${service}?`,
  rowsOf: (rows: { ServicePort: number }[]) => rows.map(({ ServicePort }) => String(ServicePort)),
  expected: ports,
}
const list: Endpoint = {
  target: () => 'catalog/services?',
  rowsOf: (names: object, service) => (service in names ? ['listed'] : []),
  expected: (instances) => (instances.length > 0 ? ['listed'] : []),
}
const localList: Endpoint = { ...list, target: () => 'catalog/services?local&' }

interface CheckJson {
  readonly ServiceID: string
  readonly ServiceName: string
  readonly Status: string
  readonly PeerName?: string
}

function checkRow({ ServiceID, Status, PeerName }: CheckJson, service: Service): string {
  const number = Number(ServiceID.at(-1)) as Instance['number']
  return rowOf(portOf({ side: PeerName ? 'exporter' : 'importer', service, number }), Status, undefined)
}

const allChecks: Endpoint = {
  target: () => 'health/state/any?',
  rowsOf: (rows: CheckJson[], service) =>
    rows.filter(({ ServiceName }) => ServiceName === service).map((row) => checkRow(row, service)),
  expected: (instances) => instances.map((each) => rowOf(portOf(each), each.status, undefined)),
}
const serviceChecks: Endpoint = { ...allChecks, target: (service) => `health/checks/${service}?` }
const node: Endpoint = {
  target: () => 'catalog/node/a?',
  rowsOf: (found: { Services: Record<string, { Service: string; Port: number }> } | null, service) =>
    Object.values(found?.Services ?? {}).flatMap((each) => (each.Service === service ? `${each.Port}` : [])),
  expected: (instances) => ports(instances.filter(({ side, number }) => side === 'importer' || number === 1)),
}

export function readersOf(site: Site, namespace: string): Reader[] {
  return services.flatMap((service) => {
    const named = (naming: Naming): Subject => ({ site, namespace, service, naming })
    const [peer, plain, lists, local] = [named('peer'), named('plain'), named('list'), named('local')]
    return [
      ...[peer, plain].flatMap((subject) => [
        httpReader(subject, health, 's1', 'consistent'),
        httpReader(subject, passing, 's2', 'stale'),
        httpReader(subject, health, 'a', 'stale'),
        httpReader(subject, passing, 'a', 'cached'),
        httpReader(subject, catalog, 'a', 'stale'),
        blockingReader(subject, health, 's2', ''),
        blockingReader(subject, passing, 'a', 'stale'),
        blockingReader(subject, catalog, 'a', 'cached'),
        dnsReader(subject, 's2'),
        dnsReader(subject, 'a'),
        ...(site.options.hasAccessControl
          ? [limitedReader(subject, 's1', ''), limitedReader(subject, 'a', 'stale')]
          : []),
      ]),
      ...[peer, local].map((subject) => httpReader(subject, node, 's1', '')),
      httpReader(peer, list, 'a', ''),
      httpReader(local, localList, 'a', ''),
      ...[list, allChecks, serviceChecks].flatMap((endpoint) => [
        blockingReader(lists, endpoint, 's2', ''),
        blockingReader(lists, endpoint, 'a', 'stale'),
      ]),
      streamReader(plain, 'a'),
      dnsReader(local, 's1'),
    ]
  })
}

function targetOf({ service, naming }: Subject, endpoint: Endpoint, mode: string): string {
  return `/v1/${endpoint.target(service)}${naming === 'peer' ? `peer=${peerName}&` : ''}${mode}`
}

function rowsIn({ status, text }: Reply, endpoint: Endpoint, service: Service): string[] {
  if (status === 400) return [noPeering]
  if (status !== 200) throw new Error(`${status} ${text}`)
  return endpoint.rowsOf(JSON.parse(text) as never, service)
}

function httpReader(subject: Subject, endpoint: Endpoint, host: Host, mode: string, token?: string): Reader {
  const { site, namespace, service, naming } = subject
  const target = targetOf(subject, endpoint, mode)
  const outlastsServers = host === 'a' && mode !== ''
  return {
    name: `${target.replace(/[?&]$/, '')} for ${service} at ${host}`,
    expected(world) {
      if (naming === 'peer' && world.halves.length === 0) return world.hasServers ? [noPeering] : undefined
      if (!world.hasServers && !outlastsServers) return undefined
      return endpoint.expected(instancesOf(world, service, naming))
    },
    start: () => async (signal) =>
      rowsIn(
        await send(site.address(host), `GET ${target}`, { signal, namespace, token }),
        endpoint,
        service,
      ),
  }
}

function limitedReader(subject: Subject, host: Host, mode: string): Reader {
  const { service, naming } = subject
  const reader = httpReader(subject, health, host, mode, limitedToken)
  return {
    ...reader,
    name: `${reader.name} with the limited token`,
    expected(world) {
      // Without servers, a host cannot tell whether this token may read an instance that it has not seen yet.
      if (!world.hasServers && !meansPeer(world, service, naming)) return undefined
      return reader.expected(world)?.filter((row) => row === noPeering || world.permitted.includes(service))
    },
  }
}

/** It waits longer than a run lasts, so a change that does not wake it stays missed. */
function blockingReader(subject: Subject, endpoint: Endpoint, host: Host, mode: string): Reader {
  const { site, namespace, service, naming } = subject
  const single = httpReader(subject, endpoint, host, mode)
  let index = 0
  const start = following(async (tell, signal) => {
    for (;;) {
      const line = `GET ${targetOf(subject, endpoint, mode)}&wait=10m&index=${index}`
      const reply = await send(site.address(host), line, { signal, namespace })
      tell(rowsIn(reply, endpoint, service))
      const next = Number(reply.headers['x-consul-index'] ?? 0)
      index = next < index ? 0 : next
      if (reply.status !== 200) return
    }
  })
  // It already has the empty list of a deleted peer. The end of another namespace's peering need not wake it.
  const mayKeepWaiting = ({ halves, lastDeleted }: World): boolean =>
    naming === 'peer' && halves.length === 0 && lastDeleted === 'exporter'
  return {
    name: `blocking ${single.name}`,
    expected: (world) => (mayKeepWaiting(world) ? undefined : single.expected(world)),
    start,
  }
}

function streamReader({ site, namespace, service, naming }: Subject, host: Host): Reader {
  const target = `/v1/watch/service/${service}`
  const known = new Map<string, string>()
  let [lastId, isReady] = ['', false]
  const start = following(async (tell, signal) => {
    const headers = lastId === '' ? {} : { 'last-event-id': lastId }
    const stream = await open(site.address(host), `GET ${target}`, { headers, signal, namespace })
    for await (const { name, data, id } of readEvents(stream, lastId)) {
      lastId = id
      const put = data as unknown as HealthJson
      const deleted = data as { Node: string; ServiceID: string }
      if (name === 'reset') known.clear()
      if (name === 'reset' || name === 'ready') isReady = name === 'ready'
      if (name === 'put') known.set(`${put.Node.Node}/${put.Service.ID}`, healthRow(put))
      if (name === 'delete') known.delete(`${deleted.Node}/${deleted.ServiceID}`)
      if (isReady) tell([...known.values()])
    }
  })
  return {
    name: `${target} at ${host}`,
    expected: (world) =>
      world.hasServers ? health.expected(instancesOf(world, service, naming)) : undefined,
    start,
  }
}

const [noError, noSuchName] = [0, 3]

function dnsReader({ site, namespace, service, naming }: Subject, host: Host): Reader {
  const inNamespace = namespace === 'default' ? '' : `.${namespace}.ns`
  const name = {
    plain: `${service}.service${inNamespace}.consul`,
    peer: `${service}.service${inNamespace}.${peerName}.peer.consul`,
    local: `${service}.query${inNamespace}.consul`,
  }[naming === 'list' ? 'plain' : naming]
  const client = new DnsClient(site.address(host))
  return {
    name: `DNS ${name} at ${host}`,
    expected(world) {
      const hasNothingToKeep = naming === 'peer' && world.halves.length === 0
      if (!world.hasServers && (host !== 'a' || hasNothingToKeep)) return undefined
      return ports(
        instancesOf(world, service, naming).filter(dnsOptions[host].only_passing ? isPassing : isUsable),
      )
    },
    start: () => async () => {
      const { code, answers } = await client.ask({ name, type: 'SRV', tcp: true })
      if (code !== noError && code !== noSuchName) throw new Error(`response code ${code}`)
      return answers.map(({ data }) => data.split(' ')[2] as string)
    },
  }
}
