/** What fails in the namespaces that are not shown, so that no view looks calm while one of them is down. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { NamespaceSummary } from '../../sdk/src/gen/api.ts'
import { hasFailed, type Live } from '../data/live.ts'
import { hasNamespaces, isProductionIn, useNamespaces, useSummaries } from '../data/namespaces.ts'
import { facts } from '../history/names.tsx'
import { onlyNamespace } from './port.ts'
import { shownNamespace, viewLink } from '../parts/addresses.ts'
import { list, say, sentence } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { StateMark, stateWord } from '../parts/states.tsx'
import { useSteadyRows } from '../parts/steady-rows.ts'
import { isFailing, stateOfNamespace, worstFirst, type Hidden } from './health.ts'
import { hiddenIn } from './hidden.tsx'
import { NamespaceLabel } from './label.tsx'

const rowsAtOnce = 3

interface Elsewhere {
  /** The worst comes first. */
  readonly others: readonly NamespaceSummary[]
  readonly here: { readonly isProduction: boolean; readonly hidden: Hidden | undefined }
  readonly sources: readonly Live<unknown>[]
}

export function useElsewhere(): Elsewhere {
  const [all, shown] = [useNamespaces(), shownNamespace()]
  const summaries = useSummaries(hasNamespaces(all))
  const others = useMemo(
    () =>
      (summaries.value ?? []).filter(({ Name }) => Name !== shown && !onlyNamespace.value).sort(worstFirst),
    [summaries.value, shown],
  )
  const here = { isProduction: isProductionIn(all, shown), hidden: hiddenIn(summaries, shown) }
  if (hasNamespaces(all)) return { others, here, sources: [summaries] }
  return { others, here, sources: isBlocked(all) ? [] : [all] }
}

/** A proxy may pass only the paths of releases without namespaces. That says nothing about the cluster's health. */
export function isBlocked(all: Live<unknown>): boolean {
  const code = all.headers?.get('X-Proconsul-Error')
  // With these, the proxy has tried to pass the request on.
  const isGatewayError = all.errorStatus === 502 || all.errorStatus === 504
  return hasFailed(all) && !isGatewayError && (!code || code === 'api.blocked')
}

export function failuresOf({
  Failing,
  FailingServices,
  FailingNodes,
  OpenAlerts,
}: NamespaceSummary): ComponentChildren {
  const names = list(
    Failing.map(({ Name, State }) => sentence('serviceIs', { name: Name, state: [stateWord(State)] })),
  )
  const count = FailingServices - Failing.length
  return facts([
    Failing.length > 0 && (count > 0 ? sentence('andMore', { names, count }) : names),
    FailingNodes > 0 && say('countFailingNodes', { count: FailingNodes }),
    OpenAlerts && say('countOpenAlerts', { count: OpenAlerts }),
  ])
}

/** A row leads to the overview, which names the cause. With `isForAlerts`, it leads to the open alerts, if any. */
export function FailuresElsewhere({ isForAlerts = false }: { isForAlerts?: boolean }): ComponentChildren {
  const { others, sources } = useElsewhere()
  const hasAlerts = ({ OpenAlerts = 0 }: NamespaceSummary): boolean => isForAlerts && OpenAlerts > 0
  const failing = useMemo(() => others.filter((each) => isFailing(each) || hasAlerts(each)), [others])
  const [shown, more] = useFirst(useSteadyRows(failing), rowsAtOnce)
  const isUnknown = hasNamespaces(useNamespaces()) && sources.some(hasFailed)
  if (shown.length === 0 && !isUnknown) return undefined
  return (
    <section class="elsewhere">
      <header class="heading minor">
        <h2>{say('inOtherNamespaces')}</h2>
        <a href={viewLink('namespaces')}>{say('allNamespaces')}</a>
      </header>
      {isUnknown && <p class="notice warning">{say('namespacesOutdated')}</p>}
      <ul class="rows">
        {shown.map((each) => (
          <li key={each.Name}>
            <a class="row" href={viewLink(hasAlerts(each) ? 'alerts' : '', each.Name)}>
              <StateMark state={isFailing(each) ? stateOfNamespace(each) : 'warning'} />
              <NamespaceLabel name={each.Name} /> <span>{failuresOf(each)}</span>
            </a>
          </li>
        ))}
      </ul>
      {more}
    </section>
  )
}
