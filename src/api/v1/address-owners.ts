/** How client agents find the node or service at an address. Consul's API has no endpoint for this. */
import type { ApiReply } from '../../ports/request.ts'
import type { Call } from '../call.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'

/** The entry in the DNS data of a server. */
export function readAddressOwner({ addressOwnerAt }: RegistryContext, { rest, rights }: Call): ApiReply {
  const addressOwner = addressOwnerAt(rest)
  const isShown = addressOwner && rights.allows(addressOwner.kind, 'read', addressOwner.name)
  return jsonReply(isShown ? addressOwner : null)
}
