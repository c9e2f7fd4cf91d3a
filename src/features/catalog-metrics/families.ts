/** The metrics of consul_exporter, with its names, labels and values. */
import type { Member, MemberStatus } from '../../ports/membership.ts'
import type { RaftView } from '../../ports/operator.ts'
import type { CheckRecord, NodeWithChecks } from '../../state/index.ts'
import type { Family, Sample } from './exposition.ts'

type Nodes = readonly NodeWithChecks[]
type Samples = Generator<Sample | undefined>

function family(name: string, labels: readonly string[], help: string, samples: Family['samples']): Family {
  return { name: `consul_${name}`, help, labels, samples }
}

export function serverFamilies({ leaderAddress, servers }: RaftView): readonly Family[] {
  const voters = servers.filter(({ voter }) => voter).length
  return [
    family('up', [], 'Always 1, because this server responded', () => [[1]]),
    family('raft_leader', [], '1 if this server knows a leader', () => [[Number(leaderAddress !== '')]]),
    family('raft_peers', [], 'Number of voters in the Raft group', () => [[voters]]),
  ]
}

const memberStatuses: readonly MemberStatus[] = ['none', 'alive', 'leaving', 'left', 'failed']

/** The most important families come first, because later ones are dropped first at the limit. */
export function catalogFamilies(nodes: Nodes, members: readonly Member[]): readonly Family[] {
  return [
    family('serf_lan_members', [], 'Number of nodes in the catalog', () => [[nodes.length]]),
    family('catalog_services', [], 'Number of services', () => serviceCount(nodes)),
    family(
      'catalog_service_node_healthy',
      ['node', 'service_id', 'service_name'],
      "1 if all of the instance's service and node checks are passing",
      () => instanceHealth(nodes),
    ),
    family('health_node_status', ['check', 'node', 'status'], '1 if the node check has this status', () =>
      ofChecks(nodes, (check) => (check.serviceId === '' ? byStatus(check, check.id, check.node) : [])),
    ),
    family('serf_lan_member_status', ['member'], 'Gossip status: 1 alive, 2 leaving, 3 left, 4 failed', () =>
      members.map(({ name, status }) => [memberStatuses.indexOf(status), name]),
    ),
    family(
      'health_service_status',
      ['check', 'node', 'service_id', 'service_name', 'status'],
      '1 if the service check has this status',
      () =>
        ofChecks(nodes, (check) =>
          check.serviceId === ''
            ? []
            : byStatus(check, check.id, check.node, check.serviceId, check.serviceName),
        ),
    ),
    family(
      'service_checks',
      ['check_id', 'check_name', 'node', 'service_id', 'service_name'],
      'Maps a service check to its name',
      () =>
        ofChecks(nodes, ({ id, name, node, serviceId, serviceName }) =>
          serviceId === '' ? [] : [[1, id, name, node, serviceId, serviceName]],
        ),
    ),
    family('service_tag', ['node', 'service_id', 'tag'], 'The instance has this tag', () => tags(nodes)),
  ]
}

function* serviceCount(nodes: Nodes): Samples {
  const names = new Set<string>()
  for (const { services } of nodes) {
    for (const { name } of services) names.add(name)
    yield
  }
  yield [names.size]
}

function* instanceHealth(nodes: Nodes): Samples {
  for (const { services, checks } of nodes) {
    const failing = new Set(
      checks.filter(({ status }) => status !== 'passing').map(({ serviceId }) => serviceId),
    )
    yield
    for (const { node, id, name } of services)
      yield [Number(!failing.has('') && !failing.has(id)), node, id, name]
  }
}

function* ofChecks(nodes: Nodes, samplesOf: (check: CheckRecord) => readonly Sample[]): Samples {
  for (const { checks } of nodes) {
    for (const check of checks) yield* samplesOf(check)
    yield
  }
}

/** The exporter has a series for `maintenance`, although such checks are critical. */
function byStatus({ status }: CheckRecord, ...labels: readonly string[]): readonly Sample[] {
  return ['critical', 'maintenance', 'passing', 'warning'].map((each) => [
    Number(each === status),
    ...labels,
    each,
  ])
}

function* tags(nodes: Nodes): Samples {
  for (const { services } of nodes) {
    for (const service of services)
      for (const tag of new Set(service.tags)) yield [1, service.node, service.id, tag]
    yield
  }
}
