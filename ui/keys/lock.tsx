/** Who holds the lock on a key. */
import type { ComponentChildren } from 'preact'
import { askToEnd } from '../catalog/sessions.tsx'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { nodeLink } from '../parts/addresses.ts'
import { dateOf, say, sentence, verbatim } from '../parts/language.tsx'
import { useVersions } from './history.tsx'

interface LockProps {
  readonly name: string
  /** Of the session. */
  readonly id: string
  readonly isEditing: boolean
  readonly actions: Actions
}

export function LockNotice({ name, id, isEditing, actions }: LockProps): ComponentChildren {
  const session = useLive(request('GET /v1/session/info/{id}', { path: { id } })).value?.[0]
  const since = useVersions(name)[0]?.LockedAt
  return (
    <div class="notice warning lock">
      <i class="padlock" />
      <p>
        {session
          ? sentence('lockedBy', {
              name: <b>{verbatim(session.Name || session.ID)}</b>,
              node: <a href={nodeLink(session.Node)}>{verbatim(session.Node)}</a>,
            })
          : sentence('lockedByUnknown', { id })}
        {say('space')}
        {since && say('lockedSince', { time: dateOf(new Date(since)) }) + say('space')}
        {isEditing && say('editingLocked')}
      </p>
      {session && (
        <button class="destructive" type="button" onClick={() => askToEnd(actions, session)}>
          {say('endSession')}
        </button>
      )}
    </div>
  )
}
