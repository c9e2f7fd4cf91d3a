/** The user's own token or the login, and a summary of all other ACL records. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Token } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isListener } from '../namespaces/port.ts'
import { accessLink, parameter } from '../parts/addresses.ts'
import { CopyButton } from '../parts/files.tsx'
import { Heading } from '../parts/heading.tsx'
import { dateOf, list, say, sentence, verbatim, written } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { hasAccessControl } from '../parts/self.ts'
import { logInWith, secret } from '../parts/session.ts'
import { DenialsSummary } from './denials.tsx'
import { IdentityList, identitiesOf, linkedNames } from './identities.tsx'
import { isKindName, kinds, titleOf, type KindName } from './kinds.ts'
import { Subtitle } from './list.tsx'
import { LoginForm, logOut } from './login.tsx'

export function AccessHome(): ComponentChildren {
  const hasToken = secret() !== ''
  // The agent would return 401 if ACLs are disabled.
  const mayAsk = hasAccessControl() && hasToken
  const self = useLive(mayAsk && request('GET /v1/acl/token/self'))
  const [logoutError, setLogoutError] = useState('')
  useTitle(say('access'))
  if (hasAccessControl() === false)
    return (
      <>
        <Heading title={say('access')} />
        <p class="empty">{say('accessIsOff')}</p>
      </>
    )
  return (
    <>
      <Heading title={say(hasToken ? 'access' : 'logIn')}>
        {hasToken && (
          <button onClick={() => logOut().catch((error: Error) => setLogoutError(error.message))}>
            {say('logOut')}
          </button>
        )}
      </Heading>
      {logoutError !== '' && (
        <div class="notice loss" role="alert">
          <div>{say('tokenNotDeleted', { reason: logoutError })}</div>
          <button onClick={() => logInWith('')}>{say('logOutAnyway')}</button>
        </div>
      )}
      {self.status !== 'denied' && self.value && <OwnToken token={self.value} />}
      {(!hasToken || self.status === 'denied' || parameter('next') !== '') && <LoginForm />}
      <div class="tiles kinds">
        {mayAsk &&
          Object.keys(kinds)
            .filter(isKindName)
            .map((kind) => <KindSummary key={kind} kind={kind} />)}
        {mayAsk && <DenialsSummary />}
      </div>
    </>
  )
}

function OwnToken({ token }: { token: Token }): ComponentChildren {
  const names = linkedNames(token)
  return (
    <div class="card identity">
      <small>{say(token.Person ? 'loggedInAs' : 'loggedInWith')}</small>
      <p class="title">
        <b>{verbatim(titleOf(token))}</b>
        <span class="mono">{verbatim(token.AccessorID)}</span>
        <CopyButton text={token.AccessorID} label={say('copyId')} />
      </p>
      {names.length + identitiesOf(token).length === 0 && <p>{say('noRights')}</p>}
      {names.length > 0 && <p>{sentence('rightsOfToken', { names: list(names.map(verbatim)) })}</p>}
      <IdentityList record={token} />
      {token.ExpirationTime && (
        <p class="unknown">{say('loginEndsAt', { time: dateOf(new Date(token.ExpirationTime)) })}</p>
      )}
    </div>
  )
}

const newestMax = 5

/** Long enough to distinguish tokens. The built-in IDs differ only at the end. */
const shortId = (id: string): string => (id.startsWith('00000000') ? `…${id.slice(-4)}` : id.slice(0, 8))

/** What the records of a kind are for, and the newest ones. */
function KindSummary({ kind }: { kind: KindName }): ComponentChildren {
  const { texts, idOf } = kinds[kind]
  const { value: all, status } = useOptional(kinds[kind].list, 10_000)
  const newest = all?.toSorted((a, b) => (b.CreateIndex ?? 0) - (a.CreateIndex ?? 0)).slice(0, newestMax)
  return (
    <section class="card">
      <h2>
        <a href={accessLink(kind)}>{say(texts.title)}</a>
        <strong>{written(all?.length)}</strong>
      </h2>
      <p class="unknown">{say(texts.meaning)}</p>
      {status === 'denied' ? (
        <p class="empty">{say('needsAclRead')}</p>
      ) : (
        <ul>
          {newest?.map((record) => (
            <li key={idOf(record)}>
              <a href={accessLink(kind, idOf(record))}>{verbatim(titleOf(record))}</a>
              {record.AccessorID ? (
                <small class="mono">{verbatim(shortId(record.AccessorID))}</small>
              ) : (
                <Subtitle record={record} />
              )}
            </li>
          ))}
        </ul>
      )}
      {all && !isListener.value && (
        <a class="button" href={accessLink(kind, 'new')}>
          {say(texts.new)}
        </a>
      )}
    </section>
  )
}
