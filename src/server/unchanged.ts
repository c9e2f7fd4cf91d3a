/**
 * Registrations that change nothing need no log entry. Many applications repeat theirs every few seconds, and each entry costs a write to
 * the disks of all servers.
 */
import type { RaftServer } from '../raft/index.ts'
import type { Command, StateStore } from '../state/index.ts'

interface UnchangedParts {
  readonly raft: Pick<RaftServer, 'status' | 'readBarrier'>
  readonly state: Pick<StateStore, 'isRegistered'>
}

/**
 * The index of a state that contains the whole registration, confirmed by a majority. Undefined if the command must be written. That is
 * the case whenever other writes are in flight, even if their callers have given up, because this one is ordered after them.
 */
export function unchangedAt(
  { raft, state }: UnchangedParts,
  command: Command,
  holdMs: number,
): Promise<number | undefined> | undefined {
  if (command.type !== 'register' && command.type !== 'register-as-sent') return undefined
  const { role, applied, lastIndex, term } = raft.status()
  if (role !== 'leader' || applied !== lastIndex || !state.isRegistered(command)) return undefined
  const confirm = async (): Promise<number | undefined> => {
    await raft.readBarrier(holdMs)
    const now = raft.status()
    return now.role === 'leader' && now.term === term ? applied : undefined
  }
  return confirm()
}
