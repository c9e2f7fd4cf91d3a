/**
 * Known faults that a later issue fixes. Each has a plan in `examples/` that shows it. With the fix, delete the entry: from
 * then on its example must pass.
 */
import type { Outcome } from './search/attempt.ts'
import { Failure } from './search/failure.ts'

interface ExpectedFailure {
  readonly issue: number
  readonly fault: string
  /** As narrow as possible, because it hides every other failure that it matches. */
  matches(failure: Failure): boolean
}

/** The leader's full pass and an agent's periodic read each come within this time. */
const periodicPassesMs = 190_000

const cuts = ['isolate', 'partition', 'split-servers', 'one-way-cut'] as const

export const expectedFailures: Readonly<Record<string, ExpectedFailure>> = {
  'empty-servers-take-peers-json': {
    issue: 63,
    fault: 'Servers without a log accept peers.json, and found a new cluster.',
    matches: (failure) => failure.follows('recover-with-peers', Infinity, ({ isForAll }) => isForAll),
  },
  'emptied-first-server': {
    issue: 63,
    fault: 'An emptied server with bootstrap_expect = 1 founds a second cluster.',
    matches: (failure) =>
      failure.settings.firstServerBootstraps && failure.follows('empty-server', Infinity, /^s1 /),
  },
  'scale-in-loses-majority': {
    issue: 63,
    fault: 'Servers that stop together decide by their IDs who may leave, so none may.',
    matches: (failure) =>
      failure.settings.leavesOnTerminate &&
      failure.breaks(['converges', 'available']) &&
      failure.followsLine(/(s\d+, )+s\d+ get SIGTERM, and their hosts are removed/, Infinity),
  },
  'deleted-dns-token': {
    issue: 62,
    fault: 'DNS answers NXDOMAIN while its token does not exist.',
    matches: (failure) =>
      failure.breaks('offered', /NXDOMAIN/) &&
      failure.follows('delete-token', 5_000, ({ purpose }) => purpose === 'dns'),
  },
  'rotated-dns-token': {
    issue: 62,
    fault: 'A blocking query of DNS keeps the previous token. When that is refused, the name does not exist.',
    matches: (failure) =>
      failure.breaks('offered', /NXDOMAIN/) &&
      failure.follows(['rotate-token', 'delete-token'], 300_000, ({ purpose }) => purpose === 'dns'),
  },
  'starved-follower': {
    issue: 62,
    fault: 'A follower that gets heartbeats but no entries calls its state fresh.',
    matches: (failure) =>
      failure.isAboutAnswer(/claimed age|waiting|DNS/) && failure.follows('lose-large-packets', 70_000),
  },
  'lagging-follower': {
    issue: 62,
    fault: 'A follower that hears its leader again calls its state fresh before it has caught up.',
    matches: (failure) =>
      failure.isAboutAnswer(/claimed age of \d{1,4} ms/) && failure.followsEndOf([...cuts, 'pause'], 3_000),
  },
  'heartbeat-waits-for-token': {
    issue: 62,
    fault:
      'While the servers are silent, a heartbeat waits for the renewal of its token until its check has expired.',
    matches: (failure) =>
      failure.settings.hasAccessControl &&
      failure.breaks(['offered', 'true-message']) &&
      failure.followsLine(/^heartbeats/, 30_000),
  },
  'deposed-leader': {
    issue: 62,
    fault:
      'A leader that is cut off calls its state fresh for some seconds, and its client agents keep that error.',
    matches: (failure) =>
      failure.isAboutAnswer(/claimed age.*\(\d s too old\)/) && failure.follows(cuts, 10_000),
  },
  'full-follower': {
    issue: 62,
    fault: 'Blocking queries keep waiting at a follower whose disk is full.',
    matches: (failure) => failure.breaks('wakes') && failure.follows('full-disk', 0),
  },
  'narrow-agent-token': {
    issue: 62,
    fault: 'An agent whose token may not read services takes them for absent, and never removes them.',
    matches: (failure) =>
      failure.settings.hasAccessControl &&
      failure.settings.hasNarrowAgentTokens &&
      failure.breaks('unlisted'),
  },
  'renamed-agent': {
    issue: 62,
    fault:
      'The leader writes the old name of a renamed agent again, which removes its services and sessions.',
    matches: (failure) =>
      failure.breaks(['listed', 'offered', 'session-lasts']) && failure.follows('rename', periodicPassesMs),
  },
  'slow-resolver': {
    issue: 62,
    fault: 'The lookups of checks wait for each other, so healthy instances turn critical.',
    matches: (failure) =>
      failure.breaks(['offered', 'true-message']) && failure.follows('slow-resolver', 30_000),
  },
  'reinstalled-host': {
    issue: 64,
    fault: 'When a failed node returns, its earlier results count again before its agent has confirmed them.',
    matches: (failure) =>
      failure.breaks(['withheld', 'true-message']) &&
      failure.follows('reinstall', 10_000) &&
      failure.followsLine(/^back: /, 45_000),
  },
  'saved-results': {
    issue: 64,
    fault:
      'An agent that returns after its node has failed offers instances by the results that it had saved.',
    matches: (failure) =>
      failure.breaks(['withheld', 'true-message']) && failure.followsLine(/^back: /, 15_000),
  },
  'old-open-row': {
    issue: 64,
    fault: 'The open row of a dead host hides that its service is back, and its next outage.',
    matches: (failure) =>
      failure.breaks(['recovery-announced', 'outage-announced'], /last message/) &&
      failure.follows('lose-host', Infinity),
  },
  'failure-without-leader': {
    issue: 64,
    fault: 'An instance that fails and is deregistered without a leader counts as having ended in order.',
    matches: (failure) =>
      failure.breaks('outage-announced') && failure.followsLine(/has failed and ended/, Infinity),
  },
  'registered-again': {
    issue: 62,
    fault: 'An equal registration does not restart the time of DeregisterCriticalServiceAfter.',
    matches: (failure) =>
      failure.settings.hasRemovableInstances &&
      failure.breaks(['listed', 'offered'], /absent/) &&
      failure.follows(['crash', 'restart-loop', 'maintain'], 60_000),
  },
  'server-never-rejoins': {
    issue: 63,
    fault: 'A server that gossip has forgotten does not join again.',
    matches: (failure) =>
      failure.settings.forgetsQuickly &&
      (failure.breaks('converges', /alive members lack|healthy nodes lack|no serfHealth/) ||
        failure.breaks(['listed', 'offered'], /absent/)) &&
      failure.follows(['isolate', 'partition', 'pause'], Infinity, ({ forMs }) => forMs > 20_000),
  },
  'replaced-at-same-address': {
    issue: 63,
    fault: 'A failed voter of an even number stays in the group beside its successor.',
    matches: (failure) =>
      failure.breaks('converges', /^autopilot/) &&
      failure.follows('replace-server', Infinity) &&
      failure.follows(['grow', 'roll-servers'], Infinity),
  },
}

export function expectedFailureOf(outcome: Outcome): string | undefined {
  const failure = Failure.of(outcome)
  return failure && Object.keys(expectedFailures).find((name) => expectedFailures[name]?.matches(failure))
}
