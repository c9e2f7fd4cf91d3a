/** Sessions of a node, which hold locks. */
import { h } from '../parts/dom.js'
import { duration, say, sentence, verbatim } from '../parts/language.js'
import { send } from '../parts/live.js'

/**
 * @import { Session } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 */

/** @param {readonly Session[]} sessions @param {Actions} actions */
export function sessionList(sessions, actions) {
  if (sessions.length === 0) return undefined
  return [
    h('h2', say('sessions')),
    h(
      'ul.rows',
      sessions.map((session) =>
        h(
          'li',
          { key: session.ID },
          h(
            'div.row.plain',
            h('b', verbatim(session.Name || session.ID)),
            session.Name !== '' && h('span.mono', verbatim(session.ID)),
            session.TTL !== '' && h('span.role', say('timeToLive', { time: duration(session.TTL) })),
            h('button.end', { onclick: () => askToEnd(actions, session) }, say('endSession')),
          ),
        ),
      ),
    ),
  ]
}

/** @param {Actions} actions @param {Session} session */
export function askToEnd(actions, { ID: id, Name: name, Behavior: behavior }) {
  actions.ask({
    title: say('endThisSession'),
    about: sentence(behavior === 'delete' ? 'endingDeletes' : 'endingReleases', { name: name || id }),
    name: say('endSession'),
    run: () => send('PUT', `/v1/session/destroy/${id}`),
  })
}
