/** Nodes, services, checks, keys and sessions of Consul, and the records of our state. */
import { nodeFields } from '../../records/node.ts'
import * as records from '../../records/record.ts'
import { service as declaredService, withDefaultPort, withSentProxy } from '../../records/service.ts'

export { autopilot } from '../../records/autopilot.ts'
export { check } from '../../records/check.ts'
export { coordinate } from '../../records/coordinate.ts'
export { key } from '../../records/key.ts'
export { session } from '../../records/session.ts'

/** A node as part of a registration. That also carries a service or a check, which are records of their own here. */
export const node = records.record(
  { ...nodeFields, meta: { ...nodeFields.meta, name: 'NodeMeta' }, ...records.stamps },
  { ignored: ['Datacenter', 'Service', 'Check'] },
)

/** A service with named ports has both `Port` and `Ports` in our snapshots for Consul, because releases before 1.22 only read `Port`. */
export const service: typeof declaredService = {
  ...declaredService,
  read: (value) => withWeights(withDefaultPort(declaredService.read(value))),
  write(record) {
    const { Ports, Proxy: proxy, Connect, ...others } = declaredService.write(withSentProxy(record))
    return {
      ...others,
      ...(record.ports && { Ports }),
      ...(proxy !== undefined && { Proxy: proxy }),
      ...(Connect !== undefined && { Connect }),
    }
  },
}

/** Consul has stored weights since 1.2.3, and never accepts 0 for a passing instance. */
function withWeights(saved: ReturnType<typeof declaredService.read>): typeof saved {
  return saved.weights.passing === 0 && saved.weights.warning === 0
    ? { ...saved, weights: { passing: 1, warning: 1 } }
    : saved
}
