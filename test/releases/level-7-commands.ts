/** The fields of format level 7 for `record-log.ts`. The level has no new command. */
import type * as fc from 'fast-check'
import { failureOf } from '../../src/features/notifications/records.ts'
import type { Command } from '../../src/state/index.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import type { Planned } from './level-4-commands.ts'
import { anyLevel6Command } from './level-6-commands.ts'

function instance(id: string, status: 'passing' | 'critical', drainReason?: string): Command {
  const node = aNode({ name: 'departures', meta: { rack: 'a1' } })
  const service = aService({ id, name: id.replace(/-\d$/, ''), tags: [id], meta: { team: 'shop' } })
  const checks = [aCheck({ id, serviceId: id, type: 'ttl', status, output: status })]
  if (drainReason)
    checks.push(
      aCheck({ id: `_service_maintenance:${id}`, serviceId: id, status: 'critical', notes: drainReason }),
    )
  return { type: 'register', node, skipNodeUpdate: false, service, checks }
}

const stopWithSdk = (serviceId: string, status: 'passing' | 'critical'): readonly Command[] => [
  instance(serviceId, 'passing'),
  instance(serviceId, status),
  instance(serviceId, status, 'the service is shutting down'),
  { type: 'deregister', node: 'departures', serviceId, checkId: '' },
]

/** The SDK stops a failing instance, which is lost with its labels, and a healthy one beside a drained standby. */
export const departureStory: readonly Command[] = [
  ...stopWithSdk('cart-1', 'critical'),
  instance('ledger-1', 'passing', 'standby'),
  ...stopWithSdk('ledger-2', 'passing'),
]

export const anyLevel7Command: fc.Arbitrary<Planned> = anyLevel6Command.map((planned): Planned => (store) => {
  const command = typeof planned === 'function' ? planned(store) : planned
  if (command.type !== 'queue-notification') return command
  const { message } = command
  const changes = message.changes.map((change, at) => ({ ...change, outage: 9, previousOutage: at }))
  const outages = changes.map((change) => ({ watch: message.watch, ...failureOf(change) }))
  return { ...command, message: { ...message, changes }, outages }
})
