/** Known faults that a later issue fixes. Each has a plan in `examples/` that shows it. */
import { aboutAnswers, type Failure } from './search/failure.ts'

export interface Fault {
  readonly fault: string
  readonly issue: number
  /** Set it with the fix. The example must then pass, and the entry only applies where these run the last release. */
  readonly fixedIn?: 'agents' | 'servers' | 'both'
  /** Its consequences break other promises, so the run ends. Otherwise it goes on, and can still find other faults. */
  readonly endsRun?: boolean
  /** As narrow as possible, because it hides every other failure that it matches. */
  matches(failure: Failure): boolean
}

const onSameHost = true
const reloads = ['reload', 'rotate-token', 'delete-token'] as const

export const expectedFailures: Readonly<Record<string, Fault>> = {
  'cluster-service-keeps-old-role': {
    fault: 'With EnableTagOverride, the registration of a cluster service does not change its tags.',
    issue: 86,
    fixedIn: 'servers',
    matches: (failure) =>
      failure.breaks('latest-tags', /orders-/) &&
      failure.settings.database === 'cluster' &&
      failure.follows('switch-over', { text: /register with/ }),
  },
  'narrow-token-undoes-tags': {
    fault: 'An agent whose token may not read services overwrites the tags that a tool has set.',
    issue: 86,
    fixedIn: 'both',
    matches: (failure) =>
      failure.breaks('latest-tags', /orders-/) &&
      failure.follows('switch-over', { text: /^a tool/ }) &&
      failure.settings.database !== 'cluster' &&
      failure.settings.hasAccessControl &&
      failure.settings.hasNarrowAgentTokens,
  },
  'reload-drops-overridden-tags': {
    fault: 'A reload brings back the tags of an unchanged file.',
    issue: 86,
    fixedIn: 'agents',
    matches: (failure) =>
      failure.breaks('latest-tags', /(orders-1 .* tag primary|orders-2 .* tag standby) .* reloaded/) &&
      failure.settings.database === 'file',
  },
  'agent-undoes-tag-override': {
    fault: 'An agent writes back the tags that it has just read, over a later change in the catalog.',
    issue: 86,
    fixedIn: 'both',
    matches: (failure) =>
      failure.breaks('latest-tags', /tag standby .* a tool changed it twice/) &&
      failure.settings.database !== 'cluster',
  },
  'restart-drops-registered-tags': {
    fault:
      'A restarted agent takes the tags of the catalog over those of a registration that it has not synced yet.',
    issue: 86,
    fixedIn: 'agents',
    matches: (failure) =>
      failure.breaks('latest-tags', /it registered.* restarted/) && failure.settings.database === 'agent',
  },
  'late-write-undoes-tags': {
    fault:
      'An agent takes its own unanswered write for the change of a tool, and adopts it over a later registration.',
    issue: 86,
    fixedIn: 'both',
    matches: (failure) =>
      failure.breaks('latest-tags', /it registered (twice|again), .*disturbed/) &&
      failure.settings.database === 'agent',
  },
  'reload-renews-ttl': {
    fault: 'A reload counts as a heartbeat for the TTL checks in the files.',
    issue: 86,
    fixedIn: 'agents',
    matches: (failure) =>
      failure.breaks('withheld', /orders-.* is dead/) &&
      failure.settings.database === 'file' &&
      failure.follows(reloads, { withinMs: 12_000, onSameHost }),
  },
  'heartbeat-after-removal': {
    fault: 'A cluster service that its TTL has removed stays away when its heartbeats return.',
    issue: 86,
    fixedIn: 'servers',
    matches: (failure) => failure.breaks('heartbeat-restores') && failure.settings.database === 'cluster',
  },
  'heartbeat-after-removal-by-agent': {
    fault: 'An instance that its agent has removed for its TTL stays away when its heartbeats return.',
    issue: 86,
    fixedIn: 'agents',
    matches: (failure) => failure.breaks('heartbeat-restores') && failure.settings.database !== 'cluster',
  },
  'restarted-host-loses-healthy-instance': {
    fault: 'The probes that confirm a restarted agent count as failures, so the removal timer starts early.',
    issue: 86,
    fixedIn: 'agents',
    endsRun: true,
    matches: (failure) =>
      failure.breaks(['listed', 'wakes'], / as absent, but it was (failing|healthy)/) &&
      failure.settings.probes !== 'quick' &&
      failure.settings.hasRemovableInstances &&
      failure.followsLine({ text: /^back: /, withinMs: 100_000, onSameHost }) &&
      !failure.followsLine({ text: /^back: /, withinMs: 60_000, onSameHost }),
  },
  'sync-request-lost': {
    fault:
      'The leader asks for a sync only by datagrams, so without them a removed entry stays away for a minute.',
    issue: 86,
    fixedIn: 'servers',
    endsRun: true,
    matches: (failure) =>
      failure.breaks(['listed', 'offered', 'wakes'], /absent, but/) &&
      failure.follows('remove-from-catalog', { withinMs: 130_000, onSameHost }) &&
      failure.follows('lose-datagrams', { withinMs: 60_000 }),
  },
  'lost-host-after-restore': {
    fault: 'After a start from a backup, the services of a host that never returns vanish without an alarm.',
    issue: 86,
    fixedIn: 'servers',
    matches: (failure) => failure.breaks('outage-announced', /^no message names the loss/),
  },
  'forwarding-stalls': {
    fault:
      'Writes keep failing on their way to a leader that gets no large packets, and no condition says so.',
    issue: 85,
    fixedIn: 'agents',
    matches: (failure) =>
      failure.breaks('has-condition', /writes have failed/) &&
      failure.follows('lose-large-packets', { withinMs: 15_000 }) &&
      failure.followsLine({ text: /leads without large packets/ }),
  },
  'router-stays-with-cut-off-server': {
    fault:
      'A request from another datacenter waits and fails at a server without a leader, while the others have one.',
    issue: 85,
    fixedIn: 'servers',
    matches: (failure) =>
      failure.breaks('fails-over', /^at w\d, /) && failure.follows('split-servers', { withinMs: 8_000 }),
  },
  'established-server-rejects-requests': {
    fault: 'A single server stops serving when it hears of an older cluster.',
    issue: 87,
    fixedIn: 'servers',
    endsRun: true,
    matches: (failure) =>
      failure.breaks([...aboutAnswers, 'available']) &&
      failure.settings.servers === 1 &&
      failure.settings.isNeighbourOlder &&
      failure.follows('reuse-address'),
  },
  'client-changes-cluster': {
    fault:
      'When two gossip pools have merged, a client agent that restarts or loses its servers uses the other cluster.',
    issue: 87,
    fixedIn: 'both',
    endsRun: true,
    matches: (failure) =>
      failure.breaks(aboutAnswers, /^at [ab]\d*, .*(absent, but|gets 404)/) &&
      failure.follows('reuse-address'),
  },
  'merged-pools-share-nodes': {
    fault: 'When two gossip pools have merged, a leader registers the hosts of the other cluster.',
    issue: 87,
    fixedIn: 'servers',
    endsRun: true,
    matches: (failure) => failure.breaks('converges', /healthy nodes still have neighbour-/),
  },
  'flapping-hides-outage': {
    fault: 'After a message that an instance flaps, a restart loop of all instances is not announced.',
    issue: 89,
    fixedIn: 'servers',
    matches: (failure) => failure.breaks('outage-announced', /in a crash loop, .* was "\[FLAPPING\]/),
  },
  'crash-loop-stays-starting': {
    fault: 'While replicas crash out of step, one is always starting, so their service never counts as down.',
    issue: 89,
    fixedIn: 'servers',
    matches: (failure) =>
      failure.breaks(['outage-announced', 'outage-shown'], /in a crash loop/) &&
      failure.follows('crash-replicas', { where: ({ scheduler }) => scheduler === 'reports-crashes' }),
  },
}

export function expectedFailureOf(failure: Failure, faults = expectedFailures): string | undefined {
  const { agents, servers } = failure.violation.onLastRelease
  const lacksFix = { agents, servers, both: agents || servers }
  const applies = ({ fixedIn, matches }: Fault): boolean =>
    (!fixedIn || lacksFix[fixedIn]) && matches(failure)
  return Object.entries(faults).find(([, fault]) => applies(fault))?.[0]
}
