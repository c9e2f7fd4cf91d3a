/** The agent omits what the user may not see, so an empty response does not prove that nothing is there. */
import type { ComponentChildren } from 'preact'
import { otherDatacenter, root, urlVersion, viewLink, withParameters } from './addresses.ts'
import { say, written } from './language.tsx'
import { hasGlobalToken } from './reader.ts'
import { hasAccessControl } from './self.ts'
import { secret } from './session.ts'
import { track } from './track.ts'

export type Responses = readonly { readonly isFiltered: boolean }[]

/** A local token counts as anonymous in another datacenter. */
const mayBeAnonymous = (): boolean => secret() === '' || (otherDatacenter() !== '' && !hasGlobalToken())

/** The agent has said that it omitted something. */
export const isPartial = (...responses: Responses): boolean => responses.some(({ isFiltered }) => isFiltered)

/** The agent reports omissions only to users with a token. */
export const mayOmit = (...responses: Responses): boolean =>
  isPartial(...responses) || (mayBeAnonymous() && hasAccessControl() !== false)

/** The login, which then returns to the open view. */
export function loginAddress(): string {
  track(urlVersion)
  if (location.pathname === `${root}access`) return location.pathname + location.search
  return withParameters(viewLink('access'), { next: location.pathname + location.search })
}

export function LoginLink(props: { class?: string }): ComponentChildren {
  return (
    <a class={props.class} href={loginAddress()}>
      {say(secret() === '' ? 'logIn' : 'logInWithAnother')}
    </a>
  )
}

/** What a view shows instead of records: its children if there are none, and `hidden` if there may be some. */
export function Absence({
  responses,
  hidden,
  children,
}: {
  responses: Responses
  hidden: ComponentChildren
  children?: ComponentChildren
}): ComponentChildren {
  if (!mayOmit(...responses)) return children
  return (
    hasAccessControl() !== undefined && (
      <div class="empty unseen">
        <p>{hidden}</p>
        <LoginLink class="button" />
      </div>
    )
  )
}

/** Follows records that may not be all. */
export function Omissions({
  responses,
  children,
}: {
  responses: Responses
  children?: ComponentChildren
}): ComponentChildren {
  return (
    mayOmit(...responses) &&
    hasAccessControl() && (
      <p class="empty omissions">
        {children ?? say('listMayLack')}
        {say('space')}
        <LoginLink />
      </p>
    )
  )
}

/** The number of rows, beside a heading. */
export function Count({ count, responses }: { count: number; responses: Responses }): ComponentChildren {
  return <small>{isPartial(...responses) ? say('countVisible', { count }) : written(count)}</small>
}
