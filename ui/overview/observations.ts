/** What the overview reports as changes: one for each cause, not for each of its consequences. */
import type { ComponentChildren } from 'preact'
import type { Cause } from '../catalog/causes.ts'
import type { ClusterNode } from '../catalog/cluster-nodes.ts'
import { reasonOf } from '../incidents/wording.tsx'
import { nodeLink, serviceLink, viewLink } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import type { Server } from './verdict.ts'

/** The state of something, while it lasts. */
export interface Observation {
  readonly state: string
  readonly href: string
  readonly isGood: boolean
  /** What to report when it begins or changes. */
  readonly begins: () => ComponentChildren
  readonly ends: (() => ComponentChildren) | undefined
}

export function observationsOf(
  servers: readonly Server[],
  nodes: readonly ClusterNode[],
  causes: readonly Cause[],
): ReadonlyMap<string, Observation> {
  return new Map([
    ...(servers.length > 0 ? [leadership(servers)] : []),
    ...nodes.map(({ name }) => membership(name)),
    ...causes.map(failure),
  ])
}

function leadership(servers: readonly Server[]): [string, Observation] {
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

function membership(name: string): [string, Observation] {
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

function failure(cause: Cause): [string, Observation] {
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
