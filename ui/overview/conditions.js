/** What the overview reports as changes: one for each cause, not for each of its consequences. */
import { nodeLink, serviceLink, viewLink } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.js'
import { reasonOf } from './troubles.js'

/**
 * @import { Cause, Resident } from '../catalog/causes.js'
 * @import { Condition } from './chronicle.js'
 * @import { Server } from './verdict.js'
 */

/**
 * @param {readonly Server[]} servers
 * @param {readonly Resident[]} nodes
 * @param {readonly Cause[]} causes
 * @returns {ReadonlyMap<string, Condition>}
 */
export function conditionsOf(servers, nodes, causes) {
  return new Map([
    ...(servers.length > 0 ? [leadership(servers)] : []),
    ...nodes.map(({ name }) => membership(name)),
    ...causes.map(failure),
  ])
}

/** @param {readonly Server[]} servers @returns {[string, Condition]} */
function leadership(servers) {
  const leader = servers.find(({ leads }) => leads)
  return [
    'leader',
    {
      state: leader?.name ?? '',
      href: leader ? nodeLink(leader.name) : viewLink(),
      isGood: leader !== undefined,
      begins: () => (leader ? sentence('clusterIsLedBy', { name: leader.name }) : say('clusterHasNoLeader')),
      ends: undefined,
    },
  ]
}

/** @param {string} name @returns {[string, Condition]} */
function membership(name) {
  return [
    `member ${name}`,
    {
      state: '',
      href: nodeLink(name),
      isGood: true,
      begins: () => sentence('hasJoined', { name }),
      ends: () => sentence('hasLeft', { name }),
    },
  ]
}

/** @param {Cause} cause @returns {[string, Condition]} */
function failure(cause) {
  const { kind, name, isSilent, state, checks } = cause
  return [
    `${kind} ${name}`,
    {
      state: isSilent ? 'silent' : `${state} ${checks.map(({ CheckID }) => CheckID).join(' ')}`,
      href: kind === 'node' ? nodeLink(name) : serviceLink(name),
      isGood: false,
      begins: () => sentence('isNow', { name, state: reasonOf(cause) }),
      ends: () => sentence('recovered', { name }),
    },
  ]
}
