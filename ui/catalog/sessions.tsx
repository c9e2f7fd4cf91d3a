/** Sessions of a node, which hold locks. */
import type { ComponentChildren } from 'preact'
import type { Session } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { duration, say, sentence, verbatim } from '../parts/language.tsx'

export function SessionList({ node, actions }: { node: string; actions: Actions }): ComponentChildren {
  const sessions = useLive(request('GET /v1/session/node/{node}', { path: { node } })).value
  if (!sessions?.length) return null
  return (
    <>
      <h2>{say('sessions')}</h2>
      <ul class="rows">
        {sessions.map((session) => (
          <li key={session.ID}>
            <div class="row plain">
              <b>{verbatim(session.Name || session.ID)}</b>
              {session.Name !== '' && <span class="mono">{verbatim(session.ID)}</span>}
              {session.TTL !== '' && (
                <span class="role">{say('timeToLive', { time: duration(session.TTL) })}</span>
              )}
              <button class="destructive end" onClick={() => askToEnd(actions, session)}>
                {say('endSession')}
              </button>
            </div>
          </li>
        ))}
      </ul>
    </>
  )
}

export function askToEnd(actions: Actions, { ID: id, Name: name, Behavior: behavior }: Session): void {
  actions.ask({
    title: say('endThisSession'),
    about: sentence(behavior === 'delete' ? 'endingDeletes' : 'endingReleases', { name: name || id }),
    name: say('endSession'),
    run: () => send(request('PUT /v1/session/destroy/{id}', { path: { id } })),
  })
}
