/** There is no service mesh, so these methods find nothing. */
import { encodeValues, textOf } from '../../base/msgpack/value.ts'
import { done, freshnessOf, put, read, type Methods } from './method.ts'

/** Agents expect configuration entries as encoded values in a byte string. */
const entries = (...values: readonly unknown[]): Buffer => encodeValues(...values)

export const meshMethods: Methods = {

  // Agents require the structure, even if it is empty.
  'Internal.ServiceTopology': read('/v1/config/service-defaults', () => ({
    ServiceTopology: { MetricsProtocol: 'tcp', TransparentProxy: false },
  })),
}
