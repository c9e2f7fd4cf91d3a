/** How client agents find the node or service at an address. Consul's API has no endpoint for this. */
import type { ApiReply } from '../../ports/request.ts'
import type { Call } from '../call.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'

/** The entry in the DNS data of a server. */
export function readResident({ residentAt }: RegistryContext, { rest, rights }: Call): ApiReply {
  const resident = residentAt(rest)
  const isShown = resident && rights.allows(resident.kind, 'read', resident.name)
  return jsonReply(isShown ? resident : null)
}
