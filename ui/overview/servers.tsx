/** The servers of the cluster, in words and as cards. */
import type { ComponentChildren } from 'preact'
import { nodeLink } from '../parts/addresses.ts'
import { say, verbatim } from '../parts/language.tsx'
import { StateMark } from '../parts/states.tsx'
import type { Server } from './verdict.ts'

/** The failure tolerance in words. */
export function outlook(servers: readonly Server[]) {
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

export function Servers({
  servers,
  term,
}: {
  servers: readonly Server[]
  term: string | undefined
}): ComponentChildren {
  if (servers.length === 0) return undefined
  const newest = Math.max(...servers.map(({ index = 0 }) => index))
  const progress = (index: number): string =>
    index === newest ? say('logEntry', { index: String(index) }) : say('logBehind', { count: newest - index })
  return (
    <>
      <h2>
        {say('servers')} <small>{term && say('term', { term })}</small>
      </h2>
      <ul class="servers">
        {servers.map(({ name, address, leads, voter, up, index }) => (
          <li key={name} class={leads ? 'leader' : ''}>
            <a href={nodeLink(name)}>
              <span class="title">
                <StateMark state={up ? 'passing' : 'critical'} />
                <b>{verbatim(name)}</b>
              </span>
              <span class="role">
                {say(!up ? 'down' : leads ? 'leader' : voter ? 'follower' : 'nonVoter')}
              </span>
              <span class="address">{address}</span>
              <span class="log">{up && index ? progress(index) : ''}</span>
            </a>
          </li>
        ))}
      </ul>
    </>
  )
}
