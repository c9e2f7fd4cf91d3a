import { failure } from '../../base/failure.ts'

/** There is no service mesh, so agents have no certificates for it. */
export function refuseConnect(): never {
  const reason = 'There is no service mesh, so it has no certificates'
  throw failure('api.failed', { reason })
}
