/** The choice of the namespace that the page shows. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { lostAt } from '../data/connection.ts'
import { namesIn, useHome, useNeedsName, useNamespaces } from '../data/namespaces.ts'
import { links } from '../history/names.tsx'
import { namespaceToName } from '../namespaces/choice.ts'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { onlyNamespace } from '../namespaces/port.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import {
  isInDefault,
  namedNamespace,
  setParameter,
  shownNamespace,
  viewLink,
  withParameter,
} from '../parts/addresses.ts'
import { Heading } from '../parts/heading.tsx'
import { say, sentence } from '../parts/language.tsx'
import { isSharedView, openSection, openView, useTitle, visit } from '../parts/navigation.ts'
import { LoginLink, isPartial, mayOmit } from '../parts/visibility.tsx'

/** Adds the namespace to an address without one, once the datacenter has any. */
export function useNamespaceRedirect(): void {
  const [all, home, { id, path }] = [useNamespaces(), useHome(), visit.value]
  const isStartPage = path === '' && !visit.value.url.includes('?')
  const needsName = useNeedsName()
  const name =
    namedNamespace() === '' &&
    !needsName &&
    all.isLoaded &&
    home !== undefined &&
    openSection() !== 'oidc' &&
    (onlyNamespace.value ??
      namespaceToName({ isStartPage, names: namesIn(all), home, isFiltered: isPartial(all) }))
  useLayoutEffect(() => {
    if (!name) return
    setParameter('ns', name)
    // The view already shows `default`, and may have an open form.
    if (name !== defaultNamespace) openView()
  }, [name, id])
}

/** Whether the namespace has been deleted, never existed, or is hidden from the user. */
export function useIsNamespaceMissing(): boolean {
  const all = useNamespaces()
  const isAbsent = all.status === 'ok' && !lostAt.value && !namesIn(all).includes(shownNamespace())
  return isAbsent && !isInDefault() && !isSharedView()
}

/** Replaces the view, which would keep showing the last responses of a deleted namespace. */
export function MissingNamespace(): ComponentChildren {
  const [all, name] = [useNamespaces(), shownNamespace()]
  const title = mayOmit(all) ? 'namespaceHidden' : 'noNamespace'
  useTitle(say(title, { name }))
  return (
    <>
      <Heading title={sentence(title, { name })}>{mayOmit(all) && <LoginLink class="button" />}</Heading>
      <NamespaceLinks linkTo={(each) => viewLink('', each)} />
    </>
  )
}

function NamespaceLinks({ linkTo }: { linkTo: (name: string) => string }): ComponentChildren {
  const names = namesIn(useNamespaces())
  if (names.length === 0) return undefined
  return (
    <ul class="rows">
      {names.map((name) => (
        <li key={name}>
          <a class="row plain" href={linkTo(name)}>
            <NamespaceLabel name={name} />
          </a>
        </li>
      ))}
    </ul>
  )
}

/** Why the port's guard keeps the open view from being shown, if it does. */
export function useGuard(): 'needs-name' | 'serves-another' | undefined {
  const [needsName, only] = [useNeedsName(), onlyNamespace.value]
  if (only && openSection() === 'namespaces') return 'serves-another'
  if (isSharedView()) return undefined
  if (needsName && namedNamespace() === '') return 'needs-name'
  return only && only !== shownNamespace() ? 'serves-another' : undefined
}

/** A bookmark without a namespace must not open production. */
export function NamespaceChooser(): ComponentChildren {
  useTitle(say('chooseNamespace'))
  return (
    <>
      <Heading title={say('chooseNamespace')}>
        {mayOmit(useNamespaces()) && <LoginLink class="button" />}
      </Heading>
      <NamespaceLinks linkTo={(name) => withParameter('ns', name)} />
    </>
  )
}

export function OnlyOneNamespace(): ComponentChildren {
  const name = onlyNamespace.value ?? ''
  useTitle(say('servesOnly', { name }))
  // The address is about to get this namespace.
  if (namedNamespace() === '') return undefined
  return (
    <>
      <Heading title={sentence('servesOnly', { name })} />
      <NamespaceLinks linkTo={(each) => viewLink('', each)} />
    </>
  )
}

/** An older link leads to `default`, where a team's token finds only empty lists. */
export function RightsElsewhere(): ComponentChildren {
  const names = namesIn(useNamespaces())
  if (!isInDefault() || onlyNamespace.value || names.length === 0 || names.includes(defaultNamespace))
    return undefined
  return (
    <p class="notice warning no-rights">
      {sentence('rightsElsewhere', { names: links(names, (name) => viewLink('', name)) })}
    </p>
  )
}

export function MeshOnlyInDefault(): ComponentChildren {
  useTitle(say('mesh'))
  return (
    <>
      <Heading title={say('meshOnlyInDefault')} />
      <a href={withParameter('ns', defaultNamespace)}>{say('openInDefault')}</a>
    </>
  )
}
