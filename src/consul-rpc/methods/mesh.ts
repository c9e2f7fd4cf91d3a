/** There is no service mesh, so these methods find nothing. */
import { read, type Methods } from './method.ts'

export const meshMethods: Methods = {
  // Agents require the structure, even if it is empty.
  'Internal.ServiceTopology': read('/v1/config/service-defaults', () => ({
    ServiceTopology: { MetricsProtocol: 'tcp', TransparentProxy: false },
  })),
}
