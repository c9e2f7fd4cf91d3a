import type { ComponentChildren } from 'preact'
import { percent } from '../parts/language.tsx'

export function ShareRow({
  share,
  children,
}: {
  share: number
  children: ComponentChildren
}): ComponentChildren {
  return (
    <li>
      <span>{children}</span>
      <i aria-hidden="true" style={{ '--share': share }} />
      <b>{percent(share)}</b>
    </li>
  )
}
