/** The dialog in which an undo, a copy or an import shows what it will write. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { Outcome } from '../../src/key-plan/apply.ts'
import { actionOf, type Edit } from '../../src/key-plan/plan.ts'
import { scopeKey, shownScope, type Scope } from '../data/scope.ts'
import { firstFew } from '../history/names.tsx'
import { withNamespace } from '../namespaces/label.tsx'
import { changeLink, folderLink } from '../parts/addresses.ts'
import { DialogTitle } from '../parts/dialog-title.tsx'
import { placeOf } from '../parts/focus.ts'
import { say, sentence } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { onTokenChange } from '../parts/session.ts'
import { LoginLink } from '../parts/visibility.tsx'
import { EditList } from './edit-list.tsx'
import { sharedFolder } from './folder-names.ts'
import { Unfinished } from './notices.tsx'
import { Review, type OpenPlan } from './review.ts'

const latest = new Map<string, Review>()

// A failed plan contains values, which must not be shown to another token.
onTokenChange(() => latest.clear())

/** The browser's Back button leaves a view during a write. The next folder view then shows its progress or failure. */
function reviewIn(scope: Scope): Review {
  const last = latest.get(scopeKey(scope))
  if (last?.activity.peek() === 'writing' || last?.plan.peek()?.failed) return last
  const review = new Review(scope)
  latest.set(scopeKey(scope), review)
  return review
}

/** Render `ReviewOutlet` with the result. */
export const useReview = (): Review => useMemo(() => reviewIn(shownScope()), [])

export function ReviewOutlet({ review }: { review: Review }): ComponentChildren {
  const [plan, error, succeeded] = [review.plan.value, review.error.value, review.succeeded.value]
  return (
    <>
      {error && <Unfinished error={error} />}
      <div aria-live="polite">{succeeded && <Success outcome={succeeded} />}</div>
      {plan && <PlanDialog plan={plan} review={review} />}
    </>
  )
}

const useRevealed = () => useMounted((element) => element.scrollIntoView({ block: 'nearest' }))

function Success({ outcome: { applied } }: { outcome: Outcome }): ComponentChildren {
  const edits = applied.flatMap((each) => each.edits)
  const [folder, index] = [sharedFolder(edits), applied.length === 1 && applied[0]?.index]
  return (
    <p class="notice of-keys done" ref={useRevealed()}>
      {say('planApplied', { count: edits.length })}{' '}
      <a href={index ? changeLink(folder, index) : folderLink(folder, 'changes')}>
        {say(index ? 'viewChange' : 'folderChanges')}
      </a>
    </p>
  )
}

function PlanDialog({ plan, review }: { plan: OpenPlan; review: Review }): ComponentChildren {
  const { title, about, edits, failed } = plan
  const name = plan.namesNamespace ? plan.name : withNamespace(plan.name)
  const activity = review.activity.value
  const isWriting = activity === 'writing'
  const [dialog, cancel] = [useRef<HTMLDialogElement>(null), useRef<HTMLButtonElement>(null)]
  useLayoutEffect(() => {
    const returnFocus = placeOf(document.activeElement)
    dialog.current?.showModal()
    return () => queueMicrotask(returnFocus)
  }, [])
  // The button changes its meaning after a conflict, so a second click or Enter must not confirm a plan unseen.
  const confirm = ({ detail: clicks }: MouseEvent): void => {
    if (failed) cancel.current?.focus()
    if (clicks <= 1) void review.confirm()
  }
  return (
    <dialog
      ref={dialog}
      class="plan"
      aria-labelledby="question"
      onCancel={(event) => isWriting && event.preventDefault()}
      onClose={() => review.close()}
    >
      <DialogTitle title={title} />
      <div class="contents">
        {failed && <FailureNotice outcome={failed} all={edits.length} />}
        {about}
        {edits.length > 0 && <PlannedEdits plan={plan} />}
      </div>
      <span class="actions">
        <button
          ref={cancel}
          autofocus
          aria-disabled={isWriting || undefined}
          onClick={() => isWriting || review.close()}
        >
          {say(edits.length > 0 && !failed ? 'cancel' : 'close')}
        </button>
        {edits.length > 0 && (
          <button class={failed ? 'main' : 'danger'} aria-disabled={activity && true} onClick={confirm}>
            {isWriting ? say('saving') : failed ? say('reviewAgain') : name}
          </button>
        )}
      </span>
    </dialog>
  )
}

const labels = { create: 'toCreate', change: 'toChange', delete: 'toDelete' } as const

/** Keys that lose their value come first. */
function PlannedEdits({
  plan: { edits, batches, isTargetPartial = false, showsValues = false },
}: {
  plan: OpenPlan
}): ComponentChildren {
  const { create = [], change = [], delete: remove = [] } = Object.groupBy(edits, actionOf)
  const isUnsure = ({ before }: Edit): boolean => isTargetPartial && !before
  return (
    <>
      {batches.length > 1 && (
        <p class="notice warning of-keys">{say('planIsSplit', { count: batches.length })}</p>
      )}
      <p>
        <b>{say('planCounts', { create: create.length, change: change.length, remove: remove.length })}</b>
      </p>
      <EditList
        edits={[...remove, ...change, ...create]}
        startsOpen={showsValues}
        isUnsure={isUnsure}
        labelOf={(edit) => say(isUnsure(edit) ? 'toCreateUnlessHidden' : labels[actionOf(edit)])}
      />
    </>
  )
}

function FailureNotice({
  outcome: { applied, failure },
  all,
}: {
  outcome: Outcome
  all: number
}): ComponentChildren {
  const reveal = useRevealed()
  if (!failure) return undefined
  const { kind, keys, reason } = failure
  const count = applied.reduce((sum, { edits }) => sum + edits.length, 0)
  const names = firstFew(keys)
  return (
    <div class="notice of-keys" role="alert" ref={reveal}>
      <b>
        {count > 0 ? say('planInterrupted', { count, all }) : kind !== 'unknown' && say('nothingWritten')}
      </b>
      <p>
        {kind === 'conflict' && sentence('planOvertaken', { names })}
        {kind === 'unknown' && sentence('planUnconfirmed', { reason })}
        {kind === 'refused' &&
          sentence(keys.length > 0 ? 'keysRefused' : 'changeRejected', { names, reason })}{' '}
        {/* The errors of a transaction have no codes. */}
        {reason.includes('Permission denied') && <LoginLink />}
      </p>
    </div>
  )
}
