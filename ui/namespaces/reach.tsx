/** A host is a node in several namespaces, and only `default` acts on all of them. */
import type { ComponentChildren } from 'preact'
import { onlyNamespace } from './port.ts'
import { isInDefault, namedNamespace, viewLink } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { defaultNamespace } from './rules.ts'

export function HostLink({ node }: { node: string }): ComponentChildren {
  if (onlyNamespace.value) return say('atAnotherAddress')
  return <a href={viewLink(`nodes/${encodeURIComponent(node)}`, defaultNamespace)}>{say('openHost')}</a>
}

/** For the dialog of an action on a node. */
export function NodeReach({ node }: { node: string }): ComponentChildren {
  const name = namedNamespace()
  if (name === '') return undefined
  return (
    <p class="notice warning reach">
      {isInDefault()
        ? say('coversAllNamespaces')
        : sentence('coversOneNamespace', { name, link: <HostLink node={node} /> })}
    </p>
  )
}
