import type { Entry, LogIndex, Message, ServerId, SnapshotMeta, Term } from '../../src/raft/core/types.ts'
import type { LogStore } from '../../src/raft/ports.ts'
import type { RaftStatus } from '../../src/raft/driver/types.ts'
import type { Host } from './host.ts'

interface Known {
  readonly data: Buffer
  readonly termBefore: Term
}

/** The log on a disk, and how much of it is known to be committed. */
interface Log {
  /** The entry before the log, which is the end of a snapshot that replaced it. */
  before: { readonly index: LogIndex; readonly term: Term }
  entries: Entry[]
  commit: LogIndex
}

/** Checks messages and disks for the guarantees of the protocol (figure 3 of the paper). */
export class Witness {
  /** Terms for which a server campaigned. The first one comes with the bootstrap configuration. */
  readonly #terms = new Set<Term>([1])
  readonly #leaders = new Map<Term, ServerId>()
  readonly #logs = new Map<ServerId, Log>()
  /** By term and index. */
  readonly #known = new Map<number, Known>()
  /** The term of each committed entry, starting at index 1. */
  readonly #committed: Term[] = []
  readonly #refute: (what: string) => void
  newestTerm: Term = 0

  constructor(refute: (what: string) => void) {
    this.#refute = refute
  }

  /** A term starts when a server campaigns. Pre-votes only mention terms that may start. */
  sent({ id, server }: Host, message: Message): void {
    if (message.kind === 'append') this.#commits(id, message.commit)
    // A reply to a former leader may mention entries that were replaced since.
    const isOwed = message.kind === 'append-reply' && message.ok && server?.status().term === message.term
    if (isOwed) this.#vouches(id, message.matchIndex)
    if (this.#terms.has(message.term) || isMaybe(message)) return
    this.#terms.add(message.term)
    const { term, role } = server?.status() ?? {}
    const isBystander = term === message.term && (role === 'follower' || role === 'pre-candidate')
    if (isBystander) this.#refute(`${id} mentions term ${term}, for which no server campaigned`)
  }

  saw({ id, term, role }: RaftStatus): void {
    if (role === 'candidate') this.#terms.add(term)
    if (role === 'leader') this.#leads(id, term)
  }

  /** Election safety: one leader per term. Leader completeness: it has everything committed before. */
  #leads(id: ServerId, term: Term): void {
    const other = this.#leaders.get(term)
    if (other !== undefined && other !== id) this.#refute(`${other} and ${id} both lead term ${term}`)
    this.#leaders.set(term, id)
    if (term <= this.newestTerm) return
    this.newestTerm = term
    const last = this.#committed.length
    if (last > 0 && termAt(this.#logOf(id), last) !== this.#committed[last - 1]) {
      this.#refute(`${id} leads term ${term} without entry ${last}, which was committed before`)
    }
  }

  /** A server that confirms a snapshot must have it on disk, or a log that leads there. */
  installed({ id, disk }: Host, { index, term }: SnapshotMeta): void {
    const log = this.#logOf(id)
    const isInLog = index <= log.before.index || termAt(log, index) === term
    if (!isInLog && disk.snapshots.newestIndex < index)
      this.#refute(`${id} says that it has a snapshot of ${index}, which is not on its disk`)
  }

  /** An acknowledgement must match the content of the disk. */
  #vouches(host: ServerId, index: LogIndex): void {
    const { before, entries } = this.#logOf(host)
    const last = before.index + entries.length
    if (index > last) this.#refute(`${host} acknowledges entry ${index}, and its disk ends at ${last}`)
  }

  /** A write reached the disk. */
  stored(host: ServerId, write: Parameters<LogStore['persist']>[0]): void {
    const { term, votedFor } = write.hard
    const isKnown = votedFor === host || this.#terms.has(term)
    if (!isKnown) this.#refute(`${host} is in term ${term}, for which no server campaigned`)
    const { before, entries, commit } = this.#logOf(host)
    if (write.truncateFrom !== undefined) entries.length = write.truncateFrom - 1 - before.index
    if (before.index + entries.length < commit)
      this.#refute(`${host} removed entries before ${commit}, which was committed`)
    for (const entry of write.entries) {
      this.#compare(host, entry, (entries.at(-1) ?? before).term)
      entries.push(entry)
    }
    this.#commits(host, write.commit)
  }

  /** The log on this disk is rebuilt from the beginning, after damage. */
  forget(host: ServerId): void {
    this.#logs.delete(host)
  }

  /** A snapshot replaced the log on the disk. It contains only committed entries. */
  replaced(host: ServerId, index: LogIndex, term: Term): void {
    const log = this.#logOf(host)
    const committed = (this.#committed[index - 1] ??= term)
    if (committed !== term)
      this.#refute(`${host} has a snapshot of ${index} in term ${term}, not ${committed}`)
    if (index < log.commit) this.#refute(`${host} went back to ${index} from ${log.commit}`)
    this.#logs.set(host, { before: { index, term }, entries: [], commit: index })
  }

  /** Log matching: an index and a term identify one entry and the history before it. */
  #compare(host: ServerId, { index, term, data }: Entry, termBefore: Term): void {
    const key = term * 2 ** 32 + index
    const known = this.#known.get(key)
    if (!known) this.#known.set(key, { data, termBefore })
    else if (known.termBefore !== termBefore || !known.data.equals(data)) {
      this.#refute(`${host} stored another entry ${index} of term ${term} than others did`)
    }
  }

  /** A server considers entries up to an index committed. They must be the same on every server. */
  #commits(host: ServerId, upTo: LogIndex): void {
    const log = this.#logOf(host)
    const last = log.before.index + log.entries.length
    while (log.commit < Math.min(upTo, last)) {
      const { index, term } = log.entries[log.commit++ - log.before.index] as Entry
      const committed = (this.#committed[index - 1] ??= term)
      if (committed === term) continue
      this.#refute(`${host} commits entry ${index} of term ${term}, another server one of term ${committed}`)
    }
  }

  #logOf(host: ServerId): Log {
    const log = this.#logs.get(host) ?? { before: { index: 0, term: 0 }, entries: [], commit: 0 }
    this.#logs.set(host, log)
    return log
  }
}

/** Returns undefined beyond the log. The content of a snapshot is committed, and therefore correct. */
function termAt({ before, entries }: Log, index: LogIndex): Term | undefined {
  return index === before.index ? before.term : entries[index - before.index - 1]?.term
}

function isMaybe(message: Message): boolean {
  if (message.kind === 'vote') return message.pre
  return message.kind === 'vote-reply' && message.pre && message.granted
}
