/** How the page names a namespace: with its colour, and with a word if it is production. */
import type { ComponentChildren } from 'preact'
import { isProductionIn, useNamespaces } from '../data/namespaces.ts'
import { say, verbatim } from '../parts/language.tsx'
import { namespaceOfView } from '../parts/navigation.ts'
import { hueOf } from './colour.ts'

export function ProductionBadge(): ComponentChildren {
  return <strong class="production-badge">{say('production')}</strong>
}

export function NamespaceLabel({
  name,
  href,
}: {
  name: string
  href?: string | undefined
}): ComponentChildren {
  const isProduction = isProductionIn(useNamespaces(), name)
  return (
    <>
      <b class="namespace-label" style={{ '--hue': hueOf(name) }}>
        {href ? <a href={href}>{verbatim(name)}</a> : verbatim(name)}
      </b>
      {isProduction && (
        <>
          {' '}
          <ProductionBadge />
        </>
      )}
    </>
  )
}

/** For a button that writes: turns “Save” into “Save in prod”. */
export function withNamespace(action: string): string {
  const name = namespaceOfView()
  return name === '' ? action : say('actionIn', { action, name })
}
