/** The server part of peering, once for each namespace. See `ServerFeature`. */
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { peerReadHandlers } from './reads/handlers.ts'

export async function open({ namespaces }: ServerPorts): Promise<FeatureOnServer> {
  return { handlers: peerReadHandlers(namespaces) }
}
