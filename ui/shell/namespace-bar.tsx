/** The line of the header that shows the open namespace, and switches to another. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { hasNamespaces, isProductionIn, namesIn, recordIn, useNamespaces } from '../data/namespaces.ts'
import { hueOf } from '../namespaces/colour.ts'
import { ProductionBadge } from '../namespaces/label.tsx'
import { onlyNamespace } from '../namespaces/port.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import { isInDefault, shownNamespace, viewLink } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { say, verbatim } from '../parts/language.tsx'
import { isSharedView, navigate, openSection, usesNamespaces } from '../parts/navigation.ts'
import { isPartial } from '../parts/visibility.tsx'
import { useGuard } from './namespaces.tsx'

/** No namespace can have this name. */
const allOption = '*'

/** The same view, if it exists there. */
function addressIn(name: string): string {
  if (name === allOption) return viewLink('namespaces')
  if (['namespaces', 'intentions', 'entries'].includes(openSection())) return viewLink('', name)
  if (openSection() === 'peers') return viewLink('peers', name)
  const { pathname, searchParams } = new URL(location.href)
  searchParams.set('ns', name)
  searchParams.delete('change')
  return `${pathname}?${searchParams}`
}

export function NamespaceBar(): ComponentChildren {
  const [all, name] = [useNamespaces(), shownNamespace()]
  const hasHiddenOthers = isPartial(all) && namesIn(all).length > 0
  const guard = useGuard()
  const isNamed = onlyNamespace.value !== undefined || isProductionIn(all, defaultNamespace)
  const isUsed = !guard && (hasNamespaces(all) || hasHiddenOthers || isNamed)
  useLayoutEffect(() => {
    usesNamespaces.value = isUsed
  }, [isUsed])
  if (guard || (!isUsed && isInDefault())) return undefined
  const record = isSharedView() ? undefined : recordIn(all, name)
  return (
    <div
      class={classes('namespace-bar', isSharedView() && 'shared', record?.Production && 'production')}
      style={{ '--hue': hueOf(name) }}
    >
      <label for="namespace">{say('namespace')}</label>
      <NamespaceSelect />
      {record?.Production && <ProductionBadge />}
      <small>{openSection() === 'access' ? say('sameInAllNamespaces') : verbatim(record?.Description)}</small>
    </div>
  )
}

/** A `select` cuts a long name off, and names often differ at their end. So it lies unseen over text that wraps. */
function NamespaceSelect(): ComponentChildren {
  const all = useNamespaces()
  const chosen = openSection() === 'namespaces' ? allOption : shownNamespace()
  return (
    <span class="switch">
      <span aria-hidden="true">{chosen === allOption ? say('allNamespaces') : verbatim(chosen)}</span>
      <select
        id="namespace"
        value={chosen}
        onChange={(event) => navigate(addressIn(event.currentTarget.value))}
      >
        {!onlyNamespace.value && <option value={allOption}>{say('allNamespaces')}</option>}
        {[...new Set([...namesIn(all), shownNamespace()])].map((name) => (
          <option key={name} value={name} translate={false}>
            {isProductionIn(all, name) ? say('nameOfProduction', { name }) : name}
          </option>
        ))}
      </select>
    </span>
  )
}
