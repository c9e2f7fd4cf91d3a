/** The top of a view: links to its parents, its name and its actions. */
import type { ComponentChildren } from 'preact'
import { say } from './language.tsx'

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
      {steps.map(([title, href]) => (
        <a key={href} href={href}>
          {title}
        </a>
      ))}
    </nav>
  )
}
