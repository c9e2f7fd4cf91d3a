/** Tells a draft from what is stored. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { DraftHandle } from './drafts.ts'
import { say } from './language.tsx'

/**
 * For forms that also serve to show the stored record. There, an abandoned grant would look saved, and the
 * next edit of the description would apply it.
 */
export function DraftOffer<T>({ draft }: { draft: DraftHandle<T> }): ComponentChildren {
  return (
    draft.hasAside() && (
      <div class="notice warning loss" role="status">
        <div>{say('draftSetAside')}</div>
        <button onClick={draft.restore}>{say('restoreDraft')}</button>
        <button onClick={draft.dropAside}>{say('dropDraft')}</button>
      </div>
    )
  )
}

/** For text editors, which open only for a draft. Their diff may be below the screen. */
export function ResumedDraft({ isUnsaved }: { isUnsaved: boolean }): ComponentChildren {
  const [isResumed] = useState(isUnsaved)
  return isResumed && isUnsaved && <p class="notice warning">{say('draftResumed')}</p>
}
