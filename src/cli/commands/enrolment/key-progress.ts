/** Tells how far a replacement of the cluster key has come, and what the operator does next. */
import type { ClusterKeyState, EnrolledHost } from '../../../../sdk/src/gen/api.ts'
import { listSome } from '../../../base/list-some.ts'

type Server = ClusterKeyState['Servers'][number]

const namesMax = 10

/** No lines if nothing is being replaced. */
export function keyProgress(key: ClusterKeyState, hosts: readonly EnrolledHost[]): string[] {
  // The cluster keeps the old fingerprint until the second pass has ended. Only then do the hosts follow.
  const { Fingerprint: inUse } = key
  const newest = key.Servers.flatMap(({ Keys }) => Keys).find((each) => each !== inUse) ?? inUse
  const behind = hosts.filter(({ ClusterKey }) => ClusterKey !== inUse).map(({ Name }) => Name)
  const lines = [
    ...nextStep(key, newest),
    ...key.Servers.filter(({ Error }) => Error).map((each) => `Cannot ask ${nameOf(each)}: ${each.Error}`),
  ]
  if (behind.length > 0) {
    lines.push(
      `Hosts that have not followed key ${inUse} yet: ${listSome(behind, namesMax)}.`,
      'Each follows by itself, within ten minutes or when it next starts.',
    )
  }
  if (key.ChangingGossipKey) lines.push('The gossip key is being replaced. This needs no action.')
  return lines
}

function nextStep({ Stage, Servers }: ClusterKeyState, newest: string): string[] {
  const heading = `Replacing the cluster key with ${newest}`
  const reloadOn = (change: string, isBehind: (server: Server) => boolean): string => {
    const names = Servers.filter((each) => each.Error || isBehind(each)).map(nameOf)
    if (names.length === 0) return 'All servers have reloaded. Wait a moment, and run this command again.'
    return `Next, ${change} in the key file, and run 'proconsul reload', on: ${listSome(names, namesMax)}.`
  }
  const deleteOld = reloadOn('delete the old line', ({ Keys }) => Keys.length > 1)
  switch (Stage) {
    case 'adding':
      return [
        `${heading}: pass 1 of 2 is under way.`,
        reloadOn('put the new key above the old one', ({ Keys }) => Keys[0] !== newest),
      ]
    case 'added':
      return [`${heading}: pass 1 of 2 is done.`, deleteOld]
    case 'removing':
      return [
        `${heading}: pass 2 of 2 is under way.`,
        deleteOld,
        "When it ends, operator.token and the hosts' tokens are replaced, and all invitations are revoked.",
      ]
    case 'settled':
      return []
  }
}

const nameOf = ({ Node, Datacenter }: Server): string => `${Node} (${Datacenter})`
