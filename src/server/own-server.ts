/** Exposes a server to the rest of its agent, which knows nothing about Raft. */
import { stopAll } from '../base/stop.ts'
import type { OwnServer, ServerStatus } from '../ports/own-server.ts'
import type { RaftServer } from '../raft/index.ts'
import type { StateReader } from '../state/index.ts'
import type { RaftGroup } from './group.ts'
import type { StateQuota } from './quota/state-quota.ts'
import { removedFrom, resign } from './raft-group/departure.ts'
import { prepareLeave } from './raft-group/leave.ts'
import { prepareStop, type StopParts } from './raft-group/orderly-stop.ts'

interface Parts extends StopParts {
  readonly state: StateReader
  readonly quota: Pick<StateQuota, 'report'>
  readonly agreement: Pick<RaftGroup['agreement'], 'changes' | 'yields'>
  readonly ask: RaftGroup['ask']
}

const withoutLeader: Partial<ServerStatus> = { role: 'Follower', hasLeader: false, leaderAddress: undefined }

export function ownServer(parts: Parts): OwnServer {
  const { raft, state, quota, servers, agreement, clock, log } = parts
  return {
    clusterId: () => state.metadata('cluster-id'),
    hasState: () => raft.hasState(),
    status: () => ({ ...statusOf(raft, state), ...(agreement.yields && withoutLeader) }),
    onNewLeader(listener) {
      let known: string | undefined
      raft.onStatus(({ leader }) => {
        if (leader !== known && leader !== undefined) listener()
        known = leader
      })
    },
    onChange: (listener) => stopAll([raft.onStatus(listener), agreement.changes.add(listener)]),
    quota: () => quota.report(),
    prepareLeave: (pool, force) => prepareLeave(parts, pool, force),
    prepareStop: (pool, leaves) => prepareStop(parts, pool, leaves),
    resign: () => resign(raft, servers, log),
    removed: (limitMs) => removedFrom(raft, clock, limitMs),
  }
}

function statusOf(raft: RaftServer, { formatLevel }: StateReader): ServerStatus {
  const { id, role, leader, leaderAddress, sinceLeaderMs, configuration, ...progress } = raft.status()
  const { term, applied, commit, lastIndex, lastTerm } = progress
  return {
    role: role === 'leader' ? 'Leader' : role === 'follower' ? 'Follower' : 'Candidate',
    hasLeader: leader !== undefined,
    leaderAddress,
    sinceLeaderMs,
    peers: configuration.servers.filter((server) => server.voter && server.id !== id).length,
    servers: configuration.servers,
    term,
    applied,
    commit,
    lastIndex,
    lastTerm,
    formatLevel,
  }
}
