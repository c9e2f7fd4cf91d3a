/** Configuration entries: protocols, routing, intentions and gateways. */
import type { Feature } from '../../feature.ts'

export const configEntries: Feature = { name: 'mesh/entries', tables: () => import('./tables.ts') }
