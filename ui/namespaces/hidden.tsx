/** A token without rights in a namespace gets empty lists, which would look like a namespace without failures. */
import type { ComponentChildren } from 'preact'
import type { NamespaceSummary } from '../../sdk/src/gen/api.ts'
import type { Live } from '../data/live.ts'
import { recordIn, useNamespaces, useSummaries } from '../data/namespaces.ts'
import { sentence } from '../parts/language.tsx'
import { namespaceOfView } from '../parts/navigation.ts'
import { hasAccessControl } from '../parts/self.ts'
import { LoginLink, mayOmit } from '../parts/visibility.tsx'
import type { Hidden } from './health.ts'

/** Rights rarely change, and each request sums up the health of all namespaces. */
const rightsIntervalMs = 30_000

export function hiddenIn(summaries: Live<NamespaceSummary[]>, name: string): Hidden | undefined {
  if (!summaries.value) return undefined
  const summary = summaries.value.find(({ Name }) => Name === name)
  if (summary) return summary.ServicesHidden ? 'services' : undefined
  return mayOmit(summaries) ? 'everything' : undefined
}

export function NoRightsHere(): ComponentChildren {
  const name = namespaceOfView()
  // Only `operator:read`, which also reveals the usage, lists a namespace in which the token has no right.
  const isOperator = recordIn(useNamespaces(), name)?.Usage !== undefined
  const summaries = useSummaries(isOperator && hasAccessControl() !== false, rightsIntervalMs)
  if (hiddenIn(summaries, name) !== 'everything') return undefined
  return (
    <p class="notice warning no-rights">
      {sentence('emptyWithoutRights', { name })} <LoginLink />
    </p>
  )
}
