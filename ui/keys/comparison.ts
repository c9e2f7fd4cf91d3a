/** How a folder differs from another, and which differences may be copied. Pure. */
import type { Steps, StoredKey } from '../../src/key-plan/content.ts'
import { plan, type Edit, type Skipped } from '../../src/key-plan/plan.ts'

interface Side {
  readonly folder: string
  readonly keys: readonly StoredKey[]
  readonly isPartial: boolean
}

export interface Comparison {
  /** They would make the target equal to what is visible of the source. */
  readonly edits: readonly Edit[]
  /** Without deletions if the source is partly hidden, or empty as after a typing error. */
  readonly copyable: ReadonlySet<Edit>
  readonly unchanged: number
  readonly skipped: readonly Skipped[]
  readonly isSourceEmpty: boolean
  readonly isSourcePartial: boolean
  readonly isTargetPartial: boolean
}

/** A key with the folder's own name only marks it. */
const within = ({ folder, keys }: Side): StoredKey[] => keys.filter(({ key }) => key !== folder)

export function* comparisonOf(source: Side, target: Side): Steps<Comparison> {
  const entries = within(source).map((each) => ({ ...each, name: each.key.slice(source.folder.length) }))
  const options = { prefix: target.folder, prunes: () => true, allowsAnyName: true }
  const { edits, unchanged, skipped, problems } = yield* plan(entries, within(target), options)
  const isSourceEmpty = problems.some(({ code }) => code === 'empty-source')
  const refused = problems.flatMap(({ code, name }) =>
    code === 'locked' || code === 'expiring' ? { key: name, reason: code } : [],
  )
  return {
    edits,
    copyable: new Set(source.isPartial || isSourceEmpty ? edits.filter(({ after }) => after) : edits),
    unchanged,
    skipped: [...refused, ...skipped],
    isSourceEmpty,
    isSourcePartial: source.isPartial,
    isTargetPartial: target.isPartial,
  }
}
