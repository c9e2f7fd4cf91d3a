import { coreConsulTypes } from '../../records/consul-types.ts'

/** Numbers of log commands in Consul, which its snapshots use as record types. The last two are left out, unless a table has them. */
export const types = { ...coreConsulTypes, intention: 12, peering: 35 } as const
