/** Planted bugs in imports and shared names, each with a short plan that must find it. */
import type { SourceEdit } from '../../cluster-sim/host/world.ts'
import type { Operation } from '../spec/peering.ts'

export interface Bug extends SourceEdit {
  readonly operations: readonly Operation[]
  /** Matches the description of each difference. */
  readonly finding: RegExp
}

const sharing: readonly Operation[] = [
  { type: 'register', side: 'exporter', service: 'web', number: 1, status: 'passing' },
  { type: 'peer' },
  { type: 'export', names: ['web'] },
  { type: 'share', names: ['web'] },
]

const withHost: readonly Operation[] = [
  { type: 'add-host', service: 'web' },
  { type: 'peer' },
  { type: 'export', names: ['web'] },
]

export const bugs = {
  'export-ignores-the-checks-of-its-host': {
    file: 'src/features/peering/core/export-message.ts',
    find: 'worstStatus(checks)',
    replace: "worstStatus(checks.filter(({ serviceId }) => serviceId !== ''))",
    operations: [...withHost, { type: 'host-dies' }],
    finding: /step 4: .*web.* is \[9003/,
  },
  'import-ignores-the-host': {
    file: 'src/features/peering/core/import-diff.ts',
    find: 'sameContent(before.node, after.node) &&',
    replace: '',
    operations: [...withHost, { type: 'move-host', address: '192.0.2.2' }],
    finding: /step 4: .* is \[9003 passing at 192\.0\.2\.1\]/,
  },
  'host-without-servers-prefers-its-own-instances': {
    file: 'src/features/cache/client/directory.ts',
    find: '!held.entry.isShared && (listed',
    replace: '(listed',
    operations: [...sharing, { type: 'stop-servers' }],
    finding: /step 5: DNS web\.service\.dev\.ns\.consul at a is \[\]/,
  },
  'sharing-wakes-no-reader': {
    file: 'src/features/peering/reads/shared-names.ts',
    find: 'for (const name of changed) state.sharingChanged(name, index)',
    replace: '',
    operations: sharing,
    finding: /step 4: .*web.* is \[\] instead of \[9001/,
  },
  'lists-do-not-wait-for-imports': {
    file: 'src/state/shared-lists.ts',
    find: ', ...imported])]',
    replace: '])]',
    operations: [...sharing, { type: 'list', names: ['web'] }, { type: 'export', names: [] }],
    finding: /step 6: blocking .* is \[(9001 passing|listed)\] instead of \[\]/,
  },
  'host-without-servers-lists-hidden-instances': {
    file: 'src/features/cache/client/own/own-node.ts',
    find: '!sharedNames.has(foldCase(service))',
    replace: 'true',
    operations: [
      ...sharing,
      { type: 'stop-servers' },
      { type: 'register', side: 'importer', service: 'web', number: 1, status: 'passing' },
    ],
    finding: /step 6: blocking .* at a is \[(1001 passing|listed)\]/,
  },
  'blocking-query-outlives-the-last-peering': {
    file: 'src/features/peering/reads/queries.ts',
    find: 'topics: [...owner.topics, ...rows.topics]',
    replace: 'topics: rows.topics',
    operations: [
      { type: 'peer' },
      { type: 'delete-peering', side: 'exporter' },
      { type: 'delete-peering', side: 'importer' },
    ],
    finding: /step 3: blocking .* is \[\] instead of \[no peering\]/,
  },
} satisfies Record<string, Bug>
