/** The check that shows whether a node's agent is alive. */
import type { CheckData } from '../records.ts'

export const serfHealth = 'serfHealth'

export function healthCheck(alive: boolean): CheckData {
  return {
    id: serfHealth,
    name: 'Serf Health Status',
    status: alive ? 'passing' : 'critical',
    notes: '',
    output: alive ? 'Agent alive and reachable' : 'Agent not live or unreachable',
    serviceId: '',
    type: '',
    interval: '',
    timeout: '',
    definition: {},
  }
}
