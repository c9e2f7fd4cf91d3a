import { X509Certificate } from 'node:crypto'
import type { StateReader } from '../../state/index.ts'

/** When the cluster was formed, in seconds since 1970. Its first root certificate was created then. */
export function foundedAt(state: Pick<StateReader, 'metadata'>): number | undefined {
  const root = state.metadata('mesh-root')
  return root === undefined ? undefined : new X509Certificate(root).validFromDate.getTime() / 1_000
}
