/** The top of a view: links to its parents, its name and its actions. */
import type { ComponentChildren } from 'preact'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { viewLink } from './addresses.ts'
import { say } from './language.tsx'
import { namespaceOfView } from './navigation.ts'

export function Heading({
  title,
  children,
}: {
  title: ComponentChildren
  children?: ComponentChildren
}): ComponentChildren {
  return (
    <header class="heading">
      <h1 tabIndex={-1}>{title}</h1>
      {children}
    </header>
  )
}

export function Breadcrumbs({
  steps,
}: {
  steps: readonly (readonly [title: ComponentChildren, href: string])[]
}): ComponentChildren {
  return (
    <nav class="path" aria-label={say('path')}>
      {namespaceOfView() !== '' && (
        <a href={viewLink()}>
          <NamespaceLabel name={namespaceOfView()} />
        </a>
      )}
      {steps.map(([title, href]) => (
        <a key={href} href={href}>
          {title}
        </a>
      ))}
    </nav>
  )
}
