/** Planted bugs in the reading of shared names, each with a short plan that must find it. */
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

export const bugs = {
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
} satisfies Record<string, Bug>
