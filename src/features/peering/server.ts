/** The server part of peering, once for each namespace. See `ServerFeature`. */
import type { FeatureOnServer } from '../feature.ts'

export async function open(): Promise<FeatureOnServer> {
  return {}
}
