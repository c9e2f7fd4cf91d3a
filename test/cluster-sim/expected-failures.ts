/**
 * Known faults that a later issue fixes. Each has a plan in `examples/` that shows it. With the fix, move the entry to the faults
 * of the last release: from then on its example must pass.
 */
import type { Outcome } from './search/attempt.ts'
import { aboutAnswers, Failure } from './search/failure.ts'

interface Fault {
  readonly fault: string
  /** As narrow as possible, because it hides every other failure that it matches. */
  matches(failure: Failure): boolean
}

const cuts = ['isolate', 'partition', 'split-servers', 'one-way-cut'] as const
/** What a second cluster in the same gossip pool breaks. */
const bySecondCluster = [
  ...aboutAnswers,
  'authorized',
  'available',
  'converges',
  'one-holder',
  'session-lasts',
] as const
const onSameHost = true
const isForDns = ({ purpose }: { purpose: string }): boolean => purpose === 'dns'

export const expectedFailures: Readonly<Record<string, Fault & { readonly issue: number }>> = {}

/** These are fixed. They only count in runs with agents of the last release, and go when that changes. */
const faultsOfLastRelease: Readonly<Record<string, Fault>> = {
  'reinstalled-host': {
    fault: 'When a failed node returns, its earlier results count again before its agent has confirmed them.',
    matches: (failure) =>
      failure.breaks(['withheld', 'true-message']) &&
      failure.follows('reinstall', { withinMs: 10_000, onSameHost }) &&
      failure.followsLine({ text: /^back: /, withinMs: 45_000, onSameHost }),
  },
  'narrow-token-lost-data': {
    fault:
      'An agent that has lost its data, and whose token may not read services, cannot remove those of its earlier process.',
    matches: (failure) =>
      failure.settings.hasAccessControl &&
      failure.settings.hasNarrowAgentTokens &&
      ((failure.breaks('unlisted') && failure.follows('reinstall', { onSameHost })) ||
        (failure.breaks('unlisted', /\) on s\d/) &&
          failure.followsLine({ text: / loses? (its|their) data/ }))),
  },
  'saved-results': {
    fault:
      'An agent that returns after its node has failed offers instances by the results that it had saved.',
    matches: (failure) =>
      failure.breaks(['withheld', 'true-message']) &&
      failure.followsLine({ text: /^back: /, withinMs: 15_000, onSameHost }),
  },
  'failure-without-leader': {
    fault: 'An instance that fails and is deregistered without a leader counts as having ended in order.',
    matches: (failure) =>
      failure.breaks('outage-announced') && failure.followsLine({ text: /has failed and ended/, onSameHost }),
  },
  'empty-servers-take-peers-json': {
    fault: 'Servers without a log accept peers.json, and found a new cluster.',
    matches: (failure) =>
      failure.breaks(bySecondCluster) &&
      failure.follows('recover-with-peers', { where: ({ isForAll }) => isForAll }),
  },
  'emptied-first-server': {
    fault: 'An emptied server with bootstrap_expect = 1 founds a second cluster.',
    matches: (failure) =>
      failure.settings.firstServerBootstraps &&
      failure.breaks(bySecondCluster) &&
      failure.follows('empty-server', { text: /^s1 / }),
  },
  'slow-resolver': {
    fault: 'The lookups of checks wait for each other, so healthy instances turn critical.',
    matches: (failure) =>
      failure.breaks(['offered', 'true-message']) &&
      failure.follows('slow-resolver', { withinMs: 30_000, onSameHost }),
  },
  'starved-follower': {
    fault: 'A follower that gets heartbeats but no entries calls its state fresh.',
    matches: (failure) =>
      failure.breaks(aboutAnswers, /claimed age|waiting|DNS/) &&
      failure.follows('lose-large-packets', { withinMs: 70_000, text: /to s\d/ }),
  },
  'answer-never-arrives': {
    fault:
      'If large packets to a client agent are lost, its blocking queries keep waiting instead of failing.',
    matches: (failure) =>
      failure.breaks('wakes') && failure.follows('lose-large-packets', { withinMs: 30_000, onSameHost }),
  },
  'lagging-follower': {
    fault: 'A follower that hears its leader again calls its state fresh before it has caught up.',
    matches: (failure) =>
      failure.breaks(aboutAnswers, /claimed age of \d{1,4} ms/) &&
      (failure.follows([...cuts, 'pause'], { withinMs: 6_000, hasEnded: true, text: /\bs\d/ }) ||
        failure.followsLine({ text: /^back: s\d/, withinMs: 6_000, onSameHost })),
  },
  'deposed-leader': {
    fault:
      'A leader that is cut off calls its state fresh for some seconds, and its client agents keep that error.',
    matches: (failure) =>
      failure.breaks(aboutAnswers, /claimed age.*\(\d s too old\)/) &&
      failure.follows(cuts, { withinMs: 10_000, text: /\bs\d/ }),
  },
  'paused-cache': {
    fault: 'A client agent that was paused takes the confirmations in its buffers for new ones.',
    matches: (failure) =>
      failure.breaks(aboutAnswers, /claimed age/) && failure.follows('pause', { hasEnded: true, onSameHost }),
  },
  'full-follower': {
    fault: 'Blocking queries keep waiting at a follower whose disk is full or stalls.',
    matches: (failure) =>
      failure.breaks('wakes') && failure.follows(['full-disk', 'slow-disk'], { withinMs: 0, text: /of s\d/ }),
  },
  'failover-datacenter-joins': {
    fault: 'DNS does not notice a failover datacenter that joins.',
    matches: (failure) => failure.breaks('offered', /query\.consul.* on w1 /),
  },
  'query-waits-after-rebuild': {
    fault: 'DNS waits for an index of a prepared query from before a restore.',
    matches: (failure) =>
      failure.breaks(aboutAnswers, /query\.consul/) &&
      failure.follows(['restore', 'rebuild', 'recover-with-peers']),
  },
  'primary-leaves-wan': {
    fault: 'A datacenter whose servers have all left is not joined again.',
    matches: (failure) =>
      failure.settings.leavesOnTerminate && failure.breaks('converges', /No path to datacenter/),
  },
  'partition-end-fails-nodes': {
    fault: 'When a cut ends, the deaths that its other side has declared are believed.',
    matches: (failure) =>
      failure.breaks(['offered', 'session-lasts']) &&
      failure.follows(cuts, { withinMs: 10_000, hasEnded: true }),
  },
  'heartbeat-waits-for-token': {
    fault:
      'While the servers are silent, a heartbeat waits for the renewal of its token until its check has expired.',
    matches: (failure) =>
      failure.settings.hasAccessControl &&
      failure.breaks(['offered', 'true-message']) &&
      failure.followsLine({ text: /^heartbeats/, withinMs: 30_000, onSameHost }),
  },
  'narrow-agent-token': {
    fault: 'An agent whose token may not read services takes them for absent, and never removes them.',
    matches: (failure) =>
      failure.settings.hasAccessControl &&
      failure.settings.hasNarrowAgentTokens &&
      failure.breaks('unlisted') &&
      (failure.follows(['restore', 'rebuild', 'recover-with-peers', 'replace-server', ...cuts]) ||
        failure.followsLine({ text: /^back: / })),
  },
  'renamed-agent': {
    fault:
      'The leader writes the old name of a renamed agent again, which removes its services and sessions.',
    // The leader's full pass comes within a minute, and the agent's periodic read within two more.
    matches: (failure) =>
      failure.breaks(['listed', 'offered', 'session-lasts']) &&
      failure.follows('rename', { withinMs: 190_000, onSameHost }),
  },
  'reaped-on-return': {
    fault:
      'An agent whose node is reaped just after it has reconnected only notices at its next periodic read.',
    matches: (failure) =>
      failure.settings.forgetsQuickly &&
      failure.breaks(['listed', 'offered'], /absent/) &&
      failure.follows(['isolate', 'partition', 'pause'], {
        withinMs: 130_000,
        onSameHost,
        where: ({ forMs }) => forMs > 20_000,
      }),
  },
  'registered-again': {
    fault: 'An equal registration does not restart the time of DeregisterCriticalServiceAfter.',
    matches: (failure) =>
      failure.settings.hasRemovableInstances &&
      failure.breaks(['listed', 'offered'], /absent/) &&
      failure.follows(['crash', 'restart-loop', 'maintain'], { withinMs: 60_000 }),
  },
  'deleted-dns-token': {
    fault: 'DNS answers NXDOMAIN while its token does not exist.',
    matches: (failure) =>
      failure.breaks('offered', /NXDOMAIN/) &&
      failure.follows('delete-token', { withinMs: 15_000, onSameHost, where: isForDns }),
  },
  'rotated-dns-token': {
    fault:
      'A blocking query of DNS keeps the previous token. When that is refused, the name does not exist for ten seconds.',
    matches: (failure) =>
      failure.breaks('offered', /NXDOMAIN/) &&
      failure.follows(['rotate-token', 'delete-token'], {
        withinMs: 300_000,
        hasEnded: true,
        onSameHost,
        where: isForDns,
      }),
  },
  'scale-in-loses-majority': {
    fault: 'Servers that stop together decide by their IDs who may leave, so none may.',
    matches: (failure) =>
      failure.breaks(['converges', 'available']) &&
      failure.followsLine({ text: /, s\d+ get SIGTERM, and their hosts are removed/ }),
  },
  'replace-in-turn': {
    fault: 'A server stops at once while its successor has no vote, so quick replacements lose the majority.',
    matches: (failure) =>
      failure.breaks(['converges', 'available'], /No cluster leader/) &&
      failure.followsLine({ text: /^s\d+ gets SIGTERM, and its host is removed/ }),
  },
  'server-never-rejoins': {
    fault: 'A server that gossip has forgotten does not join again.',
    matches: (failure) =>
      failure.settings.forgetsQuickly &&
      (failure.breaks('converges', /alive members lack|healthy nodes lack|no serfHealth/) ||
        failure.breaks(['listed', 'offered'], /absent/)) &&
      failure.follows(['isolate', 'partition', 'pause'], {
        text: /\bs\d/,
        where: ({ forMs }) => forMs > 20_000,
      }),
  },
  'replaced-at-same-address': {
    fault: 'A failed voter of an even number stays in the group beside a successor that comes quickly.',
    matches: (failure) =>
      failure.breaks('converges', /^autopilot/) &&
      failure.follows('replace-server', { where: ({ forMs }) => forMs < 20_000 }) &&
      failure.follows(['grow', 'roll-servers']),
  },
  'old-open-row': {
    fault: 'The open row of a dead host or instance hides that its service is back, and its next outage.',
    matches: (failure) =>
      failure.breaks(
        ['recovery-announced', 'outage-announced'],
        /(is back|no healthy instance), .*"\[CRITICAL\] east: (node|\d nodes)/,
      ) ||
      (failure.breaks('recovery-announced', /is back, .* is down, /) &&
        failure.followsLine({ text: / crashes\b/ })),
  },
}

export function expectedFailureOf(outcome: Outcome): string | undefined {
  if (!outcome.violation) return undefined
  const failure = new Failure(outcome, outcome.violation)
  const faults = { ...expectedFailures, ...(failure.settings.oldRelease !== 'none' && faultsOfLastRelease) }
  return Object.entries<Fault>(faults).find(([, fault]) => fault.matches(failure))?.[0]
}
