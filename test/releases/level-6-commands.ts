/** The commands and fields of format level 6 for `record-log.ts`, about the names of the earlier levels. */
import * as fc from 'fast-check'
import { definitionOf, planExpiry } from '../../src/features/cluster-services/expired-instances.ts'
import { expiredTable, planForgetting } from '../../src/features/cluster-services/expired-table.ts'
import type { View } from '../../src/features/cluster-services/tables.ts'
import { failureOf, outageKey } from '../../src/features/notifications/records.ts'
import type { Command, StateStore } from '../../src/state/index.ts'
import * as mesh from '../features/mesh/catalog/world.ts'
import { anyAccessChange } from '../state/any-command.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import { nowMs, type Planned } from './level-4-commands.ts'
import { anyLevel5Command, crash, job, review } from './level-5-commands.ts'

/** The same command as a leader writes it at level 6. */
function atLevel6(planned: Planned, byAgent: 'set-tags' | 'keep-tags' | undefined): Planned {
  return (store): Command => {
    const command = typeof planned === 'function' ? planned(store) : planned
    if (command.type === 'register' && byAgent) return { ...command, byAgent }
    if (command.type !== 'queue-notification') return command
    const { message } = command
    const alerts = { page: 'critical new', resolves: ['critical old'] }
    const changes = message.changes.map((change) => ({ ...change, alert: alerts.page }))
    const outages = changes.map((change) => ({ watch: message.watch, ...failureOf(change) }))
    return { ...command, message: { ...message, changes, alerts }, outages }
  }
}

const node = aNode({ name: '10.0.0.8', address: '10.0.0.8', meta: { 'cluster-services': 'true' } })
const service = aService({ id: 'sleeper', name: 'sleeper', address: node.address, port: 80 })
const ttl = aCheck({ id: 'beat', serviceId: service.id, type: 'ttl', status: 'critical', output: 'expired' })
const registration = {
  type: 'change-cluster-services',
  holders: [{ id: service.id, node: '', name: '' }],
  deletedServices: [],
  deletedChecks: [],
  registration: { node, serviceId: service.id, service, checks: [{ data: ttl, terms: '{"ttlMs":30000}' }] },
} as const

const expiredIn = (store: StateStore) => store.table(expiredTable).rows().all()

function expire(store: StateStore): Command {
  const rows: View['rows'] = (table) => store.table(table).rows()
  return planExpiry({ rows, catalog: store.catalog }, ttl, nowMs)
}

function restore(store: StateStore): Command {
  const [row] = expiredIn(store)
  const maintenance = row && definitionOf(row).maintenance
  return {
    type: 'restore-cluster-service',
    change: registration,
    maintenance,
    modifyIndex: row?.modifyIndex ?? 1,
  }
}

/** The second entry is outdated, and must change nothing. */
function twice(plan: (store: StateStore) => Command): readonly Planned[] {
  let command: Command
  return [(store) => (command = plan(store)), () => command]
}

function maintain(name: string, serviceId: string): Command {
  const checks = [aCheck({ id: `_service_maintenance:${serviceId}`, serviceId, status: 'critical' })]
  return { type: 'register', node: aNode({ name }), skipNodeUpdate: true, service: undefined, checks }
}

/** An expired instance is restored with its maintenance, forgotten, and replaced. Its last row stays, for the snapshots. */
export const expiryStory: readonly Planned[] = [
  registration,
  maintain(node.name, service.id),
  ...twice(expire),
  ...twice(restore),
  expire,
  ...twice((store) => planForgetting(expiredIn(store))),
  registration,
  expire,
  registration,
  expire,
]

const hosts = ['n1', 'n2', 'n3']

/** Replicas crash out of step, so that one is always starting. Then an instance with a sidecar enters maintenance. */
export const outageStory: readonly Command[] = [
  ...hosts.map((host) => job(host, 'passing', 'up')),
  ...[...hosts, ...hosts].flatMap((host): Command[] => [
    { type: 'deregister-with-cause', node: host, serviceId: 'job', checkId: '', ending: crash },
    job(host, 'critical', ''),
    review,
  ]),
  mesh.register(mesh.plain('web'), 'n1'),
  mesh.register(mesh.sidecarOf('web'), 'n1'),
  maintain('n1', mesh.plain('web').id),
]

const anyIds = fc.subarray(['old', 'new', 'job', 'tagged'])
const anyTagged = fc
  .constantFrom('primary', 'standby')
  .map((tag) => mesh.register(aService({ id: 'tagged', name: 'db', tags: [tag], enableTagOverride: true })))

export const anyLevel6Command: fc.Arbitrary<Planned> = fc.oneof(
  {
    weight: 25,
    arbitrary: fc
      .tuple(
        fc.oneof({ weight: 15, arbitrary: anyLevel5Command }, anyTagged),
        fc.constantFrom('set-tags' as const, 'keep-tags' as const, undefined),
      )
      .map((all) => atLevel6(...all)),
  },
  fc.record({
    type: fc.constant('claim-entries' as const),
    node: fc.constantFrom(...hosts),
    serviceIds: anyIds,
    checkIds: anyIds,
  }),
  anyAccessChange.map((change) => ({ ...change, inSecondary: true as const })),
  fc.constantFrom('shop', 'job').map((serviceName): Command => ({
    type: 'edit-notifications',
    endOutages: [outageKey({ watch: 'on-call', node: '', serviceName })],
  })),
)
