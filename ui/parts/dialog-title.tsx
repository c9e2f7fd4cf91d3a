import type { ComponentChildren } from 'preact'
import { useDatacenters } from '../data/cluster.ts'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { otherDatacenter } from './addresses.ts'
import { sentence, verbatim } from './language.tsx'
import { namespaceOfView } from './navigation.ts'

interface Props {
  readonly title: string
  /** Other datacenters may replicate the record. */
  readonly isReplicated?: boolean | undefined
}

/** Names the datacenter and the namespace, because all of them have the same views, and often the same keys. */
export function DialogTitle({ title, isReplicated }: Props): ComponentChildren {
  const all = useDatacenters() ?? []
  const name = otherDatacenter() || all[0]
  const namespace = namespaceOfView()
  const here = namespace === '' ? 'inNamedDatacenter' : 'inNamedNamespace'
  const text = isReplicated && all.length > 1 ? 'inDatacenterAndReplicas' : here
  const place = { name: <b>{verbatim(name)}</b>, namespace: <NamespaceLabel name={namespace} /> }
  return (
    <>
      <h2 id="question">{title}</h2>
      {name && <p class="where">{sentence(text, place)}</p>}
    </>
  )
}
