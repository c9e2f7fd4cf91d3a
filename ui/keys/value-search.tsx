/** Finds text in the values of a folder. The text may be a password, so it enters no URL, request or storage. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { search, type Match } from '../../src/key-plan/search.ts'
import { scopeKey, shownScope } from '../data/scope.ts'
import { keyLink } from '../parts/addresses.ts'
import { say, verbatim } from '../parts/language.tsx'
import { onTokenChange } from '../parts/session.ts'
import { useFirst } from '../parts/show-more.tsx'
import { inSlices, useTask } from '../parts/task.ts'
import { HiddenKeys, Unfinished } from './notices.tsx'
import { readFolder, type Place } from './requests.ts'
import type { FolderProps } from './tabs.tsx'

const textLengthMax = 1_000
const linesMax = 10
/** Characters on each side of the first match in a line. */
const contextLength = 120

interface Query extends Place {
  readonly text: string
  readonly ignoresCase: boolean
}

/** Outlives the view, so that the user can open a key and come back. */
const lastQuery = signal<Query>()

// The next login may be somebody else's.
onTokenChange(() => (lastQuery.value = undefined))

export function SearchTab({ folder }: FolderProps): ComponentChildren {
  const [scope, last] = [shownScope(), lastQuery.value]
  const query = last?.folder === folder && scopeKey(last) === scopeKey(scope) ? last : undefined
  const [text, setText] = useState(query?.text ?? '')
  const [ignoresCase, setIgnoresCase] = useState(query?.ignoresCase ?? true)
  const submit = (event: Event): void => {
    event.preventDefault()
    lastQuery.value = { folder, ...scope, text, ignoresCase }
  }
  return (
    <>
      <form class="folder-form" onSubmit={submit}>
        <label class="field wide">
          {say('textToFind')}
          <input
            class="search"
            type="search"
            required
            maxLength={textLengthMax}
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </label>
        <button class="main">{say('search')}</button>
        <label class="option">
          <input type="checkbox" checked={!ignoresCase} onChange={() => setIgnoresCase(!ignoresCase)} />
          {say('matchCase')}
        </label>
      </form>
      {query ? <Results query={query} /> : <p class="empty">{say('valueSearchHint')}</p>}
    </>
  )
}

function Results({ query }: { query: Query }): ComponentChildren {
  const { value, error } = useTask(
    async (stop) => {
      const { keys, isPartial } = await readFolder(query, { signal: stop, stale: true })
      return { matches: await inSlices(search(keys, query.text, query), stop), count: keys.length, isPartial }
    },
    [query],
  )
  const [shown, more] = useFirst(value?.matches ?? [], 50)
  if (!value) return <Unfinished error={error} />
  return (
    <>
      {value.isPartial && <HiddenKeys>{say('searchPartial')}</HiddenKeys>}
      <div class="selection">
        <p role="status">{say('foundInKeys', { found: value.matches.length, count: value.count })}</p>
      </div>
      {shown.length > 0 && (
        <ul class="rows value-matches">
          {shown.map((match) => (
            <MatchRow key={match.key} match={match} query={query} />
          ))}
        </ul>
      )}
      {more}
    </>
  )
}

function MatchRow({ match: { key, lines }, query }: { match: Match; query: Query }): ComponentChildren {
  const count = lines.length - linesMax
  return (
    <li>
      <a href={keyLink(key)}>{verbatim(key.slice(query.folder.length) || key)}</a>
      <pre class="difference" translate={false}>
        {lines.slice(0, linesMax).map(({ number, text }) => (
          <span data-line={number}>
            {excerpt(text, query)}
            {'\n'}
          </span>
        ))}
        {count > 0 && <span class="gap">{say('moreLines', { count })}</span>}
      </pre>
    </li>
  )
}

function excerpt(line: string, query: Query): ComponentChildren {
  const pattern = new RegExp(`(${RegExp.escape(query.text)})`, query.ignoresCase ? 'iu' : 'u')
  const first = line.search(pattern)
  const [start, end] = [Math.max(0, first - contextLength), first + query.text.length + contextLength]
  const parts = line.slice(start, end).split(pattern)
  return [
    start > 0 && '⋯ ',
    ...parts.map((part, at) => (at % 2 ? <mark>{part}</mark> : part)),
    end < line.length && ' ⋯',
  ]
}
