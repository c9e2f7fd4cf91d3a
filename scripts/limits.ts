/** The limits that users plan around, for `docs/limits.md`. Settings have their own page. */
import { deregisterAfterMsMin, intervalMsMin } from '../src/agent/local/checks/held-check.ts'
import { retainedMax as eventsMax } from '../src/agent/membership/user-events.ts'
import { defaultWaitingMax } from '../src/api/reading/blocking-queries.ts'
import { serviceChecksMax } from '../src/api/v1/agent-services.ts'
import { ttlMsMax } from '../src/api/v1/session.ts'
import { operationsMax } from '../src/api/v1/txn.ts'
import { formatDurationMs } from '../src/base/duration.ts'
import { listenersMax as upstreamsMax } from '../src/consul-json/proxy-rules.ts'
import { addressesMax, srvMax, tcpBytesMax } from '../src/dns/answer/limits.ts'
import { metadataPairsMax, metadataValueLengthMax } from '../src/domain/metadata.ts'
import { namespacesMax } from '../src/domain/namespace.ts'
import { viewsMax as cachedTokensMax } from '../src/features/cache/client/cache.ts'
import { subjectsMax } from '../src/features/cache/protocol.ts'
import { rowsMax as cachedRowsMax } from '../src/features/cache/server/feed.ts'
import { checksMax as clusterChecksMax } from '../src/features/cluster-services/registration.ts'
import { edgesMax } from '../src/features/consumers/graph/graph.ts'
import { servicesMax as containerServicesMax } from '../src/features/docker/plan.ts'
import { invitationsMax } from '../src/features/enrolment/tables.ts'
import { changesMax as trafficChangesMax } from '../src/features/history/traffic/change-log.ts'
import { servicesMax as exportedServicesMax } from '../src/features/kubernetes/exporter.ts'
import { leavesMax } from '../src/features/mesh/ca/agent/leaves.ts'
import { entryBytesMax } from '../src/features/mesh/entries/validation/validate.ts'
import { entriesMax } from '../src/features/mesh/writes/apply.ts'
import { watchesMax } from '../src/features/notifications/settings.ts'
import { silencesMax } from '../src/features/notifications/silences/table.ts'
import { overridesMax } from '../src/features/overrides/table.ts'
import { peeringsMax } from '../src/features/peering/link/hub.ts'
import { messageBytesMax } from '../src/features/peering/protocol/channel.ts'
import { formatBytes } from '../src/formats/bytes.ts'
import { peersMax } from '../src/gossip/core/roster.ts'
import { ownBytesMax as eventBytesMax } from '../src/gossip/core/user-events.ts'
import { delayMsMax } from '../src/state/tables/lock-delays.ts'
import { table } from './markdown.ts'

type Limit = readonly [name: string, value: string, whenExceeded: string]

const count = (value: number): string => value.toLocaleString('en')

const ofRequests: readonly Limit[] = [
  ['Operations in a transaction', count(operationsMax), '413'],
  ['Blocking queries on a server', count(defaultWaitingMax), '429'],
  ['Session TTL', formatDurationMs(ttlMsMax), 'Refused'],
  ['Lock delay', formatDurationMs(delayMsMax), 'Reduced to the maximum'],
  ['An event, with its name and filters', formatBytes(eventBytesMax), 'Refused'],
  ['Events that an agent lists', count(eventsMax), 'The oldest is dropped'],
]

const ofServices: readonly Limit[] = [
  ['Checks of one service', count(serviceChecksMax), '400'],
  ['Pairs of metadata', count(metadataPairsMax), 'Refused'],
  ['Characters in a value of metadata', count(metadataValueLengthMax), 'Refused'],
  ['Shortest check interval', formatDurationMs(intervalMsMin), 'Raised to the minimum'],
  [
    'Shortest `DeregisterCriticalServiceAfter`',
    formatDurationMs(deregisterAfterMsMin),
    'Raised to the minimum',
  ],
  [
    'Instances that a DNS answer selects from',
    `${count(addressesMax)}, or ${count(srvMax)} for SRV`,
    'Others are left out until the service changes',
  ],
  ['A DNS answer over TCP', formatBytes(tcpBytesMax), 'Records are left out'],
  [
    "Entries in an agent's cache",
    count(subjectsMax),
    'Names that were used once are evicted, or reads go to a server',
  ],
  ["Tokens in an agent's cache", count(cachedTokensMax), 'Reads with further tokens go to a server'],
  ['Instances of a cached service', count(cachedRowsMax), 'Its reads go to a server'],
  ['Services of one container', count(containerServicesMax), 'Left out, with a warning'],
  ['Services exported to Kubernetes', count(exportedServicesMax), 'Left out, with `kubernetes-problems`'],
  ['Upstreams of one proxy', count(upstreamsMax), 'Refused'],
  ['Leaf certificates that an agent keeps', count(leavesMax), 'The least recently used is evicted'],
]

const ofCluster: readonly Limit[] = [
  ['Members of a gossip pool', count(peersMax), 'New members are ignored'],
  ['Namespaces besides `default`', count(namespacesMax), 'Refused'],
  ['Peerings', count(peeringsMax), 'Refused'],
  [
    'One service that is exported to a peer',
    formatBytes(messageBytesMax),
    'Healthy instances are sent first, with `peering-incomplete`',
  ],
  ['Invitations', count(invitationsMax), 'One that has ended is forgotten, or the new one is refused'],
  ['One config entry, such as all intentions for a service', formatBytes(entryBytesMax), 'Refused'],
  ['Watches that send alerts', count(watchesMax), 'The configuration is rejected'],
  ['Silences', count(silencesMax), '400'],
  ['Recorded traffic changes', count(trafficChangesMax), 'What changes most often loses its oldest entries'],
  ['Calls in the service graph', count(edgesMax), 'The graph says that it is incomplete'],
]

const withReserve: readonly Limit[] = [
  ['Overrides in a namespace', count(overridesMax), "A node's maintenance, and services with few overrides"],
  ['Checks of cluster services in a namespace', count(clusterChecksMax), 'Services with few checks'],
  ['Config entries', count(entriesMax), 'Intentions that deny'],
]

const head = ['Limit', 'Value', 'When exceeded']

/** The generated parts of `docs/limits.md`. */
export const limitTables: Readonly<Record<string, string>> = {
  'limits of requests': table(head, ofRequests),
  'limits of services': table(head, ofServices),
  'limits of the cluster': table(head, ofCluster),
  'limits with a reserve': table(['Records', 'Limit', 'Urgent writes'], withReserve),
}
