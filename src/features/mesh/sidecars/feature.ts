/** Proxies that are registered with this agent. */
import type { Feature } from '../../feature.ts'

export const sidecars: Feature = { name: 'mesh/sidecars' }
