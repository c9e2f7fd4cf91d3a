import type { Mutation } from './table.ts'

const [core, comparison, log] = ['core', 'comparison', 'log'].map((name) => `src/raft/core/${name}.ts`) as [
  string,
  string,
  string,
]
const [election, leadership] = ['src/raft/core/election.ts', 'src/raft/core/leadership.ts']
const freshness = 'src/raft/core/freshness.ts'
const setAside = 'src/raft/driver/set-aside.ts'

type Row = readonly [rule: string, file: string, find: string, replace: string]

const testedBy = (test: string, topic: string, rows: readonly Row[]): readonly Mutation[] =>
  rows.map(([rule, file, find, replace]) => ({ rule: `${topic}: ${rule}`, file, find, replace, test }))

/** Bugs in how a server notices another history or an old state, and in how a leader gives way. */
export const divergenceMutations: readonly Mutation[] = [
  ...testedBy('test/raft/core/comparison.test.ts', 'another history', [
    ['the last committed entry is compared first', core, 'prevIndex > comparison.anchor || ', ''],
    ['entries are compared by their data too', log, '?.data.equals(data) ?? true', '?.data !== null'],
    ['no entry before the log in memory has a newer term', log, 'term > this.#beforeTerm', 'false'],
    [
      'no entry after the commit index has an older term',
      log,
      'term < (this.term(this.#commit) as Term)',
      'false',
    ],
    ['a shorter log of the same term is not acknowledged', core, 'log.term(log.commit) !== term', 'true'],
    [
      'a read index below the commit index reveals it',
      comparison,
      'index >= this.#log.commit) return',
      'true) return',
    ],
    ['reads wait for the comparison', core, ' || this.#comparison.matched === undefined', ''],
    [
      'a confirmed write commits only compared entries',
      core,
      'if (index > (this.#comparison.matched ?? 0)) return',
      '',
    ],
    ['a broken stream ends the comparison', core, 'this.#comparison.peerLost(peer)', ''],
    ['a declined snapshot is no comparison', core, 'this.#comparison.snapshotOffered()', ''],
    ['a contradicting snapshot is refused', core, '!this.#parts.log.contradicts(index, term)', 'true'],
    [
      'an idle leader heeds a repeated refusal',
      'src/raft/core/progress.ts',
      'this.#probe(index + 1)',
      'return',
    ],
  ]),
  ...testedBy('test/raft/driver/set-aside.test.ts', 'another history', [
    ['nothing is removed without a copy', setAside, 'await keepFiles(loss.reason)', ''],
    ['the snapshots are removed too', setAside, 'await snapshots.clear()', ''],
    ['term and vote are kept', setAside, '{ ...stored.hard, loss', '{ term: 0, votedFor: undefined, loss'],
    ['stale reads end at once', 'src/raft/driver/raft-server.ts', ' && !this.#aside.hasBegun', ''],
  ]),
  ...testedBy('test/raft/core/transcripts.test.ts', 'freshness', [
    [
      'a heartbeat reports the whole commit index',
      leadership,
      'commit: log.commit,\n      ageMs',
      'commit: 0,\n      ageMs',
    ],
    ['a leader reports nothing before it is ready', leadership, 'this.isReady ? round : 0', 'round'],
    [
      'a leader is confirmed as of its heartbeat',
      leadership,
      'this.#sentRounds.timeAt(confirmed)',
      'this.#parts.time.nowMs',
    ],
    ['a late heartbeat is old', freshness, 'Math.min(nowMs, arrivedAtMs + report.sinceAnswerMs)', 'nowMs'],
    ['a follower inherits the age of its leader', freshness, 'sentAtMs - report.ageMs', 'sentAtMs'],
  ]),
  ...testedBy('test/raft/core/take-over.test.ts', 'giving way', [
    ['a leader that commits nothing asks others to take over', leadership, 'this.#askToTakeOver()', 'return'],
    ['it asks each voter in turn', leadership, 'this.term + this.#asked.count', 'this.term'],
    ['it lets the others try first', core, 'this.#election.holdBack()', '{}'],
    [
      'a transfer does without a log that does not arrive',
      leadership,
      'time.awakeMs >= this.#transfer.takeOverMs',
      'false',
    ],
    ['a server with a busy disk does not take over', election, '!this.#isDiskIdle || ', ''],
    [
      'a server with a busy disk supports no take-over',
      election,
      'request.transfer ? this.#isDiskIdle',
      'request.transfer ? true',
    ],
    [
      'a take-over begins with a pre-vote',
      election,
      'this.#requestVotes({ pre: true, transfer: true })',
      'this.#campaign(true)',
    ],
  ]),
]
