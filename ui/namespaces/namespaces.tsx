/** All namespaces of a datacenter, with their health and usage. */
import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { Namespace, NamespaceSummary, NamespaceUsage } from '../../sdk/src/gen/api.ts'
import { hasFailed } from '../data/live.ts'
import { hasNamespaces, namesIn, useNamespaces, useSummaries } from '../data/namespaces.ts'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { shownNamespace, viewLink, withParameters } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim, written } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useMounted } from '../parts/mount.ts'
import { useTitle } from '../parts/navigation.ts'
import { RowMark, StateMark } from '../parts/states.tsx'
import { Count } from '../parts/visibility.tsx'
import { change, contentsOf, creation, deletion, type Saved } from './dialogs.tsx'
import { failuresOf } from './elsewhere.tsx'
import { isFailing, stateOfNamespace, worstFirst, type Hidden } from './health.ts'
import { hiddenIn } from './hidden.tsx'
import { NamespaceLabel } from './label.tsx'
import { MiB, defaultNamespace } from './rules.ts'

const nearlyFull = 0.8
const hiddenTexts = { everything: 'nothingReadable', services: 'noServiceReadable' } as const

interface Item {
  readonly record: Namespace
  /** Undefined if the user may manage the namespace, but not look inside. */
  readonly summary: NamespaceSummary | undefined
}

function itemsOf(records: readonly Namespace[], summaries: readonly NamespaceSummary[]): readonly Item[] {
  const first = [
    ...summaries
      .filter(isFailing)
      .sort(worstFirst)
      .map(({ Name }) => Name),
    ...records.filter(({ Production }) => Production).map(({ Name }) => Name),
    defaultNamespace,
  ]
  const rankOf = ({ Name }: Namespace): number => (first.includes(Name) ? first.indexOf(Name) : first.length)
  return records
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .map((record) => ({ record, summary: summaries.find(({ Name }) => Name === record.Name) }))
}

export function NamespacesView(): ComponentChildren {
  useTitle(say('namespaces'))
  const [all, summaries, actions] = [useNamespaces(), useSummaries(true), useActions()]
  const [saved, setSaved] = useState<Saved>()
  const items = useMemo(() => itemsOf(all.value ?? [], summaries.value ?? []), [all.value, summaries.value])
  const isOutdated = hasFailed(summaries) || summaries.status === 'denied'
  return (
    <>
      <Heading
        title={
          <>
            {say('namespaces')} {all.value && <Count count={all.value.length} responses={[all]} />}
          </>
        }
      >
        {items.length > 1 && <SearchField label={say('searchNamespaces')} onEnter={openOnlyRow} />}
        {all.value && (
          <button class="main" onClick={() => actions.ask(creation(namesIn(all), setSaved))}>
            {say('newNamespace')}
          </button>
        )}
      </Heading>
      <ActionOutlet actions={actions} />
      {all.error && (
        <p class="notice" role="alert">
          {verbatim(all.error)}
        </p>
      )}
      {isOutdated && <p class="notice warning">{say('namespacesOutdated')}</p>}
      <div aria-live="polite">
        {saved && namesIn(all).includes(saved.name) && <Outcome key={saved} {...saved} />}
      </div>
      {all.value && (summaries.isLoaded || isOutdated) && (
        <Listing
          items={items}
          responses={[all]}
          textOf={({ record }) => `${record.Name} ${record.Description}`}
          idOf={({ record }) => record.Name}
          row={(item) => (
            <Row
              key={item.record.Name}
              {...item}
              hidden={hiddenIn(summaries, item.record.Name)}
              isOutdated={isOutdated}
              actions={actions}
              onSaved={setSaved}
            />
          )}
        />
      )}
      {all.value && !hasNamespaces(all) && <p class="empty">{say('namespaceMeans')}</p>}
    </>
  )
}

function openOnlyRow(): void {
  const [link, other] = document.querySelectorAll<HTMLElement>('.namespace .name a')
  if (!other) link?.click()
}

function Outcome({ name, isNew, warnings }: Saved): ComponentChildren {
  const reveal = useMounted((element) => element.scrollIntoView({ block: 'nearest' }))
  const source = shownNamespace() === name ? defaultNamespace : shownNamespace()
  const comparison = withParameters(viewLink('kv/', name), { view: 'compare', from: '/', 'from-ns': source })
  return (
    <div ref={reveal}>
      <p class="notice of-keys done">
        {sentence(isNew ? 'namespaceCreated' : 'namespaceSaved', { name })}{' '}
        {isNew && <a href={comparison}>{say('copyKeysIntoIt')}</a>}
      </p>
      {warnings.map((text) => (
        <p key={text} class="notice warning of-keys" lang="en">
          {text}
        </p>
      ))}
    </div>
  )
}

interface RowProps extends Item {
  readonly hidden: Hidden | undefined
  readonly isOutdated: boolean
  readonly actions: Actions
  readonly onSaved: (saved: Saved) => void
}

function Row({ record, summary, hidden, isOutdated, actions, onSaved }: RowProps): ComponentChildren {
  const { Name: name, Description: description, Usage: usage } = record
  const state =
    summary && (!(hidden || summary.PartlyHidden) || isFailing(summary))
      ? stateOfNamespace(summary)
      : undefined
  const askToChange = (): Promise<void> => actions.run(async () => actions.ask(await change(name, onSaved)))
  const askToDelete = (): Promise<void> => actions.run(async () => actions.ask(await deletion(name)))
  return (
    <li>
      <div class="row cells namespace">
        {state ? (
          <RowMark state={state} isDoubtful={isOutdated && state === 'passing'} />
        ) : (
          <StateMark state="starting" label="" />
        )}
        <span class="name">
          <a href={viewLink('', name)}>
            <NamespaceLabel name={name} />
          </a>
          <small>{verbatim(description)}</small>
        </span>
        <span class={classes('state', state && state !== 'passing' ? state : 'unknown')}>
          {(summary && failuresOf(summary)) ||
            say(
              hidden
                ? hiddenTexts[hidden]
                : !summary
                  ? 'healthUnknown'
                  : summary.PartlyHidden
                    ? 'namespacePartlyHidden'
                    : 'noFailuresSeen',
            )}
        </span>
        {usage && <Usage usage={usage} />}
        <span class="amount">
          <button aria-label={`${say('edit')} ${name}`} onClick={askToChange}>
            {say('edit')}
          </button>
          {name !== defaultNamespace && !record.Production && (
            <button class="destructive" aria-label={`${say('delete')} ${name}`} onClick={askToDelete}>
              {say('delete')}
            </button>
          )}
        </span>
      </div>
    </li>
  )
}

function sizeOf(bytes: number): string {
  if (bytes < MiB) return `${written(Math.ceil(bytes / 1_024))} KiB`
  const [amount, unit] = bytes < 1_024 * MiB ? [bytes / MiB, 'MiB'] : [bytes / MiB / 1_024, 'GiB']
  return `${written(Math.round(10 * amount) / 10)} ${unit}`
}

function Usage({ usage }: { usage: NamespaceUsage }): ComponentChildren {
  const { Bytes: bytes, LimitBytes: limit } = usage
  const share = limit > 0 ? Math.min(1, bytes / limit) : 0
  return (
    <small class="usage">
      <span>{contentsOf(usage)}</span>
      <span class={classes('size', share >= nearlyFull && 'warning')}>
        {limit > 0 && <i style={{ '--share': share }} />}
        {limit > 0 ? say('sizeOfLimit', { size: sizeOf(bytes), limit: sizeOf(limit) }) : sizeOf(bytes)}
      </span>
    </small>
  )
}
