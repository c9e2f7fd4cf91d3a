import type { SourceEdit } from './host/world.ts'

export interface Mutation extends SourceEdit {
  /** What users would see. */
  readonly effect: string
}

export const mutations: Readonly<Record<string, Mutation>> = {
  'leader-skips-read-barrier': {
    file: 'src/server/registry.ts',
    find: `return mode === 'stale' ? undefined`,
    replace: `return mode === 'stale' || this.#raft.status().role === 'leader' ? undefined`,
    effect: 'A leader that is new or deposed answers default reads without the latest writes.',
  },
  'lock-delay-skipped': {
    file: 'src/server/leader/session-keeper.ts',
    find: `msOf: ({ delayMs }) => delayMs`,
    replace: `msOf: () => 1`,
    effect: 'A lock passes on at once when its session ends, while its holder may still be working.',
  },
  'cas-always-succeeds': {
    file: 'src/state/tables/kv-table.ts',
    find: `cas !== undefined && cas !== (old?.modifyIndex ?? 0)`,
    replace: `cas === 0 && old`,
    effect: 'A check-and-set with an outdated index overwrites a later write.',
  },
  'sync-pass-ends-early': {
    file: 'src/agent/local/sync/core/writes.ts',
    find: `if (this.#inFlight.size > 0) return undefined`,
    replace: `if (this.#inFlight.size > 1) return undefined`,
    effect: 'A write of the sync can be overtaken by the next pass. An assertion stops the agent.',
  },
  'failure-not-announced': {
    file: 'src/agent/membership/announce-unwritten.ts',
    find: `encodeUnwritten(lasting, lengthMax))`,
    replace: `undefined)`,
    effect: 'A dead instance stays in DNS while its agent cannot reach the server port.',
  },
  'server-stops-before-handover': {
    file: 'src/server/raft-group/orderly-stop.ts',
    find: `  if (mayWait) await voteWhileUseful(parts, leaves)\n`,
    replace: ``,
    effect: 'A quick rolling replacement of the servers loses the quorum.',
  },
  'stopping-voter-trusts-silence': {
    file: 'src/server/raft-group/orderly-stop.ts',
    find: `if (!next && !mayBeCutOff) return`,
    replace: `if (!next) return`,
    effect: 'A short partition during a rolling replacement of the servers loses the quorum.',
  },
  'server-yields-without-proof': {
    file: 'src/server/raft-group/agreement/cluster-check.ts',
    find: `led.some(({ server }) => server.cluster === this.#former)`,
    replace: `this.#foreignServers.size > 0`,
    effect: 'A single server stops serving when it hears of another cluster.',
  },
  'wiped-server-keeps-serving': {
    file: 'src/server/raft-group/agreement/cluster-check.ts',
    find: `node === nodeName &&`,
    replace: `node !== nodeName &&`,
    effect: 'A first server that has lost its data serves an empty cluster beside the real one.',
  },
  'gossip-admits-other-cluster': {
    file: 'src/agent/membership/belonging/gates.ts',
    find: `return mark === '' || mark`,
    replace: `return true || mark`,
    effect: 'After an address is reused, the catalog lists the hosts of another cluster.',
  },
  'restored-lock-never-released': {
    file: 'src/state/tables/kv-table.ts',
    find: `this.#locks.set(lockSlot(record.session, record.key), record.key)`,
    replace: `this.#locks.set(lockSlot(record.key, record.session), record.key)`,
    effect: 'A lock that a server loaded from a snapshot or a backup stays held after its session has ended.',
  },
  'wrong-clock-trusted': {
    file: 'src/server/registry.ts',
    find: `return this.#parts.group.clocks.isTrusted`,
    replace: `return true`,
    effect: 'A leader whose clock jumps ahead deletes tokens and silences before it hands over.',
  },
  'wrong-clock-keeps-leading': {
    file: 'src/server/quota/handover.ts',
    find: `return clocks.isWrong(id) ?`,
    replace: `return false ?`,
    effect: 'A leader with a wrong clock goes on dating tokens and certificates.',
  },
  'restore-announced-once': {
    file: 'src/server/leader/leader.ts',
    find: `return onChange(state, [metadataTopic],`,
    replace: `return state.watch([metadataTopic],`,
    effect:
      'After a restore under the founding leader, or a second one under a later leader, the catalog shows the services and health of the backup for up to a minute.',
  },
  'ttl-renewal-not-saved': {
    file: 'src/agent/local/checks/check-table.ts',
    find: `this.saveState(id)\n    return isNews`,
    replace: `if (isNews) this.saveState(id)\n    return isNews`,
    effect:
      'After a crash of its agent, a TTL check that was renewed in time is critical at once or expires early.',
  },
  'forwarded-write-repeated': {
    file: 'src/server/handler.ts',
    find: 'leaderAddress), { ...request, headers })',
    replace: 'leaderAddress), { ...request, headers, stamp: undefined })',
    effect:
      'A follower forwards writes without their stamps. One whose reply is lost is applied twice, so it overwrites a later write, or a check-and-set that succeeded answers false.',
  },
  'follower-waits-for-silent-leader': {
    file: 'src/server/handler.ts',
    find: 'now.leader !== leader && leave()',
    replace: 'now.leader !== leader',
    effect: 'A write at a follower waits for a paused leader, although there is a new one.',
  },
  'download-is-no-sign-of-life': {
    file: 'src/agent/link/connection.ts',
    find: 'this.arrivals++\n        this.#keepalive.noteData()',
    replace: 'this.#keepalive.noteData()',
    effect:
      'An agent behind a slow link takes its server for silent during a large read, and asks the others too.',
  },
  'upload-is-not-acknowledged': {
    file: 'src/agent/link/acknowledgements.ts',
    find: 'if (!isDue || this.#isAcknowledging) return',
    replace: 'return',
    effect:
      'An agent behind a slow link takes its server for silent during a large write, and sends it again.',
  },
  'late-original-runs-again': {
    file: 'src/server/receipts/at-most-once.ts',
    find: 'if (this.#isKnown(key)) return',
    replace: 'if (this.#isKnown(key)) return !stamp.isRetry ? this.#next(request) :',
    effect: 'A write runs again when a paused follower delivers its first attempt after the retry.',
  },
  'retry-leaves-datacenter': {
    file: 'src/server/datacenter-router.ts',
    find: 'if (request.stamp?.isRetry)',
    replace: 'if (false)',
    effect: 'When a server of a secondary datacenter fails, one request creates two tokens in the primary.',
  },
  'removal-leaves-no-receipt': {
    file: 'src/features/cluster-services/owner.ts',
    find: 'write(command, undefined, isStamped ? stamping : undefined)',
    replace: 'write(command)',
    effect: 'The deregistration of a cluster service fails during a failover.',
  },
  'cache-stays-with-cut-off-server': {
    file: 'src/features/cache/server/publisher.ts',
    find: `nowMs - stream.openedAtMs > outdatedMs`,
    replace: `nowMs - stream.sentAtMs > outdatedMs`,
    effect:
      'A client agent whose server is cut off from the leader gives old DNS and cached answers for minutes, although it can reach current servers.',
  },
  'full-acl-copy-keeps-deleted': {
    file: 'src/follow/replication.ts',
    find: `page.isWhole ? table.copies() : page.removed.flatMap(`,
    replace: `page.removed.flatMap(`,
    effect:
      'A token or policy that is deleted while the secondary datacenter changes its leader, or that a restore removes or brings back, stays valid there for ever.',
  },
  'unreachable-datacenter-is-nxdomain': {
    file: 'src/follow/copy.ts',
    find: `if (error.status === 404 ||`,
    replace: `if (error.status === 404 || error.code === 'dc.unreachable' ||`,
    effect: 'While another datacenter is unreachable, DNS says that its services and nodes do not exist.',
  },
  'failover-drops-slow-answer': {
    file: 'src/features/queries/failover.ts',
    find: `  await Promise.race([Promise.all(answers), over])\n`,
    replace: ``,
    effect:
      'A prepared query finds no instances if its failover datacenter takes more than a second to answer, as during an election there.',
  },
  'refuted-member-never-fails': {
    file: 'src/gossip/core/swim.ts',
    find: `peer.suspicion = undefined\n    peer.incarnation = update.incarnation`,
    replace: `peer.incarnation = update.incarnation`,
    effect: 'A host that once refuted a suspicion stays alive and passing when it later really fails.',
  },
  'watches-silent-after-restore': {
    file: 'src/features/notifications/notifier.ts',
    find: `this.#stopUnless(() => false)\n    this.#startMissing()`,
    replace: `this.#startMissing()`,
    effect:
      'After a restore, no failure or recovery is announced until the next election, and no condition says so.',
  },
  'late-reader-shares-running-round': {
    file: 'src/raft/driver/barriers.ts',
    find: 'if (wait.round === token) wait.index = index',
    replace: 'if (wait.round <= token && wait.index === unknown) wait.index = index',
    effect:
      "A default read that arrives while another read's round is in flight uses that older read index, so it can miss a write acknowledged before it began.",
  },
  'abandoned-proposal-reported-as-refused': {
    file: 'src/raft/driver/proposals.ts',
    find: "this.#reject(beforeTerm, 'raft.outcome-unknown')",
    replace: "this.#reject(beforeTerm, 'raft.not-leader')",
    effect:
      'A write that a deposed leader gives up on counts as having had no effect although its successor committed it, so it is applied again over newer values or a successful check-and-set reports false.',
  },
  'transaction-tries-only-first-guard': {
    file: 'src/state/commands/transaction.ts',
    find: 'operations.findLastIndex(',
    replace: 'operations.findIndex(',
    effect:
      'A transaction whose first fallible operation passes and a later one fails is reported as rolled back, but its other writes are applied.',
  },
  'release-by-former-holder': {
    file: 'src/state/tables/kv-table.ts',
    find: 'if (old?.session !== session) return missed',
    replace: 'if (old?.session === undefined) return missed',
    effect:
      "A late release by a session that has lost the lock frees the new holder's lock, so a third party acquires it while the holder still works.",
  },
  'loaded-registration-file-never-deleted': {
    file: 'src/agent/local/files/record-folder.ts',
    find: '      this.#existing.add(file)\n      // This lets',
    replace: '      // This lets',
    effect:
      'A service registered before an agent restart and deregistered after it keeps its file, and comes back at the next restart.',
  },
  'replaced-check-keeps-running': {
    file: 'src/agent/local/checks/check-table.ts',
    find: '    if (!kept) this.#live.get(id)?.stop()\n',
    replace: '',
    effect:
      "After a check is re-registered or reloaded with another URL, interval or TTL, the old one keeps running, so the old target's results or the old TTL's expiry give the instance the wrong health.",
  },
  'void-ticket-accepted': {
    file: 'src/server/leader/sync-tickets.ts',
    find: 'ticket: string): void {\n    this.#holderOf(node, ticket)',
    replace: 'ticket: string): void {',
    effect: 'A write of the sync that was stuck on its way overwrites a later one.',
  },
  'void-ticket-kept': {
    file: 'src/agent/local/sync/core/ticket.ts',
    find: '    this.isDue = true\n',
    replace: '',
    effect: 'After an election or a restore, the catalog rejects all changes of an agent.',
  },
  'session-misses-waiting-node': {
    file: 'src/api/v1/session.ts',
    find: 'registry.agentSync.addWaitingNode(session.node)',
    replace: 'undefined',
    effect: 'In a storm, a host that has just joined cannot take a lock.',
  },
  'ticket-replaces-every-inventory': {
    file: 'src/agent/local/sync/core/sync-machine.ts',
    find: 'this.#ticket.isBare(issued.reading)',
    replace: 'true',
    effect: 'A host that returns stays failed.',
  },
  'every-start-is-a-storm': {
    file: 'src/server/leader/start-rounds.ts',
    find: 'latest.size === stormHostsMin',
    replace: 'true',
    effect: 'A lone host waits for others that never come.',
  },
  'inventory-spares-own-entries': {
    file: 'src/server/leader/inventory.ts',
    find: '(isOwned || losesUnowned)',
    replace: 'losesUnowned',
    effect: 'A restore revives a deregistered instance for good if the token of its agent cannot read it.',
  },
  'failed-node-masks-nothing': {
    file: 'src/agent/local/checks/check-table.ts',
    find: `standing === 'serving' ? []`,
    replace: `standing !== 'unlisted' ? []`,
    effect: 'Programs that died with their agent get traffic again when only the agent returns.',
  },
  'sync-always-sets-tags': {
    file: 'src/agent/local/sync/core/tags.ts',
    find: '{ ...sent, keepsTags: true }',
    replace: 'sent',
    effect: 'An agent overwrites the tags that a tool has set, unless it has read them first.',
  },
  'expired-instance-not-saved': {
    file: 'src/agent/local/registrations.ts',
    find: 'return expired && expiredRecord(expired)',
    replace: 'return undefined',
    effect:
      'After a restart of its agent, heartbeats no longer restore an instance that its TTL has removed.',
  },
  'sync-misses-removed-tags': {
    file: 'src/agent/local/sync/core/compare.ts',
    find: '  for (const key of Object.keys(right))\n    if (!Object.hasOwn(left, key) && !same(undefined, right[key])) return false\n',
    replace: '',
    effect:
      'A re-registration that only removes trailing tags or metadata keys never reaches the catalog, so the instance is still discovered under the removed tag.',
  },
  'failed-member-treated-as-absent': {
    file: 'src/server/leader/reconcile.ts',
    find: 'const command = member\n',
    replace: 'const command = member && !isMissing\n',
    effect:
      'Once a leader has led for a minute, a crashed or partitioned node is deleted from the catalog with all its services instead of being shown as critical.',
  },
  'cache-resumes-from-oldest-entry': {
    file: 'src/features/cache/client/stream.ts',
    find: 'applied: Math.max(...origins',
    replace: 'applied: Math.min(...origins',
    effect:
      "A client agent's cache that reconnects to a lagging server accepts its older state, so DNS and cached reads go back in time and return removed or failed instances.",
  },
  'notification-sequence-from-queue-length': {
    file: 'src/features/notifications/running-watch.ts',
    find: "(ledger.queue.where('watch', watch).at(-1)?.sequence ?? 0) + 1",
    replace: "ledger.queue.where('watch', watch).length + 1",
    effect:
      'A notification queued while a backlog is partly delivered to a slow or flaky receiver overtakes waiting ones, so a recovery can arrive before its failure and the receiver ends with the wrong state.',
  },
  'namespace-deletes-keys-of-default': {
    file: 'src/state/namespaces/stores.ts',
    find: `if (envelope) {`,
    replace: `if (envelope && command.type !== 'kv-delete') {`,
    effect: 'Deleting a key in a namespace deletes that of default instead.',
  },
  'namespace-resolves-in-default': {
    file: 'src/namespaces/dns/sources.ts',
    find: `if (known) return known.directory`,
    replace: `if (known) return root.directory`,
    effect: 'DNS answers for a namespace with the instances of default.',
  },
  'imports-vanish-with-link': {
    file: 'src/features/peering/state/peerings.ts',
    find: `each !== undefined && !each.isListAwaited`,
    replace: `each !== undefined && !each.isListAwaited && each.state !== 'FAILING'`,
    effect: "A peer's services are empty while its link is down.",
  },
  'withdrawal-during-outage-missed': {
    file: 'src/features/peering/link/importer.ts',
    find: `    await this.#workload.run(this.#markStoredServices())\n`,
    replace: ``,
    effect: 'A service whose export is withdrawn while the link is down stays imported for good.',
  },
  'dialer-gives-up': {
    file: 'src/features/peering/link/dialer.ts',
    find: `if (outcome.lastedMs !== undefined) this.#failures.clear()`,
    replace: `if (outcome.lastedMs !== undefined) await new Promise(() => {})`,
    effect: 'A peering stays down after its stream has broken, until the dialer gets another leader.',
  },
  'interval-not-announced': {
    file: 'src/features/cache/server/host-stream.ts',
    find: `wantedMs > confirmMs ? wantedMs : undefined`,
    replace: `undefined`,
    effect:
      'A busy server confirms less often than its agents expect, so they take a small delay for a lost stream.',
  },
  'interval-without-offer': {
    file: 'src/features/cache/server/host-stream.ts',
    find: `offerMs = confirmMs }: Opening`,
    replace: `offerMs = 2_800 }: Opening`,
    effect: 'A busy server lengthens the interval for agents with strict readers.',
  },
  'token-waits-for-interval': {
    file: 'src/features/cache/server/host-stream.ts',
    find: `if (!this.#hasSameRightsNow()) this.wake()`,
    replace: ``,
    effect: 'On a busy server, a deleted token keeps reading from caches until the next confirmation.',
  },
  'change-waits-for-interval': {
    file: 'src/features/cache/server/host-stream.ts',
    find: `if (error === undefined) this.wake()`,
    replace: `if (error === undefined) this.#promisedMs > confirmMs || this.wake()`,
    effect: 'On a busy server, a change reaches caches only with the next confirmation.',
  },
  'offer-ignores-readers': {
    file: 'src/features/cache/client/reads.ts',
    find: `this.#parts.offer.noteLimit(Math.min(scope.maxStaleMs, scope.maxAgeMs))`,
    replace: ``,
    effect: 'Readers with a tight limit miss the cache, and add to the load of a busy server.',
  },
  'silent-server-trusted-too-long': {
    file: 'src/features/cache/client/view.ts',
    find: `contact.intervalMs + overdueMsMax`,
    replace: `3 * contact.intervalMs`,
    effect:
      'Under a long interval, a cache calls its entries current for over eight seconds after its server froze.',
  },
  'age-hides-interval': {
    file: 'src/features/cache/client/stream.ts',
    find: `currentAtMs: sentAtMs - lastContactMs,`,
    replace: `currentAtMs: sentAtMs - lastContactMs + intervalMs - confirmMs,`,
    effect: 'Under a long interval, answers claim to be younger than they are.',
  },
  'timed-out-query-ends-old': {
    file: 'src/features/cache/client/reads.ts',
    find: `(entry.contact as Contact).intervalMs > confirmMs`,
    replace: `false`,
    effect: 'Under a long interval, consul-template repeats a quarter of its queries at the leader.',
  },
  'list-rests-on-short-answer': {
    file: 'src/gossip/driver/whole-pool.ts',
    find: `if (this.isKnown()) return`,
    replace: `return`,
    effect: 'Just after its join, an agent of a large pool lists only a handful of members.',
  },
  'fetch-never-asks-server': {
    file: 'src/gossip/core/pool-fetch.ts',
    find: `member ?? this.#pickServer()`,
    replace: `member`,
    effect: 'A newcomer gets no list of members while those that its server has named are out of reach.',
  },
  'newcomer-passes-on-short-answer': {
    file: 'src/gossip/core/pool-core.ts',
    find: `this.hasWholePool || acceptsPart(request)`,
    replace: `true`,
    effect: 'A server that joins through a newcomer takes a handful of members for the pool.',
  },
}
