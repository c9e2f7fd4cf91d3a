import { errorReply } from './replies.ts'
import { aclDisabled } from './rights.ts'
import type { ClassifiedHandler } from '../ports/route.ts'

/** For client agents with ACLs disabled. They respond themselves, because servers may be older and not know the endpoints. */
export function withoutAcl(handler: ClassifiedHandler): ClassifiedHandler {
  return (request) =>
    request.route.needsAccessControl ? Promise.resolve(errorReply(aclDisabled())) : handler(request)
}
