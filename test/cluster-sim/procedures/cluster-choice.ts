/**
 * Every known case of which cluster an agent belongs to. A change of those rules may add rows, and must keep the existing ones.
 * `ON_LAST_RELEASE=1` shows which rows the last release passes.
 */
import { isFull } from '../../support/full.ts'
import { joinAddresses, rarerJoinAddresses } from './join-addresses.ts'
import { rebuilds } from './rebuilds.ts'
import { rarerServerIdentity, serverIdentity } from './server-identity.ts'
import type { Procedure } from './site.ts'
import { twoClusters } from './two-clusters.ts'

export const clusterChoice: Readonly<Record<string, Procedure>> = {
  ...twoClusters,
  ...rebuilds,
  ...joinAddresses,
  ...serverIdentity,
  ...(isFull && { ...rarerJoinAddresses, ...rarerServerIdentity }),
}
