/** Resolves a listener name to a channel or a server, and watches it. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { PortRule } from '../../../domain/namespace.ts'
import { serviceProxy } from '../../../records/proxy.ts'
import { serviceNameProblem } from '../ca/records.ts'
import { lossProblem } from '../watch/datacenter-loss.ts'
import { denyAll, type HeldBack, type MeshWatch, type Registration } from '../watch/proxy-state.ts'
import type { Resource } from '../envoy/resource.ts'
import { serverListenerPrefix } from './bootstrap.ts'
import { channelResources, failingChannel } from './client.ts'
import { withAddresses, type Lookup } from './host-names.ts'
import { whyNotDefault, type BootstrapClaims } from './namespace-guard.ts'
import { ignoredSettings } from './routes.ts'
import { listeningAddress, serverListener } from './server-listener.ts'

export interface SubjectParts {
  readonly watch: Pick<MeshWatch, 'watchProxy' | 'watchUpstream'>
  readonly clock: Pick<Clock, 'after'>
  readonly lookup: Lookup
  readonly portRule: PortRule
  /** Called for each channel that `strict_namespaces` or its trial objects to. */
  readonly onRefusal: (name: string, rule: PortRule) => void
}

export interface Caller extends BootstrapClaims {
  readonly token: string | undefined
}

export interface Update {
  readonly resources: readonly Resource[]
  readonly problems: readonly string[]
  readonly heldBack?: readonly HeldBack[] | undefined
  /** Why the channel may not use the namespace `default`. */
  readonly namespaceRefusal?: string
}

interface Subject {
  /** Throws `WatchEnded` if the token is rejected. */
  follow(cancellation: Cancellation): AsyncIterable<Update>
  /** The resources that the application gets if its token is rejected. */
  readonly denied: readonly Resource[]
}

/** As in DNS, this suffix selects the plain instances, even for an application in the mesh. */
const plainSuffix = '.service.consul'

/** Returns an `Update` instead if the name can never be served. */
export function subjectOf(name: string, caller: Caller, parts: SubjectParts): Subject | Update {
  return name.startsWith(serverListenerPrefix) ? server(name, caller, parts) : channel(name, caller, parts)
}

function channel(name: string, caller: Caller, parts: SubjectParts): Subject | Update {
  const { token, service } = caller
  const isPlain = name.endsWith(plainSuffix)
  const isMutual = service !== undefined && !isPlain
  const target = isPlain ? name.slice(0, -plainSuffix.length) : name
  if (serviceNameProblem(target) !== undefined) {
    const problem = 'expected xds:///NAME with the name of one service'
    return { resources: failingChannel(name, problem), problems: [problem] }
  }
  const { portRule, onRefusal } = parts
  const refusal = whyNotDefault(caller, portRule)
  if (refusal) {
    const { reason, isTrial } = refusal
    if (portRule.kind !== 'open') onRefusal(name, { ...portRule, isTrial })
    if (!isTrial)
      return { resources: failingChannel(name, reason), problems: [reason], namespaceRefusal: reason }
  }
  return {
    denied: failingChannel(name, 'the token lacks service:read'),
    async *follow(cancellation) {
      const instances = isMutual ? 'connect' : 'service'
      const states = parts.watch.watchUpstream({ name: target, instances, token, cancellation })
      for await (const { upstream, unknown } of withAddresses(states, parts)) {
        const ignored = upstream.chain ? ignoredSettings(upstream.chain) : []
        const hidden = [...upstream.targets.values()].filter((each) => each.isHidden)
        const distant = [...upstream.targets.values()].filter((each) => each.gatewayMode)
        const lost = Object.values(upstream.chain?.targets ?? {}).filter(
          ({ id }) => upstream.targets.get(id)?.isLost,
        )
        const problems = [
          ...lost.map(({ datacenter }) => lossProblem(datacenter)),
          ...distant.map(({ id }) => `${id} is behind mesh gateways, which only a proxy can pass`),
          ...hidden.map(
            ({ id }) => `the token may read no instance of ${id}; it needs service:read and node:read`,
          ),
          ...ignored.map((setting) => `${setting} has no effect without a proxy`),
          ...unknown.map(
            (host) => `the host name ${JSON.stringify(host)} has no address, so its instances are left out`,
          ),
        ]
        yield { resources: channelResources(upstream, name, isMutual), problems, heldBack: upstream.heldBack }
      }
    },
  }
}

function server(name: string, { token, service }: Caller, { watch }: SubjectParts): Subject | Update {
  const refused = (problem: string): Update => ({ resources: [], problems: [problem] })
  const address = listeningAddress(name)
  if (!address) return refused('a server must listen on an IP address and a port')
  if (service === undefined)
    return refused('a server needs a bootstrap file from connect grpc-bootstrap -service')
  const problem = serviceNameProblem(service)
  if (problem !== undefined) return refused(problem)
  return {
    denied: [serverListener(name, address, { service, intentions: denyAll, trustDomain: '' })],
    async *follow(cancellation) {
      for await (const state of watch.watchProxy({ proxy: asSidecar(service), token, cancellation })) {
        const intentions = state.kind === 'connect-proxy' ? state.intentions : denyAll
        const listener = serverListener(name, address, {
          service,
          intentions,
          trustDomain: state.roots.trustDomain,
        })
        yield { resources: [listener], problems: state.problems }
      }
    },
  }
}

/** A server needs the same data and permissions as a sidecar without upstreams. */
const asSidecar = (service: string): Registration => ({
  kind: 'connect-proxy',
  id: service,
  name: service,
  datacenter: '',
  address: '',
  port: 0,
  taggedAddresses: {},
  proxy: serviceProxy.fromJson({ DestinationServiceName: service }),
})
