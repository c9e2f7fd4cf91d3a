/** The keys and folders in a folder. */
import type { ComponentChildren } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import type { FolderEntry } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { changeLink, keyLink, kvCommand } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { SearchField, searchWords } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { dateOf, lengthOf, say, sentence, verbatim } from '../parts/language.tsx'
import { lazy } from '../parts/lazy.tsx'
import { Listing } from '../parts/listing.tsx'
import { useMounted } from '../parts/mount.ts'
import { navigate, useTitle } from '../parts/navigation.ts'
import { Absence } from '../parts/visibility.tsx'
import { askToDeleteFolder } from './deletion.tsx'
import { hasDraft } from './drafts.ts'
import { askToImport } from './import.tsx'
import { ParentFolders } from './parents.tsx'
import { ReviewOutlet, useReview } from './plan-dialog.tsx'
import { FolderTabs, openTab, type FolderProps } from './tabs.tsx'
import { exportFolder } from './transfer.tsx'

const contents = {
  keys: FolderContents,
  changes: lazy(async () => (await import('./changes.tsx')).ChangesTab),
  compare: lazy(async () => (await import('./compare.tsx')).CompareTab),
  'side-by-side': lazy(async () => (await import('./side-by-side/tab.tsx')).SideBySideTab),
  search: lazy(async () => (await import('./value-search.tsx')).SearchTab),
}

/** `folder` is empty, or ends with a slash. */
export function FolderView({ folder }: { folder: string }): ComponentChildren {
  const name = folder && (folder.split('/').at(-2) || '/')
  const actions = useActions()
  const review = useReview()
  const Contents = contents[openTab()]
  const [isCreating, setIsCreating] = useState(false)
  const opener = useRef<HTMLButtonElement>(null)
  const close = (): void => {
    setIsCreating(false)
    opener.current?.focus()
  }
  useTitle(name || say('keys'))
  return (
    <>
      {folder !== '' && <ParentFolders name={folder.slice(0, -1)} />}
      <Heading title={verbatim(name) || say('keys')}>
        {openTab() === 'keys' && (
          <>
            <SearchField label={say('searchFolder')} />
            <button ref={opener} aria-expanded={isCreating} onClick={() => setIsCreating(!isCreating)}>
              {say(isCreating ? 'cancel' : 'newKey')}
            </button>
            <FolderMenu folder={folder} actions={actions} review={review} />
          </>
        )}
      </Heading>
      <FolderTabs folder={folder} />
      <ReviewOutlet review={review} />
      <ActionOutlet actions={actions} />
      {isCreating && <NewKeyForm folder={folder} onClose={close} />}
      <Contents folder={folder} review={review} />
    </>
  )
}

const kindOf = (key: string): 'folder' | 'key' => (key.endsWith('/') ? 'folder' : 'key')

function foldersFirst(keys: readonly string[]): readonly string[] {
  const { folder = [], key = [] } = Object.groupBy(keys, kindOf)
  return [...folder, ...key]
}

function FolderContents({ folder }: FolderProps): ComponentChildren {
  const path = { key: folder }
  const keys = useLive(request('GET /v1/kv/{key}?keys', { path, query: { separator: '/' } }))
  // A search includes the keys in subfolders.
  const searched = useOptional(
    searchWords().trim() !== '' && request('GET /v1/kv/{key}?keys', { path }),
    30_000,
  )
  const facts = useOptional(request('GET /v1/internal/ui/folder', { query: { prefix: folder } }), 5_000).value
  const factsByKey = useMemo(() => new Map(facts?.map((row) => [row.Key, row])), [facts])
  // A key may have the same name as the folder. Consul's UI creates folders that way.
  const entries = useMemo(
    () => foldersFirst((keys.value ?? []).filter((key) => key !== folder)),
    [keys.value],
  )
  if (!keys.isLoaded) return undefined
  if (entries.length === 0)
    return (
      <Absence responses={[keys]} hidden={say('keysHidden')}>
        <EmptyFolder folder={folder} isMarked={Boolean(keys.value?.length)} />
      </Absence>
    )
  return (
    <Listing
      items={searched.value ?? entries}
      responses={[keys, searched]}
      textOf={(key) => key.slice(folder.length)}
      row={(key) => <EntryRow key={key} name={key} folder={folder} facts={factsByKey.get(key)} />}
    />
  )
}

function EmptyFolder({ folder, isMarked }: { folder: string; isMarked: boolean }): ComponentChildren {
  const [last] =
    useOptional(request('GET /v1/kv-changes/{key}', { path: { key: folder }, query: { limit: 1 } }), 5_000)
      .value ?? []
  return (
    <div class="empty">
      {last?.Keys.some(({ Kind }) => Kind === 'deleted') && (
        <p class="notice warning of-keys">
          {say('folderWasEmptied', { time: dateOf(new Date(last.Time)) })}
          {say('space')}
          <a href={changeLink(folder, last.Index)}>{say('viewOrUndo')}</a>
        </p>
      )}
      <p>{say(isMarked ? 'markedFolder' : folder === '' ? 'noKeys' : 'emptyFolder')}</p>
      <pre translate={false}>
        {isMarked ? kvCommand('delete', folder) : kvCommand('put', `${folder}greeting`, 'hello')}
      </pre>
    </div>
  )
}

function EntryRow({
  name,
  folder,
  facts,
}: {
  name: string
  folder: string
  facts: FolderEntry | undefined
}): ComponentChildren {
  const title = (
    <>
      <i class={kindOf(name)} role="img" aria-label={say(kindOf(name))} />
      <b>{verbatim(name.slice(folder.length))}</b>
      {hasDraft(name) && <span class="role">{say('unsaved')}</span>}
    </>
  )
  // Browsers remove `.` and `..` from URLs, even if they are encoded.
  const hasAddress = name !== '.' && name !== '..'
  return (
    <li>
      {hasAddress ? (
        <a class="row" href={keyLink(name)}>
          {title}
          {facts && <span class="facts">{factsText(facts)}</span>}
        </a>
      ) : (
        <span class="row">
          {title}
          <span class="end">{sentence('cannotOpen', { command: 'proconsul kv' })}</span>
        </span>
      )}
    </li>
  )
}

function factsText({ Key, Keys, Bytes, Locks, Time }: FolderEntry): string {
  const isFolder = kindOf(Key) === 'folder'
  const facts = [
    !isFolder && Locks > 0 && say('locked'),
    isFolder ? say('countKeys', { count: Keys }) : say('countBytes', { count: Bytes }),
    Time && say('changedAgo', { time: lengthOf(clusterNow() - Date.parse(Time)) }),
  ]
  return facts.filter(Boolean).join(' · ')
}

/** What can be done with all keys in a folder. */
function FolderMenu({ folder, actions, review }: FolderProps & { actions: Actions }): ComponentChildren {
  const importFrom = (input: HTMLInputElement): void => {
    const file = input.files?.[0]
    input.value = ''
    if (file) void actions.run(() => askToImport(review, folder, file))
  }
  return (
    <span class="actions">
      <button onClick={() => actions.run(() => exportFolder(folder))}>{say('export')}</button>
      <label class="button">
        {say('import')}
        <input
          class="hidden"
          type="file"
          accept=".json"
          onChange={(event) => importFrom(event.currentTarget)}
        />
      </label>
      {folder !== '' && (
        <button class="destructive" onClick={() => actions.run(() => askToDeleteFolder(actions, folder))}>
          {say('deleteFolder')}
        </button>
      )}
    </span>
  )
}

/** Opens an empty editor for a new key. */
function NewKeyForm({ folder, onClose }: { folder: string; onClose: () => void }): ComponentChildren {
  const [typed, setTyped] = useState('')
  const focus = useMounted<HTMLInputElement>((input) => input.focus())
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    const parts = typed.trim().split('/')
    const name = parts.filter((part) => !/^\.{0,2}$/.test(part)).join('/')
    if (name !== '') navigate(keyLink(`${folder}${name}${parts.at(-1) === '' ? '/' : ''}`))
  }
  return (
    <form class="new-key" onKeyDown={({ key }) => key === 'Escape' && onClose()} onSubmit={onSubmit}>
      <label>
        {verbatim(folder)}
        <input
          ref={focus}
          name="name"
          placeholder={say('name')}
          aria-label={say('nameOfNewKey')}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <button class="main">{say('next')}</button>
    </form>
  )
}
