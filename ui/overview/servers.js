/** The servers of the cluster, in words and as cards. */
import { nodeLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { mark } from '../parts/health.js'
import { say, verbatim } from '../parts/language.js'

/** @import { Server } from './verdict.js' */

/** The failure tolerance in words. @param {readonly Server[]} servers */
export function outlook(servers) {
  // The user may lack permission to see the servers.
  if (servers.length === 0) return ''
  const voters = servers.filter(({ voter }) => voter)
  const up = voters.filter((server) => server.up).length
  const majority = Math.floor(voters.length / 2) + 1
  const spare = up - majority
  const counts = { count: up, all: voters.length }
  if (!servers.some(({ leads }) => leads))
    return spare < 0 ? say('tooFewServers', { ...counts, majority }) : say('electing')
  if (voters.length === 1) return say('onlyOneServer')
  const next = spare <= 0 ? say('noMoreFailures') : say('moreFailures', { count: spare })
  return say('inTurn', { one: say('serversUp', counts), other: next })
}

/** @param {readonly Server[]} servers */
export function serverCards(servers) {
  const newest = Math.max(...servers.map(({ index = 0 }) => index))
  return h(
    'ul.servers',
    servers.map(({ name, address, leads, voter, up, index }) =>
      h(
        'li',
        { key: name, class: leads ? 'leader' : '' },
        h(
          'a',
          { href: nodeLink(name) },
          h('span.title', mark(up ? 'passing' : 'critical'), h('b', verbatim(name))),
          h('span.role', say(!up ? 'down' : leads ? 'leader' : voter ? 'follower' : 'nonVoter')),
          h('span.address', address),
          h(
            'span.log',
            !up || !index
              ? ''
              : index === newest
                ? say('logEntry', { index: String(index) })
                : say('logBehind', { count: newest - index }),
          ),
        ),
      ),
    ),
  )
}
