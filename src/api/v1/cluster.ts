import type { RaftEvent } from '../../ports/operator.ts'
import { probeHeader, type ApiReply } from '../../ports/request.ts'
import type { Call } from '../call.ts'
import { refuseForeign } from '../reading/read-options.ts'
import { checkOptions, type RegistryContext, freshness } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'

export function readLeader(context: RegistryContext, call: Call): ApiReply {
  checkOptions(context, call)
  const reply = jsonReply(context.registry.raft().leaderAddress)
  if (!call.request.headers[probeHeader]) return reply
  return { ...reply, headers: { ...reply.headers, ...freshness(context.registry, 0) } }
}

export function readPeers(context: RegistryContext, call: Call): ApiReply {
  checkOptions(context, call)
  return jsonReply(context.registry.raft().servers.map(({ address }) => address))
}

export function readRaftConfiguration(context: RegistryContext, call: Call): ApiReply {
  checkOptions(context, call)
  const { servers, index } = context.registry.raft()
  return jsonReply({
    Servers: servers.map(({ id, node, address, leader, voter, lastIndex }) => ({
      ID: id,
      Node: node,
      Address: address,
      Leader: leader,
      ProtocolVersion: '3',
      Voter: voter,
      LastIndex: lastIndex,
    })),
    Index: index,
  })
}

/** Only in Proconsul: this server's own view, available without a leader. */
export function readTimeline({ registry }: RegistryContext, { request }: Call): ApiReply {
  refuseForeign(request, registry.datacenter)
  const nowMs = registry.nowMs()
  return jsonReply(
    registry.timeline().map(({ ageMs, event }) => ({
      At: new Date(nowMs - ageMs).toISOString(),
      AgeMs: Math.round(ageMs),
      ...eventJson(event),
    })),
  )
}

function eventJson(event: RaftEvent): object {
  switch (event.kind) {
    case 'leadership': {
      const { term, role, leader = '' } = event
      return { Kind: 'leadership', Term: term, Role: role, Leader: leader }
    }
    case 'vote':
      return { Kind: 'vote', Term: event.term, Candidate: event.candidate }
    case 'configuration': {
      const servers = event.servers.map(({ id, address, voter }) => ({
        ID: id,
        Address: address,
        Voter: voter,
      }))
      return { Kind: 'configuration', Servers: servers }
    }
    case 'snapshot':
      return { Kind: 'snapshot', Index: event.index, Bytes: event.bytes }
  }
}
