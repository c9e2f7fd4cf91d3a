/** The versions of a key: who changed what, and how to restore one. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { KeyVersion } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { tokenOf } from '../history/names.tsx'
import type { Action, Actions } from '../parts/actions.tsx'
import type { WithExactFlags } from '../parts/exact-flags.ts'
import { dateOf, say, sentence } from '../parts/language.tsx'
import { keyErasure } from './deletion.tsx'
import { DifferenceView } from './difference-view.tsx'
import { isNamedLikeLock } from './ownership.ts'
import { bytesOf, contentsOf, type KeyRecord } from './value.tsx'

type Version = WithExactFlags<KeyVersion>

const useHistory = (key: string): Live<Version[]> =>
  useOptional(request('GET /v1/kv/{key}?history', { path: { key } }))

/** Newest first, beginning with the current value or the deletion of the key. Empty without `key:write`. */
export const useVersions = (key: string): readonly Version[] => useHistory(key).value ?? []

interface HistoryProps {
  readonly name: string
  readonly current: KeyRecord | undefined
  readonly actions: Actions
}

export function History({ name, current, actions }: HistoryProps): ComponentChildren {
  const { value: versions = [], status } = useHistory(name)
  if (status === 'denied')
    return (
      <section>
        <h2>{say('versions')}</h2>
        <p class="empty">{say('versionsNeedWrite')}</p>
      </section>
    )
  if (versions.length < 2 && !versions[0]?.Time) return undefined
  const mayBeOwned = isNamedLikeLock(name) || (!current && (versions[0]?.WasHeld ?? !versions[0]?.Author))
  return (
    <section class="history">
      <header class="heading minor">
        <h2>{say('versions')}</h2>
        {!current && (
          <button class="destructive" onClick={() => actions.ask(keyErasure(name))}>
            {say('purge')}
          </button>
        )}
      </header>
      <ol>
        {versions.map((version, place) => (
          // Keyed, so that a click restores the version that the user saw, even if a newer one is added above.
          <VersionItem
            key={version.ModifyIndex}
            version={version}
            previous={versions[place + 1]}
            isNewest={place === 0}
            onRestore={() => actions.ask(restorationOf(name, version, current, mayBeOwned))}
          />
        ))}
      </ol>
    </section>
  )
}

interface VersionProps {
  readonly version: Version
  readonly previous: Version | undefined
  readonly isNewest: boolean
  readonly onRestore: () => void
}

function VersionItem({ version, previous, isNewest, onRestore }: VersionProps): ComponentChildren {
  const { Time, Author, Deleted } = version
  const [isWhole, setIsWhole] = useState(false)
  const who = Author
    ? sentence(Deleted ? 'deletedBy' : 'writtenBy', { token: tokenOf(Author) })
    : Deleted && say('deleted')
  const content =
    previous && !isWhole ? (
      <VersionChanges before={previous.Deleted ? undefined : previous} after={version} />
    ) : (
      !isNewest && <WholeValue version={version} />
    )
  return (
    <li>
      <header>
        <b class="period">{Time ? dateOf(new Date(Time)) : say('unknownTime')}</b>
        {who && <span class="author">{who}</span>}
        {!Deleted && isNewest && <span class="role">{say('currentVersion')}</span>}
        {!Deleted && !isNewest && (
          <span class="actions">
            <button type="button" aria-pressed={isWhole} onClick={() => setIsWhole(!isWhole)}>
              {say('wholeValue')}
            </button>
            <button type="button" onClick={onRestore}>
              {say('restore')}
            </button>
          </span>
        )}
      </header>
      {!Deleted && content}
    </li>
  )
}

/** Uses check-and-set, so it only overwrites the value that the user sees. */
function restorationOf(
  key: string,
  version: Version,
  current: KeyRecord | undefined,
  mayBeOwned: boolean,
): Action {
  const query = { cas: current?.ModifyIndex ?? 0, flags: version.Flags, expire: current?.Expire }
  return {
    title: say('restoreVersion'),
    warning: mayBeOwned && [
      sentence('mayHaveBeenOwned', { names: key }),
      say('space'),
      say('restoringOwned'),
    ],
    about: (
      <>
        <p>{say('restoreChanges')}</p>
        <VersionChanges before={current} after={version} />
      </>
    ),
    name: say('restore'),
    isHarmless: !mayBeOwned,
    async run() {
      if (!(await send(request('PUT /v1/kv/{key}', { path: { key }, query, rawBody: bytesOf(version) }))))
        throw new Error(say('notRestored'))
    },
  }
}

function VersionChanges({
  before,
  after,
}: {
  before: KeyRecord | Version | undefined
  after: Version
}): ComponentChildren {
  const [old, { text }] = [before && contentsOf(before).text, contentsOf(after)]
  return (
    <>
      {text === undefined || (text === '' && !old) ? (
        <WholeValue version={after} />
      ) : text === old ? (
        <p class="empty">{say('sameValue')}</p>
      ) : (
        <DifferenceView before={old || undefined} after={text} />
      )}
      {before && before.Flags !== after.Flags && (
        <p class="empty">{say('flagsChanged', { from: before.Flags, to: after.Flags })}</p>
      )}
    </>
  )
}

function WholeValue({ version }: { version: Version }): ComponentChildren {
  const { text, size } = contentsOf(version)
  if (text === '') return <p class="empty">{say('emptyValue')}</p>
  if (text === undefined)
    return (
      <p class="empty">
        {say('valueIsNotText')} {say('countBytes', { count: size })}
      </p>
    )
  return (
    <pre tabIndex={0} aria-label={say('value')} translate={false}>
      {text.replace(/\n$/, '')}
    </pre>
  )
}
