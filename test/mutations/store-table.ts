import type { Mutation } from './table.ts'

/** Bugs in the storage of the log. */
export const storeMutations: readonly Mutation[] = [
  {
    rule: 'a log that is shorter than it was is refused',
    file: 'src/raft/store/level-log.ts',
    find: 'if (before.index === written) return newest',
    replace: 'if (before.index <= written) return newest',
    test: 'test/raft/store/level-log.test.ts',
  },
  {
    rule: 'a gap in the log is refused',
    file: 'src/raft/store/level-log.ts',
    find: 'entry.index !== before.index + 1 || ',
    replace: '',
    test: 'test/raft/store/level-log.test.ts',
  },
  {
    rule: 'the data directory of another server is refused',
    file: 'src/raft/store/disk-log.ts',
    find: 'this.#isOwn(stored.node) && ',
    replace: '',
    test: 'test/raft/store/level-log.test.ts',
  },
  {
    rule: 'writes to the files of the log are synced',
    file: 'src/raft/store/log-files.ts',
    find: 'constants.O_RDWR | durable',
    replace: 'constants.O_RDWR',
    test: 'test/raft/crash/crash.test.ts',
  },
  {
    rule: 'a write is damaged, not cut short, if another one follows',
    file: 'src/raft/store/log-record.ts',
    find: 'frame.number > number',
    replace: 'frame.number < number',
    test: 'test/raft/store/segmented-log.test.ts',
  },
  {
    rule: 'the rest of an incomplete write is removed',
    file: 'src/raft/store/segmented-log.ts',
    find: 'for (const rest of rests) await this.#files.clear(rest)',
    replace: '',
    test: 'test/raft/store/segmented-log.test.ts',
  },
  {
    rule: 'entries that were replaced are not read again',
    file: 'src/raft/store/log-outline.ts',
    find: 'this.#isCut = true',
    replace: '',
    test: 'test/raft/store/disk-log.test.ts',
  },
  {
    rule: 'a snapshot may end with the last entry of the log, but in another term',
    file: 'src/raft/store/log-outline.ts',
    find: ' && previous.term === this.term(previous.index)',
    replace: '',
    test: 'test/raft/store/disk-log.test.ts',
  },
  {
    rule: 'entries may be replaced whose file is the first one left',
    file: 'src/raft/store/log-outline.ts',
    find: 'if (this.#terms.length === 0) this.#terms.push({ index, term })',
    replace: '',
    test: 'test/raft/store/segmented-log.test.ts',
  },
  {
    rule: 'all that a restarted server finds in its log is synced',
    file: 'src/raft/store/segmented-log.ts',
    find: 'await this.#current.handle.datasync()',
    replace: '',
    test: 'test/raft/store/segmented-log.test.ts',
  },
  {
    rule: 'a damaged record is refused',
    file: 'src/raft/store/record.ts',
    find: 'reader.ok && sum === crc32(value.subarray(4))',
    replace: 'reader.ok',
    test: 'test/raft/store/record.test.ts',
  },
]
