import { coreConsulTypes } from '../../records/consul-types.ts'

/** Numbers of log commands in Consul, which its snapshots use as record types. Peerings are left out. */
export const types = { ...coreConsulTypes, peering: 35 } as const
