/** Everything that happens in the life of a cluster. */
import type { Run } from '../run.ts'
import { databaseOperations } from './database.ts'
import { datacenterOperations } from './datacenters.ts'
import { firewallOperations } from './firewall.ts'
import { hostOperations } from './hosts.ts'
import { machineOperations } from './machines.ts'
import { networkOperations } from './network.ts'
import type { Operation, Tell } from './operation.ts'
import { rebuildOperations } from './rebuild.ts'
import { recoveryOperations } from './recovery.ts'
import { releaseOperations } from './releases.ts'
import { replicaOperations } from './replicas.ts'
import { serverOperations } from './servers.ts'
import { serviceOperations } from './services.ts'
import { slowLinkOperations } from './slow-link.ts'
import { tokenOperations } from './tokens.ts'

export const operations = {
  ...hostOperations,
  ...machineOperations,
  ...networkOperations,
  ...serverOperations,
  ...rebuildOperations,
  ...recoveryOperations,
  ...tokenOperations,
  ...datacenterOperations,
  ...serviceOperations,
  ...replicaOperations,
  ...databaseOperations,
  ...releaseOperations,
  ...slowLinkOperations,
  ...firewallOperations,
}

export type OperationName = keyof typeof operations

/** The name of an operation, with what it has drawn. */
export type Parameters = {
  [Name in OperationName]: { readonly type: Name } & ReturnType<(typeof operations)[Name]['draw']>
}[OperationName]

export const perform = (run: Run, parameters: Parameters, tell: Tell): Promise<void> =>
  (operations[parameters.type] as Operation<object>).perform(run, parameters, tell)
