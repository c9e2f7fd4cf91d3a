/** The xDS server for Envoy and gRPC. */
import type { Feature } from '../../feature.ts'

export const xds: Feature = { name: 'mesh/xds' }
