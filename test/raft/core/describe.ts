import {
  EntryType,
  type Configuration,
  type Entry,
  type Message,
  type Persist,
} from '../../../src/raft/core/types.ts'
import { decodeConfiguration } from '../../../src/raft/core/membership.ts'

/** Describes a message in one line that can be understood without the source. `5/2` is index 5, term 2. */
export function describeMessage(message: Message): string {
  switch (message.kind) {
    case 'append': {
      const { prevIndex, prevTerm, commit } = message
      const entries = message.entries.length === 0 ? 'nothing' : message.entries.map(describeEntry).join(', ')
      return `append ${entries} after ${prevIndex}/${prevTerm}, commit ${commit}`
    }
    case 'append-reply':
      return message.ok
        ? `stored up to ${message.matchIndex}`
        : `reject append after ${message.matchIndex}, logs agree up to ${message.hintIndex}`
    case 'heartbeat':
      return `${message.round === 0 ? '' : `heartbeat ${message.round}, `}commit ${message.commit}`
    case 'heartbeat-reply':
      return message.round === 0 ? 'newer term' : `answer heartbeat ${message.round}`
    case 'vote': {
      const { pre, transfer, lastIndex, lastTerm } = message
      const request = pre ? 'request pre-vote' : 'request vote'
      return `${request}, log ends at ${lastIndex}/${lastTerm}${transfer ? ', transfer' : ''}`
    }
    case 'vote-reply':
      return `${message.granted ? 'grant' : 'refuse'} ${message.pre ? 'pre-vote' : 'vote'}`
    case 'timeout-now':
      return 'campaign now'
    case 'take-over':
      return 'take over'
    case 'read-index':
      return 'request read index'
    case 'read-index-reply':
      return message.index === undefined ? 'no read index' : `read index ${message.index}`
  }
}

export function describeEntry({ index, term, type, data }: Entry): string {
  return `${index}/${term} ${describeData(type, data)}`
}

function describeData(type: EntryType, data: Buffer): string {
  if (type === EntryType.noop) return 'new term'
  if (type === EntryType.command) return data.toString()
  return describeMembers(decodeConfiguration(data) as Configuration)
}

export function describeMembers({ servers }: Configuration): string {
  return `{${servers.map(({ id, voter }) => (voter ? id : `(${id})`)).join(' ')}}`
}

export function describeWrite({ hard, truncateFrom, entries }: Persist): string {
  const vote = hard.votedFor === undefined ? '' : `, vote ${hard.votedFor}`
  const cut = truncateFrom === undefined ? '' : `, cut from ${truncateFrom}`
  const added = entries.length === 0 ? '' : `, add ${entries.map(describeEntry).join(', ')}`
  return `term ${hard.term}${vote}${cut}${added}`
}
